// The helpers in `testing`. `timers.mjs` runs them under Jest and Vitest.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { Client, Invalid, Lost, Unavailable, current, currentTurn, testing } from "../../leasehold-client.mjs";

const YEARLY = { every: 365 * 86_400_000 };
const never = () => assert.fail("this work must not run");
const open = (url = "memory:", options = {}) => new Client(url, { responseTimeout: 20_000, ...options });

test("a reset makes the second test like the first", async () => {
  const client = open("memory:?prefix=app/", { linger: 20_000 });
  for (const round of [1, 2, 3]) {
    assert.equal(await client.withJob("report", () => {}, YEARLY), true);
    await client.pauseJob("report", { reason: "maintenance" });
    await client.withLock("deploy", () => {}, { wait: 0 });
    await client.freeze("deploy", { reason: "incident" });
    assert.equal(await client.withIdempotencyKey("event", () => round), round);
    assert.deepEqual([await client.take("mail", "1/h"), await client.take("mail", "1/h")], [true, false]);
    await client.withLock("lingers", () => {}, { wait: 0 });
    const { signal } = await client.acquire("leaked", { wait: 0 });
    testing.reset();
    assert.ok(signal.reason instanceof Lost);
  }
});

test("an outage loses holds, and ends after an error", async () => {
  const [client, other] = [open(), open()];
  const [held, unrelated] = [await client.acquire("k"), await other.acquire("k")];
  const { signal } = held;
  await assert.rejects(testing.simulateOutage(client, async () => {
    assert.ok(signal.aborted);
    await assert.rejects(client.acquire("k", { wait: 50 }), Unavailable);
    await assert.rejects(client.withJob("job", never, YEARLY), Unavailable);
    assert.ok((await client.decide("mail", "1/h", { away: "open" })).alone);
    await client.tryAcquire("k");
  }), Unavailable);
  unrelated.check();
  assert.ok((await client.acquire("k", { wait: 0 })).fence > held.fence);
  await testing.simulateOutage(() => assert.rejects(other.inspect("k"), Unavailable));
});

test("a provided hold is real and current", async () => {
  const client = open();
  const result = await testing.provideHold(client, ["a", "b"], async (held) => {
    assert.ok(await client.isLocked("b"));
    assert.equal(current(), held);
    await client.breakLock("a");
    assert.throws(() => current().check(), Lost);
    return "shipped";
  });
  assert.deepEqual([result, current(), await client.isLocked("b")], ["shipped", undefined, false]);
});

test("a provided turn leaves the job due", async () => {
  const client = open();
  assert.equal(await testing.provideTurn(client, "report", () => currentTurn().attempt, YEARLY), 1);
  assert.equal(await client.withJob("report", () => {}, YEARLY), true);
  await assert.rejects(testing.provideTurn(client, "report", never, YEARLY), /Reset the store/);
});

test("other stores are rejected before any effect", async () => {
  const folder = fs.mkdtempSync(path.resolve("sqlite-"));
  const [memory, real] = [open(), open(`sqlite:${path.join(folder, "locks.db")}`)];
  const holds = [await memory.acquire("k"), await real.acquire("k")];
  assert.throws(() => testing.reset(memory, real), Invalid);
  await assert.rejects(testing.simulateOutage(real, never), Invalid);
  await assert.rejects(testing.provideHold(real, "free", never), Invalid);
  await assert.rejects(testing.provideTurn(real, "job", never, YEARLY), Invalid);
  holds[0].check();
  testing.reset();
  holds[1].check();
  assert.deepEqual(await real.jobs(), []);
});
