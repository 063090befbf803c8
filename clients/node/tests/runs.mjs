// How the run of a job ends, and what the next client does then.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Lost } from "../leasehold-client.mjs";
import { first, gateways, isNative, loss, second } from "./site.mjs";

test("work is done once and repeated after a failure", async () => {
  const options = { version: "v1", retries: 2 };
  const runs = { early: 0, late: 0 };
  const work = ({ key }) => {
    runs[key] += 1;
    if (runs[key] < 3) throw new RangeError("x");
  };
  const late = first.withJob("late", work, { version: "v1", retries: 1 });
  const outcomes = await Promise.allSettled([first.withJob("early", work, options), late]);
  assert.deepEqual(outcomes[0], { status: "fulfilled", value: true });
  assert.ok(outcomes[1].reason instanceof RangeError);
  assert.deepEqual(runs, { early: 3, late: 2 });
  assert.equal(await second.withJob("early", () => assert.fail("again"), options), false);
});

test("work is given back without a wait for the whole lease", async () => {
  const turn = await first.begin("long", { version: "1", ttl: 600_000 });
  await gateways[0].kill();
  const late = sleep(60_000, "the program cannot end", { ref: false });
  // Without an answer, the native engine goes by the deadline.
  assert.equal(await Promise.race([turn.release(), late]), isNative);
});

test("work that lost its lock has not failed", async () => {
  const lost = first.withJob("lost", async (turn) => {
    gateways[0].freeze();
    await loss(turn);
    // The gateway is back before the lease ends, and could record a failure.
    gateways[0].thaw();
    turn.check();
  }, { version: "1", ttl: 6_000 });
  await assert.rejects(lost, Lost);
  const next = await second.begin("lost", { version: "1", wait: Infinity });
  assert.notEqual(next, null, "nobody runs it again");
});

test("work that was asked to end has not failed", async () => {
  const stop = new AbortController();
  const stopped = first.withJob("stopped", () => {
    stop.abort(new RangeError("x"));
    stop.signal.throwIfAborted();
  }, { version: "1", signal: stop.signal });
  await assert.rejects(stopped, RangeError);
  assert.equal(await second.withJob("stopped", () => {}, { version: "1" }), true);
});

test("a signal that limits the wait does not stop a migration", async () => {
  const limit = new AbortController();
  const work = () => limit.abort(new DOMException("the wait is over", "TimeoutError"));
  assert.equal(await first.migrate("slow", "1", work, { signal: limit.signal }), true);
  assert.equal(await second.migrate("slow", "1", assert.fail), false);
});

test("a migration fails if its work gives the turn back", async () => {
  await assert.rejects(first.migrate("given back", "1", (turn) => turn.release()), Lost);
});
