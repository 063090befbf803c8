// Runs one fenced transaction's SQL (from `sql.cjs`), and interprets the results and errors. An
// "id" is an idempotency key.
"use strict";

const { CommitUnknown, Conflict, Invalid, NoResult, PayloadMismatch, Stale, TransactionError } = require("../errors.cjs");
const { builtin } = require("../host.cjs");
const { byBytes } = require("../input.cjs");
const { SQL_PROBLEMS } = require("./sql.cjs");

/** @typedef {{ run(sql: string, parameters: string[]): unknown }} Session */

/**
 * How many ROLLBACKs to send if the connection turns out to be a pool, because any of its
 * connections may have received the BEGIN. Most pools have at most ten.
 */
const POOL_ROLLBACKS = 16;
const PROBLEMS = Object.fromEntries(SQL_PROBLEMS.map((problem) => [problem.name, problem]));

/** @type {Record<string, typeof TransactionError>} */
const ERROR_CLASSES = {
  stale: Stale,
  conflict: Conflict,
  "commit-unknown": CommitUnknown,
  "payload-mismatch": PayloadMismatch,
  "no-result": NoResult,
  transaction: TransactionError,
  invalid: Invalid,
};

/** @param {unknown} text */
const hex = (text) => Buffer.from(String(text)).toString("hex");

/**
 * Returns the first value of a row, a list of rows, or a result with `rows`.
 * @param {any} row @returns {string}
 */
function firstValue(row) {
  if (builtin("util").types.isUint8Array(row)) return Buffer.from(row).toString();
  return typeof row === "object" && row !== null ? firstValue(row.rows ?? Object.values(row)[0]) : String(row);
}

/**
 * Returns the database's own code and message. An ORM's wrapper has a different code, and may quote
 * the parameters.
 * @param {any} error @param {string} dialect @returns {string}
 */
function describe(error, dialect, depth = 4) {
  const inner = error?.original ?? error?.driverError ?? error?.meta?.driverAdapterError ?? error?.cause;
  if (inner && depth > 0) return describe(inner, dialect, depth - 1);
  const prisma = error?.originalCode ?? error?.meta?.code;
  const message = error?.originalMessage ?? error?.sqlMessage ?? error?.message ?? error;
  return `[${prisma ?? (dialect === "mysql" ? error?.errno : error?.code) ?? ""}] ${message}`;
}

class Statements {
  #dialect;
  /** @type {Record<string, (string | undefined)[]>} The keys for each value of a statement's `each`. */
  #each;
  /** @type {Record<string, unknown>} */
  #values;

