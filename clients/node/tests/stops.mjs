// Work that must stop, or must not begin, because it would run without its lock. Both ways.

import assert from "node:assert/strict";
import { once } from "node:events";
import { IncomingMessage } from "node:http";
import { Readable, Writable } from "node:stream";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Lost } from "../leasehold-client.mjs";
import { addresses, first, gateways, isNative, loss, patient, second } from "./site.mjs";

const isHeld = async (key) => (await second.inspect(key)).holders.length > 0;
const waiters = async (key) => (await second.inspect(key)).waiters.length;
const never = () => assert.fail("the work runs");

async function until(isSo) {
  for (let left = 3_000; !(await isSo()); left -= 1) {
    assert.ok(left > 0, "it does not happen");
    await sleep(20);
  }
}

/** Expects that `close` ends a call. */
const endsByClose = (call) => assert.rejects(
  Promise.race([call, sleep(30_000, 0, { ref: false })]),
  (error) => error instanceof Lost && /client was closed/.test(error.message));

/** Each call waits while another client holds `key`. Those in `QUEUED` wait in the store. */
const QUEUED = {
  lock: (key) => first.withLock(key, never),
  signal: (key) => first.acquire(key, { signal: new AbortController().signal, wait: 600_000 }),
  several: (key) => first.acquireAll([`free/${key}`, key]),
  semaphore: (key) => first.acquire(key, { slots: 2 }),
  pool: (key) => first.acquireAny([key]),
  election: (key) => first.campaign(key),
};
const WAITS = {
  ...QUEUED,
  partitions: (key) => first.withPartitions(key, 1, never),
  job: (key) => first.withJob(key, never, { version: "1", wait: Infinity }),
  idempotency: (key) => first.withIdempotencyKey(key, never),
  rate: (key) => first.take(key, "1/h", { wait: Infinity }),
};

test("no listener of warnings runs between trouble and the signal of the loss", async () => {
  const held = await first.acquire("logged", { ttl: 6_000 });
  const { signal } = held;
  const warned = new Promise((resolve) => process.once("warning", () => resolve(signal.aborted)));
  await gateways[0].kill();
  await loss(held);
  assert.equal(await warned, true);
});

test("a listener hears of a loss that reading `signal` has just found", async () => {
  const [stop, heard] = [new AbortController(), []];
  await first.withPartitions("late", 1, async (partition) => {
    const listen = (when) => {
      for (const name of ["signal", "revoked"]) {
        partition[name].addEventListener("abort", () => heard.push(`${when} ${name}`), { capture: name === "signal" });
      }
    };
    listen("early");
    // The loss comes between a check of `aborted` and the next statement.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6_000);
    listen("late");
    await sleep(0);
    stop.abort();
  }, { ttl: 6_000, signal: stop.signal });
  assert.deepEqual(heard.sort(), ["early revoked", "early signal", "late revoked", "late signal"]);
});

test("close aborts a block before it releases", async () => {
  const options = { version: "1" };
  for (const [method, given] of [["withLock", {}], ["withJob", options]]) {
    let ended, wasHeld;
    await new Promise((begun) => {
      ended = assert.rejects(first[method]("closed", async ({ signal }) => {
        begun();
        await Promise.race([once(signal, "abort"), sleep(10_000, 0, { ref: false })]);
        wasHeld = await isHeld("closed");
      }, given), Lost);
    });
    await first.close();
    assert.equal(await isHeld("closed"), false);
    await ended;
    assert.equal(wasHeld, true);
  }
  assert.equal(await second.withJob("closed", () => {}, options), true);
});

test("close leaves a running block its lock", async () => {
  const finish = new AbortController();
  const ended = once(finish.signal, "abort");
  const blocks = [first.withLock("slow/lock", () => ended), first.withJob("slow/job", () => ended, { version: "1" }),
    first.withIdempotencyKey("slow/id", () => ended.then(() => 1))].map((it) => it.catch((error) => error.name));
  await first.acquire("slow/manual");
  // This is what `await using` does at the start of its block.
  const dispose = (await first.acquire("slow/using"))[Symbol.asyncDispose ?? Symbol.for("nodejs.asyncDispose")];
  const keys = ["slow/lock", "slow/job", "slow/id", "slow/using"];
  for (const key of keys) await until(() => isHeld(key));
  await sleep(500); // lets the grants reach their blocks
  await assert.rejects(first.close(), /still running/);
  assert.deepEqual(await Promise.all([...keys, "slow/manual"].map(isHeld)), [true, true, true, true, false]);
  finish.abort();
  assert.deepEqual(await Promise.all(blocks), ["Lost", true, 1]);
  await assert.rejects(dispose(), Lost);
  for (const key of keys) assert.equal(await isHeld(key), false);
});

