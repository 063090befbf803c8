// The programs of docs/recipes/node.md, two processes of each, with the real packages.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Queue } from "bullmq";

import { start } from "../programs.mjs";

const { STORE } = process.env;
const connection = { host: "127.0.0.1", port: Number(new URL(STORE).port) };
const page = fs.readFileSync(new URL("../../node.md", import.meta.url), "utf8")
  .replaceAll("redis://localhost:6379", STORE)
  .replace('{ host: "localhost", port: 6379 }', JSON.stringify(connection));
const [queue, schedule] = [...page.matchAll(/^```js\n(.*?)^```/gms)].map(([, code]) => code);

/** Runs two processes until they have added so many lines with `note`, and returns the lines. */
async function notes(file, code, count) {
  fs.writeFileSync(file, "");
  const children = [1, 2].map(() => start(`
    import { appendFileSync } from "node:fs";
    const note = (text) => appendFileSync("${file}", text + "\\n");
    ${code}
    console.log("ready");`));
  await Promise.all(children.map((child) => child.line()));
  const lines = () => fs.readFileSync(file, "utf8").split("\n").slice(0, -1);
  for (let left = 600; left > 0 && lines().length < count; left -= 1) await sleep(100);
  for (const child of children) child.kill("SIGTERM");
  assert.deepEqual(await Promise.all(children.map(({ ended }) => ended)), [0, 0]);
  return lines();
}

test("BullMQ runs one job of an account at a time", async () => {
  const payments = new Queue("payments", { connection });
  await payments.addBulk([1, 2, 3, 4, 5, 6].map((id) => ({ name: "pay", data: { account: 7, id } })));
  await payments.close();
  const lines = await notes("payments.log", `${queue}
    async function pay({ id }, held) {
      note(id);
      await new Promise((resolve) => setTimeout(resolve, 100));
      held.check();
      note(id);
    }`, 12);
  assert.deepEqual([...lines].sort(), [..."112233445566"]);
  assert.ok(lines.every((id, index) => id === lines[index ^ 1]), `${lines}`);
});

test("one instance of node-cron runs each period", async () => {
  const periods = await notes("report.log", `${schedule.replace("0 3 * * *", "*/2 * * * * *")}
    async function writeReport() {
      let job; // the first run enters the list in the background
      while (!job) [job] = await locks.jobs("report");
      note(job.period);
    }`, 3);
  assert.ok(periods.length >= 3);
  assert.deepEqual(periods, [...new Set(periods)]);
});
