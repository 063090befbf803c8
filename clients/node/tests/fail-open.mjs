// A rate limiter that fails open, with gateways whose store is unavailable or rejects them.

import assert from "node:assert/strict";
import { once } from "node:events";
import http from "node:http";
import { test } from "node:test";

import { Client, Denied, Unavailable } from "../leasehold-client.mjs";

const REJECTED = { status: 502, type: "/problems#store-failed", detail: "wrong password" };
const OUTAGE = { status: 503, type: "/problems#store-away", detail: "connection refused" };
const ROTATING = { ...OUTAGE, reason: "login-rejected" };

/** @param {import("node:test").TestContext} context @param {{ status: number }[]} problems */
async function clientOf(context, ...problems) {
  const addresses = [];
  for (const problem of problems) {
    const server = http.createServer((_, response) => response.writeHead(problem.status).end(JSON.stringify(problem)));
    await once(server.listen(0, "127.0.0.1"), "listening");
    context.after(() => server.close());
    addresses.push(`http://127.0.0.1:${server.address().port}`);
  }
  return new Client(addresses);
}

test("a rejected login admits no call", async (context) => {
  const signal = AbortSignal.timeout(20_000);
  for (const client of [await clientOf(context, REJECTED), await clientOf(context, REJECTED, OUTAGE)]) {
    for (const wait of [0, Infinity]) await assert.rejects(client.take("k", "9/s", { away: "open", wait, signal }), Denied);
  }
  await assert.rejects((await clientOf(context, ROTATING, OUTAGE)).take("k", "9/s", { away: "open" }), Unavailable);
});

test("an outage is decided locally", async (context) => {
  assert.equal((await (await clientOf(context, OUTAGE)).decide("k", "9/s", { away: "open" })).alone, true);
});
