// Keeps the locks that are taken inside a fenced transaction's work until the transaction ends.
// Otherwise the next holder would read the data before the commit.
"use strict";

const { blocks } = require("../blocks.cjs");
const { Nested } = require("../errors.cjs");
const { now } = require("../time.cjs");

/** @typedef {import("../transport.js").Lease} Lease */
/** @typedef {import("../transport.js").LockOptions} LockOptions */
/** @typedef {{ store: string, mode: string, lease: Lease }} Entry */
/**
 * @typedef {object} Request
 * @property {string} store The transport's name.
 * @property {string[]} keys
 * @property {boolean} [isPool] Whether any one of the keys is enough.
 * @property {LockOptions} options
 * @property {(keys: string[], options: LockOptions) => Promise<Lease[]>} acquire
 */

/** The wait is limited by default, because a kept lock can deadlock with row locks. */
const DEFAULT_WAIT = 30_000;
/** The abort reason that makes a waiting call check the kept locks again. */
const WAKE = new Error("a kept lock is available");

/** @param {LockOptions} options */
const modeOf = ({ shared, slots, storedSlots, units = 1, sequence }) =>
  JSON.stringify([Boolean(shared), slots, Boolean(storedSlots), units, sequence]);
const [EXCLUSIVE, SHARED] = [modeOf({}), modeOf({ shared: true })];

class KeptLocks {
  /** @type {Set<Entry>} The locks that the work has released, and may take again. */
  #idle = new Set();
  /** @type {Map<AbortController, string[]>} The calls that wait in the store, with their keys. */
  #waits = new Map();
  #isOpen = true;
  /**
   * On MySQL, whether the work may read from a snapshot that is older than a new lock, and overwrite later commits.
   * @type {(() => Promise<boolean>) | undefined}
   */
  readsSnapshot;

  /** Whether a kept lock was lost, in which case the transaction must not commit. */
  get isLost() {
    return [...this.#idle].some(({ lease }) => lease.remaining() <= 0);
  }

  /** @param {string} store @param {string} key */
  find(store, key) {
    return [...this.#idle].find((it) => it.store === store && it.lease.key === key && it.lease.remaining() > 0);
  }

  /**
   * Reuses kept locks and acquires the others. The returned `keep` takes them back, unless the
   * transaction has ended.
   * @param {Request} request @returns {Promise<{ leases: Lease[], keep?: () => boolean }>}
   */
  async take(request) {
    const { store, keys, isPool, options, acquire } = request;
    if (this.readsSnapshot && this.#isOpen && await this.readsSnapshot()) {
      throw new TypeError(`cannot lock ${keys.join(", ")} inside a MySQL transaction, which may read data from before the lock. ` +
        "Pass all keys to the outer call, as in `transaction([a, b], …)`. If this lock guards no rows, pass `untilCommit: false`.");
    }
    const [mode, start] = [modeOf(options), now()];
    let elapsed = 0;
    for (; this.#isOpen; elapsed = Math.floor(now() - start)) {
      options.signal?.throwIfAborted();
      const found = keys.flatMap((key) => this.find(store, key) ?? []);
      const other = found.find((it) => it.mode !== mode && !(it.mode === EXCLUSIVE && mode === SHARED));
      if (other) throw keptInAnotherMode(other.lease.key);
      if (found.length >= (isPool ? 1 : keys.length)) {
        const entries = isPool ? [found[0]] : found;
        for (const entry of entries) this.#idle.delete(entry);
        return { leases: entries.map(({ lease }) => lease), keep: () => this.#keep(entries) };
      }
      const missing = keys.filter((key) => !found.some(({ lease }) => lease.key === key));
      const leases = await this.#wait(request, missing, (options.wait ?? DEFAULT_WAIT) - elapsed);
      const entries = leases.map((lease) => ({ store, mode, lease }));
      if (leases.length > 0 && found.length === 0) return { leases, keep: () => this.#keep(entries) };
      if (!this.#keep(entries)) await releaseAll(entries);
    }
    // The work did not await this call.
    return { leases: await acquire(keys, { ...options, wait: Math.max(0, (options.wait ?? Infinity) - elapsed) }) };
  }

  /** Releases the kept locks after the commit or rollback. */
  async end() {
    this.#isOpen = false;
    for (const stop of this.#waits.keys()) stop.abort(WAKE);
    await releaseAll([...this.#idle]);
    this.#idle.clear();
  }

  /**
   * Waits in the store. Returns nothing if a concurrent part of the work hands back one of the keys,
   * which the store would not grant before the transaction ends.
   * @param {Request} request @param {string[]} keys @param {number} wait
   */
  async #wait({ acquire, options }, keys, wait) {
    const [{ signal }, stop] = [options, new AbortController()];
    const abort = () => stop.abort(signal?.reason);
    signal?.addEventListener("abort", abort);
    this.#waits.set(stop, keys);
    try {
      return await acquire(keys, { ...options, wait: Math.max(0, wait), signal: stop.signal });
    } catch (error) {
      if (error === WAKE) return [];
      throw error;
    } finally {
      this.#waits.delete(stop);
      signal?.removeEventListener("abort", abort);
    }
  }

  /** @param {Entry[]} entries */
  #keep(entries) {
    if (!this.#isOpen) return false;
    for (const entry of entries) {
      this.#idle.add(entry);
      for (const [stop, keys] of this.#waits) if (keys.includes(entry.lease.key)) stop.abort(WAKE);
    }
    return true;
  }
}

/** If a release fails, the TTL frees the key. @param {Entry[]} entries */
const releaseAll = (entries) => Promise.allSettled(entries.map(async ({ lease }) => lease.release()));

/** @param {string} key */
const keptInAnotherMode = (key) => new Nested(`the enclosing transaction keeps an earlier lock on ${key} until it ends, ` +
  "and this call cannot reuse it. Lock the key exclusively each time, or pass `untilCommit: false` to the earlier call.");

/**
 * Returns the kept locks of the outermost fenced transaction around this code, which ends last.
 * @returns {KeptLocks | undefined}
 */
const enclosingTransaction = () => /** @type {KeptLocks | undefined} */ (blocks().find(({ held }) => held._kept)?.held._kept);

/** @param {string} key */
function rejectJobInTransaction(key) {
  if (!enclosingTransaction()) return;
  throw new TypeError(`the job ${key} is used inside a transaction, so it would stay done after a rollback. ` +
    "Run the transaction inside the job: `withJob(key, () => client.transaction(…), options)`. " +
    "If a rollback cannot undo the job's work, as with an email, pass `outsideEffect: true`.");
}

module.exports = { KeptLocks, enclosingTransaction, keptInAnotherMode, rejectJobInTransaction };
