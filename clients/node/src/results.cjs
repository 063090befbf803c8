// Encodes idempotency key results in the format that the clients in all languages share.
//
// A result is plain JSON if `JSON.stringify` can write it. Otherwise the JSON follows the header
// line `leasehold-result/1 node TYPES`. TYPES has one character for each JSON value, in document
// order: a letter from `TYPES`, `n` for a BigInt, or a dot.
"use strict";

const { Invalid, NoResult } = require("./errors.cjs");
const { builtin } = require("./host.cjs");
const { MAX_RESULT_BYTES } = require("./schema.cjs");
const { warnOnce } = require("./warnings.cjs");
const { has, isStream, isThenable } = require("./work.cjs");

const { types } = builtin("util");

/** @typedef {import("./transport.js").IdempotencyOptions} IdempotencyOptions */

const HEADER = /^leasehold-result\/(\d+) (\S+).*\n/;
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
/** UTF-8 cannot encode a lone surrogate. */
const UNSTORABLE = /\p{Surrogate}/u;

/** @param {Uint8Array} bytes */
const base64 = (bytes) => Buffer.from(bytes).toString("base64");

/** @type {Record<string, Record<"is" | "write" | "read", (value: any) => unknown>>} */
const TYPES = {
  b: { is: Buffer.isBuffer, write: base64, read: (it) => Buffer.from(it, "base64") },
  u: { is: types.isUint8Array, write: base64, read: (it) => new Uint8Array(Buffer.from(it, "base64")) },
  d: { is: types.isDate, write: (it) => it.toJSON(), read: (it) => new Date(it ?? NaN) },
  m: { is: types.isMap, write: Array.from, read: (it) => new Map(it) },
  s: { is: types.isSet, write: Array.from, read: (it) => new Set(it) },
};

/** @param {unknown} value */
const tagOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);

/**
 * Whether JSON would drop the contents of a built-in object, such as a Map or a Promise.
 * @param {unknown} value
 */
const isOpaque = (value) => typeof value === "object" && value !== null && !["Array", "Object"].includes(tagOf(value));

/** Warns about an object whose JSON probably lacks its contents. @param {any} value */
function warnIfHidden(value) {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return;
  const [fields, name] = [Object.values(value), Object.getPrototypeOf(value)?.constructor?.name ?? "Object"];
  const hasData = fields.some((it) => it !== undefined && typeof it !== "function");
  const isEmpty = !hasData && (name !== "Object" || fields.some(Boolean));
  if (!isEmpty && !isStream(value) && !isThenable(value)) return;
  warnOnce(`JSON may not capture the contents of an object of class ${name || "(anonymous)"}, so they are not compared ` +
    "in a payload or replayed in a result. Use plain data, or add a `toJSON` method.");
}

/**
 * Whether JSON would lose the value's contents. A custom `Symbol.toStringTag` is not enough,
 * because an application's class may have one and still be plain data.
 * @param {unknown} value
 */
function isUnstorable(value) {
  if (isOpaque(value) && (tagOf(value) in globalThis || isThenable(value) || has(value, "next"))) return true;
  warnIfHidden(value);
  return false;
}

/**
 * Returns JSON, or undefined on failure, because the error from `JSON.stringify` would quote the
 * value.
 * @param {unknown} value @param {(part: unknown) => boolean | void} isRejected @returns {string | undefined}
 */
function jsonOf(value, isRejected) {
  try {
    return JSON.stringify(value, (_, part) => {
      if (isRejected(part)) throw new TypeError("not plain");
      return part;
    });
  } catch {
    return undefined;
  }
}

/** @param {any} given @param {string[]} letters Output types. @returns {string | undefined} */
function typedJson(given, letters) {
  const [letter, type] = Object.entries(TYPES).find(([, { is }]) => is(given)) ?? ["."];
  const hasOwnForm = typeof given === "object" && typeof given?.toJSON === "function";
  const value = type ? type.write(given) : hasOwnForm ? given.toJSON() : given;
  if (["undefined", "function", "symbol"].includes(typeof value)) return undefined;
  if (isUnstorable(value)) throw new TypeError("not plain");
  letters.push(typeof value === "bigint" ? "n" : letter);
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) {
    return `[${Array.from(value, (item) => typedJson(item, letters) ?? typedJson(null, letters))}]`;
  }
  return `{${Object.entries({ ...value }).flatMap(([name, field]) => {
    const json = typedJson(field, letters);
    return json === undefined ? [] : `${JSON.stringify(name)}:${json}`;
  })}}`;
}

