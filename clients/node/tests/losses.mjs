// Locks that are lost.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { performance } from "node:perf_hooks";
import readline from "node:readline";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, Lost } from "../leasehold-client.mjs";
import { breakLock, first, gateways } from "./site.mjs";

test("a block may wait only for the loss of its lock", async () => {
  const outcome = async (call, key) => {
    const script = `
      import { Client } from ${JSON.stringify(new URL("../leasehold-client.mjs", import.meta.url))};
      const loss = ({ signal }) => new Promise((end) => {
        signal.addEventListener("abort", end);
        console.log("began");
      });
      const client = new Client(${JSON.stringify(gateways[0].address)});
      await client.${call}.catch((error) => console.log(error.name));`;
    const command = ["--input-type=module", "--eval", script];
    const child = spawn(process.execPath, command, { stdio: ["ignore", "pipe", "inherit"] });
    const said = [];
    for await (const line of readline.createInterface(child.stdout)) {
      said.push(line);
      if (line === "began") breakLock(key);
    }
    return said;
  };
  const outcomes = await Promise.all([
    outcome('withLock("lock", loss, { ttl: 6_000 })', "lock"),
    outcome('withJob("job", loss, { version: "1", ttl: 6_000 })', "job"),
  ]);
  assert.deepEqual(outcomes, [["began", "Lost"], ["began", "Lost"]]);
});

test("a lock is renewed as soon as the machine has slept", async (context) => {
  let [slept, renewed] = [0, null];
  const clock = performance.now.bind(performance);
  context.mock.method(performance, "now", () => clock() + slept);
  const renewal = new Promise((resolve) => {
    renewed = resolve;
  });
  class Watched extends Client {
    _ask(path, ...others) {
      if (path === "renew") renewed(true);
      return super._ask(path, ...others);
    }
  }
  await new Watched(gateways[0].address).withLock("k", async () => {
    slept = 1_800_000; // no timer counts this
    const late = sleep(60_000, false, { ref: false });
    assert.ok(await Promise.race([renewal, late]), "it was not renewed");
  }, { ttl: 3_600_000 });
});

test("the loss is signalled before the lease ends", async (context) => {
  let passed = 0;
  const clock = performance.now.bind(performance);
  context.mock.method(performance, "now", () => clock() + passed);
  const held = await first.acquire("kept", { ttl: 3_600_000 });
  gateways[0].freeze();
  // A tenth of the TTL is the margin for the clocks, so the lease ends after 3240 s.
  passed = 3_240_000 - 120_000;
  await assert.rejects(sleep(60_000, null, { signal: held.signal }), "it was not signalled");
  assert.throws(() => held.check(), Lost);
});

test("the loss is seen before a timer signals it", async (context) => {
  let passed = 0;
  const clock = performance.now.bind(performance);
  context.mock.method(performance, "now", () => clock() + passed);
  const held = await first.acquire("paused", { ttl: 3_600_000 });
  passed = 3_600_000; // the event loop stood still
  assert.ok(held.signal.aborted);
  await held.release();
});

/** Two errors of one `await using` block would come out as a `SuppressedError`. */
test("a loss that `check` told is not told again", async (context) => {
  let passed = 0;
  const clock = performance.now.bind(performance);
  context.mock.method(performance, "now", () => clock() + passed);
  const told = await first.acquire("told", { ttl: 3_600_000 });
  const untold = await first.acquire("untold", { ttl: 3_600_000 });
  passed = 3_600_000;
  assert.throws(() => told.check(), Lost);
  await told[Symbol.asyncDispose]();
  await assert.rejects(untold[Symbol.asyncDispose](), Lost);
});
