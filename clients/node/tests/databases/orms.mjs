// The snippets of docs/orms.md, and the ways in which an ORM can end a transaction.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import {
  Client, CommitUnknown, Conflict, NoResult, Stale, TransactionError, createTransactionTables, current,
} from "../../leasehold-client.mjs";
import { Relay } from "../relay.mjs";
import { LIBRARIES, SNIPPETS, openLibrary } from "./libraries.mjs";
import { MYSQL, POSTGRES, createDatabases, database, fails, never, prepareDeadlock } from "./servers.mjs";

const client = new Client("memory:", { responseTimeout: 20_000 });
const admins = await createDatabases([POSTGRES, MYSQL], "CREATE TABLE accounts (id int PRIMARY KEY, balance int CHECK (balance <= 500))");

// A row in `late` fails the commit of its transaction with that SQLSTATE.
await admins.get(POSTGRES).query(`CREATE TABLE late (code text);
  CREATE FUNCTION late() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'planned' USING ERRCODE = NEW.code; END $$;
  CREATE CONSTRAINT TRIGGER late AFTER INSERT ON late INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION late()`);

test("every snippet of the page has a library", () => {
  assert.deepEqual(Object.keys(SNIPPETS), [...new Set(Object.keys(LIBRARIES).map((name) => name.split(" ")[0]))]);
});

const SETUPS = [
  ...Object.keys(LIBRARIES).map((name) => [name, POSTGRES]),
  ...["TypeORM", "Sequelize", "Drizzle", "Kysely", "knex"].map((name) => [name, MYSQL]),
];

/** A test for each setup whose name matches. At its end, `transfers` are committed. */
function each(setups, title, transfers, body) {
  for (const [name, server] of SETUPS) {
    const setup = `${name} on ${server.split(":")[0]}`;
    if (!setups.test(setup)) continue;
    test(`${setup}: ${title}`, { timeout: 60_000 }, async (context) => {
      const admin = admins.get(server);
      for (const table of ["accounts", "leasehold_fences", "leasehold_idempotency_keys"]) await admin.query(`DELETE FROM ${table}`);
      await admin.query("INSERT INTO accounts VALUES (1, 100), (2, 100)");
      const relay = await new Relay().start(server + database);
      const library = await openLibrary(name, relay.address);
      context.after(async () => relay.kill(await library.close()));
      const { keys, db, work } = library;
      const call = (own = work, adapter = db) => client.transaction(keys, adapter, own);
      const withId = (own, adapter = db) => client.withIdempotencyKey("id", own, { connection: adapter, keys });
      const workAnd = (more) => (held) => work(held).then(() => more(held));
      const run = (held, sql) => Promise.resolve(db.run(held.connection, sql, []));
      await body({ ...library, admin, relay, call, withId, workAnd, run });
      const answer = await admin.query("SELECT balance FROM accounts ORDER BY id");
      assert.deepEqual((answer.rows ?? answer[0]).map((row) => row.balance), [100 - 10 * transfers, 100 + 10 * transfers]);
    });
  }
}

/** Ends the open transaction from outside, as idle_in_transaction_session_timeout does. */
async function terminate(admin) {
  await admin.query(`SELECT pg_terminate_backend(pid, 20000) FROM pg_stat_activity
    WHERE datname = '${database}' AND state = 'idle in transaction'`);
  await sleep(50); // lets the library notice, although the outcome must not depend on it
}

each(/./, "transfers commit, and an id replays", 4, async ({ call, withId, workAnd }) => {
  await Promise.all([call(), call(), call()]);
  assert.equal(await withId(workAnd(() => `é '?$1 ${current().key}`)), "é '?$1 id");
  assert.equal(await withId(never), "é '?$1 id");
});

each(/./, "a failed transfer keeps no debit", 1, async ({ admin, withId, work }) => {
  await admin.query("UPDATE accounts SET balance = 500 WHERE id = 2");
  await assert.rejects(withId(work), (error) => /check constraint/i.test(`${error.message} ${error.cause?.message}`));
  await admin.query("UPDATE accounts SET balance = 100 WHERE id = 2");
  await withId(work);
});

each(/./, "a stale holder writes nothing", 0, async ({ admin, call, workAnd }) => {
  await fails(call(workAnd(() => client.breakLock("accounts/1"))), Stale, "lost");
  await admin.query(`INSERT INTO leasehold_fences VALUES ('accounts/2', ${2n ** 62n})`);
  await fails(call(never), Stale, "stale");
});

