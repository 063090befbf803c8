// The client as a single file and by `require`, without its native engine.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import { createRequire } from "node:module";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import * as imported from "../leasehold-client.mjs";
import { beside, start } from "./programs.mjs";
import { first, gateways, second } from "./site.mjs";

test("the single file works alone", async (context) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "leasehold-"));
  context.after(() => fs.rmSync(folder, { recursive: true }));
  const file = path.join(folder, "leasehold-client.mjs");
  const maker = fileURLToPath(new URL("../single-file.mjs", import.meta.url));
  fs.writeFileSync(file, execFileSync(process.execPath, [maker]));
  assert.match(fs.readFileSync(file, "utf8"), /^\/\*![^]*Permission is hereby granted[^]*?\*\//);
  const child = start(`
    import * as leasehold from ${JSON.stringify(file)};
    await new leasehold.Client("${gateways[0].address}").acquire("alone", { ttl: 3_600_000 });
    console.log(Object.keys(leasehold).join());
    try { new leasehold.Client("memory:"); } catch (error) { console.log(error.message); }`);
  assert.equal(await child.line(), Object.keys(imported).join());
  assert.match(await child.line(), /npm install leasehold-client-native/);
  assert.equal(await child.ended, 0);
  await (await second.acquire("alone", { wait: 0 })).release();
});

test("`require` and `import` give the same classes", () => {
  assert.deepEqual({ ...createRequire(import.meta.url)("leasehold-client") }, { ...imported });
});

test("two copies share their errors and blocks", async (context) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "leasehold-"));
  context.after(() => fs.rmSync(folder, { recursive: true }));
  const file = path.join(folder, "copy.mjs");
  fs.writeFileSync(file, execFileSync(process.execPath, [fileURLToPath(new URL("../single-file.mjs", import.meta.url))]));
  const copy = await import(file);
  await first.withLock("copied", async (held) => {
    assert.equal(copy.current(), held);
    await assert.rejects(second.acquire("copied", { wait: 0 }), copy.NotAcquired);
  });
});

test("package.json is exported", () => {
  assert.equal(createRequire(import.meta.url)("leasehold-client/package.json").name, "leasehold-client");
});

test("slow files do not hold up the lookup of a gateway", async (context) => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "leasehold-"));
  context.after(() => fs.rmSync(folder, { recursive: true }));
  execFileSync("mkfifo", [path.join(folder, "slow")]);
  // Node 18 tries only the first address of a name.
  const child = beside(first, `
    (await import("node:dns")).setDefaultResultOrder("ipv4first");
    const { open } = await import("node:fs");
    const named = new leasehold.Client("${gateways[0].address.replace("127.0.0.1", "localhost")}");
    const held = await named.acquire("named", { ttl: 6_000 });
    for (let thread = 0; thread < 4; thread += 1) open("${folder}/slow", () => {});
    await Promise.all([named.inspect("a"), named.inspect("b"), named.inspect("c")]);
    await new Promise((resolve) => setTimeout(resolve, 6_000));
    console.log(String(await held.release()));`);
  context.after(() => child.kill("SIGKILL"));
  assert.equal(await child.line(), "true");
});
