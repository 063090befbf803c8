// The benchmark's worker for Node: `withLock` against `using` of node-redlock 5.
//
// Its argument is the URL of Redis. The client comes from this checkout. NODE_PATH names a folder
// with the engine as `leasehold-client-native.node`, and one with `ioredis` and `redlock5`.
//
// For each line `ours|theirs CALLERS MILLISECONDS`, it prints the pairs in a second, and the median
// and the 99th percentile of their latency in microseconds.

import { fork } from "node:child_process";
import { once } from "node:events";
import { createRequire } from "node:module";
import { performance } from "node:perf_hooks";
import readline from "node:readline";

/** @typedef {(key: string) => Promise<unknown>} Pair Locks a key, and releases it. */

/** The default of our client, in milliseconds. node-redlock has none. */
const TTL = 30_000;

/** Both manuals tell the work to watch its signal. @param {AbortSignal} signal */
const work = async (signal) => signal.aborted;
let keys = 0;

/** @param {string} side @param {string} url @returns {Promise<Pair>} */
async function open(side, url) {
  if (side === "ours") {
    const { Client } = await import("../../../../clients/node/leasehold-client.mjs");
    const client = new Client(url);
    return (key) => client.withLock(key, (held) => work(held.signal));
  }
  const require = createRequire(import.meta.url);
  const [Redis, Redlock] = [require("ioredis"), require("redlock5").default];
  // ioredis has no pool: any number of callers share one connection.
  const redlock = new Redlock([new Redis(url)]);
  return (key) => redlock.using([key], TTL, work);
}

/** @param {Pair} pair @param {number} callers @param {number} milliseconds */
async function measure(pair, callers, milliseconds) {
  /** @type {number[]} */
  const latencies = [];
  const began = performance.now();
  await Promise.all(Array.from({ length: callers }, async () => {
    let before = performance.now();
    do {
      await pair(`orders/${process.pid}/${(keys += 1)}`);
      const after = performance.now();
      latencies.push((after - before) * 1000);
      before = after;
    } while (before < began + milliseconds);
  }));
  const rate = (latencies.length * 1000) / (performance.now() - began);
  const sorted = Float64Array.from(latencies).sort();
  const percentiles = [0.5, 0.99].map((part) => sorted[Math.floor(sorted.length * part)]);
  return [rate, ...percentiles].map((figure) => figure.toFixed(1)).join(" ");
}

const [url, ownSide] = process.argv.slice(2);
if (ownSide) {
  const pair = await open(ownSide, url);
  process.on("message", async (/** @type {number[]} */ [callers, milliseconds]) => {
    process.send?.(await measure(pair, callers, milliseconds));
  });
  process.on("disconnect", () => process.exit());
} else {
  // Each side has a process, so that neither pays for the garbage or the timers of the other.
  const start = (/** @type {string} */ side) => fork(process.argv[1], [url, side]);
  const sides = new Map(["ours", "theirs"].map((side) => [side, start(side)]));
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [side, callers, milliseconds] = line.split(" ");
    const child = sides.get(side);
    if (!child) throw new Error(`a line begins with "ours" or "theirs", and not with "${side}"`);
    child.send([Number(callers), Number(milliseconds)]);
    console.log((await once(child, "message"))[0]);
  }
  for (const child of sides.values()) child.disconnect();
}
