// Tiny applications that are built with Next.js, Bun, ncc and Vercel's file tracing, and take a lock
// through the engine. `check.sh` installs the client in the current directory.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { nodeFileTrace } from "@vercel/nft";

import { keptPort } from "../port.mjs";

const env = { ...process.env, NEXT_TELEMETRY_DISABLED: "1", DO_NOT_TRACK: "1", HOSTNAME: "127.0.0.1" };
const NEXT = path.resolve("node_modules/next/dist/bin/next");
/** No package is installed above this directory. */
const away = fs.mkdtempSync(path.join(os.tmpdir(), "leasehold-"));
after(() => fs.rmSync(away, { recursive: true }));

/** @param {string} program @param {string[]} words */
const run = async (program, ...words) => (await promisify(execFile)(program, words, { env })).stdout;

/** @param {string} file @param {string} text */
function write(file, text) {
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, text);
}

// The remedies come from the reference, and the error for a missing engine must name the same ones.
const reference = fs.readFileSync("REFERENCE.md", "utf8");
const [IMPORT, INCLUDES] = [/`(import "leasehold-client-native.*?)`/, /`(outputFileTracingIncludes.*?)`/].map((it) => it.exec(reference)[1]);
const PROGRAM = `
  import { Client } from "leasehold-client";
  try {
    console.log(await new Client("memory:").withLock("k", () => "locked"));
  } catch (error) {
    console.log(error.message);
  }`;
write("plain.mjs", PROGRAM);
write("main.mjs", `${IMPORT};${PROGRAM}`);

/** @param {string} entry @returns {Promise<string>} The entry's path in a copy of its traced files. */
async function trace(entry) {
  const folder = path.join(away, `traced-${entry}`);
  for (const file of (await nodeFileTrace([entry])).fileList) fs.cpSync(file, path.join(folder, file));
  return path.join(folder, entry);
}

test("file tracing finds the engine", async () => {
  assert.equal(await run(process.execPath, await trace("main.mjs")), "locked\n");
});

test("the error for a missing engine names the remedies", async () => {
  const message = await run(process.execPath, await trace("plain.mjs"));
  for (const remedy of [IMPORT, INCLUDES, "npm install"]) assert.ok(message.includes(remedy), message);
});

test("ncc includes the engine", async () => {
  await run("node_modules/.bin/ncc", "build", "main.mjs", "--no-cache", "--out", `${away}/ncc`);
  assert.equal(await run(process.execPath, `${away}/ncc/index.mjs`), "locked\n");
});

test("bun build includes the engine", async () => {
  // The `bun` package needs its install script, which only copies this file.
  const bun = fs.readdirSync("node_modules/@oven").sort().map((name) => path.resolve("node_modules/@oven", name, "bin/bun"))[0];
  await run(bun, "build", "main.mjs", "--compile", "--outfile", `${away}/app`);
  await run(bun, "build", "main.mjs", "--target", "node", "--outdir", `${away}/bun`, "--entry-naming", "main.mjs");
  // Bun's output remembers the path of its sources.
  fs.renameSync("node_modules", "hidden");
  try {
    assert.equal(await run(`${away}/app`), "locked\n");
    assert.equal(await run(process.execPath, `${away}/bun/main.mjs`), "locked\n");
  } finally {
    fs.renameSync("hidden", "node_modules");
  }
});

/** Starts a Next.js server, and checks a route and a page that share one client. @param {string[]} words */
async function checkNext(...words) {
  const PORT = String(await keptPort());
  const options = { env: { ...env, PORT }, stdio: ["ignore", "ignore", "inherit"] };
  const server = spawn("setpriv", ["--pdeathsig", "KILL", process.execPath, ...words], options);
  const ended = once(server, "exit");
  try {
    const get = (/** @type {string} */ page) => fetch(`http://127.0.0.1:${PORT}/${page}`).then((it) => it.text());
    while (server.exitCode === null && !(await get("route").catch(() => ""))) await sleep(200);
    for (const page of ["route", ""]) assert.match(await get(page), /current=true instanceof=true/);
  } finally {
    server.kill("SIGKILL");
    await ended;
  }
}

test("Next.js finds the engine, and its copies share state", { timeout: 900_000 }, async () => {
  write("locks.js", `
    import { Client, NotAcquired, current } from "leasehold-client";
    export async function probe() {
      const client = (globalThis.locks ??= new Client("memory:"));
      return client.withLock("k", async (held) => {
        const error = await client.acquire("k", { wait: 0 }).catch((thrown) => thrown);
        return "current=" + (current() === held) + " instanceof=" + (error instanceof NotAcquired);
      });
    }`);
  const head = 'import { probe } from "LOCKS"; export const dynamic = "force-dynamic";';
  write("app/route/route.js", `${head.replace("LOCKS", "../../locks.js")} export const GET = async () => new Response(await probe());`);
  write("app/page.js", `${head.replace("LOCKS", "../locks.js")} export default async function Page() { return <p>{await probe()}</p>; }`);
  write("app/layout.js", "export default function Layout({ children }) { return <html><body>{children}</body></html>; }");
  await run(process.execPath, NEXT, "build");
  await checkNext(NEXT, "start", "--hostname", "127.0.0.1");

  write("next.config.mjs", `export default { output: "standalone", ${INCLUDES} };`);
  await run(process.execPath, NEXT, "build");
  fs.cpSync(".next/standalone", `${away}/next`, { recursive: true, verbatimSymlinks: true });
  await checkNext(`${away}/next/server.js`);
});
