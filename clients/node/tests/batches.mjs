// How calls to the native engine start: synchronously for a lone caller, and in batches for many.
// A stub replaces the addon, so that the test decides which responses arrive together.

import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { Calls } from "../src/addon.cjs";

const { version } = createRequire(import.meta.url)("../package.json");
const STARTS = ["now", "in order", "lingering", "gathered"];

/** @type {{ id: number, start: string }[]} */
const pending = [];
/** @type {(responses: string) => void} */
let deliver;

class Bridge {
  /** @param {typeof deliver} hear */
  constructor(hear) {
    deliver = hear;
  }

  static version = () => version;

  /** @param {unknown} _handle @param {number} id @param {string} _call @param {number} start */
  static call(_handle, id, _call, start) {
    pending.push({ id, start: STARTS[start] });
    return null;
  }

  handle() {}

  sendGathered() {}
}
Object.assign(globalThis, { [Symbol.for(`leasehold-client-native@${version}`)]: { Bridge } });

/**
 * Makes calls in one event loop iteration, responds to all of them together, and returns the ways
 * in which they started.
 * @param {Calls} calls @param {number} count
 */
async function round(calls, count) {
  const responses = Array.from({ length: count }, () => calls.send({}));
  await setImmediate();
  const sent = pending.splice(0);
  deliver(JSON.stringify(sent.flatMap(({ id }) => [id, { value: true }])));
  await Promise.all(responses);
  return [...new Set(sent.map(({ start }) => start))];
}

test("callers that resume together stay in one batch", async () => {
  const calls = new Calls("this test");
  await round(calls, 8);
  assert.deepEqual(await round(calls, 8), ["gathered"]);
});

test("a caller does not block another that resumed with it", async () => {
  const calls = new Calls("this test");
  await round(calls, 2);
  assert.deepEqual(await round(calls, 2), ["in order"]);
});

test("a lone caller waits synchronously again after a burst", async () => {
  const calls = new Calls("this test");
  for (const count of [8, 1]) await round(calls, count);
  assert.deepEqual(await round(calls, 1), ["lingering"]);
});
