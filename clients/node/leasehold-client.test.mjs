// Tests of the client against real gateways. The test `outside` of the program runs them, and sets
// LEASEHOLD (the program), STORE (a URL) and CERTIFICATES (a folder). Most cases wait for leases.
// So the files in `tests` and `../cases` run at the same time, each in a process of its own and
// over a store of its own. A file also runs alone: `node tests/jobs.mjs`, or
// `CASES=../cases/jobs.txt node tests/steps.mjs`. `check.sh` sets WAY=native.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";

const { STORE, WAY } = process.env;
const here = fileURLToPath(new URL(".", import.meta.url));

let numbers = 0;

async function run(file) {
  // Redis has few databases, and the cases have keys of their own.
  const number = file.endsWith(".txt") && STORE.startsWith("redis:") ? 0 : (numbers += 1);
  const env = { ...process.env, STORE: STORE.replace("NUMBER", number), CASES: file };
  delete env.NODE_TEST_CONTEXT; // `node --test` sets it, and its children do not speak TAP
  const command = ["--test-reporter=tap", file.endsWith(".txt") ? "tests/steps.mjs" : file];
  const options = { cwd: here, env, stdio: ["ignore", "pipe", "inherit"], timeout: 300_000, killSignal: "SIGKILL" };
  const child = spawn(process.execPath, command, options);
  const ended = once(child, "exit");
  process.stdout.write(`# ${file}\n${await text(child.stdout)}`);
  const [code] = await ended;
  if (child.killed) console.log(`not ok - ${file} was killed, because it hangs after the last test above`);
  if (code !== 0) process.exitCode = 1;
}

const list = (folder) => fs.readdirSync(here + folder).map((file) => folder + file);
const inBothWays = ["ends", "ids", "patterns", "periods", "runs", "shapes", "stops"].map((it) => `tests/${it}.mjs`);
const own = WAY === "native"
  ? [...list("tests/native/"), ...inBothWays]
  : list("tests/").filter((file) => !/site|steps|relay|port|scenes|programs/.test(file));
const files = [...list("../cases/"), ...own].filter((file) => /\.(mjs|txt)$/.test(file))
  .filter((file) => file.match(process.env.ONLY_FILES ?? ""));
// The start of all gateways at once would stall a small machine for longer than a lease.
const waiting = files.values();
await Promise.all(Array.from({ length: 7 }, async () => {
  for (const file of waiting) await run(file);
}));
