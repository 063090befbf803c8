// Whether a job is run, and who waits for it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client } from "../leasehold-client.mjs";
import { first, gateways, second } from "./site.mjs";

test("work that fails in each period is not repeated for ever", async () => {
  await Promise.all([undefined, 500].map(async (noLaterThan) => {
    let [runs, ended] = [0, null];
    const work = async () => {
      runs += 1;
      await sleep(1_700 - Date.now() % 1_000); // too late in the next period for `noLaterThan`
      if (runs < 5) throw new RangeError("x");
    };
    const options = { every: 1_000, retries: 2, noLaterThan };
    // The first run may be too late, too.
    const key = `always ${noLaterThan}`;
    while (runs === 0) ended = await first.withJob(key, work, options).catch((error) => error);
    assert.ok(ended instanceof RangeError, String(ended));
    assert.equal(runs, 1, "a retry must not run the next period");
  }));
});

test("a wait for a job makes nobody late", async () => {
  const limits = [];
  const turn = await second.begin("late", { version: "1" });
  class Watched extends Client {
    async _ask(path, body, ...others) {
      if (limits.push(body.no_later_than_ms) === 3) await turn.succeed();
      return super._ask(path, body, ...others);
    }
  }
  const waiting = new Watched(gateways[0].address);
  const options = { version: "1", wait: Infinity, noLaterThan: 60_000 };
  assert.equal(await waiting.begin("late", options), null);
  assert.ok(limits[0] >= 60_000 && limits[0] < limits[1] && limits[1] < limits[2], `${limits}`);
});
