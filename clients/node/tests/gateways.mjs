// Gateways that are away or refuse, and their proxies.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import path from "node:path";
import { performance } from "node:perf_hooks";
import readline from "node:readline";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Client, LeaseholdError, now } from "../leasehold-client.mjs";
import { first, gateways, loss, second, warnings } from "./site.mjs";

test("a gateway that refuses does not replace another", async () => {
  const client = new Client([gateways[0].address, `${gateways[1].address}/none`]);
  await gateways[0].kill();
  await assert.rejects(client.jobs(), { status: 404 });
  await gateways[0].restart();
  await client.jobs();
});

test("trouble with all gateways is told once", async () => {
  const all = await warnings(async (told) => {
    await gateways[0].kill();
    const asked = [first.acquire("k", { wait: 0 }), first.leader("k"), first.jobs()];
    await Promise.all(asked.map((one) => assert.rejects(one, LeaseholdError)));
    await sleep(1); // a warning comes a moment later
    assert.deepEqual(told, [], "the error tells it");
    for (let turn = 0; turn < 2; turn += 1) {
      await assert.rejects(first.acquire("k", { wait: 1_000 }), LeaseholdError);
    }
    assert.equal(told.length, 1);
    const enough = new AbortController();
    const event = first.events("k", enough).next();
    while (told.length < 2) await sleep(10);
    enough.abort(new RangeError("x"));
    await assert.rejects(event, RangeError);
  });
  assert.match(all[0], /no response from 127\.0\.0\.1:/);
  assert.match(all[1], /no events from 127\.0\.0\.1:/);
});

test("a release is repeated after an outage", async () => {
  const held = await first.acquire("repeated", { ttl: 3_600_000 });
  await gateways[0].kill();
  const told = await warnings(async () => {
    await held.release();
    await gateways[0].restart();
    await (await second.acquire("repeated", { wait: 20_000 })).release();
  });
  assert.match(told.join(), /failed to release "repeated"/);
});

test("another program is not taken for a gateway", async (context) => {
  const program = http.createServer((_, response) => response.end('{"status":"ok"}'));
  await once(program.listen(0, "127.0.0.1"), "listening");
  context.after(() => program.close());
  const addresses = [`http://127.0.0.1:${program.address().port}`, gateways[0].address];
  assert.equal(await new Client(addresses).leader("k"), null);
});

test("a proxy without connections is outlasted", async (context) => {
  const answers = [500, 200];
  const proxy = http.createServer((_, response) => {
    response.writeHead(answers.shift()).end('{"allowed":true}');
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  context.after(() => proxy.close());
  const client = new Client(`http://127.0.0.1:${proxy.address().port}`);
  assert.equal(await client.take("k", "1/s", { wait: 60_000 }), true);
});

test("a refused caller waits for permits at the gateway at once", async (context) => {
  const refusal = { type: "#exceeded", decision: { retry_after_ms: 3_600_000 } };
  const gateway = http.createServer(async (request, response) => {
    if ((await json(request)).wait_ms) response.end('{"allowed":true}');
    else response.writeHead(429).end(JSON.stringify(refusal));
  });
  await once(gateway.listen(0, "127.0.0.1"), "listening");
  context.after(() => gateway.close());
  const client = new Client(`http://127.0.0.1:${gateway.address().port}`);
  assert.equal(await client.take("k", "1/h", { wait: Infinity, signal: AbortSignal.timeout(20_000) }), true);
});

test("a proxy may want a certificate of the client", async (context) => {
  const read = (name) => fs.readFileSync(path.join(process.env.CERTIFICATES, name), "utf8");
  const ca = read("ca.pem");
  const wanted = { ca, cert: read("server.pem"), key: read("server.key"), requestCert: true };
  const proxy = https.createServer(wanted, (_, response) => response.end('{"jobs":[]}'));
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  context.after(() => proxy.close());
  const address = `https://127.0.0.1:${proxy.address().port}`;
  await assert.rejects(new Client(address, { tls: { ca } }).jobs(), LeaseholdError);
  const tls = { ca, cert: read("client.pem"), key: read("client.key") };
  assert.deepEqual(await new Client(address, { tls }).jobs(), []);
});

test("the next gateway gets the rest of the wait", async (context) => {
  const [waits, clock] = [[], performance.now.bind(performance)];
  // The answer of each gateway takes 2 s.
  context.mock.method(performance, "now", () => clock() + 2_000 * waits.length);
  const slow = http.createServer(async (request, response) => {
    const { place, wait_ms: wait } = request.method === "GET" ? {} : await json(request);
    if (!place) response.writeHead(202).end('{"place":"p","held":true}'); // also a probe or the release
    else if (waits.push(wait) === 1) response.destroy();
    else response.writeHead(422).end("{}");
  });
  await once(slow.listen(0, "127.0.0.1"), "listening");
  context.after(() => slow.close());
  const client = new Client(Array(2).fill(`http://127.0.0.1:${slow.address().port}`));
  await assert.rejects(client.acquire("k"), { status: 422 });
  assert.ok(waits[0] > 4_000 && waits[1] <= 3_000, `${waits}`);
});

test("a lock is released after a refusal", async () => {
  const refusals = [new LeaseholdError("the file of the tokens is being replaced", 401)];
  class Refused extends Client {
    async _ask(path, ...others) {
      if (path.endsWith("/release") && refusals.length > 0) throw refusals.pop();
      return super._ask(path, ...others);
    }
  }
  const held = await new Refused(gateways[0].address).acquire("k");
  assert.equal(await held.release(), true);
  await (await second.acquire("k", { wait: 0 })).release();
});

test("a refused renewal is told once", async () => {
  class Refused extends Client {
    _ask(path, ...others) {
      if (path === "renew") throw new LeaseholdError("no such token", 401);
      return super._ask(path, ...others);
    }
  }
  const client = new Refused(gateways[0].address);
  const told = await warnings(async () => loss(await client.acquire("unrenewed", { ttl: 6_000 })));
  assert.deepEqual(told, ["lock request failed, retrying: no such token"]);
});

test("a machine that is off does not delay for long", async (context) => {
  // The kernel answers no further client of this socket, because nobody accepts the first ones.
  const script = `
import socket
with socket.create_server(("127.0.0.1", 0), backlog=0) as silent:
    port = silent.getsockname()[1]
    clients = [socket.socket() for _ in range(2)]
    for client in clients:
        client.setblocking(False)
        client.connect_ex(("127.0.0.1", port))
    print(port, flush=True)
    input()`;
  const silent = spawn("python3", ["-c", script], { stdio: ["pipe", "pipe", "inherit"] });
  context.after(() => silent.stdin.end("\n"));
  const [port] = await once(readline.createInterface(silent.stdout), "line");
  const client = new Client([`http://127.0.0.1:${port}`, gateways[0].address]);
  const begun = now();
  await (await client.acquire("k")).release();
  assert.ok(now() - begun < 40_000);
  // A request that was never sent is not resent.
  const alone = new Client(`http://127.0.0.1:${port}`);
  await assert.rejects(alone._ask("jobs", null, 100), ({ answer }) => !answer.isDoubtful);
});
