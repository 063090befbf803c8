// Throttles and retries the requests that finish holds. `close` may issue thousands at once.
"use strict";

const { Unavailable } = require("../errors.cjs");
const { FINAL_STATUSES } = require("./gateways.cjs");
const { Backoff, now, setTimeout } = require("../time.cjs");
const { warn } = require("../warnings.cjs");

/** The maximum number of concurrent requests. Each needs a file descriptor. */
const MAX_CONCURRENT = 32;

class ReleaseQueue {
  #running = 0;
  /** @type {Set<(outage?: Error) => void>} */
  #waiting = new Set();
  #respondedAt = -Infinity;
  /** @type {number[]} The deadlines of holds whose release no gateway has confirmed. */
  #unreleased = [];
  #lastError = "";
  /** @type {Map<() => Promise<unknown>, number>} The releases to retry, with their deadlines. */
  #retries = new Map();

  /**
   * Sends a request when a slot is free. If no gateway responds, the queued requests fail too,
   * instead of each waiting for its own timeout.
   * @template T @param {() => Promise<T>} send @returns {Promise<T>}
   */
  async runQueued(send) {
    if (this.#running < MAX_CONCURRENT) this.#running += 1;
    else {
      const outage = await new Promise((wake) => this.#waiting.add(wake));
      if (outage) throw outage;
    }
    const sent = now();
    try {
      const reply = await send();
      this.#respondedAt = now();
      return reply;
    } catch (error) {
      if (error instanceof Unavailable && error.status === null && this.#respondedAt < sent) {
        const outage = new Unavailable(error.message, null, { isDoubtful: false });
        for (const wake of this.#waiting) wake(outage);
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
    if (this.#unreleased.length % 1_024 === 1_023) this.#dropExpired();
    this.#unreleased.push(deadline);
    this.#lastError = message;
  }

  /**
   * Retries a failed release in the background.
   * @param {string} key @param {number} deadline @param {Error} error
   * @param {() => Promise<unknown>} send
   */
  retryRelease(key, deadline, { message }, send) {
    this.#lastError = message;
    if (deadline <= now() || this.#retries.set(send, deadline).size > 1) return;
    warn(`failed to release ${JSON.stringify(key)} through the gateway. ` +
      `Failed releases are retried until the lock expires or the client closes: ${message}`);
    void this.#retryAll();
  }

  /** Sends one request at a time. The backoff does not keep the process alive. */
  async #retryAll() {
    const [retries, backoff] = [this.#retries, new Backoff(2_000)];
    let isDone = false;
    for (const [send, deadline] of retries) {
      if (!isDone) await new Promise((wake) => void setTimeout(wake, backoff.next()).unref());
      if (retries !== this.#retries) return;
      isDone = deadline <= now() ||
        await send().then(() => true, ({ status }) => FINAL_STATUSES.includes(status));
      retries.delete(send);
      if (!isDone) retries.set(send, deadline);
    }
  }

  /** Stops retrying, and warns about the holds that were not released. */
  report() {
    this.#unreleased = [...this.#unreleased, ...this.#retries.values()];
    this.#retries = new Map();
    this.#dropExpired();
    const { length } = this.#unreleased.splice(0);
    if (length === 0) return;
    warn(`${length} of the locks could not be released, and will expire after their TTL: ${this.#lastError}`);
  }

  #dropExpired() {
    const time = now();
    this.#unreleased = this.#unreleased.filter((deadline) => deadline > time);
  }
}

module.exports = { ReleaseQueue };
