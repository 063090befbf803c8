// The worker behind `withPartitions`, which spreads partitions (one lock each) over a group of
// workers. It repeatedly reports what it owns, and receives a plan of what to acquire and release.
"use strict";

const { Lost, NotAcquired, Unavailable, requestError } = require("./errors.cjs");
const { builtin } = require("./host.cjs");
const { sleep } = require("./time.cjs");
const { warn } = require("./warnings.cjs");

const { inspect } = builtin("util");

/** @typedef {import("./transport.js").Partition} Partition */
/**
 * @typedef {object} Group The client operations that a worker uses.
 * @property {string} key
 * @property {() => boolean} isClosed Whether the client was closed since the worker began.
 * @property {(note: string) => Promise<import("./transport.js").BaseHold>} join
 * @property {(report: object) => Promise<import("./transport.js").JsonObject>} rebalance
 * @property {(name: string) => Promise<Partition>} tryLock
 * @property {(partition: Partition) => Promise<unknown>} run Releases it after its work.
 */

/** The delay before retrying a failed rebalance. */
const RETRY_DELAY = 500;

class Worker {
  #group;
  #signal;
  #member = builtin("crypto").randomUUID();
  /** @type {import("./transport.js").BaseHold | undefined} */
  #membership;
  /** @type {Map<Partition, Promise<unknown>>} */
  #running = new Map();
  #state = "";
  #isInOutage = false;

  /** @param {Group} group @param {AbortSignal} [signal] */
  constructor(group, signal) {
    this.#group = group;
    this.#signal = signal;
  }

  async run() {
    const revokeAll = () => this.#running.forEach((_, partition) => partition._revoke());
    this.#signal?.addEventListener("abort", revokeAll);
    try {
      for (;;) await sleep(await this.#step().catch((error) => this.#retryDelay(error)), this.#signal);
    } catch (error) {
      if (!this.#signal?.aborted || error !== this.#signal.reason) throw error;
    } finally {
      this.#signal?.removeEventListener("abort", revokeAll);
      revokeAll();
      await Promise.allSettled([this.#membership?.release(), ...this.#running.values()]);
    }
  }

  /** Applies one plan, and returns the delay until the next step. */
  async #step() {
    this.#checkOpen();
    const running = [...this.#running.keys()];
    const owned = new Set(running.filter((it) => it.remaining() && !it.revoked.aborted));
    const plan = await this.#group.rebalance({
      member: this.#member,
      state: this.#state,
      joined: Boolean(this.#membership?.remaining()),
      owned: [...owned].map(({ name }) => name),
      stopping: running.filter((it) => !owned.has(it)).map(({ name }) => name),
    });
    this.#state = plan.state;
    for (const warning of plan.warnings) warn(warning);
    for (const partition of owned) if (plan.release.includes(partition.name)) partition._revoke();
    let { wanted } = plan;
    for (const name of plan.acquire) {
      this.#checkOpen();
      if (wanted === 0) break;
      if (await this.#tryStart(name)) wanted -= 1;
    }
    if (plan.join) {
      this.#checkOpen();
      const earlier = this.#membership;
      this.#membership = await this.#unlessBusy(this.#group.join(plan.join));
      await earlier?.release();
    }
    this.#isInOutage = false;
    return plan.again_ms;
  }

  /** Keeps the worker from rejoining after its client is closed. */
  #checkOpen() {
    if (!this.#group.isClosed()) return;
    throw new Lost(`the worker left the group ${this.#group.key} because the client was closed`);
  }

  /** @template T @param {Promise<T>} trying */
  #unlessBusy(trying) {
    return trying.catch((error) => {
      if (requestError(error, this.#signal) instanceof NotAcquired) return undefined;
      throw error;
    });
  }

  /** Starts a partition's work if the partition is free. @param {string} name */
  async #tryStart(name) {
    const partition = await this.#unlessBusy(this.#group.tryLock(name));
    if (!partition) return false;
    const running = this.#group.run(partition).catch((error) => {
      const { aborted, reason } = partition.revoked;
      if (aborted && !(reason instanceof Lost) && [error, error?.cause].includes(reason)) return;
      const why = error instanceof Lost ? error.message : inspect(error);
      warn(`the work for partition ${partition.key} failed: ${why}`);
    });
    this.#running.set(partition, running.finally(() => this.#running.delete(partition)));
    return true;
  }

  /**
   * Returns the retry delay for a transient error, and rethrows any other.
   * @param {unknown} thrown
   */
  #retryDelay(thrown) {
    this.#checkOpen();
    const error = requestError(thrown, this.#signal);
    if (!(error instanceof Unavailable || error instanceof Lost || error.status === 429)) throw error;
    if (!this.#isInOutage) warn(`failed to rebalance the partitions of ${this.#group.key}, retrying: ${error.message}`);
    this.#isInOutage = true;
    return RETRY_DELAY;
  }
}

/** Returns the request fields that list all partitions. @param {unknown} partitions */
function namesOrCount(partitions) {
  if (Number.isInteger(partitions)) return { count: partitions };
  if (Array.isArray(partitions) && partitions.every((name) => typeof name === "string")) {
    return { names: [...partitions] };
  }
  throw new TypeError("the partitions must be a count or an array of names");
}

module.exports = { Worker, namesOrCount };