each(/postgres$/, "a holder whose session was ended writes nothing", 1, async ({ admin, call, work }) => {
  let outcome;
  const paused = call(async (held) => {
    await terminate(admin);
    await client.breakLock("accounts/1");
    await client.breakLock("accounts/2");
    await new Promise((resolve) => void (outcome = call().finally(resolve)));
    await work(held);
  });
  await assert.rejects(paused);
  await outcome;
});

each(/./, "statements after the end of the work are rejected", 0, async ({ call, work }) => {
  let late;
  await fails(call((held) => Promise.reject(new RangeError((late = held).key))), RangeError);
  await assert.rejects(work(late));
});

each(/TypeORM/, "a save() that races with the rollback writes nothing", 1, async ({ call, names: { Account } }) => {
  let straggler;
  await fails(call(({ connection }) => {
    straggler = connection.save(Account, { id: 1, balance: 0 });
    return Promise.all([straggler, Promise.reject(new RangeError())]);
  }), RangeError);
  await assert.rejects(straggler);
  await call();
});

// Like pg-promise and Slonik, this adapter sends statements until its rollback has finished.
each(/TypeORM on postgres/, "an unknown library is guarded, too", 0, async ({ call, db, names: { dataSource } }) => {
  const runner = dataSource.createQueryRunner();
  const tx = { query: (sql, values) => runner.query(sql, values) };
  const transaction = (fn) => runner.manager.transaction(() => fn(tx));
  let straggler;
  await fails(call(({ connection }) => {
    straggler = connection.query("SELECT 1").then(() => connection.query("UPDATE accounts SET balance = 0"));
    return Promise.all([straggler, Promise.reject(new RangeError())]);
  }, { ...db, transaction, run: (it, ...statement) => it.query(...statement) }), RangeError);
  await assert.rejects(straggler).finally(() => runner.release());
});

each(/knex on postgres/, "a frozen transaction object works", 1, async ({ call, db, work }) => {
  const transaction = (fn) => db.transaction((trx) => fn(Object.freeze({ get: () => trx })));
  const run = (tx, ...statement) => db.run(tx.get(), ...statement);
  await call(({ connection }) => work({ connection: connection.get() }), { ...db, transaction, run });
});

each(/./, "a missing table names the cure", 1, async ({ admin, call, db }) => {
  await admin.query("DROP TABLE leasehold_fences");
  await fails(call(never), TransactionError, "missing-table");
  await createTransactionTables(db);
  await call();
});

each(/postgres$/, "an outer transaction is rejected", 0, async ({ call, db, nest }) => {
  await fails(db.transaction(async (outer) => {
    await db.run(outer, "SELECT 1", []);
    await call(never, { ...db, transaction: (fn) => nest(outer, fn) });
  }), TransactionError, "open");
  await fails(call(() => client.transaction("other", db, never)), TransactionError, "open");
});

each(/postgres$/, "a swallowed error or an early commit is reported", 1, async ({ call, run, workAnd }) => {
  await fails(call(workAnd((held) => run(held, "SELECT 1 / 0").catch(() => {}))), TransactionError, "aborted");
  await fails(call(workAnd((held) => run(held, "COMMIT").then(() => client.breakLock("accounts/1")))), TransactionError, "ended");
});

each(/postgres$/, "a failed commit differs from an unconfirmed one", 1, async ({ call, run, workAnd, relay }) => {
  const raising = (code) => workAnd((held) => run(held, `INSERT INTO late VALUES ('${code}')`).then(() => {}));
  await fails(call(raising("40001")), Conflict, "conflict");
  await assert.rejects(call(raising("23505")), (error) => error.problem === undefined);
  await fails(call(workAnd(() => void (relay.onAnswer = (data) => data.includes("COMMIT") && relay.kill()))), CommitUnknown, "commit-unknown");
});

each(/./, "a retry repeats only work that has not committed", 3, async ({ call, withId, work, db }) => {
  const twice = (first) => ({ ...db, transaction: (fn) => first(fn).catch(() => {}).then(() => db.transaction(fn)) });
  await call(work, twice((fn) => db.transaction((tx) => fn(tx).then(() => Promise.reject(new Error("rolls back"))))));
  await fails(call(work, twice(db.transaction)), CommitUnknown, "commit-unknown");
  await withId(work, twice(db.transaction));
});

each(/knex/, "an adapter that does not do its job fails the call", 0, async ({ call, db, names: { knex }, workAnd }) => {
  for (const transaction of [async () => {}, (fn) => fn(knex)]) {
    await fails(call(never, { ...db, transaction }), TransactionError, "no-transaction");
  }
  const swallowing = { ...db, transaction: (fn) => db.transaction(fn).catch(() => {}) };
  await fails(call(workAnd(() => Promise.reject(new RangeError())), swallowing), RangeError);
  await assert.rejects(call(workAnd(({ connection }) => connection.rollback())));
});

