// Credentials that rotate, with users of the ACL of a real Redis.

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { after, mock, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

import Redis from "ioredis";

import { Client, Denied, Lost, Unavailable, Unsupported, current } from "../../leasehold-client.mjs";
import { MODULE, start } from "../programs.mjs";

const { STORE } = process.env;
const admin = new Redis(STORE);
after(() => admin.disconnect());

const open = (options) => new Client(STORE, { responseTimeout: 20_000, ...options });
const isConnected = async ({ user }) => (await admin.client("LIST")).includes(` user=${user} `);

async function newUser(user) {
  const password = `secret-of-${user}`;
  await admin.acl("SETUSER", user, "on", `>${password}`, "~*", "&*", "+@all");
  return { user, password };
}

test("a leader and a standby outlast ten new users", { timeout: 120_000 }, async ({ signal }) => {
  let login = await newUser("rotated-0");
  const leader = open({ credentials: () => login });
  const standby = open({ credentials: async () => ({ ...login, expiresAt: new Date(Date.now() + 900_000) }) });
  const held = await leader.campaign("rotated", "first");
  const waiting = standby.campaign("rotated", "second", { signal });
  while ((await leader.inspect("rotated")).waiters.length === 0);
  // A request on a closed connection fails, and only a wait repeats it.
  const look = (client) => client.inspect("rotated").catch((error) =>
    (error instanceof Unavailable && !signal.aborted ? look(client) : Promise.reject(error)));
  for (let round = 1; round <= 10; round += 1) {
    const old = login;
    login = await newUser(`rotated-${round}`);
    await admin.acl("DELUSER", old.user); // This closes its connections.
    for (const line of await Promise.all([leader, standby].map(look))) {
      assert.deepEqual([line.holders[0].fence, line.waiters.length], [held.fence, 1]);
    }
    assert.ok(await isConnected(login));
  }
  assert.equal(await held.release(), true);
  assert.equal(await (await waiting).release(), true);
});

test("clients share a login only with the same callback", async () => {
  const [login, holds] = [await newUser("shared"), []];
  const credentials = () => (holds.push(current()), login);
  await new Client("memory:").withLock("outer", async () => {
    for (const client of [open({ credentials }), open({ credentials })]) {
      await client.close();
      await client.withLock("shared", () => {});
      assert.ok(!("credentials" in structuredClone(client.settings())[1]));
    }
  });
  assert.deepEqual(holds, [undefined]);
  await assert.rejects(open({ credentials: () => ({ ...login, password: "wrong" }) }).acquire("shared"), Denied);
});

/** Closes enough clients to displace every other idle engine. */
async function displaceIdleEngines() {
  for (let count = 0; count < 4; count += 1) await open({ credentials: () => "unused" }).close();
}

async function untilDisconnected(login) {
  for (const until = Date.now() + 30_000; await isConnected(login); await sleep(20)) {
    assert.ok(Date.now() < until, "the connections stay open");
  }
}

test("closed clients do not keep their connections", async () => {
  const login = await newUser("closed");
  const withPassword = STORE.replace("//", `//${login.user}:${login.password}@`);
  const clients = [open({ credentials: () => login }), open({ credentials: () => login }), new Client(withPassword)];
  for (const round of ["first", "reused"]) {
    for (const client of clients) {
      await client.withJob("closed", () => {}, { version: `${round}-${clients.indexOf(client)}` });
      await client.withLock("closed/lock", () => client.take("closed/rate", "100/s"));
      await Promise.all([client.close(), client.close()]);
    }
    await displaceIdleEngines();
    await untilDisconnected(login);
  }
});

test("a client per request reuses its function's login", async () => {
  const login = await newUser("reused");
  const credentials = mock.fn(() => login);
  for (let count = 0; count < 10; count += 1) {
    const client = open({ credentials });
    await client.withLock("reused", () => {});
    await client.close();
  }
  const staying = open({ credentials });
  await open({ credentials }).close();
  await displaceIdleEngines();
  await staying.withLock("reused", () => {});
  assert.equal(credentials.mock.callCount(), 1);
});

test("what outlasts close still gets credentials", { timeout: 120_000 }, async () => {
  let login = await newUser("outlasts-0");
  const [client, other] = [open({ credentials: () => login }), open()];
  const events = client.events("outlasts")[Symbol.asyncIterator]();
  await events.next();
  await client.withLock("outlasts/block", async () => {
    await client.close();
    await displaceIdleEngines();
    assert.equal(await other.isLocked("outlasts/block"), true);
  }).catch((error) => assert.ok(error instanceof Lost, error));
  assert.equal(await other.isLocked("outlasts/block"), false);
  login = await newUser("outlasts-1");
  await admin.acl("DELUSER", "outlasts-0");
  await other.withLock("outlasts", async ({ fence }) => {
    while (!JSON.stringify((await events.next()).value).includes(String(fence)));
  });
  assert.ok(await isConnected(login));
  await events.return();
  await untilDisconnected(login);
});

test("a reused client reopens the same SQLite store", async (t) => {
  const [start, folder] = [process.cwd(), fs.mkdtempSync(path.join(os.tmpdir(), "reopen-"))];
  t.after(() => fs.rmSync(folder, { recursive: true }));
  process.chdir(folder);
  const client = new Client("sqlite:locks.db?prefix=own/");
  process.chdir(start);
  await client.migrate("reopened", "1", () => {});
  await client.close();
  await displaceIdleEngines();
  await client.migrate("reopened", "1", () => assert.fail("the migration ran again"));
});

test("a command gives the login, also to a copy", async () => {
  const login = await newUser("command");
  const credentialsCommand = ["echo", JSON.stringify(login)];
  await new Client(...open({ credentialsCommand }).settings()).withLock("command", () => {});
  assert.ok(await isConnected(login));
});

test("the default store has the command of the settings", async () => {
  const login = await newUser("settings");
  const child = start(`
    import { Client } from ${MODULE};
    await Client.default().withLock("settings", () => console.log("held"));
    process.stdin.resume();`, { LEASEHOLD_STORE: STORE, LEASEHOLD_CREDENTIALS_COMMAND: `echo '${JSON.stringify(login)}'` });
  const seen = [await child.line(), await isConnected(login)];
  child.stdin.end();
  assert.deepEqual(seen, ["held", true]);
});

test("a failed callback is named, and shows no secret", async () => {
  await Promise.all([
    [() => Promise.reject(new RangeError("sealed \ud800")), /RangeError: sealed/],
    [() => Promise.reject({ password: "secret" }), /not an Error/],
    [() => {}, /must return a password/],
    [() => ({ username: "app", password: "secret" }), /with only `password`/],
    [() => ({ password: "secret", expiresAt: 900_000 }), /must be a Date/],
  ].map(async ([credentials, message]) => {
    const error = await open({ credentials }).acquire("failed", { wait: 0 }).catch((it) => it);
    assert.match(error.message, message);
    assert.doesNotMatch(inspect(error), /secret/);
  }));
});

test("wrong options are refused", () => {
  for (const name of ["credentials", "credentialsCommand", "metricKeys"]) {
    assert.throws(() => open({ [name]: "secret" }), (error) => error instanceof TypeError && !/secret/.test(error));
    assert.throws(() => new Client("http://127.0.0.1:1", { [name]: ["x"] }), Unsupported);
  }
  assert.throws(() => open({ credentials: () => "", credentialsCommand: ["true"] }), /credentials/);
  assert.throws(() => open({ credentialsCommand: [] }), /command/);
});

test("a program with a callback ends, and releases its hold", async () => {
  const { password } = await newUser("ends");
  const child = start(`
    import { Client } from ${MODULE};
    await new Client("${STORE.replace("//", "//ends@")}", { credentials: () => "${password}" }).acquire("ends");`);
  assert.equal(await child.ended, 0);
  assert.equal(await open().isLocked("ends"), false);
});
