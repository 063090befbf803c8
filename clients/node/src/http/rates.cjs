// Rate limiting through gateways. With `away: "open"`, the limiter fails open: during an outage it
// enforces the rate locally.
"use strict";

const { OUTAGE_STATUSES, Invalid, isCount, requestError, problemOf } = require("../errors.cjs");
const { pathOf } = require("./gateways.cjs");
const { lengthOf } = require("../input.cjs");
const { Queues, ticket } = require("./queues.cjs");
const { Backoff, now, sleep } = require("../time.cjs");

/** @typedef {import("../transport.js").JsonObject} JsonObject */

/** With `away: "open"`, how long unreachable gateways are skipped. */
const FAIL_OPEN_PERIOD = 1_000;
/** The longest long poll. */
const MAX_POLL = 20_000;
const MAX_TOTAL_WAIT = 1e12;
const WINDOW_COUNTERS = 32;

/** @param {ReturnType<typeof requestError>} error */
const isTransient = ({ status, answer }) => OUTAGE_STATUSES.includes(status) && problemOf(answer) !== "store-failed";

/** The limiter that this process uses while the store is unreachable. */
class LocalLimiter {
  #each;
  #limit;
  /** Without a burst, the recent permits and when they return. @type {{ end: number, count: number }[] | null} */
  #counters;
  /** When all permits are available again. */
  fullAt = -Infinity;

