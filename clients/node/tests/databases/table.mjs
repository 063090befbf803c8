// Plays clients/cases/transactions.table with pg, mysql2 and an ORM adapter.

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import knex from "knex";

import { Client, Invalid } from "../../leasehold-client.mjs";
import { MARIADB, MYSQL, POSTGRES, createDatabases, database, mysqlConnection, pgClient } from "./servers.mjs";

const client = new Client("memory:", { responseTimeout: 20_000 });
const admins = await createDatabases([POSTGRES, MYSQL, MARIADB], "CREATE TABLE effects (n int)");
const ROWS = fs.readFileSync(new URL("../../../cases/transactions.table", import.meta.url), "utf8").split("\n")
  .filter((line) => /^[^#]/.test(line)).map((line) => line.split("|").map((cell) => cell.trim()));

class Planned extends Error {}

/** @param {string} text */
const words = (text) => text.split(" ").filter(Boolean);
/** @param {string} text */
const withNul = (text) => text.replaceAll("\\0", "\0");

/** Turns `max_hold_ms=3000` into `{ maxHold: 3000 }`. @param {string} text */
const optionsOf = (text) => Object.fromEntries(words(text).map((word) => {
  const [name, value] = word.split("=");
  const option = name.replace(/_ms$/, "").replace(/_(.)/g, (_, letter) => letter.toUpperCase());
  if (["keep", "maxHold", "ttl"].includes(option)) return [option, `${value}ms`];
  return [option, value === undefined || (name === "payload" ? value : Number(value))];
}));

/** @param {string} steps @param {string[]} keys @param {(connection: any, sql: string) => Promise<unknown>} run */
const workOf = (steps, keys, run) => async (held) => {
  for (const step of steps.split("; ")) {
    if (step.startsWith("return ")) return withNul(step.slice("return ".length));
    if (step === "throw") throw new Planned();
    if (step === "throw loss") held.check();
    else if (step === "lose") await client.breakLock(keys[0]);
    else if (step.startsWith("try ")) await run(held.connection, step.slice("try ".length)).catch(() => {});
    else await run(held.connection, step === "write" ? "INSERT INTO effects VALUES (1)" : step);
  }
  return undefined;
};

/** @param {any} error */
function outcomeOf(error) {
  if (error instanceof Planned) return "thrown";
  return error.constructor === TypeError || error.constructor === Invalid ? "invalid" : error.problem ?? error;
}

/** @param {string} url */
function ormAdapter(url) {
  const orm = knex({ client: "pg", connection: url });
  const run = async (trx, sql, values) => trx.raw(sql.replace(/\$\d+/g, "?"), values);
  return { dialect: "postgres", transaction: (fn) => orm.transaction(fn), run, end: () => orm.destroy() };
}

const PLAYERS = [
  ["pg", POSTGRES, pgClient], ["knex", POSTGRES, ormAdapter], ["MySQL", MYSQL, mysqlConnection], ["MariaDB", MARIADB, mysqlConnection],
];

for (const [player, server, connect] of PLAYERS) {
  test(`the shared cases with ${player}`, async (context) => {
    const [admin, connection] = [admins.get(server), await connect(server + database)];
    context.after(() => connection.end());
    for (const table of ["fences", "idempotency_keys"]) await admin.query(`DELETE FROM leasehold_${table}`);
    const run = (lent, sql) => (connection.run ? connection.run(lent, sql, []) : connection.query(sql)); // `lent` would reject BEGIN.
    for (const [name, on, setup, id, keyList, optionList, steps, outcome, rows] of ROWS) {
      if (on !== "all" && !words(on).includes(server.split(":")[0])) continue;
      await context.test(name, async () => {
        const [keys, options] = [words(keyList), optionsOf(optionList)];
        await admin.query("DELETE FROM effects");
        const busy = setup.startsWith("busy ") && await client.acquire(keys[0]);
        if (setup && !busy) await admin.query(setup);
        const releasing = busy && sleep(Number(words(setup)[1])).then(() => busy.release());
        const work = workOf(steps, keys, run);
        const call = id === "" ? client.transaction(keys, connection, work, options)
          : client.withIdempotencyKey(id, work, { ...options, connection, keys, serializer: { stringify: String, parse: String } });
        const [found, message = ""] = await call.then((result) => [`ok ${result ?? ""}`.trim()], (error) => [outcomeOf(error), error.message]);
        await releasing;
        assert.equal(found, withNul(outcome));
        const answer = await admin.query("SELECT n FROM effects");
        assert.equal((answer.rows ?? answer[0]).length, Number(rows));
        if (rows !== "0") assert.doesNotMatch(message, /rolled back|Nothing was written/);
      });
    }
  });
}
