// Loads the native engine (`crates/node`), and manages this thread's calls to it.
"use strict";

const { version } = require("../package.json");
const { errorOf } = require("./errors.cjs");
const { builtin, installed } = require("./host.cjs");
const { keepAlive, setImmediate } = require("./time.cjs");
const { warn } = require("./warnings.cjs");

const { performance } = builtin("perf_hooks");
const { debuglog } = builtin("util");

/** @typedef {import("./way.js").Answer} Answer */

const PACKAGE = "leasehold-client-native";
/** A store that responds within this many ms is local, so calls wait for it synchronously. */
const NEAR = 0.5;
/** Yield to the event loop after this many ms in synchronous calls. */
const TURN = 1;
/** Batching starts when this many calls are pending and this many in a row needed the store. */
const CROWD = 4;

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
    found = installed(PACKAGE).Bridge;
  } catch (error) {
    const [why] = String(/** @type {Error} */ (error).message).split("\n");
    throw new TypeError(`${need} requires the native engine, which could not be loaded. Run \`npm install ${PACKAGE}\` ` +
      `next to leasehold-client or your bundle, or connect to a gateway (http://…) instead. (${why})`,
    { cause: error });
  }
  if (found.version() !== version) {
    throw new TypeError(`${PACKAGE} ${found.version()} does not match this client. Install version ${version}.`);
  }
  return (Bridge = found);
}

/** @param {string} said @returns {Answer} */
const read = (said) => JSON.parse(said);

/** Returns a response's value, or throws its error. @param {Answer} answer */
function valueOf({ value, problem, reason }) {
  if (reason !== undefined) throw reason;
  if (problem) throw errorOf(problem.status, problem);
  return value;
}

/**
 * A pending call. It is kept small, because there may be thousands.
 * @typedef {object} Listener
 * @property {(answer: Answer) => void} hear
 * @property {boolean} [isAwaited] Whether it keeps the process alive.
 * @property {boolean} [isBrief]
 * @property {() => void} [unlisten]
 * @property {object} [owner] `abortAll` finds the call by it.
 */

class Calls {
  /** @type {Record<number, Listener>} See `bag.cjs` for why this is not a `Map`. */
  #listeners = {};
  #handle;
  #last = 0;
  /** The number of callers waiting for a response. */
  #waiting = 0;
  /** Time spent in calls since the last yield to the event loop. */
  #spent = 0;
  /** How many upcoming calls skip the synchronous wait, because responses were slow. */
  #rest = 0;
  #nextRest = 0;
  /** The number of consecutive calls without an immediate response. */
  #streak = 0;
  /** The number of calls batched in this event loop iteration. */
  #gathered = 0;

  /** @param {string} need */
  constructor(need) {
    this.bridge = new (load(need))(this.#hearAll.bind(this));
    this.#handle = this.bridge.handle();
  }

  /** Returns the milliseconds until a hold is lost. @param {number} hold @returns {number} */
  remaining(hold) {
    return Bridge.remaining(this.#handle, hold);
  }

  /** @param {string} news A JSON array of alternating call ids and responses. */
  #hearAll(news) {
    const all = JSON.parse(news);
    for (let at = 0; at < all.length; at += 2) {
      try {
        this.#hear(all[at], all[at + 1]);
      } catch (error) {
        // Rethrow later, because a following response may report a loss and must be delivered.
        process.nextTick(() => { throw error; });
      }
    }
  }

  /** @param {number} id @param {Answer} answer */
  #hear(id, answer) {
    if (answer.log !== undefined) return answer.warns ? warn(answer.log) : debug("%s", answer.log);
    const listener = this.#end(id);
    if (listener) return listener.hear(answer);
    // The caller gave up while this response was in flight, so release its holds.
    for (const [hold] of answer.value?.holds ?? []) this.now({ op: "release", hold });
  }

  /** Makes a call whose response is immediate or not needed. @param {Answer} call */
  now(call) {
    const said = Bridge.call(this.#handle, (this.#last += 1), JSON.stringify(call), NOW);
    return said === null ? null : valueOf(read(said));
  }

  /**
   * Makes a call that does not keep the process alive. Returns a function that cancels it.
   * @param {Answer} call @param {(answer: Answer) => void} listener
   */
  listen(call, listener) {
    const id = (this.#last += 1);
    const said = Bridge.call(this.#handle, id, JSON.stringify(call), NOW);
    if (said === null) this.#listeners[id] = { hear: listener };
    else listener(read(said));
    return () => this.#cancel(id);
  }

  /**
   * Returns the response or a promise for it, with a `value`, a `problem` or the signal's `reason`.
   * @param {Answer} call @param {AbortSignal} [signal] @param {boolean} isBrief
   * @param {object} [owner]
   * @returns {Answer | Promise<Answer>}
   */
  ask(call, signal, isBrief = true, owner) {
    signal?.throwIfAborted();
    const id = (this.#last += 1);
    if (isBrief && this.#waiting >= CROWD && this.#streak >= CROWD) {
      this.#sendAfterTurn();
      const said = Bridge.call(this.#handle, id, JSON.stringify(call), GATHERED);
      return said === null ? this.#later(id, signal, isBrief, owner) : read(said);
    }
    // Only wait synchronously if no other call is pending.
    const lingers = isBrief && this.#waiting === 0 && this.#rest-- <= 0;
    const began = performance.now();
    const said = Bridge.call(this.#handle, id, JSON.stringify(call), lingers ? LINGERING : IN_ORDER);
    const took = performance.now() - began;
    if (lingers) {
      this.#rest = took > NEAR ? this.#nextRest : 0;
      this.#nextRest = took > NEAR ? Math.min(2 * this.#nextRest + 1, 1_000) : 0;
    }
    this.#streak = said === null ? this.#streak + 1 : 0;
    if (said === null) return this.#later(id, signal, isBrief, owner);
    this.#spent += took;
    return this.#spent < TURN ? read(said) : this.#afterTurn(read(said));
  }

  /**
   * Aborts all of an owner's calls, as a signal would.
   * @param {object} owner @param {() => Error} why
   */
  abortAll(owner, why) {
    for (const [id, listener] of Object.entries(this.#listeners)) {
      if (listener.owner === owner) this.#cancel(Number(id))?.hear({ reason: why() });
    }
  }

  /** @param {string} path @param {number} fence @param {Uint8Array} contents */
  async write(path, fence, contents) {
    const id = (this.#last += 1);
    const said = this.bridge.write(id, path, fence, contents);
    valueOf(said === null ? await this.#later(id, undefined, false) : read(said));
  }

  /** Yields first, because a loop of immediate responses would starve timers and signals. */
  #afterTurn(/** @type {Answer} */ answer) {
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
   * @returns {Promise<Answer>}
   */
  #later(id, signal, isBrief, owner) {
    this.#waiting += Number(isBrief);
    keepAlive(1);
    const unlisten = signal && this.#abortBy(signal, id);
    return new Promise((hear) => {
      this.#listeners[id] = { hear, isAwaited: true, isBrief, unlisten, owner };
    });
  }

  /** Schedules the batch to be sent. An iteration with few calls turns batching off. */
  #sendAfterTurn() {
    this.#gathered += 1;
    if (this.#gathered > 1) return;
    setImmediate(() => {
      if (this.#gathered < CROWD) this.#streak = 0;
      this.#gathered = 0;
      this.bridge.sendGathered();
    });
  }

  /** @param {AbortSignal} signal @param {number} id */
  #abortBy(signal, id) {
    const abort = () => this.#cancel(id)?.hear({ reason: signal.reason });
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