each(/Prisma/, "work that outlasts the timeout is rolled back", 0, async ({ call, db, names: { prisma }, workAnd }) => {
  const brief = { ...db, transaction: (fn) => prisma.$transaction(fn, { maxWait: 30_000, timeout: 300 }) };
  await assert.rejects(call(workAnd(() => sleep(400)), brief), { code: "P2028" });
});

each(/Sequelize on postgres/, "a hook's error does not deny the commit", 1, async ({ call, names: { sequelize }, workAnd }) => {
  const hook = () => sequelize.query("SELECT 1 / 0");
  await fails(call(workAnd(({ connection }) => connection.afterCommit(hook))), CommitUnknown, "commit-unknown");
});

const LAZY = {
  Prisma: (tx) => tx.account.deleteMany(),
  TypeORM: (tx) => tx.createQueryBuilder().delete().from("accounts"),
  Drizzle: (tx, { accounts }) => tx.delete(accounts),
  Kysely: (tx) => tx.deleteFrom("accounts"),
  knex: (tx) => tx("accounts").delete(),
  "Postgres.js 3": (tx) => tx`DELETE FROM accounts`,
};
for (const [name, lazy] of Object.entries(LAZY)) {
  each(RegExp(`${name} on postgres`), "a lazy query leaves the id free", 1, async ({ withId, work, names }) => {
    // `await` does not run the builders of these two.
    const unawaited = /TypeORM|Kysely/.test(name) ? [(it) => it, (it) => [it]] : [];
    for (const wrap of [...unawaited, (it) => ({ queries: new Set([it]) })]) {
      await assert.rejects(withId(({ connection }) => wrap(lazy(connection, names))), { name: "TypeError", message: /lazy query/ });
    }
    await withId(work);
  });
}

each(/knex on postgres/, "an array of queries runs in the transaction", 1, async ({ withId }) => {
  const work = ({ connection }) => [[1, -10], [2, 10]].map(([id, amount]) => connection("accounts").where({ id }).increment("balance", amount));
  for (const own of [work, never]) assert.deepEqual(await withId(own), [1, 1]);
});

each(/knex on postgres/, "a follow-up query does not repeat work without a transaction", 0, async ({ names: { knex } }) => {
  await assert.rejects(client.withIdempotencyKey("plain", () => ({ next: knex("accounts").delete() })), NoResult);
  await assert.rejects(client.withIdempotencyKey("plain", assert.fail), NoResult);
  const strict = new Proxy({}, { get: () => assert.fail("unknown property") });
  await assert.rejects(client.withIdempotencyKey("strict", () => [strict]), NoResult);
});

each(/knex on postgres/, "a pending promise in the result leaves the id free", 1, async ({ withId, work }) => {
  const transfer = (held) => sleep(60_000, held, { ref: false }).then(work);
  await assert.rejects(withId((held) => ({ transfer: transfer(held) })), { name: "TypeError", message: /promise/ });
  await assert.rejects(withId(async (held) => ({ transfer: Promise.resolve(await work(held)) })), { message: /done and committed/ });
});

each(/knex on postgres/, "a query for later does not fail a call without an id", 0, async ({ admin, call, names: { knex } }) => {
  const { report } = await call(() => ({ report: knex("accounts") }), admin);
  assert.equal((await report).length, 2);
});

each(/mysql/, "a deadlock promises no rollback", 0, async ({ admin, call, run }) => {
  const close = await prepareDeadlock(admin);
  let closing;
  await fails(call(async (held) => {
    await run(held, "UPDATE accounts SET balance = 0 WHERE id = 1");
    closing = close();
    await run(held, "UPDATE accounts SET balance = 0 WHERE id = 2");
  }), TransactionError, "ended");
  await closing;
});

each(/TypeORM/, "save() does not commit on a reserved query runner", 2, async ({ call, db, names: { dataSource }, work }) => {
  const runner = dataSource.createQueryRunner();
  const transfer = () => work({ connection: runner.manager });
  try {
    for (const connection of [runner, runner.manager]) {
      const reserved = { dialect: db.dialect, connection, run: (...statement) => runner.query(...statement) };
      await fails(call(() => transfer().then(() => Promise.reject(new RangeError())), reserved), RangeError);
      await call(transfer, reserved);
    }
  } finally {
    await runner.release();
  }
});

each(/Postgres.js/, "a reserved connection is rejected", 0, async ({ call, names: { sql }, work }) => {
  const connection = await sql.reserve();
  await assert.rejects(call(work, { dialect: "postgres", connection, run: connection.unsafe }), /^TypeError: .*sql\.begin/);
  connection.release();
});
