// The runner of play.py for the Node client.

import assert from "node:assert";
import { EventEmitter, once } from "node:events";

import { Client } from "leasehold-client";

const [address, key, work, ...pairs] = process.argv.slice(2);
const { version, migration, nested, close, ...times } = Object.fromEntries(pairs.map((it) => it.split("=")));
const history = process.env.RUN_HISTORY ? { history: false } : {};
const [client, stop, news] = [new Client(address, { ...history, failureMessages: true }), new AbortController(), new EventEmitter()];
const options = { signal: stop.signal };
for (const [name, ms] of Object.entries(times)) {
  options[name.slice(0, -3).replace(/_(.)/g, (_, letter) => letter.toUpperCase())] = Number(ms);
}
const NAMES = {
  JobFailed: "job-failed", JobMissed: "job-missed", Lost: "lost", Nested: "nested", NotAcquired: "held",
  RangeError: "work",
};

const aborted = async (signal) => signal.aborted || once(signal, "abort");

async function run(turn) {
  const told = work === "stops at TERM" && once(process, "SIGTERM");
  if (work === "returns when cancelled") process.once("SIGTERM", () => stop.abort());
  // The work learns of the `close` from another hold, so that it does not look at its own.
  const other = close && (await client.acquire(`${key}/other`));
  console.log("began");
  news.emit("began");
  if (other) await aborted(other.signal);
  if (work.endsWith("at the loss")) {
    await aborted(turn.signal);
    console.log("heard");
  }
  if (work === "returns when cancelled") await aborted(stop.signal);
  if (work === "crashes into exit 0") {
    process.on("uncaughtException", () => process.exit());
    await new Promise(() => setTimeout(assert.fail));
  }
  if (work === "hangs") await new Promise(() => {});
  if (await told) process.exit(0);
  if (work.startsWith("exits")) process.exit(Number(work.at(-1)));
  // This is no Error, and `String` throws for it.
  if (work === "throws unprintable") throw Object.assign(Object.create(null), { name: "RangeError" });
  if (work === "throws without a type") throw process.env.RUN_ERROR;
  const odd = { "throws bad Unicode": "\ud800 after", "throws a megabyte": "x".repeat(2e6) };
  if (work.startsWith("throws")) throw new RangeError(odd[work] ?? process.env.RUN_ERROR);
}

async function call() {
  let reason = "done";
  const onSkip = (skip) => (reason = skip.reason);
  const ran = migration
    ? await client.migrate(key, version, run, options)
    : await client.withJob(key, run, { ...options, version, onSkip });
  return ran ? "ran" : `skip ${reason}`;
}

// This is outside of the block, which would otherwise close its own client.
void once(news, "began").then(() => close && client.close());
const answer = nested ? client.withLock(key, call) : call();
console.log(await answer.catch((error) => `error ${NAMES[error.name] ?? error}`));
