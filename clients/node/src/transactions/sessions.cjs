// The database interface that `drivers.cjs` and `adapters.cjs` implement for fenced transactions,
// and BEGIN and COMMIT for when no ORM sends them.
"use strict";

const { SQL_DIALECTS } = require("./sql.cjs");
const { firstValue } = require("./statements.cjs");

/** @typedef {(typeof SQL_DIALECTS)[number]} Dialect */
/** @typedef {(sql: string, parameters: string[]) => unknown} Run */
/** @typedef {InstanceType<typeof import("./statements.cjs").Statements>} Statements */
/**
 * @typedef {object} Scope One open transaction.
 * @property {any} connection The value that the work gets.
 * @property {Run} run
 * @property {(reason?: unknown) => void} endWork Rejects further statements from the work, where that is possible.
 */
/**
 * @typedef {object} Session A database, while a call uses it.
 * @property {Run} run Runs a statement outside the transaction.
 * @property {(body: (scope: Scope) => Promise<boolean>, statements: Statements) => Promise<unknown>} transaction
 * Calls `body` in a new transaction, and commits if it returns true. Resolves to "ROLLBACK" if the commit rolled back.
 * @property {() => void} close Returns the connection to its pool, or discards it.
 */
/**
 * @typedef {object} Database
 * @property {Dialect} dialect
 * @property {object} [single] The connection, unless the caller passed a pool or an ORM.
 * @property {object} [pool]
 * @property {boolean} [isAdapter] Whether user code runs the statements, perhaps outside the transaction.
 * @property {boolean} [isOrm] Whether user code also begins and ends the transaction.
 * @property {() => Promise<Session>} open
 */

/** The autocommit flag in the status of a MySQL response. */
const AUTOCOMMIT = 2;
const ENDED = "the transaction has ended. Await every statement inside the work.";

/** @param {unknown} name */
function dialectOf(name) {
  const dialect = SQL_DIALECTS.find((it) => it.name === name);
  if (dialect) return dialect;
  throw new TypeError(`unsupported dialect. Use one of: ${SQL_DIALECTS.map((it) => it.name).join(", ")}.`);
}

/** @param {string} sql */
function numbered(sql) {
  let count = 0;
  return sql.replaceAll("?", () => `$${(count += 1)}`);
}

/**
 * Wraps a connection so that it stops working when the work ends. After a rejected `Promise.all`,
 * other parts of the work continue, and their statements would otherwise follow the rollback and
 * commit without the lock.
 * @param {any} connection @param {(name: string) => boolean} isGuarded
 * @param {(name: string, values: any[]) => void} [check] Throws to reject a call.
 */
function lend(connection, isGuarded, check) {
  /** @type {{ reason: unknown } | undefined} */
  let end;
  /** @param {string} name @returns {ProxyHandler<Function>} */
  const guard = (name) => ({
    apply(method, _, values) {
      if (end) throw end.reason ?? new TypeError(ENDED);
      check?.(name, values);
      return Reflect.apply(method, connection, values);
    },
  });
  const get = (/** @type {any} */ _, /** @type {string | symbol} */ name) => {
    const member = connection[name];
    return typeof member === "function" && isGuarded(String(name)) ? new Proxy(member, guard(String(name))) : member;
  };
  const endWork = (/** @type {unknown} */ reason) => void (end ??= { reason });
  return { connection: new Proxy(connection, { ...guard(""), get }), endWork };
}

/**
 * Runs a transaction on one connection.
 * @param {Dialect} dialect @param {Scope} scope @param {(scope: Scope) => Promise<boolean>} body
 * @param {object} own What differs between libraries.
 * @param {() => unknown} [own.begin]
 * @param {(sql: "COMMIT" | "ROLLBACK") => unknown} [own.end]
 * @param {() => void} [own.discard] Called if the connection must not be used again.
 */
async function transact(dialect, scope, body, own) {
  const run = async (/** @type {string} */ sql) => scope.run(sql, []);
  const { begin = () => run(dialect.begin), end = run, discard } = own;
  let [isCommitted, restoresAutocommit] = [false, false];
  try {
    const status = /** @type {any} */ (await begin())?.serverStatus;
    // A MySQL deadlock ends the transaction, and statements that are already queued would then commit.
    if (dialect.name === "mysql") {
      restoresAutocommit = status ? (status & AUTOCOMMIT) > 0 : firstValue(await run("SELECT @@autocommit")) !== "0";
      if (restoresAutocommit) await run("SET autocommit = 0");
    }
    if (!(await body(scope))) return undefined;
    const answer = await end("COMMIT");
    isCommitted = true;
    return answer;
  } finally {
    scope.endWork();
    try {
      if (!isCommitted) await end("ROLLBACK");
      if (restoresAutocommit) await run("SET autocommit = 1"); // This commits, so it must not follow a failed rollback.
    } catch {
      discard?.();
    }
  }
}

module.exports = { ENDED, dialectOf, lend, numbered, transact };
