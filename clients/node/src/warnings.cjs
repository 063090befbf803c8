// Emits warnings without delaying loss signals.
//
// A warning listener runs on the event loop and may block it, for example while sending over the
// network that just failed. A warning therefore waits until each hold whose signal is in use has
// either been renewed or signalled its loss.
"use strict";

const { UnorderedList } = require("./unordered-list.cjs");
const { now, setImmediate, setTimeout } = require("./time.cjs");

/** @typedef {{ remaining(): number }} Hold */

/** Holds with more time left than this are assumed to outlast a blocking listener. */
const SAFE_TIME_LEFT = 60_000;
const POLL_INTERVAL = 50;
/** The maximum number of queued warnings. */
const MAX_QUEUED_WARNINGS = 1_000;

/** @type {InstanceType<typeof UnorderedList<Hold>>} The holds whose signal is in use. */
const watched = new UnorderedList();
/** @type {Map<Hold, number>} The holds that the warnings wait for, each with its time of loss. */
const awaited = new Map();
/** @type {string[]} */
const waiting = [];

/** @param {string} text */
const emit = (text) => process.emitWarning(text, "LeaseholdWarning");

/** @param {string} text */
function warn(text) {
  if (watched.size === 0 && waiting.length === 0) return emit(text);
  if (waiting.length >= MAX_QUEUED_WARNINGS || waiting.push(text) > 1) return;
  for (const hold of watched.items()) {
    const left = hold.remaining();
    if (left < SAFE_TIME_LEFT) awaited.set(hold, now() + left);
  }
  setImmediate(flushIfSafe);
}

function flushIfSafe() {
  for (const [hold, lostAt] of awaited) {
    // Read the clock first, so that a pause here cannot be mistaken for a renewal.
    const [time, left] = [now(), hold.remaining()];
    if (left <= 0 || time + left > lostAt + POLL_INTERVAL / 5) awaited.delete(hold);
  }
  if (awaited.size > 0) setTimeout(flushIfSafe, POLL_INTERVAL).unref();
  else waiting.splice(0).forEach(emit);
}

/** @param {Hold} hold */
const watch = (hold) => watched.add(hold);

/**
 * Call this when a hold is lost or released. It flushes warnings, as the process may exit next.
 * @param {ReturnType<typeof watch> | undefined} entry
 */
function unwatch(entry) {
  watched.delete(entry);
  if (entry && awaited.size > 0 && awaited.delete(entry.item) && awaited.size === 0) flushIfSafe();
}

module.exports = { unwatch, warn, watch };
