// The native transport, which connects directly to a store through the engine: the Rust addon that
// implements the locking rules and renews the holds.
"use strict";

const { Calls, load, valueOf } = require("./addon.cjs");
const { UnorderedList } = require("./unordered-list.cjs");
const { atExit } = require("./blocks.cjs");
const { serveCredentials } = require("./credentials.cjs");
const { Invalid, anyOf, closedDuringWait, lost, notAcquired, requestError, problemOf } = require("./errors.cjs");
const { builtin } = require("./host.cjs");
const { checkOptions, checkStoreOptions, setField } = require("./input.cjs");
const { now, setImmediate, setTimeout } = require("./time.cjs");
const { warn } = require("./warnings.cjs");

const path = builtin("path");

/** @typedef {import("./transport.js").JsonObject} JsonObject */
/** @typedef {import("./transport.js").Lease} Lease */
/** @typedef {import("./transport.js").Transport} Transport */

const ACQUIRING_OPS = new Set(["acquire", "acquire_all", "acquire_any", "campaign", "begin", "idempotent"]);

/** Watching for a loss costs an engine task, so it is deferred by up to this many ms. */
const MAX_WATCH_DELAY = 10;
/**
 * A hold this close to its deadline is watched immediately, so deferring never delays the news of
 * an expiry, only of a forced release.
 */
const NEAR_DEADLINE = 1_000;
/** This many engines stay connected without a client, for programs that create one per request. */
const MAX_IDLE_ENGINES = 4;

/** @type {InstanceType<typeof Calls>} */
let calls;

/** @typedef {{ name: string, credentials: unknown, engine: number, url: string, clients: number }} Engine */
/**
 * Clients with the same settings and credentials callback share an engine and its connections.
 * @type {Set<Engine>}
 */
const engines = new Set();
/** @type {Set<Engine>} The engines whose clients are all closed, oldest first. */
const idleEngines = new Set();

/** @param {string} need */
function connect(need) {
  if (calls) return calls;
  calls = new Calls(need);
  // Calls on holds and streams go to the first engine, so it must be one that is never closed.
  calls.bridge.open("memory:", undefined, undefined, 0);
  atExit((code, ended) => {
    const runs = ended.flatMap((lease) => (lease instanceof NativeLease ? lease.number : []));
    calls.bridge.finish(runs, code);
  });
  return calls;
}

/**
 * @param {string} url @param {unknown[]} settings
 * @param {import("./transport.js").StoreOptions["credentials"]} credentials @param {string} name
 * @returns {Engine}
 */
function useEngine(url, settings, credentials, name) {
  let engine = [...engines].find((it) => it.name === name && it.credentials === credentials);
  if (!engine) {
    engine = /** @type {Engine} */ ({ ...valueOf(JSON.parse(calls.bridge.open(url, ...settings))), name, credentials, clients: 0 });
    if (!url.startsWith("memory:")) engines.add(engine); // each `memory:` is a separate store
    if (credentials) serveCredentials(calls, engine.engine, credentials);
  }
  engine.clients += 1;
  idleEngines.delete(engine);
  return engine;
}

/** @param {Engine} engine */
function leaveEngine(engine) {
  engine.clients -= 1;
  if (engine.clients === 0) idleEngines.add(engine);
  if (idleEngines.size <= MAX_IDLE_ENGINES) return;
  const [oldest] = idleEngines;
  idleEngines.delete(oldest);
  engines.delete(oldest);
  calls.bridge.close(oldest.engine);
}

/** A loss watch that has not started yet. See `unordered-list.cjs` for why this is a class. */
class DeferredWait {
  isDue = false;

  /** @param {() => void} listen */
  constructor(listen) {
    this.listen = listen;
  }
}

/** @type {InstanceType<typeof UnorderedList<DeferredWait>>} */
const deferred = new UnorderedList();
let isSweepPlanned = false;

/** Uses one timer for all holds, because most are released before it fires. */
function planSweep() {
  if (isSweepPlanned) return;
  isSweepPlanned = true;
  setTimeout(() => {
    isSweepPlanned = false;
    for (const wait of deferred.items()) {
      if (wait.isDue) wait.listen();
      wait.isDue = true;
    }
    if (deferred.size > 0) planSweep();
  }, MAX_WATCH_DELAY / 2).unref();
}

