// The public client, which works with either a store URL or gateways. `leasehold-client.d.mts`
// documents its methods.
"use strict";

const { UnorderedList } = require("./unordered-list.cjs");
const { enclosingHolds, holdsKey, inside, isBlocked, isInside, watchHandlers } = require("./blocks.cjs");
const {
  InProgress, JobFailed, JobMissed, LeaseholdError, Nested, NoResult, NotAcquired, Unavailable, Unsupported,
  anyOf, closedDuringWait, skipOf,
} = require("./errors.cjs");
const { Gateways } = require("./http/gateways.cjs");
const { Held, HeldAll, Leader, Partition, Processing, Transaction, Turn } = require("./held.cjs");
const { GatewayTransport } = require("./http.cjs");
const { OPTIONS, checkKey, checkKeys, checkOptions, checkOwnKey, share, whole } = require("./input.cjs");
const { NativeTransport, defaultStore } = require("./native.cjs");
const { Worker, namesOrCount } = require("./partitions.cjs");
const { fingerprintOf } = require("./payloads.cjs");
const { encode, notDone, replay, withValue, withoutResult } = require("./results.cjs");
const { DECISION, LINE } = require("./schema.cjs");
const { traced } = require("./spans.cjs");
const { now, sleep } = require("./time.cjs");
const { enclosingTransaction, keptInAnotherMode } = require("./transactions/kept.cjs");
const { TransactionCall } = require("./transactions/steps.cjs");
const { NotRun, decorator, finished } = require("./work.cjs");

/** @typedef {import("./transport.js").LockOptions} LockOptions */
/** @typedef {import("./transport.js").JobOptions} JobOptions */
/** @typedef {import("./transport.js").TransactionRequest} IdempotencyOptions */
/** @typedef {import("./transport.js").JobRequest} JobRequest */
/** @typedef {import("./transport.js").BaseHold} BaseHold */
/** @typedef {import("./transport.js").Lease} Lease */
/** @typedef {(held: any) => unknown} Work */
/** @typedef {import("./work.cjs").KeyOf} KeyOf */

/**
 * How long a call for a key that its enclosing block holds waits before it throws `Nested`. The
 * block may not be awaiting the call, and may be about to exit.
 */
const NESTING_GRACE = 1_000;
/** How long `close` waits for blocks to exit. */
const BLOCK_EXIT_TIMEOUT = 3_000;
/** Marks the options from `Client.default`, whose store gets the configured credentials. */
const CONFIGURED = Symbol("configured");

/** `localhost:7600` is a gateway with a missing scheme, not a store. @param {unknown} address */
const isStore = (address) =>
  typeof address === "string" && /^\s*(?!https?:)[a-z][a-z\d+-]*:(?!\d+\/?$)/i.test(address);

/** @param {unknown} work */
function checkWork(work) {
  if (typeof work !== "function") throw new TypeError("the work must be a function");
}

/** Transactions validate their own lock options. @param {IdempotencyOptions} options */
const checkIdempotencyOptions = (options) =>
  checkOptions(options, options?.connection ? [...new Set([...OPTIONS.idempotency, ...OPTIONS.transaction])] : OPTIONS.idempotency);

/**
 * Selects a response's public fields, and renames them to match the declared type.
 * @param {import("./transport.js").JsonObject} answer @param {string[][]} names
 */
const pick = (answer, names) => Object.fromEntries(
  names.filter(([, field]) => field in answer).map(([name, field]) => [name, answer[field]]));

/** @param {import("./transport.js").StoreOptions} options */
function rejectStoreOptions({ demand, history, linger, credentials, credentialsCommand, metricKeys }) {
  const rejection = (/** @type {string} */ message) => new Unsupported(message, 501);
  if (demand) throw rejection("`demand` cannot be used with a gateway. Pass `--demand` to `leasehold serve` instead.");
  if (history !== undefined) {
    throw rejection("`history` cannot be used with a gateway. The gateway records history " +
      "unless it runs with `leasehold serve --no-history`.");
  }
  if (linger) throw rejection("`linger` cannot be used with a gateway. Remove it, or connect directly to the store.");
  if (credentials || credentialsCommand) {
    throw rejection("store credentials cannot be used with a gateway. Pass them to `leasehold serve`, and pass this client a `token`.");
  }
  if (metricKeys) throw rejection("`metricKeys` cannot be used with a gateway. Pass `--metric-key` to `leasehold serve` instead.");
}

