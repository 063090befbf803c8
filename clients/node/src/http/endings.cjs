// Throttles and retries the requests that finish holds. `close` may issue thousands at once.
"use strict";

const { Unavailable } = require("../errors.cjs");
const { SETTLED } = require("./gateways.cjs");
const { Pause, now, setTimeout } = require("../time.cjs");
const { warn } = require("../warnings.cjs");

/** The maximum number of concurrent requests. Each needs a file descriptor. */
const MOST = 32;

class Endings {
  #running = 0;
  /** @type {Set<(silence?: Error) => void>} */
  #waiting = new Set();
  #answered = -Infinity;
  /** @type {number[]} The deadlines of holds whose release no gateway has confirmed. */
  #unreleased = [];
  #trouble = "";
  /** @type {Map<() => Promise<unknown>, number>} The releases to retry, with their deadlines. */
  #repeats = new Map();

  /**
   * Sends a request when a slot is free. If no gateway responds, the queued requests fail too,
   * instead of each waiting for its own timeout.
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

  /**
   * Retries a failed release in the background.
   * @param {string} key @param {number} deadline @param {Error} error
   * @param {() => Promise<unknown>} ask
   */
  repeatRelease(key, deadline, { message }, ask) {
    this.#trouble = message;
    if (deadline <= now() || this.#repeats.set(ask, deadline).size > 1) return;
    warn(`failed to release ${JSON.stringify(key)} through the gateway. ` +
      `Failed releases are retried until the lock expires or the client closes: ${message}`);
    void this.#repeatAll();
  }

  /** Sends one request at a time. The backoff does not keep the process alive. */
  async #repeatAll() {
    const [repeats, pause] = [this.#repeats, new Pause(2_000)];
    let isDone = false;
    for (const [ask, deadline] of repeats) {
      if (!isDone) await new Promise((wake) => void setTimeout(wake, pause.next()).unref());
      if (repeats !== this.#repeats) return;
      isDone = deadline <= now() ||
        await ask().then(() => true, ({ status }) => SETTLED.includes(status));
      repeats.delete(ask);
      if (!isDone) repeats.set(ask, deadline);
    }
  }

  /** Stops retrying, and warns about the holds that were not released. */
  report() {
    this.#unreleased = [...this.#unreleased, ...this.#repeats.values()];
    this.#repeats = new Map();
    this.#forgetLapsed();
    const { length } = this.#unreleased.splice(0);
    if (length === 0) return;
    warn(`${length} of the locks could not be released, and will expire after their TTL: ${this.#trouble}`);
  }

  #forgetLapsed() {
    const time = now();
    this.#unreleased = this.#unreleased.filter((deadline) => deadline > time);
  }
}

module.exports = { Endings };
