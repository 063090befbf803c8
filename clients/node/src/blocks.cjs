// Tracks the blocks (callbacks that run under a lock, as in `withLock`) that enclose the running
// code, and handles process exit.
"use strict";

const { builtin, readStack } = require("./host.cjs");
const { keepAlive } = require("./time.cjs");
const { finished } = require("./work.cjs");

const { AsyncLocalStorage } = builtin("async_hooks");

/**
 * @typedef {object} Block
 * @property {string} store The transport's name.
 * @property {import("./transport.js").Lease[]} leases
 * @property {import("./transport.js").LockOptions} options
 * @property {{ _isRecalled: boolean, _kept?: unknown }} held The value passed to the work.
 * @property {boolean} isJob
 * @property {boolean} [hasEnded]
 */

/** @type {import("node:async_hooks").AsyncLocalStorage<Block[]>} */
const blockStorage = new AsyncLocalStorage();
/** The number of open blocks in this thread. */
let running = 0;

/**
 * Returns the enclosing blocks, outermost first. Blocks that have ended are skipped, because code
 * may outlive the block that started it.
 */
const blocks = () => blockStorage.getStore()?.filter((block) => !block.hasEnded) ?? [];

/**
 * Runs `work` in a block, and keeps the process alive until it finishes, because the work may be
 * waiting only for its lock's signal.
 * @param {Block} block
 * @param {(held: any) => unknown} work
 */
async function inside(block, work) {
  keepAlive(1);
  running += 1;
  try {
    const open = [...blocks(), block];
    const result = await blockStorage.run(open, work, block.held);
    return Array.isArray(result) ? await blockStorage.run(open, finished, result) : finished(result);
  } finally {
    block.hasEnded = true;
    keepAlive(-1);
    running -= 1;
    // Before Node 24, an enabled storage slows down every promise. `run` enables it again.
    if (running === 0) blockStorage.disable();
  }
}

// `isBlock` finds this function in stack traces by name, and a minifier could give other functions
// the same name.
Object.defineProperty(inside, "name", { value: "leaseholdBlock" });

/**
 * Counts the blocks that await the running function. Code that a block merely started shares its
 * context, but lacks the block in its async stack trace (https://v8.dev/docs/stack-trace-api).
 */
function awaitingBlocks() {
  return Number(readStack((calls) => calls.filter(isBlock).length)) || 0;
}

/** Returns the open blocks that await the running function. @param {Block[]} open */
const awaitedBy = (open) => open.slice(Math.max(0, open.length - awaitingBlocks()));

/** @param {NodeJS.CallSite} call */
const isBlock = (call) => call.getFunctionName() === inside.name;

/**
 * Returns the `within` option for a call to this store, or undefined outside of its blocks.
 * @param {string} store @returns {import("./transport.js").LockRequest["within"]}
 */
function enclosingHolds(store) {
  const enclosing = blockStorage.getStore();
  if (!enclosing?.some((block) => block.store === store && !block.hasEnded)) return undefined;
  return () => {
    const awaiting = awaitedBy(enclosing.filter((block) => !block.hasEnded));
    const leases = awaiting.flatMap((block) => (block.store === store ? block.leases : []));
    return leases.filter((lease) => lease.remaining() > 0);
  };
}

/**
 * Runs code outside any block, because a shared timer or callback may have inherited the context of
 * an unrelated one.
 * @param {() => void} code
 */
const outside = (code) => (blockStorage.getStore() ? blockStorage.run([], code) : code());

/** Whether an enclosing block holds the key. @param {string} store @param {string} key */
const holdsKey = (store, key) => blocks().some((block) => holds(block, store, key));

/** @param {Block} block @param {string} store @param {string} key */
const holds = (block, store, key) =>
  block.store === store && block.leases.some((lease) => lease.key === key && lease.remaining() > 0);

/** Whether this code runs inside the hold's block. @param {unknown} held */
const isInside = (held) => blocks().some((block) => block.held === held);

/** Returns the innermost block's hold. */
const current = () => blocks().at(-1)?.held;

/**
 * Whether the enclosing blocks would keep a request with these options waiting.
 * @param {string} store @param {string} key @param {import("./transport.js").LockOptions} options
 */
function isBlocked(store, key, options) {
  if (!blockStorage.getStore()) return false;
  const shares = blocks().filter((it) => holds(it, store, key)).map((block) => block.options);
  if (shares.push(options) === 1 || shares.every(({ shared }) => shared)) return false;
  // Only the store knows whether stored slots have room.
  if (shares.every(({ storedSlots }) => storedSlots)) return false;
  // If the slot counts differ, the store reports a better error.
  if (shares.some(({ slots }) => slots !== options.slots)) return false;
  return shares.reduce((sum, { units = 1 }) => sum + units, 0) > (options.slots ?? 1);
}

/** @type {Set<(code: number, ended: import("./transport.js").Lease[]) => void>} */
const exitHooks = new Set();

/** @type {Set<string> | undefined} Process events that have ever had a listener. */
let handled;

/**
 * Records which process events ever get a listener, because a signal handler that causes the exit
 * may have been removed by then.
 */
function watchHandlers() {
  if (handled) return;
  const all = (handled = new Set(process.eventNames().map(String)));
  process.on("newListener", (name) => all.add(String(name)));
}

/** Whether a handler, rather than the work, may have set the exit code. @param {number} code */
const mayBeOfHandler = (code) => [...(handled ?? [])].some((name) =>
  name.startsWith("SIG") || (code === 0 && ["uncaughtException", "unhandledRejection"].includes(name)));

/** @param {number} given */
function exit(given) {
  const code = Number(process.exitCode ?? given);
  // Only an exit from inside a job reports its outcome. Any other exit interrupts the job.
  const jobs = blocks().filter(({ isJob, options }) => isJob && !options.signal?.aborted);
  const runs = mayBeOfHandler(code) ? [] : jobs.filter(({ held }) => !held._isRecalled);
  const ended = runs.flatMap(({ leases }) => leases).filter((lease) => lease.remaining() > 0);
  for (const hook of exitHooks) hook(code, ended);
}

/**
 * Calls `hook` when this thread exits, with the job runs whose outcome is the exit code.
 * @param {(code: number, ended: import("./transport.js").Lease[]) => void} hook
 */
function atExit(hook) {
  if (exitHooks.size === 0) {
    process.on("exit", exit);
    // Keep this handler last, because the application's exit handlers may need their locks.
    process.on("newListener", (name, listener) => {
      if (name !== "exit" || listener === exit) return;
      void Promise.resolve().then(() => process.off("exit", exit).on("exit", exit));
    });
  }
  exitHooks.add(hook);
}

module.exports = {
  atExit, awaitedBy, blocks, current, enclosingHolds, holdsKey, inside, isBlocked, isInside, outside, watchHandlers,
};
