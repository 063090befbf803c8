// The gateway transport, which reaches a store over HTTP.
"use strict";

const { Claims, checkMaxHold } = require("./http/claims.cjs");
const { Deadlock, Invalid, NotAcquired, closedDuringWait, lost, notAcquired } = require("./errors.cjs");
const { Endings } = require("./http/endings.cjs");
const { ANSWER, pathOf } = require("./http/gateways.cjs");
const { byBytes, plainFields } = require("./input.cjs");
const { GatewayLease } = require("./http/leases.cjs");
const { Rates } = require("./http/rates.cjs");
const { Renewals } = require("./http/renewals.cjs");
const { follow } = require("./http/streams.cjs");
const { now } = require("./time.cjs");
const { warn } = require("./warnings.cjs");

/** @typedef {import("./way.js").Way} Way */
/** @typedef {import("./way.js").Claiming} Claiming */

/** @implements {Way} */
class HttpWay {
  #link;
  #claims;
  #rates;
  /** @type {Map<AbortController, Promise<unknown>>} The calls that `endWaits` aborts. */
  #waits = new Map();

  /** @param {import("./way.js").Gateways} gateways @param {import("./way.js").Ask} ask */
  constructor(gateways, ask) {
    this.name = gateways.inTurn().map(({ url }) => url.href).sort().join(" ");
    this.#link = { gateways, ask, endings: new Endings(), renewals: new Renewals(gateways, ask) };
    this.#claims = new Claims(this.#link);
    this.#rates = new Rates(this.#link);
  }