test("an array of promises finishes under the lock", async () => {
  const work = ({ key }) => [1, 2].map(async (item) => (await sleep(20 * item), isHeld(key)));
  assert.deepEqual(await first.withLock("array/lock", work), [true, true]);
  assert.deepEqual(await first.once("array/job", { version: "1" })(work)({ key: "array/job" }), [true, true]);
  for (const own of [work, never]) assert.deepEqual(await first.withIdempotencyKey("array/id", own), [true, true]);
  let wasHeld;
  const failing = () => [Promise.reject(new RangeError()), sleep(50).then(async () => (wasHeld = await isHeld("array/failed")))];
  await assert.rejects(first.withIdempotencyKey("array/failed", failing), RangeError);
  assert.deepEqual([wasHeld, await first.withIdempotencyKey("array/failed", () => "again")], [true, "again"]);
  const later = new Promise(() => {});
  assert.equal((await first.withLock("array/lock", () => ({ later }))).later, later);
});

test("an open stream is not recorded as finished work", async () => {
  const options = { version: "1" };
  const piped = () => new Readable({ read() {} }).pipe(new Writable());
  for (const work of [() => Readable.from([1]).map(never), () => [Readable.from([1])], () => new ReadableStream(), piped]) {
    for (const call of [() => first.withJob("stream/job", work, options), first.once("stream/job", options)(work),
      () => first.migrate("stream/job", "1", work), () => first.withIdempotencyKey("stream/id", work)]) {
      await assert.rejects(call, /^TypeError: the work returned a stream/);
    }
  }
  assert.equal(await first.withIdempotencyKey("stream/id", () => "ran"), "ran");
  const consumed = Readable.from([1]);
  await consumed.toArray();
  const response = Object.assign(new IncomingMessage(null), { statusCode: 200 });
  for (const [index, result] of [consumed, response, new Writable().end(), { body: Readable.from([1]) }].entries()) {
    assert.equal(await first.once("stream/job", { version: `${index + 1}` })(() => result)(), result);
  }
  assert.deepEqual(await (await first.withLock("stream/lock", () => Readable.from([1]))).toArray(), [1]);
});

test("close inside a block, or beside `await using`, is a loss", async () => {
  await assert.rejects(first.withLock("inside", () => first.close()), /client was closed/);
  const held = await first.acquire("inside", { wait: 0 });
  await first.close();
  assert.ok(held.signal.aborted);
  await assert.rejects(held[Symbol.asyncDispose ?? Symbol.for("nodejs.asyncDispose")](), Lost);
});

for (const [kind, wait] of Object.entries(WAITS)) {
  test(`close ends the waits of the kind ${kind}`, async () => {
    const key = `wait/${kind}`;
    const held = await second.acquire(key, kind === "semaphore" ? { slots: 2, units: 2 } : {});
    if (kind === "rate") await second.take(key, "1/h");
    const ended = Promise.all([wait(key), wait(key)].map(endsByClose));
    await until(async () => (await waiters(key)) > 0 || !(kind in QUEUED));
    await first.close();
    await ended;
    await until(async () => (await waiters(key)) === 0 && !(await isHeld(`free/${key}`)));
    await held.release();
    assert.equal(await isHeld(key), false);
  });
}

test("close ends no wait of another client, and no later one", async () => {
  // Clients of one URL share the engine.
  const [one, other] = [patient(addresses), patient(addresses)];
  await one.acquire("own");
  const ended = endsByClose(one.acquire("own"));
  await until(async () => (await waiters("own")) > 0);
  const others = other.withLock("own", () => "other");
  const closed = one.close();
  const later = one.withLock("own", () => "later");
  await Promise.all([closed, ended]);
  assert.deepEqual(await Promise.all([others, later]), ["other", "later"]);
});

test("close ends a wait whose grant is on its way", async () => {
  // The engine answers at once over memory, but a call with a signal returns later.
  const client = isNative ? patient("memory:") : first;
  const ended = endsByClose(client.acquire("granted", { signal: new AbortController().signal }));
  await client.close();
  await ended;
  assert.equal(await (await client.acquire("granted", { wait: 30_000 })).release(), true);
});

test("close ends the waits inside of a block", async () => {
  // Over memory, `close` comes between the engine's first try and its wait.
  const client = isNative ? patient("memory:") : first;
  await client.freeze("inner", { reason: "it stays taken after `close`" });
  let ended;
  await assert.rejects(client.withLock("outer", () => {
    ended = Promise.all([client.acquire("inner"), client.acquire("outer")].map(endsByClose));
    return client.close();
  }), Lost);
  await ended;
});

test("a generator is refused, and is no run of its job", async () => {
  const options = { version: "1" };
  for (const rows of [function* () { yield; }, async function* () { yield; }]) {
    assert.throws(() => first.locked("lazy")(rows), TypeError);
    await assert.rejects(first.locked("lazy")(() => rows())(), TypeError);
    await assert.rejects(first.once("lazy", options)(async () => rows())(), TypeError);
    await assert.rejects(first.withLock("lazy", rows), TypeError);
    await assert.rejects(first.withJob("lazy", rows, options), TypeError);
  }
  assert.equal(await first.withJob("lazy", () => {}, options), true);
});
