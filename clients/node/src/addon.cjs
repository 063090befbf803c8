// Loads the native engine, the Rust addon (`crates/node`) that connects directly to a store, and
// manages this thread's calls to it.
"use strict";

const { version } = require("../package.json");
const { errorOf } = require("./errors.cjs");
const { builtin, installed } = require("./host.cjs");
const { keepAlive, setImmediate } = require("./time.cjs");
const { warn } = require("./warnings.cjs");

const { performance } = builtin("perf_hooks");
const { debuglog } = builtin("util");

/** @typedef {import("./transport.js").JsonObject} JsonObject */

const PACKAGE = "leasehold-client-native";
/** Where `import "leasehold-client-native/bundle"` puts the engine. */
const BUNDLED = Symbol.for(`${PACKAGE}@${version}`);
const REMEDIES = `Run \`npm install ${PACKAGE}\`, or connect to a gateway (http://…) instead. If it is installed, your build ` +
  `left it out. With bun build, ncc or Vercel's file tracing, add \`import "${PACKAGE}/bundle"\` to your program. With Next.js, add ` +
  `\`outputFileTracingIncludes: { "/*": ["./node_modules/${PACKAGE}*/**", "./node_modules/.pnpm/${PACKAGE}*/**"] }\` ` +
  "to next.config.js. With other bundlers, ship it in a node_modules directory next to the bundle.";
/** A store that responds within this many ms is local, so calls wait for it synchronously. */
const LOCAL_STORE_LATENCY = 0.5;
/** Yield to the event loop after this many ms in synchronous calls. */
const MAX_SYNC_TIME = 1;
/** Batching starts when this many other callers are active and this many calls in a row needed the store. */
const BATCH_THRESHOLD = 4;

/** How a call starts. Mirrors `Start` in `crates/node`. */
const [NOW, IN_ORDER, LINGERING, GATHERED] = [0, 1, 2, 3];

const debug = debuglog("leasehold");

/** @type {any} */
let Bridge;

/** Loads the addon's class. @param {string} need The feature to name in errors. */
function load(need) {
  if (Bridge) return Bridge;
  let found;
  try {
    found = (/** @type {any} */ (globalThis)[BUNDLED] ?? installed(PACKAGE)).Bridge;
  } catch (error) {
    const [why] = String(/** @type {Error} */ (error).message).split("\n");
    throw new TypeError(`${need} requires the native engine, which could not be loaded (${why}). ${REMEDIES}`, { cause: error });
  }
  if (found.version() !== version) {
    throw new TypeError(`${PACKAGE} ${found.version()} does not match this client. Install version ${version}.`);
  }
  return (Bridge = found);
}

/** @param {string} json @returns {JsonObject} */
const read = (json) => JSON.parse(json);

/** Returns a response's value, or throws its error. @param {JsonObject} answer */
function valueOf({ value, problem, reason }) {
  if (reason !== undefined) throw reason;
  if (problem) throw errorOf(problem.status, problem);
  return value;
}

/**
 * A pending call. It is kept small, because there may be thousands.
 * @typedef {object} Listener
 * @property {(answer: JsonObject) => void} onResponse
 * @property {boolean} [isAwaited] Whether it keeps the process alive.
 * @property {boolean} [isBrief] Whether it counts towards `#waiting`.
 * @property {() => void} [unlisten]
 * @property {object} [owner] `abortAll` finds the call by it.
 */

class Calls {
  /** @type {Record<number, Listener>} See `unordered-list.cjs` for why this is not a `Map`. */
  #listeners = {};
  #handle;
  #last = 0;
  /** The number of callers waiting for a response, except for event streams and file writes. */
  #waiting = 0;
  /**
   * The number of responses that last arrived together, until a batch is sent. Their callers no
   * longer count as waiting, but will probably make their next calls together.
   */
  #resumed = 0;
  /** Time spent in calls since the last yield to the event loop. */
  #spent = 0;
  /** How many upcoming calls skip the synchronous wait, because responses were slow. */
  #syncSkips = 0;
  #nextSyncSkips = 0;
  /** The number of consecutive calls without an immediate response. */
  #streak = 0;
  /** The number of calls batched in this event loop iteration. */
  #gathered = 0;

  /** @param {string} need */
  constructor(need) {
    this.bridge = new (load(need))(this.#onResponses.bind(this));
    this.#handle = this.bridge.handle();
  }

  /** Returns the milliseconds until a hold is lost. @param {number} hold @returns {number} */
  remaining(hold) {
    return Bridge.remaining(this.#handle, hold);
  }

  /** @param {string} responses A JSON array of alternating call ids and responses. */
  #onResponses(responses) {
    const all = JSON.parse(responses);
    this.#resumed = all.length / 2;
    for (let at = 0; at < all.length; at += 2) {
      try {
        this.#onResponse(all[at], all[at + 1]);
      } catch (error) {
        // Rethrow later, because a following response may report a loss and must be delivered.
        process.nextTick(() => { throw error; });
      }
    }
  }

  /** @param {number} id @param {JsonObject} answer */
  #onResponse(id, answer) {
    if (answer.log !== undefined) return answer.warns ? warn(answer.log) : debug("%s", answer.log);
    const listener = this.#end(id);
    if (listener) return listener.onResponse(answer);
    // The caller gave up while this response was in flight, so release its holds.
    for (const [hold] of answer.value?.holds ?? []) this.now({ op: "release", hold });
  }

