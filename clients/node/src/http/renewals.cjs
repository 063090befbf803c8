// A single timer that renews all of a client's gateway holds and signals their loss.
"use strict";

const { errorOf, ours } = require("../errors.cjs");
const { ANSWER } = require("./gateways.cjs");
const { Pause, clearTimeout, now, setTimeout } = require("../time.cjs");

/** The interval between clock checks, because timers do not count system suspend. */
const LOOK = 1_000;
/** Batch limits. A gateway accepts 256 KiB, and responds only after renewing the whole batch. */
const [MOST_BYTES, MOST_HOLDS] = [200_000, 500];

/** A hold's deadline and renewal schedule. */
class Term {
  /** The number of renewals in flight. */
  asking = 0;
  isLost = false;
  onLoss = () => {};
  /** When `maxHold` expires. */
  longest = Infinity;
  /** Called when the loss is signalled because of `maxHold`. */
  onUsedUp = () => {};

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
    this.pause = new Pause(ttl / 20);
    this.due = now() + Math.min(ttl / 3, this.remaining() / 2);
  }

  /** The loss is signalled slightly before the deadline, so that the work has time to stop. */
  get lostAt() {
    return Math.min(this.deadline, this.longest) - this.ttl / 20;
  }

  /** Whether the hold reached `maxHold` before its lease expired. */
  get isUsedUp() {
    return this.longest <= this.deadline && this.lostAt <= now();
  }

  remaining() {
    return this.isLost ? 0 : Math.max(0, this.lostAt - now());
  }
}

/**
 * Batches holds by TTL, because a gateway waits up to a third of the TTL for each hold.
 * @param {Term[]} terms
 */
function* batches(terms) {
  /** @type {Term[]} */
  let batch = [];
  let bytes = 0;
  for (const term of terms.sort((one, other) => one.ttl - other.ttl)) {
    const isFull = bytes > MOST_BYTES || batch.length >= MOST_HOLDS;
    if (isFull || (batch.length > 0 && batch[0].ttl !== term.ttl)) {
      yield batch;
      [batch, bytes] = [[], 0];
    }
    batch.push(term);
    bytes += Buffer.byteLength(JSON.stringify(term.hold));
  }
  if (batch.length > 0) yield batch;
}

class Renewals {
  /** @type {Set<Term>} Also keeps them from being garbage collected. */
  #terms = new Set();
  /** @type {NodeJS.Timeout | undefined} */
  #timer;
  #wakes = Infinity;
  #gateways;
  #ask;

  /** @param {import("../way.js").Gateways} gateways @param {import("../way.js").Ask} ask */
  constructor(gateways, ask) {
    this.#gateways = gateways;
    this.#ask = ask;
  }

  /** @param {Term} term */
  add(term) {
    this.#terms.add(term);
    this.#gateways.inTurn()[0].keepConnection();
    this.#plan(Math.min(term.due, term.lostAt));
  }

  /** @param {Term} term */
  delete(term) {
    this.#terms.delete(term);
  }

  /** @param {Term} term */
  lose(term) {
    term.isLost = true;
    if (!this.#terms.delete(term)) return;
    term.onLoss();
    if (term.isUsedUp) term.onUsedUp();
  }

  /** @param {string} key @param {{ fence: number | null }[]} holders The broken holds. */
  loseBroken(key, holders) {
    for (const term of this.#terms) {
      if (term.hold.key === key && holders.some(({ fence }) => fence === term.fence)) this.lose(term);
    }
  }

  /** @param {number} moment */
  #plan(moment) {
    const time = now();
    const wakes = Math.min(moment, time + LOOK);
    if (wakes >= this.#wakes) return;
    clearTimeout(this.#timer);
    this.#wakes = wakes;
    this.#timer = setTimeout(() => this.#look(), Math.max(1, wakes - time)).unref();
  }

  /** Signals losses and starts due renewals. It awaits nothing, as a gateway may never respond. */
  #look() {
    this.#wakes = Infinity;
    const time = now();
    for (const term of this.#terms) if (term.lostAt <= time) this.lose(term);
    const terms = [...this.#terms];
    if (terms.some(({ due }) => due <= time)) {
      // Include holds that are due soon.
      for (const batch of batches(terms.filter(({ due, ttl }) => due - ttl / 12 <= time))) {
        void this.#renew(batch);
      }
    }
    const next = terms.reduce((first, { due, lostAt }) => Math.min(first, due, lostAt), Infinity);
    if (terms.length > 0) this.#plan(next);
  }

  /** @param {Term[]} batch */
  async #renew(batch) {
    const { ttl } = batch[0];
    // If a renewal is still pending, try the next gateway too. A late response is still used.
    const manner = { isRenewal: true, skip: Math.max(...batch.map(({ asking }) => asking)) };
    for (const term of batch) [term.asking, term.due] = [term.asking + 1, now() + ttl / 6];
    const body = { holds: batch.map(({ hold }) => hold) };
    try {
      const patience = Math.min(ANSWER, ttl / 2);
      const { sent, answer } = await this.#ask("renew", body, patience, undefined, manner);
      batch.forEach((term, index) => this.#hear(term, sent, answer.holds[index]));
    } catch (error) {
      this.#gateways.outlasts(ours(error));
      for (const term of batch) this.#askAgain(term);
    } finally {
      for (const term of batch) term.asking -= 1;
    }
  }

  /** @param {Term} term @param {number} sent @param {import("../way.js").Answer} [result] */
  #hear(term, sent, result) {
    if (result === undefined) return;
    const { problem } = result;
    if (problem?.status === 410) return this.lose(term);
    if (problem) {
      this.#gateways.outlasts(errorOf(problem.status, problem));
      return this.#askAgain(term);
    }
    // A late renewal cannot revive a lost hold.
    if (result.key !== term.hold.key || term.remaining() <= 0) return;
    term.deadline = Math.max(term.deadline, sent + result.left_ms);
    term.due = Math.max(term.due, sent + term.ttl / 3);
  }

  /** @param {Term} term */
  #askAgain(term) {
    // Another request may have renewed it in the meantime.
    if (term.remaining() > term.ttl * 0.7) return;
    term.due = now() + term.pause.next();
    this.#plan(term.due);
  }
}

module.exports = { Renewals, Term };
