// The programs of docs/recipes/node.md, with the real packages. A short TTL would not outlast a
// stall. So the tests keep the TTL, and break the lease of a dead process in place of waiting.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Queue } from "bullmq";

import { Client } from "../../leasehold-client.mjs";
import { start } from "../programs.mjs";
import { Relay } from "../relay.mjs";

const STORE = `${process.env.STORE}?timeout=20s`;
const connection = { host: "127.0.0.1", port: Number(new URL(STORE).port) };
const page = fs.readFileSync(new URL("../../node.md", import.meta.url), "utf8")
  .replaceAll("redis://localhost:6379", STORE)
  .replace('{ host: "localhost", port: 6379 }', JSON.stringify(connection));
const [queue, schedule] = [...page.matchAll(/^```js\n(.*?)^```/gms)].map(([, code]) => code);
const locks = new Client(STORE);

async function until(isSo) {
  for (let left = 3_000; !(await isSo()); left -= 1) {
    assert.ok(left > 0, "it does not happen");
    await sleep(20);
  }
}

/** Processes with this code, which add lines to one file with `note`. */
function fleet(t, name, code) {
  const file = `${name}.log`;
  fs.writeFileSync(file, "");
  const lines = () => fs.readFileSync(file, "utf8").split("\n").slice(0, -1);
  async function add(more = "") {
    const child = start(`
      import { appendFileSync } from "node:fs";
      const note = (text) => appendFileSync("${file}", text + "\\n");
      const pause = (time) => new Promise((resolve) => setTimeout(resolve, time));
      const term = new Promise((resolve) => process.once("SIGTERM", resolve));
      ${code}
      ${more}
      console.log("ready");`);
    t.after(() => child.kill("SIGKILL"));
    await child.line();
    return child;
  }
  return { add, lines, has: (count) => until(() => lines().length >= count) };
}

async function stop(...children) {
  for (const child of children) child.kill("SIGTERM");
  await until(() => children.every((child) => (child.exitCode ?? child.signalCode) !== null));
  for (const child of children) assert.equal(await child.ended, 0);
}

async function kill(child) {
  child.kill("SIGKILL");
  await child.ended;
}

/** A queue of its own, and its workers. */
function payments(t, name, code = queue) {
  const jobs = new Queue(name, { connection });
  t.after(() => jobs.close());
  const pay = (id, options) => jobs.add("pay", { account: name, id }, options);
  return { jobs, pay, ...fleet(t, name, code.replace('"payments"', `"${name}"`)) };
}

test("BullMQ runs one job of an account at a time", async (t) => {
  const { pay, add, has, lines } = payments(t, "turns");
  for (const id of [1, 2, 3, 4, 5, 6]) await pay(id);
  const workers = await Promise.all([1, 2].map(() => add(`
    async function pay({ data: { id } }, held) {
      note(id);
      await pause(100);
      held.check();
      note(id);
    }`)));
  await has(12);
  await stop(...workers);
  assert.deepEqual(lines().sort(), [..."112233445566"]);
  assert.ok(lines().every((id, index, all) => id === all[index ^ 1]), `${lines()}`);
});

test("a job of BullMQ outlasts a kill, an error and TERM", async (t) => {
  const code = queue.replace("concurrency: 8", "concurrency: 8, stalledInterval: 200");
  const { jobs, pay, add, has, lines } = payments(t, "trouble", code);
  const { id } = await pay(1, { attempts: 2 });
  const first = await add('async function pay() { note("killed"); await term; }');
  await has(1);
  await kill(first);
  await (await jobs.getBackend().client).del(jobs.toKey(`${id}:lock`)); // BullMQ's own lease
  const second = await add(`
    async function pay({ attemptsMade }) {
      note("attempt " + attemptsMade);
      if (attemptsMade === 0) throw new Error("declined");
      await term;
      await pause(100);
      note("paid");
    }`);
  await until(async () => (await jobs.getJob(id)).attemptsStarted > 4); // more delays than attempts
  await locks.breakLock("accounts/trouble");
  await has(3);
  await stop(second);
  assert.deepEqual(lines(), ["killed", "attempt 0", "attempt 1", "paid"]);
  assert.equal(await jobs.getJobState(id), "completed");
});

test("a job of BullMQ waits while the store is away", async (t) => {
  const away = await new Relay().start(STORE);
  away.kill();
  t.after(() => away.kill());
  const code = queue.replace(STORE, away.address);
  const { jobs, pay, add, lines } = payments(t, "outage", code);
  const { id } = await pay(1);
  const worker = await add('async function pay() { note("paid"); }');
  await until(async () => (await jobs.getJob(id)).attemptsStarted > 1 || jobs.getFailedCount());
  await away.restart();
  await until(async () => (await jobs.getCompletedCount()) || jobs.getFailedCount());
  await stop(worker);
  assert.deepEqual(lines(), ["paid"]);
});

test("one instance of node-cron runs each period", async (t) => {
  const { add, has, lines } = fleet(t, "report", schedule.replace("0 3 * * *", "*/2 * * * * *"));
  const instances = await Promise.all([1, 2].map(() => add(`
    async function writeReport() {
      let job; // the first run enters the list in the background
      while (!job) [job] = await locks.jobs("report");
      note(job.period);
    }`)));
  await has(3);
  await stop(...instances);
  assert.deepEqual(lines(), [...new Set(lines())]);
});

test("a report of node-cron outlasts a kill, an error and TERM", async (t) => {
  const now = new Date();
  const code = schedule.replace("0 3 * * *", `${now.getUTCMinutes()} ${now.getUTCHours()} * * *`)
    .replaceAll("Europe/Berlin", "UTC").replace('"report"', '"nightly"');
  const { add, has, lines } = fleet(t, "nightly", code);
  const waiters = (count) =>
    until(async () => (await locks.inspect("nightly")).waiters.length === count);
  const first = await add('async function writeReport() { note("killed"); await term; }');
  await has(1);
  const leaving = await add('async function writeReport() { note("too late"); }');
  await waiters(1);
  await stop(leaving);
  await waiters(0);
  const last = await add(`
    async function writeReport() {
      globalThis.tries = (globalThis.tries ?? 0) + 1;
      note("try " + tries);
      if (tries === 1) throw new Error("no data");
      await term;
      await pause(100);
      note("written");
    }`);
  await waiters(1);
  await kill(first);
  await locks.breakLock("nightly");
  await has(3);
  await stop(last);
  assert.deepEqual(lines(), ["killed", "try 1", "try 2", "written"]);
  assert.equal((await locks.jobs("nightly"))[0].state, "succeeded");
});