  /**
   * @param {(typeof import("./sql.cjs").SQL_DIALECTS)[number]} dialect @param {string | undefined} id
   * @param {string[]} keys @param {Record<string, unknown>} values The parameters of all phases.
   */
  constructor(dialect, id, keys, values) {
    this.#dialect = dialect;
    this.#each = {
      once: [undefined],
      id: id === undefined ? [] : [id],
      key: [...keys].sort(byBytes),
      [id === undefined ? "keys-only" : keys.length > 0 ? "id-and-keys" : "id-only"]: [undefined],
      unconfirmed: values.confirmed === "no" ? [undefined] : [],
    };
    this.#values = { ...values, id: id ?? "" };
    this.newAttempt();
  }

  newAttempt() {
    this.#values.attempt = builtin("crypto").randomBytes(16).toString("hex");
  }

  /** @param {string} name @param {{ key?: string, detail?: string, cause?: unknown }} [about] */
  problem(name, { key, detail = "", cause } = {}) {
    const keys = key === undefined ? [...new Set([...this.#each.id, ...this.#each.key])] : [key];
    const quoted = (/** @type {unknown[]} */ names) => names.map((it) => JSON.stringify(it)).join(", ");
    /** @type {Record<string, string>} */
    const words = { key: quoted(keys), id: quoted(this.#each.id), detail, dialect: this.#dialect.name };
    const { kind, code, message } = PROBLEMS[name];
    const error = new ERROR_CLASSES[kind](message.replace(/\{(\w+)\}/g, (_, word) => words[word]), kind === "invalid" ? 422 : null);
    return Object.assign(error, { problem: code }, cause === undefined ? {} : { cause });
  }

  /** Translates a driver error. @param {string} phase @param {any} cause @param {string} [key] */
  explain(phase, cause, key) {
    const { name, errors, refusedCommits } = this.#dialect;
    // Sequelize and TypeORM run hooks after the commit, so a hook's failed statement does not prove
    // that the commit failed.
    const sql = cause?.sql ?? cause?.query;
    const isOfHook = phase === "commit" && typeof sql === "string" && !/^commit/i.test(sql);
    const description = isOfHook || cause instanceof TransactionError ? "" : describe(cause, name);
    const isShown = (/** @type {string} */ sign) => description.includes(sign);
    const rule = errors.find((it) => it.phase === phase && it.signs.some(isShown));
    if (rule) return this.problem(rule.problem, { key, cause });
    return phase === "commit" && !refusedCommits.some(isShown) ? this.problem("commit-unknown", { cause }) : cause;
  }

  /** Whether a MySQL statement failed in a way that ends its transaction. @param {unknown} error */
  isDeadlock(error) {
    return describe(error, "mysql").startsWith("[1213]");
  }

  /**
   * Checks that the ORM began a new transaction, where the database can tell. An ORM may instead
   * join an outer transaction, create a savepoint, or begin nothing.
   * @param {Session} session
   */
  async requireNewTransaction(session) {
    try {
      // PostgreSQL rejects this in a savepoint or after the first query. MySQL has no such check.
      if (this.#dialect.name === "postgres") await session.run("SET TRANSACTION NOT DEFERRABLE", []);
    } catch (cause) {
      throw /^\[25(001|P02)/.test(describe(cause, "postgres")) ? this.problem("open", { cause }) : cause;
    }
    if (this.#dialect.name !== "sqlite") return;
    await undefined; // A synchronous `transaction` has committed by now, and SAVEPOINT would begin another.
    const found = await this.runPhase(session, "probe").then(() => this.problem("no-transaction"), (error) => error);
    if (found.problem !== "open") throw found;
  }

  /** Whether a MySQL session uses REPEATABLE READ. Older MariaDB has the second name. @param {Session} session */
  async readsSnapshot(session) {
    const sql = "SHOW SESSION VARIABLES WHERE Variable_name IN ('transaction_isolation', 'tx_isolation') AND Value <> 'REPEATABLE-READ'";
    return !firstValue(await session.run(sql, [])).endsWith("_isolation");
  }

  /**
   * Detects a pool by sending two statements at once, since sequential ones may share a connection.
   * This runs inside the transaction, because outside it a proxy such as PgBouncer acts like a
   * pool.
   * @param {Session} session @param {string} identify
   */
  async rejectPool(session, identify) {
    const atOnce = (/** @type {number} */ length, /** @type {string} */ sql) =>
      Promise.allSettled(Array.from({ length }, async () => session.run(sql, [])));
    // A single connection may reject the second statement.
    const ids = (await atOnce(2, identify)).flatMap((it) => (it.status === "fulfilled" ? firstValue(it.value) : []));
    if (new Set(ids).size < 2) return;
    await atOnce(POOL_ROLLBACKS, "ROLLBACK");
    throw this.problem("no-transaction");
  }

  /**
   * Runs the statements of a phase. Returns a value only if the id is done.
   * @param {Session} session @param {"probe" | "before" | "verify" | "after"} phase
   * @param {Record<string, unknown>} [own] The parameters of this phase.
   * @param {(key: string) => number} [fenceOf]
   * @returns {Promise<{ stored?: string } | undefined>}
   */
  async runPhase(session, phase, own, fenceOf) {
    const fences = fenceOf && this.#each.key.map((key) => `${hex(key)}=${fenceOf(String(key))}`).join();
    for (const { sql, parameters, each, answers } of this.#dialect[phase]) {
      for (const key of this.#each[each] ?? []) {
        /** @type {Record<string, unknown>} */
        const values = { ...this.#values, ...own, key, fences, fence: key && fenceOf?.(key) };
        const texts = parameters.map((name) => (name.endsWith("_hex") ? hex(values[name.slice(0, -"_hex".length)]) : String(values[name])));
        let row;
        try {
          row = await session.run(sql, texts);
        } catch (cause) {
          throw this.explain(phase, cause, key);
        }
        const [word, detail = ""] = answers ? firstValue(row).split(/ (.*)/s) : ["ok"];
        if (word === "done") return { stored: detail };
        if (word === "done-hex") return { stored: Buffer.from(detail, "hex").toString() };
        if (word === "no-result") return {};
        if (word !== "ok") throw this.problem(Object.hasOwn(PROBLEMS, word) ? word : "no-answer", { key, detail });
      }
    }
    return undefined;
  }
}

module.exports = { Statements, firstValue };
