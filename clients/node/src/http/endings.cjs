// The requests that end holds. Thousands may come at once, as at `close`.
"use strict";

const { Unavailable } = require("../errors.cjs");
const { now } = require("../time.cjs");
const { warn } = require("../warnings.cjs");

/** So many are sent at a time. Each needs a descriptor. */
const MOST = 32;

class Endings {
  #running = 0;
  /** @type {Set<(silence?: Error) => void>} */
  #waiting = new Set();
  #answered = -Infinity;
  /** @type {number[]} The deadlines of holds whose end no gateway has confirmed. */
  #unreleased = [];
  #trouble = "";

  /**
   * Sends a request in its turn. If no gateway answers one, those in the queue fail with it. Each
   * would wait for the silence otherwise.
   * @template T @param {() => Promise<T>} ask @returns {Promise<T>}
   */
  async inTurn(ask) {
    if (this.#running < MOST) this.#running += 1;
    else {
      const silence = await new Promise((wake) => this.#waiting.add(wake));
      if (silence) throw silence;
    }
    const sent = now();
    try {
      const reply = await ask();
      this.#answered = now();
      return reply;
    } catch (error) {
      if (error instanceof Unavailable && error.status === null && this.#answered < sent) {
        const silence = new Unavailable(error.message, null, { isDoubtful: false });
        for (const wake of this.#waiting) wake(silence);
        this.#waiting.clear();
      }
      throw error;
    } finally {
      const [next] = this.#waiting;
      if (this.#waiting.delete(next)) next();
      else this.#running -= 1;
    }
  }

  /** @param {number} deadline @param {Error} error */
  noteUnreleased(deadline, { message }) {
    if (this.#unreleased.length % 1_024 === 1_023) this.#forgetLapsed();
    this.#unreleased.push(deadline);
    this.#trouble = message;
  }

  /** Tells of the holds that are left. */
  report() {
    this.#forgetLapsed();
    const { length } = this.#unreleased.splice(0);
    if (length === 0) return;
    warn(`${length} of the holds were not released, and end with their TTL: ${this.#trouble}`);
  }

  #forgetLapsed() {
    const time = now();
    this.#unreleased = this.#unreleased.filter((deadline) => deadline > time);
  }
}

module.exports = { Endings };
