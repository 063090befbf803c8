// The end of a program or of a worker thread, in both ways.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { Worker } from "node:worker_threads";

import { MODULE, beside } from "./programs.mjs";
import { both, isNative, second } from "./site.mjs";

const isFree = async (key) => (await second.inspect(key)).holders.length === 0;

test("a wait keeps the program alive, and an idle client does not", async () => {
  const held = await second.acquire("alive");
  const child = beside(both, `client.withLock("alive", () => console.log("held"));`);
  while ((await second.inspect("alive")).waiters.length === 0) assert.equal(child.exitCode, null);
  await held.release();
  assert.deepEqual([await child.line(), await child.ended], ["held", 0]);
});

test("an exit outside of a job is no success of the job", async () => {
  const child = beside(both, `
    process.on("SIGTERM", () => process.exit(0));
    await client.withJob("cut", () => new Promise(() => console.log("began")), { version: "1" });`);
  await child.line();
  child.kill("SIGTERM");
  assert.equal(await child.ended, 0);
  assert.equal((await second.jobs("cut"))[0].state, "interrupted");
});

test("an exit handler still has the locks of its program", async () => {
  const child = beside(both, `
    const held = await client.acquire("handler", { ttl: 3_600_000 });
    process.on("exit", () => console.log(String(held.remaining() > 0)));`);
  assert.deepEqual([await child.line(), await child.ended], ["true", 0]);
  assert.ok(await isFree("handler"));
});

test("the end of a worker thread releases its holds, and no others", async () => {
  const own = await both.acquire("own");
  // A worker that is terminated runs no more JavaScript, so only the engine can release then.
  const ends = { returns: "", exits: "process.exit(3)", throws: "throw new Error()" };
  if (isNative) ends.terminated = `client.acquire("own"); parentPort.postMessage(0); for (;;);`;
  for (const [key, end] of Object.entries(ends)) {
    const worker = new Worker(`
      const { parentPort, workerData } = require("node:worker_threads");
      import(${MODULE}).then(async ({ Client }) => {
        const client = new Client(...workerData);
        await client.acquire("${key}", { ttl: 3_600_000 });
        parentPort.postMessage(0);
        ${end}
      });`, { eval: true, workerData: both.settings() });
    const ended = new Promise((resolve) => worker.on("error", () => {}).on("exit", resolve));
    await once(worker, "message");
    if (key === "terminated") await worker.terminate();
    await ended;
    assert.ok(await isFree(key), key);
  }
  assert.equal(await own.release(), true);
  await (await second.acquire("own", { wait: 20_000 })).release();
});
