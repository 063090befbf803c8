// Mistakes of the caller, and the types that prevent them.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import { test } from "node:test";
import { inspect } from "node:util";

import * as leasehold from "../leasehold-client.mjs";
import { first, gateways, second } from "./site.mjs";

const { Client } = leasehold;

test("a time that is no number is refused", async () => {
  for (const bad of [{ wait: NaN }, { wait: "3000" }, { ttl: Infinity }, { slots: NaN }]) {
    await assert.rejects(first.acquire("k", bad), TypeError);
  }
  for (const bad of [{ wait: "3000" }, { ttl: NaN }, { retries: "2" }, { noLaterThan: NaN }]) {
    await assert.rejects(first.begin("k", { version: "1", ...bad }), TypeError);
  }
});

test("each error has the name of its class", () => {
  const classes = Object.entries(leasehold).filter(([, it]) => it.prototype instanceof Error);
  assert.ok(classes.length >= 20);
  for (const [name, Kind] of classes) assert.equal(new Kind("").name, name);
});

test("a time may have a fraction", async () => {
  const third = 100_000 / 3;
  await first.withLock("k", () => {}, { ttl: third, wait: third });
  const options = { every: third, atLeast: third, noLaterThan: third, ttl: third };
  assert.equal(await first.withJob("thirds", () => {}, options), true);
});

test("an option that does not exist is refused", async () => {
  for (const bad of [{ timeout: 1_000 }, 1_000, "web-1", null]) {
    await assert.rejects(first.acquire("k", bad), TypeError);
    await assert.rejects(first.campaign("k", "", bad), TypeError);
    await assert.rejects(first.withJob("k", () => assert.fail("it runs"), bad), TypeError);
  }
  assert.throws(() => new Client(gateways[0].address, gateways[1].address), TypeError);
  await assert.rejects(first.withJob("k", () => {}), /^TypeError: the options must be an object/);
});

test("no error repeats a secret", () => {
  const make = {
    "http://h": "s3cret\n",
    "http://u:s3/cret@h": null,
    "http://u:s3cret@h": null,
    "http://u:1/s3cret@h": null,
    "http://h?prefix=s3cret": null,
    "https://h?ca=/c?prefix=s3cret": null,
  };
  for (const [address, token] of Object.entries(make)) {
    assert.throws(() => new Client(address, { token }), (error) => {
      return error instanceof TypeError && !/s3/.test(`${error.message} ${error.input}`);
    });
  }
});

test("nothing that a program may log has a secret", async (context) => {
  const problem = JSON.stringify({ type: "#closing", place: "s3cret" });
  const ending = http.createServer((_, response) => response.writeHead(503).end(problem));
  await once(ending.listen(0, "127.0.0.1"), "listening");
  context.after(() => ending.close());
  const client = new Client(gateways[0].address, { token: "s3cret" });
  const closing = new Client(`http://127.0.0.1:${ending.address().port}`);
  const errors = [];
  let token;
  class Watched extends Client {
    async _ask(path, body, ...others) {
      token ??= body.token;
      return super._ask(path, body, ...others);
    }
  }
  const held = await new Watched(gateways[0].address).acquire("k");
  for (const asked of [client, closing]) {
    await asked.acquire("k", { wait: 0 }).catch((error) => errors.push(error));
  }
  const shown = inspect([client, held, errors], { depth: 9, showHidden: true });
  await held.release();
  assert.equal(errors.length, 2);
  for (const secret of ["s3cret", token]) assert.ok(!shown.includes(secret), shown);
});

test("a missing key is no key", async () => {
  await assert.rejects(first.acquire(undefined), TypeError);
  await assert.rejects(first.withJob(undefined, () => {}, { version: "1" }), TypeError);
});

test("a signal that was aborted before begins nothing", async () => {
  const options = { version: "1", signal: AbortSignal.abort(new RangeError("x")) };
  await assert.rejects(first.begin("j", options), RangeError);
  assert.deepEqual(await second.jobs("j"), []);
});

test("the types name everything that there is", async () => {
  const types = fs.readFileSync(new URL("../leasehold-client.d.mts", import.meta.url), "utf8");
  const classes = Object.entries(leasehold).filter(([, value]) => /^class/.test(value));
  assert.ok(classes.length >= 6);
  for (const [name, { prototype }] of classes) {
    const [, body] = types.split(new RegExp(`^export class ${name}\\b`, "m"));
    assert.ok(body !== undefined, name);
    const inherited = Object.getPrototypeOf(prototype);
    const isNew = (method) => !(method in inherited) && !method.startsWith("_");
    const methods = Object.getOwnPropertyNames(prototype).filter(isNew);
    const [own] = body.split("\nexport ");
    for (const method of methods) assert.match(own, new RegExp(`\\b${method}\\b`), name);
  }
});

test("an address is a URL of the web", () => {
  for (const address of ["127.0.0.1:7600", "localhost:7600", ["redis://a", "redis://b"], []]) {
    assert.throws(() => new Client(address), TypeError);
  }
});
