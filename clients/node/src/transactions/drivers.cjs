// Detects the kind of database object that a caller passes, and runs statements on `pg` and
// `mysql2`.
"use strict";

const { warn } = require("../warnings.cjs");
const { has } = require("../work.cjs");
const { connectionAdapter, ormAdapter } = require("./adapters.cjs");
const { dialectOf, lend, numbered, transact } = require("./sessions.cjs");

/** @typedef {import("./sessions.cjs").Database} Database */
/** @typedef {import("./sessions.cjs").Session} Session */

const BEGINS = /^\s*(begin(?!\s+not\s+atomic)|start\s+transaction)\b/i;
const GUARDED = ["query", "execute", "prepare", "release", "beginTransaction"];

const ignore = () => {};

/** @param {string} name @param {any[]} values */
function checkCall(name, [query]) {
  if (name === "release") throw new TypeError("cannot release the connection inside the work. leasehold releases it after the commit.");
  if (name === "beginTransaction" || BEGINS.test(query?.sql ?? query?.text ?? query)) {
    throw new TypeError("cannot begin a second transaction inside the work, because it would commit the fenced transaction " +
      "early. Use a savepoint, or pass your ORM as `{ dialect, transaction, run }`.");
  }
}

/**
 * Wraps a connection. It listens for `error`, which would otherwise crash the process, and leaves
 * the next statement to report the error.
 * @param {string} dialect @param {any} connection @param {Session["run"]} query @param {(isBroken: boolean) => void} close
 * @returns {Session}
 */
function sessionOf(dialect, connection, query, close) {
  let hasFailed = false;
  const discard = () => (hasFailed = true);
  connection.on("error", discard);
  /** @type {Session["run"]} */
  async function run(sql, parameters) {
    try {
      return await query(sql, parameters);
    } catch (/** @type {any} */ error) {
      hasFailed ||= error.fatal === true || error.severity === "FATAL"; // The event comes later.
      throw error;
    }
  }
  const scope = { ...lend(connection, (name) => GUARDED.includes(name), checkCall), run };
  return {
    run,
    transaction: (body) => transact(dialectOf(dialect), scope, body, { discard }),
    close() {
      if (!hasFailed) connection.off("error", discard); // A broken connection may emit more errors.
      close(hasFailed);
    },
  };
}

/** @param {any} given @param {boolean} isPool @returns {Database} */
function pg(given, isPool) {
  // The pool emits errors for its idle connections.
  if (isPool && given.listenerCount("error") === 0) {
    given.on("error", (/** @type {Error} */ error) => warn(`the pg pool lost a connection: ${error.message}`));
  }
  const open = async () => {
    const client = isPool ? await given.connect() : given;
    /** @type {Session["run"]} */
    const run = async (sql, parameters) => {
      const { rows, command } = await client.query(numbered(sql), parameters);
      return rows[0] ?? command;
    };
    return sessionOf("postgres", client, run, (isBroken) => {
      if (isPool) client.release(isBroken);
      else if (isBroken) client.end(ignore);
    });
  };
  return { dialect: dialectOf("postgres"), ...(isPool ? { pool: given } : { single: given }), open };
}

/** @param {any} given Has the promise API. @param {boolean} isPool @returns {Database} */
function mysql2(given, isPool) {
  const open = async () => {
    const connection = isPool ? await given.getConnection() : given;
    /** @type {Session["run"]} */
    const run = async (sql, parameters) => (await connection.query(sql, parameters))[0];
    return sessionOf("mysql", connection, run, (isBroken) => {
      if (isBroken) connection.destroy();
      else if (isPool) connection.release();
    });
  };
  // Each `promise()` call creates a new wrapper for the same connection.
  const source = isPool ? { pool: given.pool ?? given } : { single: given.connection ?? given };
  return { dialect: dialectOf("mysql"), ...source, open };
}

/** @param {any} given @returns {Database} */
function databaseOf(given) {
  if (has(given, "run") && Object(given.connection) === given.connection) return connectionAdapter(given);
  if (has(given, "run", "transaction") && typeof given.dialect === "string") return ormAdapter(given);
  if (has(given, "query", "connect") && "totalCount" in given) return pg(given, true);
  if (has(given, "query", "getTypeParser")) return pg(given, false);
  const promising = has(given, "promise") ? given.promise() : given;
  if (has(promising, "execute", "getConnection", "releaseConnection")) return mysql2(promising, true);
  if (has(promising, "execute", "beginTransaction")) return mysql2(promising, false);
  throw new TypeError("unsupported database connection. Pass a pool or connection from pg or mysql2, " +
    "or an ORM adapter `{ dialect, transaction, run }`.");
}

/** @param {string} dialect */
const transactionTables = (dialect) => [...dialectOf(dialect).tables];

/** @param {unknown} connection */
async function createTransactionTables(connection) {
  const { dialect, open } = databaseOf(connection);
  const session = await open();
  const run = async (/** @type {string} */ sql) => session.run(sql, []);
  try {
    // On PostgreSQL, IF NOT EXISTS fails if another worker creates the table at the same moment.
    for (const sql of dialect.tables) await run(sql).catch((error) => run(sql).catch(() => Promise.reject(error)));
  } finally {
    session.close();
  }
}

module.exports = { createTransactionTables, databaseOf, transactionTables };
