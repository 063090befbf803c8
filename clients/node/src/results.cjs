// Encodes idempotency key results in the format that the clients in all languages share.
//
// A result is plain JSON if that preserves its types. Otherwise the JSON follows the header
// line `leasehold-result/1 node TYPES`. TYPES has one character for each JSON value, in document
// order: a letter from `TYPES`, `n` for a BigInt, or a dot. Trailing dots may be omitted.
"use strict";

const { Invalid, NoResult } = require("./errors.cjs");
const { builtin } = require("./host.cjs");
const { MAX_RESULT_BYTES } = require("./schema.cjs");
const { has, isBuilder, isThenable } = require("./work.cjs");

const { isDeepStrictEqual, types } = builtin("util");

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
  f: { is: (it) => typeof it === "number" && !Number.isFinite(it), write: String, read: Number },
};

/** @param {unknown} value */
const tagOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);

/**
 * Whether JSON would drop the contents of a built-in object, such as a Map, a Promise or a stream.
 * @param {unknown} value
 */
const isOpaque = (value) => typeof value === "object" && value !== null &&
  (!["Array", "Object"].includes(tagOf(value)) || has(value, "pipe", "on"));

/**
 * Whether the value's contents cannot be stored. A custom `Symbol.toStringTag` is not enough,
 * because an application's class may have one and still be plain data.
 * @param {unknown} value
 */
const isUnstorable = (value) => isThenable(value) || isBuilder(value) ||
  (isOpaque(value) && (tagOf(value) in globalThis || has(value, "next")));

/**
 * Reads the public getters of an object's class, which JSON omits. Only getters in class syntax are
 * read, because ORMs define others that load a relation.
 * @param {object} value @returns {[string, unknown][]}
 */
function gettersOf(value) {
  const names = new Set();
  for (let kind = Object.getPrototypeOf(value); kind && Object.getPrototypeOf(kind); kind = Object.getPrototypeOf(kind)) {
    for (const [name, { get }] of Object.entries(Object.getOwnPropertyDescriptors(kind))) {
      if (get?.name === `get ${name}` && !name.startsWith("_") && !Object.hasOwn(value, name)) names.add(name);
    }
  }
  return [...names].flatMap((name) => {
    try {
      const field = Reflect.get(value, name);
      if (types.isPromise(field)) field.catch(() => {});
      return field === undefined || typeof field === "function" || isThenable(field) ? [] : [[name, field]];
    } catch {
      return []; // The first caller cannot read it either.
    }
  });
}

/**
 * Returns the getters that expose private state, because they give a different value on a copy of
 * the public fields. One that differs on every read, such as a timer, does not count.
 * @param {object} value @param {[string, unknown][]} getters
 */
function privateGetters(value, getters) {
  if (getters.length === 0) return [];
  const copy = new Map(gettersOf(Object.setPrototypeOf(Object.fromEntries(Object.entries(value)), Object.getPrototypeOf(value))));
  const again = new Map(gettersOf(value));
  return getters.filter(([name, field]) =>
    !copy.has(name) || (!isDeepStrictEqual(field, copy.get(name)) && isDeepStrictEqual(field, again.get(name))));
}

/**
 * Returns the getters to store. One such as `parent`, or `negated` if the public fields determine it,
 * leads back to an enclosing object or class and would never end.
 * @param {object} value @param {object[]} path The value and the objects that contain it.
 */
const storedGetters = (value, path) => gettersOf(value).filter((getter) => {
  const parts = /** @type {any[]} */ ([getter[1]].flat()).filter((it) => Object(it) === it);
  if (parts.some((it) => path.includes(it))) return false;
  const recurs = parts.some((it) => it.constructor?.name !== "Object" && path.some(({ constructor }) => constructor === it.constructor));
  return !recurs || privateGetters(value, [getter]).length > 0;
});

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

/** Whether an object chooses its own JSON, unlike a Buffer or an ordinary Date. @param {any} it */
const hasOwnForm = (it) => typeof it === "object" && has(it, "toJSON") && !Buffer.isBuffer(it) &&
  !(types.isDate(it) && it.toJSON() === Date.prototype.toJSON.call(it));

/**
 * @param {any} given @param {string[]} letters Output types.
 * @param {object[]} parents The objects that contain the value. @returns {string | undefined}
 */
function typedJson(given, letters, parents = []) {
  const chosen = hasOwnForm(given) ? given.toJSON() : given;
  const [letter, type] = Object.entries(TYPES).find(([, { is }]) => is(chosen)) ?? ["."];
  const value = type ? type.write(chosen) : chosen;
  if (["undefined", "function", "symbol"].includes(typeof value)) return undefined;
  if (isUnstorable(value) || letters.length > MAX_RESULT_BYTES) throw new TypeError("not storable");
  letters.push(typeof value === "bigint" ? "n" : letter);
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  const path = [...parents, value];
  if (Array.isArray(value)) {
    return `[${Array.from(value, (item) => typedJson(item, letters, path) ?? typedJson(null, letters))}]`;
  }
  return `{${Object.entries({ ...value, ...Object.fromEntries(storedGetters(value, path)) }).flatMap(([name, field]) => {
    const json = typedJson(field, letters, path);
    return json === undefined ? [] : `${JSON.stringify(name)}:${json}`;
  })}}`;
}

/** @param {unknown} result */
function stringify(result) {
  const letters = /** @type {string[]} */ ([]);
  const json = typedJson(result ?? null, letters);
  const used = letters.join("").replace(/\.+$/, "");
  return json && used ? `leasehold-result/1 node ${used}\n${json}` : json;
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

module.exports = { encode, gettersOf, isOpaque, jsonOf, notDone, privateGetters, replay, withValue, withoutResult };
