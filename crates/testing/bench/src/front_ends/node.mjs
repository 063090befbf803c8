// A process of node.rs. Arguments: URL TASK COUNT.

import fs from "node:fs";
import { performance } from "node:perf_hooks";
import readline from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

const [url, task, count] = process.argv.slice(2);
const threads = () => fs.readdirSync("/proc/self/task").length;
await fs.promises.stat("."); // Node starts its own pool of threads
const [threadsOfNode, began] = [threads(), performance.now()];
const { Client } = await import("../../../../../clients/node/leasehold-client.mjs");
const client = new Client(url);

/** Says the KiB that each of many calls adds to the process, and the threads of the engine. */
async function weigh(/** @type {(number: number) => unknown} */ call) {
  const resident = async () => {
    await sleep(300); // the engine takes up the calls
    globalThis.gc?.();
    return process.memoryUsage.rss();
  };
  await client.acquire(`node/${process.pid}`);
  const [before, kept] = [await resident(), []];
  while (kept.length < Number(count)) {
    const some = Array.from({ length: 50 }, (_, index) => call(kept.length + index));
    kept.push(...(await Promise.all(some)));
  }
  console.log(`${((await resident()) - before) / 1024 / kept.length} ${threads() - threadsOfNode}`);
  process.exit();
}

if (task === "first") {
  await client.withLock("node/first", () => console.log(String(performance.now() - began)));
} else if (task === "holds") {
  await weigh((number) => client.acquire(`node/${process.pid}/${number}`));
} else if (task === "waiters") {
  await weigh(() => [client.acquire(`node/${process.pid}`)]);
} else {
  // The same as `measure` in tests/peers/toil.js, which has no block: node-redlock 4 has no
  // context for the work under a lock.
  for await (const seconds of readline.createInterface({ input: process.stdin })) {
    const end = performance.now() + Number(seconds) * 1000;
    let times = 0;
    while (performance.now() < end) {
      if (task === "blocks") await client.withLock("node/pairs", () => {});
      else await (await client.acquire("node/pairs")).release();
      if (performance.now() < end) times += 1;
    }
    console.log(String(times));
  }
}
