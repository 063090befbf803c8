// The cases of the header Idempotency-Key that only Express has.

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { pipeline } from "node:stream";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { Client, idempotencyMiddleware } from "leasehold-client";

const client = new Client("memory:", { responseTimeout: 20_000 });
const guard = idempotencyMiddleware(client, { caller: () => 7 });
const never = () => assert.fail("the handler runs");

test("options that could share secrets are refused", () => {
  assert.throws(() => idempotencyMiddleware(client, {}), /caller/);
  assert.throws(() => idempotencyMiddleware(client, { caller: never, headers: ["Set-Cookie"] }), /cookie/);
});

for (const name of ["express4", "express"]) {
  const { default: express } = await import(name);

  /** The texts for a request and its retry. @param {Function[]} handlers @returns {Promise<string[]>} */
  const twice = async (...handlers) => {
    const server = express().set("env", "test").post("/", handlers).listen(0, "127.0.0.1");
    await once(server, "listening");
    const request = { method: "POST", body: "a", headers: { "idempotency-key": crypto.randomUUID() } };
    const post = () => fetch(`http://127.0.0.1:${server.address().port}`, { ...request, signal: AbortSignal.timeout(60_000) })
      .then((it) => it.text()).catch(String);
    const texts = [await post(), await post()];
    for (const end = Date.now() + 20_000; texts[1].endsWith('"in-progress"}') && Date.now() < end;) texts[1] = await post();
    server.close().closeAllConnections();
    return texts;
  };

  test(`${name}: the decorator is rejected as a route`, async () => {
    const decorate = client.idempotent((req) => req.get("idempotency-key"));
    for (const route of [decorate((_, res) => res.send("ran")), decorate((...all) => all[1].send("ran"))]) {
      for (const text of await twice(route)) assert.match(text, /idempotencyMiddleware/);
    }
    const work = decorate(() => "made");
    assert.deepEqual(await twice(async (req, res, next) => res.send(await work(req, res, next))), ["made", "made"]);
  });

  test(`${name}: an unclear caller or body is refused`, async () => {
    assert.match((await twice(idempotencyMiddleware(client, { caller: () => ({}) }), never))[0], /string or an integer/);
    const upload = (req, _, next) => Object.assign(req, { body: {} }).resume().on("end", next);
    assert.match((await twice(upload, guard, never))[0], /before this body parser/);
  });

  test(`${name}: a pipeline that fails ends the work`, async () => {
    async function* source() {
      yield "a";
      throw new Error("planned");
    }
    assert.match((await twice(guard, (_, res) => pipeline(source, res, () => {})))[1], /outcome-unknown/);
  });

  test(`${name}: a file for a closed connection ends the work`, async () => {
    const late = (req, res) => req.socket.destroy().once("close", () => res.sendFile(process.execPath, { dotfiles: "allow" }));
    assert.match((await twice(guard, late))[1], /outcome-unknown/);
  });

  test(`${name}: each way to answer is replayed`, async () => {
    const file = fileURLToPath(import.meta.url);
    const text = fs.readFileSync(file, "utf8");
    for (const answer of [
      (res) => res.sendFile(file, { dotfiles: "allow" }),
      (res) => fs.createReadStream(file).pipe(res),
      (res) => res.writeHead(200, "Fine", ["etag", "x"]).end(text).end(),
      (res, next) => res.send(text) && next(),
    ]) {
      let runs = 0;
      const texts = await twice(guard, (_, res, next) => void answer(res, next, (runs += 1)));
      assert.ok(runs === 1 && texts.every((it) => it === text), `${answer}: ${texts.map((it) => it.slice(0, 40))}`);
    }
    const answers = ["second", "first"];
    assert.equal((await twice(guard, (_, res, next) => res.send(answers.pop()) && next(new Error("late"))))[1], "first");
  });
}
