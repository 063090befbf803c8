// A single timer that renews all of a client's gateway holds and signals their loss.
"use strict";

const { errorOf, requestError } = require("../errors.cjs");
const { REQUEST_TIMEOUT } = require("./gateways.cjs");
const { Backoff, clearTimeout, now, setTimeout } = require("../time.cjs");

/** The interval between clock checks, because timers do not count system suspend. */
const CLOCK_CHECK_INTERVAL = 1_000;
/** Batch limits. A gateway accepts 256 KiB, and responds only after renewing the whole batch. */
const [MAX_BATCH_BYTES, MAX_BATCH_HOLDS] = [200_000, 500];

/** A hold's deadline and renewal schedule. */
class RenewalState {
  /** The number of renewals in flight. */
  inFlight = 0;
  isLost = false;
  onLoss = () => {};
  /** The time at which `maxHold` expires. */
  longest = Infinity;
  /** Called when the loss is signalled because of `maxHold`. */
  onMaxHold = () => {};

  /**
   * @param {{ key: string, token: string, fence: number }} grant
   * @param {number} ttl
   * @param {number} deadline
   */
  constructor({ key, token, fence }, ttl, deadline) {
    this.hold = { key, token };
    this.fence = fence;
    this.ttl = ttl;
    this.deadline = deadline;
    this.backoff = new Backoff(ttl / 20);
    this.due = now() + Math.min(ttl / 3, this.remaining() / 2);
  }

  /** The loss is signalled slightly before the deadline, so that the work has time to stop. */
  get lostAt() {
    return Math.min(this.deadline, this.longest) - this.ttl / 20;
  }

  /** Whether the hold reached `maxHold` before its lease expired. */
  get reachedMaxHold() {
    return this.longest <= this.deadline && this.lostAt <= now();
  }

  remaining() {
    return this.isLost ? 0 : Math.max(0, this.lostAt - now());
  }
}

/**
 * Splits holds into batches with a single TTL, because a gateway responds only when every hold is
 * renewed or has waited a third of its TTL for the store.
 * @param {RenewalState[]} states
 */
function* batches(states) {
  /** @type {RenewalState[]} */
  let batch = [];
  let bytes = 0;
  for (const state of states.sort((one, other) => one.ttl - other.ttl)) {
    const isFull = bytes > MAX_BATCH_BYTES || batch.length >= MAX_BATCH_HOLDS;
    if (isFull || (batch.length > 0 && batch[0].ttl !== state.ttl)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(state);
    bytes += Buffer.byteLength(JSON.stringify(state.hold));
  }
  if (batch.length > 0) yield batch;
}

class Renewals {
  /**
   * The holds to renew. The references are strong, so a lock stays held even if the application
   * drops its hold object.
   * @type {Set<RenewalState>}
   */
  #states = new Set();
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  #wakes = Infinity;
  #gateways;
  #send;

  /** @param {import("../transport.js").Gateways} gateways @param {import("../transport.js").Send} send */
  constructor(gateways, send) {
    this.#gateways = gateways;
    this.#send = send;
  }

  /** @param {RenewalState} state */
  add(state) {
    this.#states.add(state);
    this.#gateways.inTurn()[0].keepConnection();
    this.#schedule(Math.min(state.due, state.lostAt));
  }

  /** @param {RenewalState} state */
  delete(state) {
    this.#states.delete(state);
  }

  /** @param {RenewalState} state */
  lose(state) {
    state.isLost = true;
    if (!this.#states.delete(state)) return;
    state.onLoss();
    if (state.reachedMaxHold) state.onMaxHold();
  }

  /** @param {string} key @param {{ fence: number | null }[]} holders The broken holds. */
  loseBroken(key, holders) {
    for (const state of this.#states) {
      if (state.hold.key === key && holders.some(({ fence }) => fence === state.fence)) this.lose(state);
    }
  }

  /** @param {number} moment */
  #schedule(moment) {
    const time = now();
    const wakes = Math.min(moment, time + CLOCK_CHECK_INTERVAL);
    if (wakes >= this.#wakes) return;
    clearTimeout(this.#timer);
    this.#wakes = wakes;
    this.#timer = setTimeout(() => this.#check(), Math.max(1, wakes - time)).unref();
  }

  /** Signals losses and starts due renewals. It awaits nothing, as a gateway may never respond. */
  #check() {
    this.#wakes = Infinity;
    const time = now();
    for (const state of this.#states) if (state.lostAt <= time) this.lose(state);
    const states = [...this.#states];
    if (states.some(({ due }) => due <= time)) {
      // Include holds that are due soon.
      for (const batch of batches(states.filter(({ due, ttl }) => due - ttl / 12 <= time))) {
        void this.#renew(batch);
      }
    }
    const next = states.reduce((first, { due, lostAt }) => Math.min(first, due, lostAt), Infinity);
    if (states.length > 0) this.#schedule(next);
  }

  /** @param {RenewalState[]} batch */
  async #renew(batch) {
    const { ttl } = batch[0];
    // If a renewal is still pending, try the next gateway too. A late response is still used.
    const sendOptions = { isRenewal: true, skip: Math.max(...batch.map(({ inFlight }) => inFlight)) };
    for (const state of batch) [state.inFlight, state.due] = [state.inFlight + 1, now() + ttl / 6];
    const body = { holds: batch.map(({ hold }) => hold) };
    try {
      const timeout = Math.min(REQUEST_TIMEOUT, ttl / 2);
      const { sent, answer } = await this.#send("renew", body, timeout, undefined, sendOptions);
      batch.forEach((state, index) => this.#applyResult(state, sent, answer.holds[index]));
    } catch (error) {
      this.#gateways.noteOutage(requestError(error));
      for (const state of batch) this.#scheduleRetry(state);
    } finally {
      for (const state of batch) state.inFlight -= 1;
    }
  }

  /** @param {RenewalState} state @param {number} sent @param {import("../transport.js").JsonObject} [result] */
  #applyResult(state, sent, result) {
    if (result === undefined) return;
    const { problem } = result;
    if (problem?.status === 410) return this.lose(state);
    if (problem) {
      this.#gateways.noteOutage(errorOf(problem.status, problem));
      return this.#scheduleRetry(state);
    }
    // A late renewal cannot revive a lost hold.
    if (result.key !== state.hold.key || state.remaining() <= 0) return;
    state.deadline = Math.max(state.deadline, sent + result.left_ms);
    state.due = Math.max(state.due, sent + state.ttl / 3);
  }

  /** @param {RenewalState} state */
  #scheduleRetry(state) {
    // With over 70% of its TTL left, the hold is not due: another request may have renewed it.
    if (state.remaining() > state.ttl * 0.7) return;
    state.due = now() + state.backoff.next();
    this.#schedule(state.due);
  }
}

module.exports = { Renewals, RenewalState };
