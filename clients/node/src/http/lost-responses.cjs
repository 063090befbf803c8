// Handles gateway requests whose responses were lost. Such a request may have acquired the lock, so
// its retry can find the key held and mistake its own hold for another client's.
"use strict";

const { Unavailable } = require("../errors.cjs");
const { claims } = require("../exit.cjs");
const { RELEASE_RETRY_PERIOD } = require("./gateways.cjs");
const { builtin } = require("../host.cjs");
const { GatewayLease, CLOCK_DRIFT_FACTOR } = require("./leases.cjs");
const { now } = require("../time.cjs");

const { isMainThread } = builtin("worker_threads");

/** @typedef {import("../transport.js").JsonObject} JsonObject */

/** Limits a job's retries for lost requests, so that the caller eventually gives up. */
const MAX_EXTRA_RETRIES = 10;

/** @type {LostResponseTracker | undefined} This process's latest call with `newest`. */
let newest;

/** Tracks one call's lost responses. */
class LostResponseTracker {
  /** Whether a response was lost. */
  isLost = false;
  /** Whether a lost request had no queue token, and so would have joined as a new waiter. */
  #hasLostClaim = false;
  /** The latest time at which a lost or proxy-repeated request may have acquired the key. */
  #takenAt = -Infinity;
  #key;
  #body;
  #maxRetries;
  #hasOwnName;

  /** @param {string} key @param {JsonObject} body The fields of the call's requests. @param {{ owner?: string }} options */
  constructor(key, body, { owner }) {
    // The owner name may not identify this client: many processes may share a custom name, and
    // worker threads share the default one.
    this.#hasOwnName = owner === undefined && isMainThread;
    this.#key = key;
    this.#body = body;
    this.#maxRetries = (body.retries ?? 0) + MAX_EXTRA_RETRIES;
    if (body.newest) newest = this;
  }

  /**
   * Sends a request, and records what its reply or its error shows.
   * @template {{ answer: JsonObject }} Reply @param {() => Promise<Reply>} send
   */
  async watch(send) {
    const [startedAt, isClaim] = [now(), !this.#body.place];
    const reply = await send();
    const { isDoubtful = false, holder } = reply.answer;
    this.isLost ||= isDoubtful;
    this.#hasLostClaim ||= isDoubtful && isClaim && this.#hasOwnName;
    // Containers can share a name, so only a hold that began during the request counts.
    const isNew = this.#hasOwnName && (holder?.age_ms ?? Infinity) * CLOCK_DRIFT_FACTOR <= now() - startedAt;
    if (isDoubtful || (isNew && this.#mayHold(reply.answer))) this.#takenAt = now();
    return reply;
  }

  /** Whether the holder has this client's name, and this process does not hold the key. */
  #mayHold(/** @type {JsonObject} */ { holder }) {
    const { owner } = this.#body;
    return (holder?.owner ?? owner) === owner &&
      ![...claims].some((it) => it instanceof GatewayLease && it.key === this.#key && it.remaining() > 0);
  }

  /**
   * Extends a wait until any hold created by a lost request has expired.
   * @param {JsonObject} answer @param {number} until
   */
  extendDeadline(answer, until) {
    const expires = this.#takenAt + this.#body.ttl_ms + RELEASE_RETRY_PERIOD;
    return expires > until && this.#mayHold(answer) ? expires : until;
  }

  /**
   * Returns `Unavailable` instead of a "busy" error if a lost request may be the holder.
   * @param {Error} rejection @param {JsonObject} answer
   */
  unavailableIfLost(rejection, answer) {
    if (!this.isLost || !this.#mayHold(answer)) return rejection;
    return new Unavailable(`a response was lost, so this request may hold the lock on ${this.#key} ` +
      "for up to one TTL. Retry, or use a longer `wait`.", null, { isDoubtful: true });
  }

  /** Whether the call may be superseded by a lost request that arrived after its retry. */
  isSelfSuperseded(/** @type {Error} */ { message }) {
    return this.#hasLostClaim && newest === this && `${message} `.includes(`request from ${this.#body.owner} `);
  }

  /**
   * Allows an extra retry if a lost `begin` may have been counted as a crash. The store cannot tell
   * them apart, and fails a job after four crashes.
   */
  allowExtraRetry(/** @type {JsonObject} */ { outcome, run }) {
    const body = this.#body;
    const isOwn = this.#takenAt > -Infinity && outcome === "failed" && run?.state === "died" &&
      run.owner === body.owner && run.failures > (body.retries ?? 0) && run.failures <= this.#maxRetries;
    if (isOwn) body.retries = run.failures;
    return isOwn;
  }
}

module.exports = { LostResponseTracker };
