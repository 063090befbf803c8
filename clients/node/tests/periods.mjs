// A job's scheduled time and attempt, and the calls that retry, pause and resume it.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, Invalid, JobFailed, JobMissed, Unavailable, currentTurn } from "../leasehold-client.mjs";
import { addresses, first, isNative, second } from "./site.mjs";

/** This evening is already the next day in UTC. */
const RARE_EVENING = "CRON_TZ=America/New_York 0 30 23 1 7 ? 2020,2999";

test("a retried job keeps its scheduled day", async () => {
  /** @type {unknown[]} */
  const runs = [];
  const report = first.once("evening", { cron: RARE_EVENING, retries: 1 })(() => first.withLock("evening/inner", () => {
    const { scheduledAt, scheduledDate, attempt } = currentTurn();
    if (runs.push([scheduledAt?.toISOString(), scheduledDate, attempt]) < 3) throw new RangeError("broken");
    return "sent";
  }));
  await assert.rejects(second.retryJob("evening"), Invalid);
  await assert.rejects(report(), RangeError);
  await assert.rejects(report(), JobFailed);
  assert.equal((await second.retryJob("evening", { reason: "fixed" })).isAllowed, true);
  assert.equal(await report(), "sent");
  assert.deepEqual(runs, [1, 2, 3].map((attempt) => ["2020-07-02T03:30:00.000Z", "2020-07-01", attempt]));
  const retry = await second.retryJob("evening");
  assert.ok(!retry.isAllowed && retry.detail.includes("has succeeded"), retry.detail);
  assert.equal(await first.withLock("evening/inner", () => currentTurn()), undefined);
});

test("a version is paused, resumed and retried", async () => {
  const turn = await first.begin("audited", { version: "1" });
  assert.deepEqual([turn?.attempt, turn?.scheduledAt, turn?.scheduledDate], [1, null, null]);
  await turn?.fail();
  const pause = await second.pauseJob("audited", { reason: "audit", for: "1h" });
  assert.deepEqual([pause.reason, pause.until_unix_ms], ["audit", pause.since_unix_ms + 3_600_000]);
  const until = new Date(Date.now() + 7_200_000);
  assert.equal((await second.pauseJob("audited", { reason: "longer", until })).until_unix_ms, until.getTime());
  await assert.rejects(second.pauseJob("audited", { reason: "", until: new Date("soon") }), TypeError);
  await assert.rejects(first.begin("audited", { version: "2" }), JobMissed);
  assert.deepEqual([await second.resumeJob("audited"), await second.resumeJob("audited")], [true, false]);
  assert.ok(await first.withJob("audited", () => {}, { version: "2" }));
  assert.ok((await second.retryJob("audited", { version: "1" })).isAllowed);
  assert.ok(await first.withJob("audited", () => {}, { version: "1" }));
});

test("a retry that may have arrived is not resent", { skip: isNative }, async (context) => {
  await (await first.begin("doubtful", { version: "1" }))?.fail();
  const proxy = http.createServer((_, response) => response.writeHead(504, { connection: "close" }).end());
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  context.after(() => proxy.close());
  const { port } = /** @type {import("node:net").AddressInfo} */ (proxy.address());
  await assert.rejects(new Client([`http://127.0.0.1:${port}`, addresses[0]]).retryJob("doubtful"), Unavailable);
  await assert.rejects(first.begin("doubtful", { version: "1" }), JobFailed);
});

test("a paused retry throws the failure", async () => {
  const work = async () => {
    await second.pauseJob("halted", { reason: "audit" });
    throw new RangeError("broken");
  };
  const options = { cron: RARE_EVENING, retries: 2 };
  await assert.rejects(first.withJob("halted", work, { ...options, onSkip: () => assert.fail("skipped") }), RangeError);
  assert.equal(await first.withJob("halted", work, options), false);
  await assert.rejects(second.pauseJob("halted", { reason: "both", for: "1h", until: new Date() }), /`for` or `until`/);
});

test("a retry that finds its key held throws the failure", async () => {
  let begin;
  const waiting = new Promise((resolve) => { begin = resolve; }).then(() => second.acquire("taken"));
  await assert.rejects(first.withJob("taken", async () => {
    begin();
    while ((await first.inspect("taken")).waiters.length === 0) await sleep(20);
    throw new RangeError("broken");
  }, { version: "1", retries: 2 }), RangeError);
  await (await waiting).release();
  assert.equal((await first.jobs("taken"))[0].failures, 1);
});