/** @implements {Lease} */
class NativeLease {
  /** @type {(() => void) | undefined} */
  #unwatch;
  #hasEnded = false;

  /** @param {string} key @param {[number, number, Lease["run"]]} grant */
  constructor(key, [number, fence, run]) {
    this.key = key;
    this.number = number;
    this.fence = fence;
    this.run = run;
  }

  /** @returns {number} */
  remaining() {
    return calls.remaining(this.number);
  }

  /** @type {Lease["watch"]} */
  watch(notify, left) {
    this.#unwatch?.(); // A lease that a transaction keeps can serve several holds in turn.
    const listen = () => {
      this.#unwatch?.();
      if (!this.#hasEnded) this.#unwatch = calls.listen({ op: "lost", hold: this.number }, notify);
    };
    if (left < NEAR_DEADLINE) return listen();
    const entry = deferred.add(new DeferredWait(listen));
    this.#unwatch = () => deferred.delete(entry);
    planSweep();
  }

  release() {
    const answer = calls.send(this.#last("release"));
    return "then" in answer ? answer.then(valueOf) : valueOf(answer);
  }

  /** @param {import("./transport.js").Outcome} outcome */
  end(outcome) {
    return this.#record("end", outcome);
  }

  /** @param {string | undefined} result */
  finish(result) {
    return this.#record("finish", { result });
  }

  /** @param {string} op @param {JsonObject} outcome */
  async #record(op, outcome) {
    if (this.#hasEnded) throw lost(this.key);
    try {
      valueOf(await calls.send({ ...this.#last(op), ...outcome }));
    } catch (error) {
      if (op === "finish" && error instanceof Invalid) throw error; // only the result is missing
      // Without the record, another client may repeat the work.
      const { message, status, answer } = requestError(error);
      throw Object.assign(lost(this.key), { message, status, answer });
    }
  }

  /** @param {string} note */
  async proclaim(note) {
    valueOf(await calls.send({ op: "proclaim", hold: this.number, note }));
  }

  /** @returns {string} */
  detach() {
    return calls.now(this.#last("detach"));
  }

  /** Builds the call that finishes the hold. @param {string} op */
  #last(op) {
    this.#hasEnded = true;
    this.#unwatch?.();
    return { op, hold: this.number };
  }
}

/** @implements {Transport} */
class NativeTransport {
  /** @type {Engine | undefined} Unset from `close` until the next call. */
  #opened;
  #reopen;
  #lingers;
  #closeCount = 0;

  /** @param {string} url @param {import("./transport.js").StoreOptions} options */
  constructor(url, options) {
    checkStoreOptions(options);
    const { demand, history, linger = 0, responseTimeout, credentials, credentialsCommand, metricKeys } = options;
    connect("connecting directly to a store");
    // The engine takes 32-bit values. Each call rejects a linger that is longer than its TTL.
    const times = [linger, responseTimeout].map((it) => it && Math.min(Math.ceil(it), 2 ** 32 - 1));
    const more = { credentials: Boolean(credentials), credentialsCommand, metricKeys, configured: options.configured };
    const settings = [demand, history, ...times, more];
    // A path may be relative.
    const name = JSON.stringify([url, ...settings, url.startsWith("sqlite:") && process.cwd()]);
    const opened = (this.#opened = useEngine(url, settings, credentials, name));
    this.#reopen = () => useEngine(this.url, settings, credentials, name);
    this.#lingers = linger > 0;
    /** @type {string} The URL for other processes. */
    this.url = opened.url;
    this.name = engines.has(opened) ? this.url : String(opened.engine);
  }

  /** @returns {number} */
  get #engine() {
    return (this.#opened ??= this.#reopen()).engine;
  }

  /** @param {string} op @param {JsonObject} call Modified in place. @param {JsonObject} options */
  #send(op, call, options = {}, defaultWait = Infinity) {
    const { wait = defaultWait, signal } = options;
    call.op = op;
    call.engine = this.#engine;
    for (const name of Object.keys(options)) {
      if (name === "failOnDeadlock") call.on_deadlock = options[name] ? "fail" : undefined;
      else if (name !== "signal" && name !== "wait" && name !== "untilCommit") setField(call, name, options[name]);
    }
    if (wait <= Number.MAX_SAFE_INTEGER) call.wait_ms = Math.max(0, Math.ceil(wait));
    const endsAtClose = ACQUIRING_OPS.has(op) || (op === "take" && wait > 0);
    return calls.send(call, signal, true, endsAtClose ? this : undefined);
  }

  /**
   * Acquires holds. Inside another lock's block, it first tries without waiting, because finding
   * the enclosing holds means reading the stack trace, and only a wait needs them.
   * @param {string} op @param {JsonObject} fields @param {import("./transport.js").LockRequest} options
   */
  #claim(op, fields, options) {
    if (options.within) return this.#claimInside(op, fields, options);
    return this.#send(op, fields, options);
  }

  /** @param {string} op @param {JsonObject} fields @param {import("./transport.js").LockRequest} options */
  async #claimInside(op, fields, { within, wait = Infinity, ...options }) {
    const until = now() + wait;
    const closeCount = this.#closeCount;
    const tried = await this.#send(op, { ...fields }, { ...options, wait: 0 });
    if (wait <= 0 || !["held", "store-away"].includes(problemOf(tried.problem ?? {}))) return tried;
    // The response may have arrived before the callers started to await this call.
    await new Promise((resolve) => setImmediate(resolve));
    if (closeCount !== this.#closeCount) throw closedDuringWait();
    const numbers = within?.().map((lease) => /** @type {NativeLease} */ (lease).number);
    return this.#send(op, { ...fields, within: numbers }, { ...options, wait: until - now() });
  }

  /** @type {Transport["acquire"]} */
  acquire(key, options) {
    const pending = this.#claim("acquire", { key }, options);
    // With a signal, resolve asynchronously, because the caller may abort right after the call.
    if (!("then" in pending || options.signal)) return leases([key], pending, options)[0];
    // An async function would use more memory, and there may be thousands of waiters.
    return Promise.resolve(pending).then((answer) => leases([key], answer, options)[0]);
  }

  /** @type {Transport["acquireAll"]} */
  async acquireAll(keys, options) {
    return leases(keys, await this.#claim("acquire_all", { keys }, options), options);
  }

  /** @type {Transport["acquireAny"]} */
  async acquireAny(keys, options) {
    const answer = await this.#send("acquire_any", { keys }, options);
    const key = answer.value ? calls.bridge.key(answer.value.holds[0][0]) : anyOf(keys);
    return leases([key], answer, options)[0];
  }

  /** @type {Transport["idempotent"]} */
  async idempotent(key, options) {
    const answer = await this.#send("idempotent", { key }, options);
    return valueOf(answer).holds ? { lease: leases([key], answer, options)[0] } : answer.value;
  }

  /** @type {Transport["rebalance"]} */
  async rebalance(key, fields, signal) {
    return valueOf(await this.#send("rebalance", { key, ...fields }, { signal }));
  }

  /** @type {Transport["freeze"]} */
  async freeze(key, options) {
    return valueOf(await this.#send("freeze", { key }, options)).holders;
  }

  /** @type {Transport["unfreeze"]} */
  async unfreeze(key) {
    return valueOf(await this.#send("unfreeze", { key }));
  }

  /** @param {string} file @param {number} fence */
  async checkFenced(file, fence) {
    valueOf(await this.#send("fence_check", { path: file, fence }));
  }

  /** @type {Transport["campaign"]} */
  async campaign(key, note, options) {
    return leases([key], await this.#claim("campaign", { key, note }, options), options)[0];
  }

  /** @type {Transport["adopt"]} */
  async adopt(key, token) {
    return leases([key], await this.#send("adopt", { key, token }), {})[0];
  }

  /** @type {Transport["begin"]} */
  async begin(key, options) {
    const answer = await this.#send("begin", { key }, options, 0);
    return valueOf(answer).holds ? { lease: leases([key], answer, options)[0] } : answer.value;
  }

  /** @type {Transport["take"]} */
  async take(key, rate, options) {
    return valueOf(await this.#send("take", { key, rate }, options, 0));
  }

  /** @type {Transport["leader"]} */
  async leader(key) {
    return valueOf(await this.#send("leader", { key }));
  }

  /** @type {Transport["jobs"]} */
  async jobs(prefix) {
    return valueOf(await this.#send("jobs", { prefix }));
  }

  /** @type {Transport["controlJob"]} */
  async controlJob(op, key, fields) {
    return valueOf(await this.#send(op, { key, ...fields }));
  }

  /** @type {Transport["inspect"]} */
  async inspect(key) {
    return valueOf(await this.#send("inspect", { key }));
  }

  /** @type {Transport["history"]} */
  async history(key, at, since) {
    return valueOf(await this.#send("history", { key, at_unix_ms: at, since_unix_ms: since }));
  }

  /** @type {Transport["breakLock"]} */
  async breakLock(key, fence, reason) {
    return valueOf(await this.#send("break", { key, fence, reason }));
  }

  /**
   * Counts a metric event. It is always sent, because another thread may have enabled metrics.
   * @param {string} key @param {string} event
   */
  count(key, event) {
    calls.listen({ op: "count", engine: this.#engine, key, event }, () => {});
  }

  /** Makes a call whose response is immediate. @param {JsonObject} call */
  callNow(call) {
    return calls.now({ ...call, engine: this.#engine });
  }

  endWaits() {
    this.#closeCount += 1;
    calls.abortAll(this, closedDuringWait);
  }

  async close() {
    const released = this.#opened && this.#lingers && (await this.#send("release_idle", {}));
    if (this.#opened && engines.has(this.#opened)) {
      leaveEngine(this.#opened);
      this.#opened = undefined;
    }
    if (released) valueOf(released);
  }

  /** @param {"locks" | "elections"} kind @param {string} key @param {AbortSignal} [signal] */
  async *follow(kind, key, signal) {
    const stream = valueOf(await this.#send(kind === "locks" ? "events" : "observe", { key }));
    try {
      for (;;) yield valueOf(await calls.send({ op: "next", stream }, signal, false));
    } finally {
      calls.now({ op: "unfollow", stream });
    }
  }
}

/**
 * Converts a response to leases, or throws its error.
 * @param {string[]} keys @param {JsonObject} answer @param {import("./transport.js").LockOptions} options
 */
function leases(keys, answer, { wait = Infinity, signal }) {
  const { problem } = answer;
  if (problem && problemOf(problem) === "held") throw notAcquired(keys.join(", "), wait, problem);
  const { holds } = valueOf(answer);
  const all = keys.map((key, index) => new NativeLease(key, holds[index]));
  // JavaScript rounds larger numbers, and a rounded fencing token is unsafe.
  const isExact = all.every(({ fence }) => Number.isSafeInteger(fence));
  if (isExact && !signal?.aborted) return all;
  for (const lease of all) void lease.release();
  throw isExact ? signal?.reason : new RangeError("the fencing token exceeds Number.MAX_SAFE_INTEGER");
}

/** @returns {string} */
function defaultStore() {
  const [url, warnings] = valueOf(JSON.parse(load("`Client.default()`").defaultStore()));
  for (const warning of warnings) warn(warning);
  return url;
}

/** @param {number} fence */
function checkFence(fence) {
  if (!Number.isSafeInteger(fence) || fence < 1) throw new TypeError("the fencing token must be a positive integer. Pass `held.fence`.");
}

/** @type {NativeTransport | undefined} Every engine call needs a store, even for files. */
let forFiles;

/** @param {string} file @param {number} fence */
async function checkFenced(file, fence) {
  checkFence(fence);
  connect("`checkFenced`");
  await (forFiles ??= new NativeTransport("memory:", {})).checkFenced(path.resolve(file), fence);
}

/** @param {string} file @param {number} fence @param {string | Uint8Array} contents */
async function writeFenced(file, fence, contents) {
  checkFence(fence);
  const bytes = typeof contents === "string" ? Buffer.from(contents) : contents;
  if (!(bytes instanceof Uint8Array)) throw new TypeError("the contents must be a string or a Uint8Array");
  await connect("`writeFenced`").write(path.resolve(file), fence, bytes);
}

/** @param {string} dialect @param {Record<string, string>} options @returns {string} */
function fenceSql(dialect, options = {}) {
  checkOptions(options, ["schema", "table", "key", "column"]);
  const { schema = "public", table, key, column } = options;
  return valueOf(JSON.parse(load("`fenceSql`").fenceSql(dialect, schema, table, key, column)));
}

module.exports = { NativeTransport, checkFenced, defaultStore, fenceSql, writeFenced };