class Client {
  /** @type {import("./transport.js").Transport} */
  #transport;
  /** @type {import("./transport.js").Gateways | undefined} */
  #gateways;
  #settings;
  /** @type {import("./held.cjs").OpenHolds} */
  #open = new UnorderedList();
  #closeCount = 0;

  /**
   * @param {string | readonly string[]} given
   * @param {import("./transport.js").Parsed<import("../leasehold-client.mjs").ClientOptions>} options
   */
  constructor(given, options = {}) {
    options = checkOptions(options, ["token", "tls", ...OPTIONS.store]);
    const { token = null, tls = {}, history, linger, responseTimeout, credentials, credentialsCommand, metricKeys } = options;
    checkOptions(tls, ["ca", "cert", "key"]);
    const demand = [options.demand ?? []].flat().join(",") || undefined;
    const common = { demand, history, linger, responseTimeout, credentialsCommand, metricKeys };
    watchHandlers();
    let addresses = [given].flat();
    if (addresses.length === 1 && isStore(addresses[0])) {
      if (token !== null || Object.values(tls).some(Boolean)) {
        throw new TypeError("`token` and `tls` only apply to gateways. For a store, put the credentials " +
          "and certificate options in its URL.");
      }
      const transport = (this.#transport =
        new NativeTransport(addresses[0], { ...common, credentials, configured: CONFIGURED in options }));
      addresses = [transport.url];
    } else {
      this.#gateways = new Gateways(addresses, token, { ...tls }, responseTimeout);
      rejectStoreOptions({ ...common, credentials });
      this.#transport = new GatewayTransport(this.#gateways, (...request) => this._ask(...request));
    }
    const own = { token, tls: { ...tls }, ...common, failureMessages: options.failureMessages };
    this.#settings = { addresses: addresses.map(String), options: own };
  }

  /** @param {import("./transport.js").StoreOptions} options */
  static default(options = {}) {
    checkOptions(options, OPTIONS.store);
    const marked = { __proto__: options, ...options, [CONFIGURED]: true };
    return new this(defaultStore(), marked);
  }

  settings() {
    const { addresses, options } = this.#settings;
    return [[...addresses], { ...options, tls: { ...options.tls } }];
  }