  /** @param {string} rate @param {number} [burst] */
  constructor(rate, burst) {
    const [, permits, period = ""] = /^\s*(\d+)\s*\/(.*)$/s.exec(rate) ?? [];
    this.#each = lengthOf(period.trim()) / Number(permits);
    this.#limit = burst ?? Number(permits);
    this.#counters = typeof burst === "number" ? null : [];
    if (this.#each > 0 && this.#each < Infinity) return;
    throw new Invalid('invalid rate for `away: "open"`. Use a form such as 100/s, 5/min or 10/500ms.', 422);
  }

  /** @param {number} permits */
  take(permits) {
    if (!(permits >= 1 && permits <= this.#limit)) {
      throw new Invalid(`\`permits\` must be between 1 and ${this.#limit}`, 422);
    }
    const time = now();
    const [after, remaining] = this.#counters
      ? this.#takeFromWindow(this.#counters, permits, time)
      : this.#takeFromBucket(permits, time);
    const times = { retry_after_ms: Math.ceil(after), reset_after_ms: Math.ceil(Math.max(0, this.fullAt - time)) };
    return { allowed: after === 0, limit: this.#limit, remaining, ...times, alone: true };
  }

  /**
   * Returns the time until the permits are available (0 if taken), and the permits left.
   * @param {{ end: number, count: number }[]} counters @param {number} permits @param {number} time
   */
  #takeFromWindow(counters, permits, time) {
    while (counters.length > 0 && counters[0].end <= time) counters.shift();
    const left = counters.reduce((rest, { count }) => rest - count, this.#limit);
    let free = left;
    const awaited = permits > left && counters.find(({ count }) => (free += count) >= permits);
    if (awaited) return [awaited.end - time, left];
    const [period, last] = [this.#each * this.#limit, counters.at(-1)];
    const slotOf = (/** @type {number} */ end) => Math.floor(end * WINDOW_COUNTERS / period);
    this.fullAt = time + period;
    if (last && slotOf(last.end) === slotOf(this.fullAt)) [last.end, last.count] = [this.fullAt, last.count + permits];
    else counters.push({ end: this.fullAt, count: permits });
    return [0, left - permits];
  }

  /** The same for a token bucket (GCRA). @param {number} permits @param {number} time */
  #takeFromBucket(permits, time) {
    const [each, limit] = [this.#each, this.#limit];
    let debt = Math.max(0, this.fullAt - time);
    const after = Math.max(0, debt - (limit - permits) * each);
    if (after === 0) this.fullAt = time + (debt += permits * each);
    return [after, Math.max(0, Math.floor(limit - debt / each))];
  }
}

class RateLimiter {
  #context;
  /** @type {InstanceType<typeof Queues<{ denial: JsonObject, due: number }>>} */
  #queues = new Queues();
  /** @type {Map<string, LocalLimiter>} */
  #fallbacks = new Map();
  #pruneThreshold = 1_000;
  #failOpenUntil = -Infinity;
  #pollsUntil = -Infinity;

  /** @param {import("./leases.cjs").Context} context */
  constructor(context) {
    this.#context = context;
  }

  /**
   * Callers send requests concurrently until one is denied. They then queue locally, and only the
   * first one waits at a gateway.
   * @param {string} key @param {string} rate @param {import("../transport.js").RateOptions} options
   * @returns {Promise<JsonObject>}
   */
  async take(key, rate, { permits = 1, burst, wait = 0, signal, away }) {
    const [until, number, backoff] = [now() + wait, ticket(), new Backoff(2_000)];
    const name = JSON.stringify([key, rate, burst]);
    const fallback = away === "open" ? this.#fallback(name, rate, burst) : null;
    const join = () => this.#queues.join(name, number, permits);
    let place = wait > 0 && this.#queues.has(name) ? join() : null;
    let [due, room] = [0, 0];
    try {
      for (;;) {
        if (place && !(await place.turn(until, signal)) && place.queue.latest) {
          const { denial, due } = place.queue.latest;
          return { ...denial, retry_after_ms: Math.max(1, Math.ceil(due - now())) };
        }
        while (now() < due) await sleep(due - now(), signal);
        let decision;
        try {
          const body = { rate, permits, burst };
          const waits = place !== null && now() >= this.#pollsUntil;
          decision = await this.#send(key, body, until, signal, fallback, waits);
        } catch (thrown) {
          const error = requestError(thrown, signal);
          if (!isTransient(error) || now() >= until) throw error;
          this.#context.gateways.noteOutage(error);
          due = Math.min(now() + backoff.next(), until);
          place ??= join();
          continue;
        }
        if (decision.allowed) room = Number(decision.remaining) || 0;
        due = now() + decision.retry_after_ms;
        if (decision.allowed || due > until) return decision;
        const latest = { denial: decision, due };
        // Start the long poll immediately, because only that holds a position at the gateway.
        if (place === null) due = 0;
        place ??= join();
        place.queue.latest = latest;
      }
    } finally {
      place?.leave(room);
    }
  }

  /**
   * @param {string} key @param {JsonObject} body @param {number} until
   * @param {AbortSignal | undefined} signal @param {LocalLimiter | null} fallback @param {boolean} waits
   * @returns {Promise<JsonObject>}
   */
  async #send(key, body, until, signal, fallback, waits) {
    signal?.throwIfAborted();
    if (fallback && now() < this.#failOpenUntil) return fallback.take(body.permits);
    const total = waits ? Math.ceil(Math.min(Math.max(0, until - now()), MAX_TOTAL_WAIT)) : 0;
    // A fail-open limiter must detect an outage quickly.
    const left = Math.min(total, fallback ? FAIL_OPEN_PERIOD : MAX_POLL);
    const sent = { ...body, wait_ms: left || undefined, total_wait_ms: total > left ? total : undefined };
    const end = fallback ? now() + left : until;
    const timeout = left + this.#context.gateways.responseAllowance(end - now() - left);
    try {
      const path = pathOf("limits", key, "take");
      const { answer } = await this.#context.send(path, sent, timeout, signal, { until: end });
      return { ...answer, allowed: true };
    } catch (thrown) {
      const error = requestError(thrown, signal);
      const { decision } = error.answer;
      if (problemOf(error.answer) === "exceeded" && isCount(decision?.retry_after_ms)) {
        return { ...decision, allowed: false };
      }
      // The gateway may have too many waiters.
      const isFull = error.status === 429 || problemOf(error.answer) === "overloaded";
      if (left && isFull) {
        this.#pollsUntil = now() + MAX_POLL;
        return this.#send(key, body, until, signal, fallback, false);
      }
      // While credentials are rotated, a rejected login is retried but never fails open.
      if (!fallback || !isTransient(error) || error.answer.reason === "login-rejected") throw error;
      this.#context.gateways.noteOutage(error);
      this.#failOpenUntil = now() + FAIL_OPEN_PERIOD;
      return fallback.take(body.permits);
    }
  }

  /** @param {string} name @param {string} rate @param {number} [burst] */
  #fallback(name, rate, burst) {
    if (this.#fallbacks.size > this.#pruneThreshold) {
      const time = now();
      for (const [known, { fullAt }] of this.#fallbacks) if (fullAt < time) this.#fallbacks.delete(known);
      this.#pruneThreshold = Math.max(1_000, 2 * this.#fallbacks.size);
    }
    const fallback = this.#fallbacks.get(name) ?? new LocalLimiter(rate, burst);
    this.#fallbacks.set(name, fallback);
    return fallback;
  }
}

module.exports = { RateLimiter };
