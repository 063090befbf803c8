// Calls the application's `credentials` callback whenever the native engine needs a password.
"use strict";

const { outside } = require("./blocks.cjs");
const { builtin } = require("./host.cjs");

const { types } = builtin("util");

/** @typedef {import("../leasehold-client.mjs").CredentialsCallback} Callback */

/**
 * Converts the callback's result to request fields. Errors never quote the result, because they are
 * logged.
 * @param {any} result
 */
function fieldsOf(result) {
  const { password, user, expiresAt, ...others } = typeof result === "string" ? { password: result } : result ?? {};
  // Reject unknown fields: with `username` instead of `user`, the wrong user would get the
  // password.
  if (typeof password !== "string" || typeof (user ?? "") !== "string" || Object.keys(others).length > 0) {
    throw new TypeError("`credentials` must return a password string, or an object with only `password` (a string) " +
      "and optionally `user` (a string) and `expiresAt`");
  }
  if (expiresAt === undefined || expiresAt === null) return { password, user };
  const time = types.isDate(expiresAt) ? expiresAt.getTime() : expiresAt;
  // A smaller number must be a duration, or a timestamp in seconds.
  if (!Number.isFinite(time) || time < 1e11) {
    throw new TypeError("`expiresAt` must be a Date, or a timestamp in milliseconds like `Date.now()`");
  }
  return { password, user, expires_in_ms: Math.max(0, Math.floor(time - Date.now())) };
}

/**
 * Describes what the callback threw. A value that is not an error is left out, because it may be a
 * response containing secrets.
 * @param {any} thrown
 */
function describe(thrown) {
  if (typeof thrown?.message !== "string") return "the callback threw a value that is not an Error";
  // The engine rejects lone surrogates, and a Buffer replaces them.
  return Buffer.from(`${thrown.name ?? "Error"}: ${thrown.message}`).toString();
}

/**
 * Supplies an engine with credentials until its store is dropped, without keeping the process alive.
 * @param {import("./transport.js").Calls} calls @param {number} engine @param {Callback} callback
 */
function serveCredentials(calls, engine, callback) {
  /** @param {number} ticket */
  async function answer(ticket) {
    const call = { op: "credentials", engine, ticket };
    try {
      // Defer the callback, so that it never runs inside its client's constructor.
      calls.now({ ...call, ...fieldsOf(await Promise.resolve().then(() => callback())) });
    } catch (error) {
      calls.now({ ...call, error: describe(error) });
    }
  }
  calls.listen({ op: "credentials_wanted", engine }, ({ value }) => {
    if (typeof value !== "number") return;
    serveCredentials(calls, engine, callback);
    // This only fails if the engine has shut down.
    outside(() => void answer(value).catch(() => {}));
  });
}

module.exports = { serveCredentials };
