// The clock, timers and backoff.
"use strict";

const { builtin } = require("./host.cjs");

const os = builtin("os");
const { performance } = builtin("perf_hooks");
// Tests may replace the global timers, but leases expire in real time.
const { clearTimeout, setImmediate, setInterval, setTimeout } = builtin("timers");

/** The longest sleep. A timer of more than 24 days would fire immediately. */
const DAY = 86_400_000;

// On macOS and Windows, `performance.now()` keeps running during suspend, because libuv's
// `uv__hrtime` reads `mach_continuous_time` (since 1.38.1) or `QueryPerformanceCounter`.
const countsSleep = process.platform === "darwin" || process.platform === "win32";

// Elsewhere, the uptime includes suspend but has a resolution of 10 ms or one second, so it is only
// used to correct `performance.now()`.
const offset = countsSleep ? 0 : os.uptime() * 1000 - performance.now();
let asleep = 0;

/** Returns the milliseconds on a monotonic clock that keeps running during suspend. */
function now() {
  const awake = performance.now();
  if (countsSleep) return awake;
  const slept = os.uptime() * 1000 - awake - offset;
  if (slept > asleep + 100) asleep = slept;
  return awake + asleep;
}

/** Exponential backoff with jitter, capped at `longest`. */
class Backoff {
  #next;
  #longest;

  /** @param {number} longest */
  constructor(longest) {
    this.#longest = longest;
    this.#next = Math.min(20, longest);
  }

  next() {
    const delay = this.#next;
    this.#next = Math.min(delay * 2, this.#longest);
    return delay * (0.5 + Math.random() / 2);
  }
}

/**
 * Sleeps for at most a day, or rejects with the signal's reason.
 * @param {number} ms
 * @param {AbortSignal} [signal]
 * @param {(wake: () => void) => void} [exposeWake] Receives a function that cuts the sleep short.
 * @returns {Promise<void>}
 */
function sleep(ms, signal, exposeWake) {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason);
    const wake = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", wake);
      if (signal?.aborted) reject(signal.reason);
      else resolve();
    };
    const timer = setTimeout(wake, Math.min(Math.max(ms, 0), DAY));
    signal?.addEventListener("abort", wake);
    exposeWake?.(wake);
  });
}

/**
 * Calls `onTimeout` once both `ms` and ten event loop iterations have passed. A busy loop runs
 * timers before it reads sockets, so a single timer would blame a gateway for the application's own
 * work. Returns a function that cancels the timeout.
 * @param {number} ms
 * @param {() => void} onTimeout
 */
function setLoopAwareTimeout(ms, onTimeout) {
  const slice = Math.min(ms, 2_000) / 10;
  let left = 9;
  const turn = () => (left-- > 0 ? (timer = setTimeout(turn, slice)) : onTimeout());
  let timer = setTimeout(turn, Math.max(0, ms - 9 * slice));
  return () => clearTimeout(timer);
}

/** @type {NodeJS.Timeout | undefined} */
let anchor;
let refCount = 0;

/** Counts the waits and blocks that keep the process alive. @param {1 | -1} change */
function keepAlive(change) {
  anchor ??= setInterval(() => {}, DAY);
  refCount += change;
  if (refCount > 0) anchor.ref();
  else anchor.unref();
}

module.exports = {
  Backoff, setLoopAwareTimeout, clearTimeout, keepAlive, now, setImmediate, setTimeout, sleep,
};
