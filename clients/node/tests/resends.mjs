// Requests that are lost, repeated or late, which gateways recognize by their request id.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

import { Client, InProgress, NotAcquired, Unavailable } from "../leasehold-client.mjs";
import { addresses, first, patient, second, warnings } from "./site.mjs";

/**
 * @typedef {[status: number, body: string]} Response
 * @typedef {(forward: () => Promise<Response>) => Promise<Response | null>} Rule `null` closes the connection.
 */

const ONCE = { ttl: 3_600_000, wait: 0 };
/** @type {Record<string, Rule>} */
const { drop, badGateway, repeat } = {
  drop: (forward) => forward().then(() => null),
  badGateway: (forward) => forward().then(() => [502, ""]),
  repeat: (forward) => forward().then(forward),
};

/**
 * Starts a proxy that applies the next rule to each request with an id, and forwards all others.
 * @param {import("node:test").TestContext} context @param {Rule[]} rules
 */
async function proxy(context, ...rules) {
  const ids = [];
  const server = http.createServer(async (request, response) => {
    const [{ url, method }, body] = [request, await text(request)];
    const forward = async () => {
      const headers = { "Content-Type": "application/json" };
      const [reply] = await once(http.request(addresses[0] + url, { method, headers }).end(body), "response");
      return [reply.statusCode, await text(reply)];
    };
    const fields = JSON.parse(body || "{}");
    const id = (fields.lock ?? fields).request_id;
    if (id) ids.push(id);
    const reply = await (id && rules.length > 0 ? rules.shift()(forward) : forward()).catch(() => null);
    if (reply) response.writeHead(reply[0]).end(reply[1]);
    else response.destroy();
  });
  server.httpAllowHalfOpen = true; // respond to a client that has given up
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  const address = `http://127.0.0.1:${server.address().port}`;
  return { address, ids, client: patient(address) };
}

test("a try gets its own lost grant", async (context) => {
  for (const [key, rule] of Object.entries({ drop, badGateway, repeat })) {
    for (const call of [
      (it) => it.withLock(key, () => true, ONCE),
      (it) => it.lead(key, "", () => true, ONCE),
      (it) => it.withAnyLock([key, "other"], () => true, ONCE),
      (it) => it.withIdempotencyKey(`${key}/id`, () => true, ONCE),
      (it) => it.withJob(`${key}/job`, () => {}, { version: "1", ...ONCE }),
    ]) {
      const { client, ids } = await proxy(context, rule, rule);
      assert.deepEqual([await call(client), new Set(ids).size], [true, 1], `${key}: ${call}`);
    }
    await second.withLocks([key, "other"], () => {}, ONCE);
    assert.equal((await second.history(`${key}/job`)).runs.length, 1);
  }
});

test("a holder with the same name is another client", async (context) => {
  const lossy = async () => (await proxy(context, drop)).client;
  const [held, turn] = [await first.acquire("twin"), await first.begin("twin job", { version: "1" })];
  await assert.rejects((await lossy()).acquire("twin", ONCE), NotAcquired);
  assert.equal(await (await lossy()).begin("twin job", { version: "1", ...ONCE }), null);
  await Promise.all([held.release(), turn.succeed()]);
  const other = await lossy();
  await first.withIdempotencyKey("twin id", () => assert.rejects(other.withIdempotencyKey("twin id", assert.fail, ONCE), InProgress));
});

test("no response at all is an outage", async (context) => {
  const { client, ids } = await proxy(context, ...Array(1_000).fill(drop));
  const error = await client.acquire("unanswered", ONCE).catch((it) => it);
  assert.ok(error instanceof Unavailable);
  assert.deepEqual(ids, Array(4).fill(ids[0]));
  assert.match(ids[0], /^[0-9a-f]{32}$/);
  const logged = await warnings(() => assert.rejects(client.acquire("unanswered wait", { wait: 3_000 }), Unavailable));
  for (const id of ids) assert.ok(!inspect([error, logged, client], { depth: 9, showHidden: true }).includes(id));
});

test("a rejected id is replaced", async (context) => {
  const problem = (status, name) => async () => [status, JSON.stringify({ type: `/problems#${name}` })];
  for (const [rule, options] of [[problem(410, "lost"), ONCE], [problem(409, "held"), {}]]) {
    const { client, ids } = await proxy(context, rule);
    await client.withLock("ended", () => {}, options);
    assert.equal(new Set(ids).size, 2);
  }
  // An overloaded gateway does not say what became of the first copy.
  const { client } = await proxy(context, drop, problem(429, "too-many-waiting"));
  assert.ok(await client.withJob("full", () => {}, { version: "1", ...ONCE, wait: 60_000 }));
});

test("a late response does not release a hold in use", async (context) => {
  const gate = new EventTarget();
  const opened = once(gate, "open");
  const { address } = await proxy(context, (forward) => forward().finally(() => opened));
  const held = await new Client([address, addresses[1]], { responseTimeout: 1_000 }).acquire("in use", ONCE);
  gate.dispatchEvent(new Event("open"));
  await sleep(1_000); // the time in which a faulty client would release it
  assert.equal(await second.tryAcquire("in use"), null);
  assert.equal(await held.release(), true);
});

test("a copy that arrives after the release is released", async (context) => {
  const gate = new EventTarget();
  const [opened, forwarded] = [once(gate, "open"), once(gate, "forwarded")];
  const { address } = await proxy(context, (forward) =>
    opened.then(forward).finally(() => gate.dispatchEvent(new Event("forwarded"))));
  await new Client([address, addresses[1]], { responseTimeout: 1_000 }).withLock("copy", () => {}, ONCE);
  gate.dispatchEvent(new Event("open"));
  await forwarded;
  await second.withLock("copy", () => {}, { wait: 15_000 });
});

test("an aborted wait leaves the queue", async () => {
  const held = await second.acquire("queue");
  const waiters = async () => (await second.inspect("queue")).waiters.length;
  for (const call of [(it) => first.acquire("queue", it), (it) => first.acquireAny(["queue"], it)]) {
    for (const delay of [0, 500]) { // in the first request, and in a later one
      const abort = new AbortController();
      const rejected = assert.rejects(call({ ttl: 3_600_000, signal: abort.signal }), RangeError);
      while (await waiters() === 0);
      await sleep(delay);
      abort.abort(new RangeError("x"));
      await rejected;
      while (await waiters() > 0); // an aborted first request is released when its response arrives
    }
  }
  await held.release();
});