  /**
   * Runs a call with a signal that `endWaits` also aborts. Each call gets its own signal, because
   * Node scans all of a signal's listeners whenever one is added.
   * @template {{ signal?: AbortSignal }} Options @template T
   * @param {Options} options @param {(options: Options) => Promise<T>} call
   */
  async #untilClose(options, call) {
    const [{ signal }, stop] = [options, new AbortController()];
    const abort = () => stop.abort(signal?.reason);
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    try {
      const waiting = call({ ...options, signal: stop.signal });
      this.#waits.set(stop, waiting);
      return await waiting;
    } finally {
      this.#waits.delete(stop);
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Aborts all waits. The promise settles once they have left their queues. */
  endWaits() {
    for (const stop of this.#waits.keys()) stop.abort(closedDuringWait());
    return Promise.allSettled(this.#waits.values());
  }

  /** @type {Way["acquire"]} */
  acquire(key, options) {
    return this.#untilClose(options, (own) => this.#acquire(key, own));
  }

  /** @type {Way["acquireAll"]} */
  acquireAll(keys, options) {
    return this.#untilClose(options, (own) => this.#acquireAll(keys, own));
  }

  /** @param {string} key @param {Claiming} options */
  #acquire(key, options) {
    const fields = plainFields("acquire", options);
    fields.shared ||= undefined;
    fields.stored_slots ||= undefined;
    return this.#claims.claim("locks", key, fields, options);
  }

  /**
   * Acquires the keys in byte order, as all clients do, which prevents deadlocks.
   * @param {string[]} keys @param {Claiming} options
   */
  async #acquireAll(keys, { wait = Infinity, maxHold, ...options }) {
    checkMaxHold({ maxHold, ttl: options.ttl });
    const until = now() + wait;
    const ordered = [...keys].sort(byBytes);
    for (;;) {
      /** @type {Map<string, InstanceType<typeof GatewayLease>>} */
      const taken = new Map();
      const giveBack = () => Promise.all([...taken.values()].map((lease) => lease.release()));
      const outer = () => [...(options.within?.() ?? []), ...taken.values()];
      for (const key of ordered) {
        const left = Math.max(0, until - now());
        const within = taken.size > 0 ? outer : options.within;
        try {
          taken.set(key, await this.#acquire(key, { ...options, wait: left, within }));
        } catch (error) {
          await this.#link.gateways.tidyUp(giveBack(), error);
          const isRefusal = error instanceof NotAcquired && error !== options.signal?.reason;
          throw isRefusal && !(error instanceof Deadlock)
            ? notAcquired(key, wait, error.answer)
            : error;
        }
      }
      const leases = keys.flatMap((key) => taken.get(key) ?? []);
      // A hold may be lost during the wait for a later key.
      const gone = leases.find((lease) => lease.remaining() <= 0);
      if (!gone) return leases.map((lease) => lease.limit(maxHold));
      await this.#link.gateways.tidyUp(giveBack());
      if (now() >= until) throw notAcquired(gone.key, wait, {});
    }
  }

  /** @param {string} key @param {string} note @param {Claiming} options */
  campaign(key, note, options) {
    const fields = { ...plainFields("campaign", options), note };
    return this.#untilClose(options, (own) => this.#claims.claim("elections", key, fields, own));
  }

  /** @type {Way["acquireAny"]} */
  acquireAny(keys, options) {
    return this.#untilClose(options, (own) => this.#claims.claimAny(keys, own));
  }

  /** @type {Way["idempotent"]} */
  idempotent(key, options) {
    return this.#untilClose(options, (own) => this.#claims.beginOnce(key, own));
  }

  /** @type {Way["rebalance"]} */
  async rebalance(key, fields, signal) {
    const path = pathOf("partitions", key, "rebalance");
    return (await this.#link.ask(path, fields, ANSWER, signal)).answer;
  }

  /** @type {Way["freeze"]} */
  async freeze(key, options) {
    const path = pathOf("locks", key, "freeze");
    const { answer } = await this.#link.ask(path, plainFields("freeze", options), ANSWER);
    for (const warning of answer.warnings ?? []) warn(warning);
    return answer.holders;
  }

  /** @type {Way["unfreeze"]} */
  async unfreeze(key) {
    return (await this.#link.ask(pathOf("locks", key, "unfreeze"), {}, ANSWER)).answer.was_frozen;
  }

  /** @param {string} key @param {string} handed */
  async adopt(key, handed) {
    const [, fence, token] = /^(\d+):(.+)$/.exec(handed) ?? [];
    if (!token) throw new Invalid("invalid token. Pass the string that `detach` returned, unchanged.", 422);
    const { sent, answer } = await this.#link.ask(pathOf("locks", key, "renew"), { token }, ANSWER);
    const grant = { key, token, fence: Number(fence), waited_ms: 0, left_ms: answer.left_ms };
    const lease = new GatewayLease(this.#link, "locks", grant, sent, answer.left_ms);
    if (lease.remaining() > 0) return lease;
    lease.detach();
    throw lost(key);
  }

  /** @type {Way["begin"]} */
  begin(key, options) {
    return this.#untilClose(options, (own) => this.#claims.begin(key, own));
  }

  /** @type {Way["take"]} */
  take(key, rate, options) {
    if (!options.wait) return this.#rates.take(key, rate, options);
    return this.#untilClose(options, (own) => this.#rates.take(key, rate, own));
  }

  /** @param {string} key */
  async leader(key) {
    return (await this.#get(pathOf("elections", key))).leader;
  }

  /** @param {string} prefix */
  async jobs(prefix) {
    const answer = await this.#get(`jobs?prefix=${encodeURIComponent(prefix)}`);
    if (answer.is_complete === false) warn(`the list of jobs is incomplete: ${answer.gaps}`);
    return answer.jobs;
  }

  /** @param {string} key */
  inspect(key) {
    return this.#get(pathOf("locks", key));
  }

  /** @type {Way["history"]} */
  history(key, at, since) {
    const times = Object.entries({ at, since }).filter(([, time]) => time !== undefined);
    const query = times.map(([name, time]) => `${name}_unix_ms=${time}`).join("&");
    return this.#get(pathOf("locks", key, "history") + (query && `?${query}`));
  }

  /** @type {Way["breakLock"]} */
  async breakLock(key, fence, reason) {
    const path = pathOf("locks", key, "break");
    const { holders } = (await this.#link.ask(path, { fence, reason }, ANSWER)).answer;
    this.#link.renewals.loseBroken(key, holders);
    return holders;
  }

  /** @type {Way["follow"]} */
  follow(kind, key, signal) {
    return follow(this.#link.gateways, pathOf(kind, key, "events"), signal);
  }

  close() {
    this.#link.endings.report();
    for (const gateway of this.#link.gateways.inTurn()) gateway.close();
  }

  /** @param {string} path */
  async #get(path) {
    return (await this.#link.ask(path, null, ANSWER)).answer;
  }
}

module.exports = { HttpWay };