  async close() {
    this.#closeCount += 1;
    // Abort the waits first, or they would acquire the keys released below.
    const leaving = this.#transport.endWaits();
    const [holds, until] = [this.#open.items(), now() + BLOCK_EXIT_TIMEOUT];
    for (const held of holds) held._recall();
    const others = holds.filter((held) => !isInside(held));
    while (others.some((held) => held._isInUse) && now() < until) await sleep(5);
    // A running block releases its own lock when it exits.
    await Promise.all([leaving, ...holds.map((held) => held._isRunning || held.release())]);
    await this.#transport.close();
    const running = others.find((held) => held._isRunning);
    if (!running) return;
    throw new LeaseholdError(`\`close\` timed out because work is still running under the lock on ${running._keys}, which stays ` +
      "held until that work ends. Make the work stop when `held.signal` aborts.");
  }

  /** @param {string} key @param {LockOptions} options */
  async acquire(key, options = {}) {
    options = checkOptions(options, OPTIONS.lock);
    checkOwnKey(key);
    if (this.#isNested(key, options)) await this.#rejectNested(key, options);
    const closeCount = this.#closeCount;
    const hold = (/** @type {Lease} */ lease) => new Held(lease, this.#open, options.detached);
    const kept = this.#acquireKept([key], options, ([lease]) => hold(lease));
    if (kept) return await kept;
    const taking = traced(key, options, () => this.#transport.acquire(key, this.#lockRequest(options)));
    return this.#deliver(hold("then" in taking ? await taking : taking), closeCount);
  }

  /** @param {string} key @param {LockOptions} options */
  async tryAcquire(key, options = {}) {
    checkOptions(options, OPTIONS.lock);
    try {
      return await this.acquire(key, { ...options, wait: options.wait ?? 0 });
    } catch (error) {
      // Subclasses such as `Nested` and `Deadlock` mean more than a busy lock, so rethrow them.
      const isBusy = error instanceof NotAcquired && error.constructor === NotAcquired;
      if (isBusy && error !== options.signal?.reason) return null;
      throw error;
    }
  }

  /** @param {string} key @param {Work} work @param {LockOptions} options */
  withLock(key, work, options = {}) {
    return this.#runBlock(this.acquire(key, options), work, options);
  }

  /** @param {string[]} keys @param {LockOptions} options */
  async acquireAll(keys, options = {}) {
    options = checkOptions(options, OPTIONS.locks);
    checkKeys(keys);
    const own = [...keys];
    for (const key of own) if (this.#isNested(key, options)) await this.#rejectNested(key, options);
    const closeCount = this.#closeCount;
    const kept = this.#acquireKept(own, options, (leases) => new HeldAll(leases, this.#open));
    if (kept) return await kept;
    const leases = await traced(own, options, () => this.#transport.acquireAll(own, this.#lockRequest(options)));
    return this.#deliver(new HeldAll(leases, this.#open), closeCount);
  }

  /** @param {string[]} keys @param {Work} work @param {LockOptions} options */
  withLocks(keys, work, options = {}) {
    return this.#runBlock(this.acquireAll(keys, options), work, options);
  }

  /** @param {string[]} keys @param {LockOptions} options */
  async acquireAny(keys, options = {}) {
    options = checkOptions(options, OPTIONS.pool);
    checkKeys(keys);
    const own = [...keys];
    const isNested = () => own.every((key) => this.#isNested(key, options));
    if (isNested()) await this.#rejectNested(anyOf(own), options, isNested);
    const closeCount = this.#closeCount;
    const kept = this.#acquireKept(own, options, ([lease]) => new Held(lease, this.#open), true);
    if (kept) return await kept;
    const lease = await traced(own, options, () => this.#transport.acquireAny(own, options));
    return this.#deliver(new Held(lease, this.#open, options.detached), closeCount);
  }

  /** @param {string[]} keys @param {Work} work @param {LockOptions} options */
  withAnyLock(keys, work, options = {}) {
    return this.#runBlock(this.acquireAny(keys, options), work, options);
  }

  /**
   * @param {string} key @param {number | string[]} partitions @param {Work} work
   * @param {LockOptions} options
   */
  async withPartitions(key, partitions, work, options = {}) {
    options = checkOptions(options, OPTIONS.partitions);
    checkOwnKey(key);
    checkWork(work);
    const [all, once, transport] = [namesOrCount(partitions), { ...options, wait: 0 }, this.#transport];
    const closeCount = this.#closeCount;
    await new Worker({
      key,
      isClosed: () => this.#closeCount > closeCount,
      join: (note) => this.acquire(key, { ...once, shared: true, note, untilCommit: false }),
      rebalance: (report) => transport.rebalance(key, { ...all, ...report }, options.signal),
      tryLock: async (name) => {
        const lease = await transport.acquire(`${key}/${name}`, once);
        return this.#deliver(new Partition(lease, this.#open, name), closeCount);
      },
      run: (partition) => this.#runBlock(Promise.resolve(partition), work, options),
    }, options.signal).run();
  }

  /**
   * @param {string | string[]} keys @param {unknown} connection @param {Work} work
   * @param {LockOptions} options
   */
  async transaction(keys, connection, work, options = {}) {
    options = checkOptions(options, OPTIONS.transaction);
    checkWork(work);
    return this.#transact(undefined, work, { ...options, keys, connection });
  }

  /** @param {string | undefined} id @param {Work} work @param {IdempotencyOptions} options */
  #transact(id, work, options) {
    const closeCount = this.#closeCount;
    return new TransactionCall(id, options).run({
      rejectNested: async (key) => {
        if (enclosingTransaction()?.find(this.#transport.name, key)) throw keptInAnotherMode(key);
        if (key === id && holdsKey(this.#transport.name, key)) await this.#checkNestedId(key, options, true);
        else if (this.#isNested(key, options)) await this.#rejectNested(key, options);
      },
      acquire: async (keys, own) => {
        if (closeCount !== this.#closeCount) throw closedDuringWait();
        return this.#acquireLeases(keys, own);
      },
      count: (event) => id !== undefined && this.#transport.count?.(id, event),
      hold: async (leases, block) => {
        const held = await this.#deliver(new Transaction(leases, this.#open), closeCount);
        held._isInBlock = true;
        try {
          return await block(held);
        } finally {
          await Promise.allSettled([held.release(), held._kept.end()]); // The database has decided the outcome.
          held._isInBlock = false;
        }
      },
      // An ORM may break the async stack trace, so enter the block inside its callback.
    }, (held) => this.#inside(held, work, options));
  }

  /** @param {string} key @param {Work} work @param {IdempotencyOptions} options */
  async withIdempotencyKey(key, work, options = {}) {
    const { outsideEffect, ...checked } = checkIdempotencyOptions(options);
    options = checked;
    checkOwnKey(key);
    checkWork(work);
    // An accidentally undefined connection must not run the work without a transaction.
    if ("connection" in options) return this.#transact(key, work, options);
    if ("keys" in options) throw new TypeError("`keys` requires the `connection` option, because the keys are checked in a transaction");
    if (!outsideEffect && enclosingTransaction()) {
      throw new TypeError(`the idempotency key ${key} is used inside a transaction, so it would stay done after a rollback. ` +
        "If the work writes to the database, replace the outer call with `withIdempotencyKey(key, work, { connection, keys })`. " +
        "If a rollback cannot undo it, as with a card payment, pass `outsideEffect: true`.");
    }
    const { payload, serializer, onReplay, ...others } = options;
    const once = { ...others, fingerprint: fingerprintOf(payload) };
    const waitsForItself = holdsKey(this.#transport.name, key) && await this.#checkNestedId(key, once);
    const closeCount = this.#closeCount;
    const answer = await traced(key, once, () => this.#transport.idempotent(key, once)).catch((error) => {
      if (!waitsForItself || !(error instanceof InProgress) || error === once.signal?.reason) throw error;
      throw new Nested(`the call for idempotency key ${key} timed out, because it is nested in the work for the same key. ` +
        "Use a different key.");
    });
    if (!answer.lease) return replay(key, answer.result, { serializer, onReplay });
    const held = await this.#deliver(new Processing(answer.lease, this.#open), closeCount);
    try {
      const result = await this.#inside(held, work, once).catch((error) => {
        throw notDone(key, error);
      });
      const stored = encode(result, { serializer });
      await held._finish(stored, once).catch((error) => {
        throw error instanceof NoResult ? withValue(error, result) : error;
      });
      if (stored === undefined) throw withValue(withoutResult(key), result);
      return result;
    } finally {
      await held.release().catch(() => {}); // If this fails, the TTL frees the id.
      held._isInBlock = false;
    }
  }

  /** @param {KeyOf} key @param {IdempotencyOptions} options */
  idempotent(key, options = {}) {
    checkIdempotencyOptions(options);
    const { payload = () => undefined } = options;
    if (typeof payload !== "function") {
      throw new TypeError("`payload` must be a function that receives the call's arguments");
    }
    const computed = Object.entries({ payload, keys: options.keys, connection: options.connection });
    return decorator(key, (name, work, call) => {
      const own = computed.flatMap(([option, it]) => (typeof it === "function" ? [[option, call(it)]] : []));
      return this.withIdempotencyKey(name, work, { ...options, ...Object.fromEntries(own) });
    }, true);
  }

  /** @param {string} key @param {import("./transport.js").FreezeOptions} options */
  async freeze(key, options) {
    options = checkOptions(options, OPTIONS.freeze);
    checkKey(key);
    return this.#transport.freeze(key, options);
  }

  /** @param {string} key */
  async unfreeze(key) {
    checkKey(key);
    return this.#transport.unfreeze(key);
  }

  /** @param {string} key @param {string} token */
  async adopt(key, token) {
    checkKey(key);
    if (typeof token !== "string") throw new TypeError("the token must be the string that `detach` returned");
    const closeCount = this.#closeCount;
    return this.#deliver(new Held(await this.#transport.adopt(key, token), this.#open, true), closeCount);
  }

  /** @param {string} key @param {string} note @param {LockOptions} options */
  async campaign(key, note = "", options = {}) {
    options = checkOptions(options, OPTIONS.office);
    checkOwnKey(key);
    if (this.#isNested(key, options)) await this.#rejectNested(key, options);
    const closeCount = this.#closeCount;
    const lease = await traced(key, options, () => this.#transport.campaign(key, note, this.#lockRequest(options)));
    return this.#deliver(new Leader(lease, this.#open), closeCount);
  }

  /**
   * @param {string} key @param {string} note @param {Work} work
   * @param {LockOptions} options
   */
  lead(key, note, work, options = {}) {
    return this.#runBlock(this.campaign(key, note, options), work, options);
  }

  /** @param {string} key @param {string} rate @param {import("./transport.js").RateOptions} options */
  async take(key, rate, options = {}) {
    return (await this.decide(key, rate, options)).allowed;
  }

  /** @param {string} key @param {string} rate @param {import("./transport.js").RateOptions} options */
  async decide(key, rate, options = {}) {
    options = checkOptions(options, OPTIONS.rate);
    checkOwnKey(key);
    const answer = await this.#transport.take(key, rate, options);
    return Object.assign(pick(answer, Object.entries(DECISION)), { alone: answer.alone === true });
  }

  /** @param {string} key */
  async leader(key) {
    checkKey(key);
    return this.#transport.leader(key);
  }

  /** @param {string} key @param {{ signal?: AbortSignal }} options */
  observe(key, { signal } = {}) {
    checkKey(key);
    share(signal);
    return this.#transport.follow("elections", key, signal);
  }

  /** @param {string} key @param {{ signal?: AbortSignal }} options */
  events(key, { signal } = {}) {
    checkKey(key);
    share(signal);
    return this.#transport.follow("locks", key, signal);
  }

  /** @param {string} key */
  async isLocked(key) {
    const line = await this.inspect(key);
    if (line.holders.length === 0 && "quarantine_ms" in line) {
      throw new Unavailable(`cannot tell whether ${key} is locked, because the store may have lost its holders. ` +
        `Retry in ${line.quarantine_ms} ms.`);
    }
    return line.holders.length > 0;
  }

  /** @param {string} key */
  async inspect(key) {
    checkKey(key);
    return pick({ ...await this.#transport.inspect(key), key }, LINE.map((field) => [field, field]));
  }

  /** @param {string} key @param {{ at?: number, since?: number }} options */
  async history(key, options = {}) {
    checkOptions(options, ["at", "since"]);
    checkKey(key);
    const history = await this.#transport.history(key, whole(options.at), whole(options.since));
    delete history.isDoubtful;
    return history;
  }

  /** @param {string} key @param {{ fence?: number, reason?: string }} options */
  async breakLock(key, options = {}) {
    checkOptions(options, ["fence", "reason"]);
    checkKey(key);
    const holders = await this.#transport.breakLock(key, options.fence, options.reason);
    // Abort the broken holds' signals now, because the engine may report the loss later.
    for (const held of this.#open.items()) if (!held._isRecalled) held.remaining();
    return holders;
  }

  async jobs(prefix = "") {
    return this.#transport.jobs(prefix);
  }

  /** @param {string} key @param {JobOptions} options */
  async begin(key, options) {
    return this.#begin(key, checkOptions(options, OPTIONS.job));
  }

  /** @param {string} key @param {Work} work @param {JobOptions} options */
  async withJob(key, work, options) {
    return this.#runJob(key, work, checkOptions(options, OPTIONS.job));
  }

  /** @param {string} key @param {string} version @param {Work} work @param {JobOptions} options */
  async migrate(key, version, work, options = {}) {
    options = checkOptions(options, OPTIONS.migration);
    if (typeof version !== "string" || typeof work !== "function") {
      throw new TypeError("`migrate` takes a key, a version string and a work function");
    }
    const { wait = Infinity } = options;
    return this.#runJob(key, work, { ...options, wait, version, migration: true });
  }

  /** @param {string} key @param {JobRequest} options */
  async #begin(key, { onSkip, ...options }) {
    checkOwnKey(key);
    const isNested = () => holdsKey(this.#transport.name, key);
    if (isNested() && (await this.#staysTrue(isNested, options.signal))) {
      throw new Nested(`the job ${key} can never run, because it is nested in a block that holds the same key. ` +
        "Use a different key for the job.");
    }
    const closeCount = this.#closeCount;
    const answer = await traced(key, options, () => this.#transport.begin(key, options));
    const { failureMessages = false } = this.#settings.options;
    if (answer.lease) return this.#deliver(new Turn(answer.lease, this.#open, failureMessages), closeCount);
    const skip = skipOf(answer);
    onSkip?.(skip);
    return null;
  }

  /** @param {string} key @param {Work} work @param {JobRequest} options */
  async #runJob(key, work, options) {
    /** @type {unknown} */
    let failure;
    const closeCount = this.#closeCount;
    // Count retries here too, because each new period resets the store's failure count.
    for (let left = options.retries ?? 0; ; left -= 1) {
      const turn = await this.#begin(key, options).catch((error) => {
        const isSettled = error instanceof JobFailed || error instanceof JobMissed;
        throw isSettled ? (failure ?? error) : error;
      });
      if (turn === null) return false;
      try {
        const failed = await this.#run(turn, work, options);
        if (!failed) return true;
        if (left === 0 || closeCount !== this.#closeCount) throw failed.error;
        failure = failed.error;
      } finally {
        turn._isInBlock = false;
      }
    }
  }

  /**
   * Runs a job's work. Returns its error if the run was recorded as failed.
   * @param {InstanceType<typeof Turn>} turn @param {Work} work @param {JobRequest} options
   */
  async #run(turn, work, options) {
    try {
      await this.#inside(turn, work, options, true);
    } catch (error) {
      if (error instanceof NotRun) await turn.release();
      if (await turn._endAfterError(error, options.signal)) return { error };
      throw error;
    }
    await turn._endAfterReturn(options);
    return null;
  }

  /** @param {KeyOf} key @param {LockOptions} options */
  locked(key, options = {}) {
    checkOptions(options, OPTIONS.lock);
    return decorator(key, (name, work) => this.withLock(name, work, options));
  }

  /** @param {KeyOf} key @param {JobOptions} options */
  once(key, options) {
    checkOptions(options, OPTIONS.job);
    return decorator(key, async (name, work) => {
      let result;
      await this.withJob(name, async () => void (result = await finished(await work())), options);
      return result;
    });
  }

  /**
   * Every gateway request passes through here, so that tests can drop its response.
   * @type {import("./transport.js").Send}
   */
  _ask(...request) {
    return /** @type {import("./transport.js").Gateways} */ (this.#gateways).send(...request);
  }

  /**
   * Returns a new hold, or releases it and rejects if the client was closed during the call. The
   * transport cannot abort a wait whose grant has already arrived.
   * @template {BaseHold} T @param {T} held @param {number} closeCount The count before the call.
   * @returns {T | Promise<never>}
   */
  #deliver(held, closeCount) {
    if (closeCount === this.#closeCount) return held;
    return held.release().then(() => Promise.reject(closedDuringWait()));
  }

  /** @param {BaseHold} held @param {Work} work @param {LockOptions} options */
  #inside(held, work, options, isJob = false) {
    if (held._isRecalled) throw held._loss;
    held._isInBlock = true;
    return inside({ store: this.#transport.name, leases: held._leases, options, held, isJob }, work);
  }

  /** @param {Promise<BaseHold>} taking @param {Work} work @param {LockOptions} options */
  async #runBlock(taking, work, options) {
    const held = await taking;
    try {
      const result = await this.#inside(held, work, options);
      if (!(await held._leave())) throw held._loss;
      return result;
    } catch (error) {
      await held.release();
      throw error;
    } finally {
      held._isInBlock = false;
    }
  }

  /** @param {string[]} keys @param {LockOptions} options */
  async #acquireLeases(keys, options) {
    const request = this.#lockRequest(options);
    return keys.length > 1 ? await this.#transport.acquireAll(keys, request) : [await this.#transport.acquire(keys[0], request)];
  }

  /**
   * Acquires a hold that the enclosing transaction keeps until it ends. Returns undefined if the call
   * is outside a transaction or opts out.
   * @template {BaseHold} T
   * @param {string[]} keys @param {LockOptions} options @param {(leases: Lease[]) => T} hold
   */
  #acquireKept(keys, options, hold, isPool = false) {
    const [kept, store, closeCount] = [enclosingTransaction(), this.#transport.name, this.#closeCount];
    if (!kept || options.detached || (options.untilCommit === false && !keys.some((key) => kept.find(store, key)))) return undefined;
    const acquire = async (/** @type {string[]} */ missing, /** @type {LockOptions} */ own) => {
      if (closeCount !== this.#closeCount) throw closedDuringWait();
      return await traced(missing, own, async () =>
        (isPool ? [await this.#transport.acquireAny(missing, own)] : await this.#acquireLeases(missing, own)));
    };
    return kept.take({ store, keys, isPool, options, acquire })
      .then(({ leases, keep }) => this.#deliver(Object.assign(hold(leases), { _keep: keep }), closeCount));
  }

  /** @param {LockOptions} options @returns {import("./transport.js").LockRequest} */
  #lockRequest(options) {
    const within = enclosingHolds(this.#transport.name);
    return within ? { ...options, within } : options;
  }

  /** Whether enclosing blocks would keep this call waiting. An explicit `wait` skips the check. */
  #isNested(/** @type {string} */ key, /** @type {LockOptions} */ options) {
    return options.wait === undefined && isBlocked(this.#transport.name, key, options);
  }

  /** @param {() => boolean} isNested @param {AbortSignal} [signal] */
  async #staysTrue(isNested, signal, time = NESTING_GRACE) {
    const closeCount = this.#closeCount;
    for (let waited = 0; waited < time; waited += NESTING_GRACE / 50) {
      await sleep(NESTING_GRACE / 50, signal);
      if (closeCount !== this.#closeCount) throw closedDuringWait();
      if (!isNested()) return false;
    }
    return true;
  }

  /**
   * Handles a call made inside the work for the same idempotency key. Throws `Nested`, or else
   * returns whether that work awaits this call. With a finite `wait`, the call waits by default,
   * because the work may stop waiting, as in a `Promise.race`.
   * @param {string} key @param {LockOptions} options
   */
  async #checkNestedId(key, options, rejects = options.wait === Infinity) {
    if (options.wait === 0) return false;
    const isAwaited = () => Boolean(enclosingHolds(this.#transport.name)?.().some((lease) => lease.key === key));
    if (this.#isNested(key, options)) await this.#rejectNested(key, options);
    else if (rejects) await this.#rejectNested(key, options, isAwaited);
    else return this.#staysTrue(isAwaited, options.signal, 1);
    return false;
  }

  /** @param {string} key @param {LockOptions} options */
  async #rejectNested(key, options, isNested = () => this.#isNested(key, options)) {
    if (!(await this.#staysTrue(isNested, options.signal))) return;
    throw new Nested(`the lock on ${key} is nested in a block that already holds it, and locks are not re-entrant. ` +
      "Reuse the outer hold or use a different key. If the block does not await this call, pass `wait: Infinity`.");
  }
}

module.exports = { Client };
