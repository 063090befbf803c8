// Deadlock detection through gateways. A waiting request lists the locks that its caller already
// holds (the enclosing holds), and the gateway reports any cycle of waits.
"use strict";

const { warn } = require("../warnings.cjs");

/** @typedef {import("../transport.js").JsonObject} JsonObject */

/** The maximum number of holds that a gateway accepts. */
const MAX_ENCLOSING_HOLDS = 128;

/**
 * Lists the enclosing holds in one call's requests, and handles deadlock reports. The first request
 * omits them, so acquiring a free lock costs nothing extra.
 */
class DeadlockDetection {
  #key;
  #within;
  #fails;
  #hasWarned = false;

  /** @param {string} key @param {import("../transport.js").LockRequest} options */
  constructor(key, { within, failOnDeadlock }) {
    this.#key = key;
    this.#within = within;
    this.#fails = Boolean(failOnDeadlock);
  }

  /**
   * Adds the enclosing holds to the next request. They are found in the async stack trace, so call
   * this after a response without a grant, from the function that awaited it.
   */
  addHolds(/** @type {JsonObject} */ body) {
    const leases = this.#within?.().slice(-MAX_ENCLOSING_HOLDS) ?? [];
    this.#within = undefined;
    if (leases.length === 0) return;
    body.within = leases.map(({ key, fence }) => ({ key, fence }));
    body.on_deadlock = this.#fails ? "fail" : "tell";
  }

  /** @param {JsonObject} answer @param {JsonObject} body */
  handleResponse({ deadlock }, body) {
    if (!deadlock || this.#hasWarned) return;
    this.#hasWarned = true;
    warn(`the wait for ${this.#key} is part of a deadlock: the holders of ` +
      `${JSON.stringify(deadlock)} are waiting for each other`);
    if (body.on_deadlock === "tell") body.on_deadlock = "wait";
  }
}

module.exports = { DeadlockDetection };
