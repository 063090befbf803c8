// Runs fenced transactions through an adapter that the application supplies: either an ORM that
// begins and commits the transaction, or one reserved connection.
"use strict";

const { has } = require("../work.cjs");
const { ENDED, dialectOf, lend, numbered, transact } = require("./sessions.cjs");

/** @typedef {import("./sessions.cjs").Database} Database */
/** @typedef {import("./sessions.cjs").Session} Session */
/** @typedef {import("./sessions.cjs").Scope} Scope */

/** @type {Record<string, string>} */
const IDENTIFY = { postgres: "SELECT pg_backend_pid()", mysql: "SELECT CONNECTION_ID()" };

const ignore = () => {};

/**
 * Guards the work's transaction object, because most libraries still run statements after a
 * rollback. Prisma, Sequelize and knex reject them, and TypeORM has `guardRollback`, so their
 * objects are passed through unchanged.
 * @param {any} tx @returns {Omit<Scope, "run">}
 */
function lendTransaction(tx) {
  const isGuarded = ["$queryRawUnsafe", "afterCommit", "isCompleted"].some((name) => has(tx, name)) || tx?.queryRunner;
  if (isGuarded || Object(tx) !== tx) return { connection: tx, endWork: ignore };
  // A proxy cannot replace a read-only method.
  return lend(tx, (name) => name !== "constructor" && Object.getOwnPropertyDescriptor(tx, name)?.writable !== false);
}

/**
 * TypeORM queues statements behind its ROLLBACK, where they would commit, as after a rejected
 * `Promise.all`. A `save` in progress bypasses any proxy, so this wraps `query` until the rollback ends.
 * @param {any} runner
 */
function guardRollback(runner) {
  const { query } = runner;
  let isRollingBack = false;
  runner.query = async (/** @type {unknown[]} */ ...statement) => {
    if (isRollingBack) throw new TypeError(ENDED);
    isRollingBack = statement[0] === "ROLLBACK";
    const running = query.apply(runner, statement);
    return isRollingBack ? running.finally(() => (runner.query = query)) : running;
  };
}

/** @param {import("../../leasehold-client.mjs").OrmAdapter<unknown>} given @returns {Database} */
function ormAdapter(given) {
  const dialect = dialectOf(given.dialect);
  /** @param {unknown} tx @param {string} sql @param {string[]} parameters */
  const runIn = async (tx, sql, parameters) => given.run(tx, dialect.name === "postgres" ? numbered(sql) : sql, parameters);

  /** @param {(scope: Scope) => Promise<boolean>} body @param {import("./sessions.cjs").Statements} statements */
  async function transaction(body, statements) {
    // An ORM can return before its callback does, for example if it loses its connection.
    let [end, scope] = /** @type {[{ reason?: any }?, Scope?]} */ ([]);
    const checkOpen = () => {
      if (end) throw end.reason ?? statements.problem("ended");
    };
    /** @param {any} tx */
    async function callback(tx) {
      /** @type {Scope["run"]} */
      const run = async (sql, parameters) => {
        checkOpen();
        return runIn(tx, sql, parameters).finally(checkOpen);
      };
      scope = { ...lendTransaction(tx), run };
      try {
        await body(scope);
      } catch (error) {
        // With SQLite, unrelated callers share the runner.
        if (has(tx?.queryRunner, "query") && dialect.name !== "sqlite") guardRollback(tx.queryRunner);
        throw error;
      } finally {
        // Postgres.js 3 would send its rollback on a connection that is closed, or that now serves someone else.
        if (end?.reason?.code === "CONNECTION_CLOSED") await new Promise(ignore);
      }
    }
    try {
      await given.transaction(callback);
      end = {};
    } catch (reason) {
      end = { reason };
      throw reason;
    } finally {
      scope?.endWork(end?.reason);
    }
  }

  /** @type {Session["run"]} */
  const run = (sql, parameters) => given.transaction(async (tx) => void await runIn(tx, sql, parameters));
  const open = async () => ({ run, transaction, close: ignore });
  return { dialect, pool: given, isAdapter: true, isOrm: true, open };
}

/**
 * Begins and ends the transaction through TypeORM's own methods, because `save` commits on its own
 * unless its query runner knows about the transaction.
 * @param {any} runner @param {Session["run"]} run
 */
const throughTypeOrm = (runner, run) => ({
  begin: () => runner.startTransaction(),
  async end(/** @type {string} */ sql) {
    if (!runner.isTransactionActive) await run(sql, []);
    // Each call ends one level, and the work may have left a savepoint open.
    while (runner.isTransactionActive) await (sql === "COMMIT" ? runner.commitTransaction() : runner.rollbackTransaction());
  },
});

/** @param {import("../../leasehold-client.mjs").SqlAdapter<any>} given @returns {Database} */
function connectionAdapter(given) {
  const [dialect, { connection }] = [dialectOf(given.dialect), given];
  // Detect pg, mysql2 and knex pools, which a probe would miss while they have only one connection.
  if ("totalCount" in connection || has(connection, "getConnection", "releaseConnection") || connection.client?.pool) {
    throw new TypeError("the adapter's `connection` is a pool, so part of the work could commit on its own. " +
      "Use `{ dialect, transaction, run }`, or reserve one connection and run every statement on it.");
  }
  if (typeof connection === "function" && has(connection, "unsafe")) {
    throw new TypeError("the adapter's `connection` is from Postgres.js, which can reconnect and write outside the transaction. " +
      "Use `{ dialect, transaction: (fn) => sql.begin(fn), run: (tx, ...args) => tx.unsafe(...args) }`.");
  }
  /** @type {Session["run"]} */
  const run = (sql, parameters) => given.run(dialect.name === "postgres" ? numbered(sql) : sql, parameters);

  /** @type {Session["transaction"]} */
  async function transaction(body, statements) {
    const runner = connection.queryRunner ?? connection;
    const own = has(runner, "startTransaction", "commitTransaction", "rollbackTransaction") && "isTransactionActive" in runner
      ? throughTypeOrm(runner, run) : { begin: () => run(dialect.begin, []) };
    const scope = { connection, run, endWork: ignore };
    const begin = async () => {
      const answer = await own.begin();
      if (IDENTIFY[dialect.name]) await statements.rejectPool(scope, IDENTIFY[dialect.name]);
      return answer;
    };
    return transact(dialect, scope, body, { ...own, begin });
  }
  return { dialect, single: connection, isAdapter: true, open: async () => ({ run, transaction, close: ignore }) };
}

module.exports = { connectionAdapter, ormAdapter };
