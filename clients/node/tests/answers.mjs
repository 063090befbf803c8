// Answers that were lost, or that never came.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { performance } from "node:perf_hooks";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, LeaseholdError } from "../leasehold-client.mjs";
import { gateways, second, warnings } from "./site.mjs";

test("a grant that always comes late ends with the wait", async (context) => {
  let answers = 0;
  const clock = performance.now.bind(performance);
  context.mock.method(performance, "now", () => clock() + 60_000 * answers);
  class Slow extends Client {
    async _ask(...request) {
      assert.ok(answers < 9, "it goes on");
      const answer = await super._ask(...request);
      answers += 1;
      return answer;
    }
  }
  const slow = new Slow(gateways[0].address);
  await assert.rejects(slow.acquire("slow", { wait: 0 }), /longer than the lease/);
  await assert.rejects(slow.begin("slow", { version: "1" }), /longer than the lease/);
});

test("grants that come late are told once", async (context) => {
  let answers = 0;
  const clock = performance.now.bind(performance);
  // Two grants come late, and each is released.
  context.mock.method(performance, "now", () => clock() + 60_000 * Math.min(answers, 4));
  class Slow extends Client {
    async _ask(...request) {
      const answer = await super._ask(...request);
      answers += 1;
      return answer;
    }
  }
  const told = await warnings(async () => {
    await (await new Slow(gateways[0].address).acquire("told")).release();
  });
  assert.ok(answers > 4);
  assert.equal(told.length, 1, `${told}`);
});

test("a gateway that is ending or full leaves no doubt", async (context) => {
  const answers = [];
  const proxy = http.createServer((_, response) => {
    const [status, type] = answers.shift();
    response.writeHead(status).end(JSON.stringify({ type, jobs: [] }));
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  context.after(() => proxy.close());
  for (const [type, isDoubtful] of [["#closing", false], ["#overloaded", false], [null, true]]) {
    answers.push([503, type], [200, null]);
    const client = new Client(Array(2).fill(`http://127.0.0.1:${proxy.address().port}`));
    assert.equal((await client._ask("jobs", null, 60_000)).answer.isDoubtful, isDoubtful, type);
  }
});

test("a wait of a month for permits does not ask all the time", async () => {
  const abort = new AbortController();
  class Exceeded extends Client {
    async _ask() {
      setImmediate(() => abort.abort(new RangeError("x"))); // the wait has begun by then
      const answer = { type: "#exceeded", decision: { retry_after_ms: 2 ** 31 } };
      throw new LeaseholdError("wait", 429, answer);
    }
  }
  const client = new Exceeded(gateways[0].address);
  const options = { wait: Infinity, signal: abort.signal };
  // Node warns of a timer that is too long.
  const told = await warnings(() => assert.rejects(client.take("k", "1/d", options), RangeError));
  assert.deepEqual(told, []);
});

test("a grant that is on its way during an abort is released", async (context) => {
  const abort = new AbortController();
  const { hostname, port } = new URL(gateways[0].address);
  const proxy = net.createServer({ allowHalfOpen: true }, (caller) => {
    const gateway = net.connect(port, hostname);
    caller.on("data", (data) => gateway.write(data));
    gateway.on("data", async (data) => {
      abort.abort(new RangeError("x"));
      await sleep(100); // the abort has its effect before the answer arrives
      caller.end(data);
      gateway.end();
    });
    caller.on("error", () => {});
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  context.after(() => proxy.close());
  const client = new Client([`http://127.0.0.1:${proxy.address().port}`, gateways[1].address]);
  const options = { ttl: 3_600_000, signal: abort.signal };
  await assert.rejects(client.acquire("late", options), RangeError);
  await (await second.acquire("late", { wait: 0 })).release();
});