  /** Makes a call whose response is immediate or not needed. @param {JsonObject} call */
  now(call) {
    const json = Bridge.call(this.#handle, (this.#last += 1), JSON.stringify(call), NOW);
    return json === null ? null : valueOf(read(json));
  }

  /**
   * Makes a call that does not keep the process alive. Returns a function that cancels it.
   * @param {JsonObject} call @param {(answer: JsonObject) => void} listener
   */
  listen(call, listener) {
    const id = (this.#last += 1);
    const json = Bridge.call(this.#handle, id, JSON.stringify(call), NOW);
    if (json === null) this.#listeners[id] = { onResponse: listener };
    else listener(read(json));
    return () => this.#cancel(id);
  }

  /**
   * Returns the response or a promise for it, with a `value`, a `problem` or the signal's `reason`.
   * @param {JsonObject} call @param {AbortSignal} [signal] @param {boolean} isBrief
   * @param {object} [owner]
   * @returns {JsonObject | Promise<JsonObject>}
   */
  send(call, signal, isBrief = true, owner) {
    signal?.throwIfAborted();
    const id = (this.#last += 1);
    const others = Math.max(this.#waiting, this.#resumed - 1);
    if (isBrief && others >= BATCH_THRESHOLD && this.#streak >= BATCH_THRESHOLD) {
      this.#sendAfterTurn();
      const json = Bridge.call(this.#handle, id, JSON.stringify(call), GATHERED);
      return json === null ? this.#later(id, signal, isBrief, owner) : read(json);
    }
    // Only wait synchronously if no other caller is active, because it would block them.
    const lingers = isBrief && others === 0 && this.#syncSkips-- <= 0;
    const began = performance.now();
    const json = Bridge.call(this.#handle, id, JSON.stringify(call), lingers ? LINGERING : IN_ORDER);
    const took = performance.now() - began;
    if (lingers) {
      this.#syncSkips = took > LOCAL_STORE_LATENCY ? this.#nextSyncSkips : 0;
      this.#nextSyncSkips = took > LOCAL_STORE_LATENCY ? Math.min(2 * this.#nextSyncSkips + 1, 1_000) : 0;
    }
    this.#streak = json === null ? this.#streak + 1 : 0;
    if (json === null) return this.#later(id, signal, isBrief, owner);
    this.#spent += took;
    return this.#spent < MAX_SYNC_TIME ? read(json) : this.#afterTurn(read(json));
  }

  /**
   * Aborts all of an owner's calls, as a signal would.
   * @param {object} owner @param {() => Error} why
   */
  abortAll(owner, why) {
    for (const [id, listener] of Object.entries(this.#listeners)) {
      if (listener.owner === owner) this.#cancel(Number(id))?.onResponse({ reason: why() });
    }
  }

  /** @param {string} path @param {number} fence @param {Uint8Array} contents */
  async write(path, fence, contents) {
    const id = (this.#last += 1);
    const json = this.bridge.write(id, path, fence, contents);
    valueOf(json === null ? await this.#later(id, undefined, false) : read(json));
  }

  /**
   * Returns `answer` after yielding to the event loop, because a loop of immediate responses would
   * starve timers and signals.
   */
  #afterTurn(/** @type {JsonObject} */ answer) {
    this.#waiting += 1;
    return new Promise((resolve) => setImmediate(() => {
      this.#waiting -= 1;
      this.#spent = 0;
      resolve(answer);
    }));
  }

  /**
   * @param {number} id @param {AbortSignal | undefined} signal @param {boolean} isBrief
   * @param {object} [owner]
   * @returns {Promise<JsonObject>}
   */
  #later(id, signal, isBrief, owner) {
    this.#waiting += Number(isBrief);
    keepAlive(1);
    const unlisten = signal && this.#abortBy(signal, id);
    return new Promise((onResponse) => {
      this.#listeners[id] = { onResponse, isAwaited: true, isBrief, unlisten, owner };
    });
  }

  /** Schedules the batch to be sent. An iteration with few calls turns batching off. */
  #sendAfterTurn() {
    this.#gathered += 1;
    if (this.#gathered > 1) return;
    setImmediate(() => {
      if (this.#gathered < BATCH_THRESHOLD) this.#streak = 0;
      this.#gathered = 0;
      this.#resumed = 0;
      this.bridge.sendGathered();
    });
  }

  /** @param {AbortSignal} signal @param {number} id */
  #abortBy(signal, id) {
    const abort = () => this.#cancel(id)?.onResponse({ reason: signal.reason });
    signal.addEventListener("abort", abort);
    return () => signal.removeEventListener("abort", abort);
  }

  /** @param {number} id */
  #cancel(id) {
    const listener = this.#end(id);
    if (listener) this.bridge.cancel(id);
    return listener;
  }

  /** @param {number} id @returns {Listener | undefined} */
  #end(id) {
    const listener = this.#listeners[id];
    delete this.#listeners[id];
    if (listener?.isAwaited) keepAlive(-1);
    if (listener?.isBrief) this.#waiting -= 1;
    listener?.unlisten?.();
    return listener;
  }
}

module.exports = { Calls, load, valueOf };