/** @param {unknown} result */
function stringify(result) {
  const plain = jsonOf(result ?? null, isUnstorable);
  if (plain !== undefined) return plain;
  const letters = /** @type {string[]} */ ([]);
  const json = typedJson(result, letters);
  return json && `leasehold-result/1 node ${letters.join("")}\n${json}`;
}

/** Parses a result. An integer that a number would round becomes a BigInt. @param {string} json */
function parse(json, letters = "") {
  let index = 0;
  /** @param {any} value @param {any} source The same value, with its numbers as strings. */
  const revive = (value, source) => {
    const letter = letters[index++] ?? ".";
    const isRounded = typeof value === "number" && /^-?\d{16,}$/.test(source) && String(value) !== source;
    if (letter === "n" || isRounded) return BigInt(source);
    if (typeof value === "object" && value !== null) {
      for (const name of Object.keys(value)) value[name] = revive(value[name], source[name]);
    }
    return letter === "." ? value : TYPES[letter].read(value);
  };
  // Node 18's `JSON.parse` does not expose a number's source text.
  const quote = (/** @type {string} */ token) => (token.startsWith('"') ? token : `"${token}"`);
  return revive(JSON.parse(json), JSON.parse(json.replace(STRING_OR_NUMBER, quote)));
}

/**
 * Returns the string to store, or undefined if the result cannot be stored.
 * @param {unknown} result @param {IdempotencyOptions} options @param {boolean} storesNul PostgreSQL does not.
 */
function encode(result, { serializer }, storesNul = false) {
  try {
    const text = serializer ? serializer.stringify(result ?? null) : stringify(result);
    const fits = typeof text === "string" && Buffer.byteLength(text) <= MAX_RESULT_BYTES;
    return fits && !UNSTORABLE.test(text) && (storesNul || !text.includes("\0")) ? text : undefined;
  } catch {
    return undefined;
  }
}

/** @param {string} key */
const withoutResult = (key) => new NoResult(`the work for ${key} is done and recorded, but its ` +
  `result was not stored because it exceeds ${MAX_RESULT_BYTES} bytes or could not be encoded. ` +
  "Return a smaller result, such as the id of the new record, or pass a `serializer`.", 422);

/**
 * Replaces a nested call's NoResult, which the caller would read as its own work being done.
 * @param {string} key @param {unknown} cause
 */
function notDone(key, cause) {
  if (!(cause instanceof NoResult)) return cause;
  return Object.assign(new Invalid(`the work for ${key} is not done, because a nested idempotent call threw NoResult. ` +
    "Catch NoResult inside the work.", 422), { cause });
}

/**
 * Attaches the work's result to an error. It is not enumerable, because callers log errors.
 * @param {Error} error @param {unknown} value
 */
const withValue = (error, value) => Object.defineProperty(error, "value", { value });

/**
 * Returns the stored result for an id that is already done.
 * @param {string} key @param {string | null | undefined} stored @param {IdempotencyOptions} options
 * @param {(key: string) => Error} missing @returns {Promise<unknown>}
 */
async function replay(key, stored, { serializer, onReplay }, missing = withoutResult) {
  await onReplay?.(key);
  if (typeof stored !== "string") throw missing(key);
  const [header = "", version = "1", language] = HEADER.exec(stored) ?? [];
  const text = stored.slice(header.length);
  try {
    if (version !== "1") throw new RangeError(`unsupported result format ${version}`);
    if (serializer) return await serializer.parse(text);
    return parse(text, language === "node" ? header.trimEnd().split(" ")[2] : "");
  } catch (cause) {
    if (!header && !serializer) return stored; // The CLI can store any string.
    throw Object.assign(new NoResult(`the work for ${key} is done and recorded, but its stored result ` +
      "could not be decoded. Use the same `serializer` and client version as the caller that stored it.", 422), { cause });
  }
}

module.exports = { encode, isOpaque, jsonOf, notDone, replay, warnIfHidden, withValue, withoutResult };
