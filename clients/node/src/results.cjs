// Encodes idempotency key results in the format that the clients in all languages share.
//
// A result is plain JSON if that preserves its types. Otherwise the JSON follows the header
// line `leasehold-result/1 node TYPES`. TYPES has one character for each JSON value, in document
// order: a letter from `TYPES`, `n` for a BigInt, or a dot. Trailing dots may be omitted.
// If arrays have named properties, the line ends with a space and the Base64 of another such result,
// a list of `Property`. Readers that ignore it get the plain arrays.
"use strict";

const { Invalid, NoResult } = require("./errors.cjs");
const { builtin } = require("./host.cjs");
const { MAX_RESULT_BYTES } = require("./schema.cjs");
const { has, isBuilder, isThenable } = require("./work.cjs");

const { isDeepStrictEqual, types } = builtin("util");

/** @typedef {import("./transport.js").IdempotencyOptions} IdempotencyOptions */
/** @typedef {[position: number, name: string, value: unknown, enumerable: boolean]} Property The position is the array's in TYPES. */
/** @typedef {{ letters: string[], properties: Property[] }} Header */

/** Limits arrays in the properties of arrays, which may form a cycle. */
const MAX_PROPERTY_DEPTH = 4;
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
 * Returns an array's named properties, which JSON omits, such as the `count` of a Postgres.js result.
 * Objects that are not enumerable are skipped, because drivers keep connection secrets and SQL there.
 * @param {unknown[]} array @param {number} position @returns {Property[]}
 */
function propertiesOf(array, position) {
  const names = Object.getOwnPropertyNames(array).filter((name) => !/^(\d+|length)$/.test(name));
  const own = names.map((name) => /** @type {const} */ ([name, Object.getOwnPropertyDescriptor(array, name) ?? {}]));
  /** @type {Property[]} */
  const all = own.map(([name, { value, enumerable = false }]) => [position, name, enumerable ? Reflect.get(array, name) : value, enumerable]);
  if (array.constructor !== Array) for (const [name, value] of gettersOf(array)) all.push([position, name, value, false]);
  return all.filter(([, name, value, enumerable]) => value !== undefined && typeof value !== "function" &&
    (enumerable || (Object(value) !== value && !name.startsWith("_"))));
}

/**
 * @param {any} given @param {Header} header Receives what JSON cannot express.
 * @param {object[]} parents The objects that contain the value. @returns {string | undefined}
 */
function typedJson(given, header, parents = []) {
  const { letters, properties } = header;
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
    const position = letters.length - 1;
    const items = Array.from(value, (item) => typedJson(item, header, path) ?? typedJson(null, header));
    properties.push(...propertiesOf(value, position));
    return `[${items}]`;
  }
  return `{${Object.entries({ ...value, ...Object.fromEntries(storedGetters(value, path)) }).flatMap(([name, field]) => {
    const json = typedJson(field, header, path);
    return json === undefined ? [] : `${JSON.stringify(name)}:${json}`;
  })}}`;
}

/** @param {unknown} result @returns {string | undefined} */
function stringify(result, depth = 0) {
  if (depth > MAX_PROPERTY_DEPTH) throw new TypeError("not storable");
  /** @type {Header} */
  const header = { letters: [], properties: [] };
  const json = typedJson(result ?? null, header);
  let used = header.letters.join("").replace(/\.+$/, "");
  if (header.properties.length > 0) used = `${used || "."} ${base64(Buffer.from(stringify(header.properties, depth + 1) ?? ""))}`;
  return json && used ? `leasehold-result/1 node ${used}\n${json}` : json;
}

/** Parses a result. An integer that a number would round becomes a BigInt. @param {string} stored @returns {any} */
function parse(stored) {
  const [header = "", , language] = HEADER.exec(stored) ?? [];
  const json = stored.slice(header.length);
  const [letters = "", encoded] = language === "node" ? header.trimEnd().split(" ").slice(2) : [];
  /** @type {Property[]} */
  const properties = encoded ? parse(Buffer.from(encoded, "base64").toString()) : [];
  let index = 0;
  /** @param {any} value @param {any} source The same value, with its numbers as strings. */
  const revive = (value, source) => {
    const position = index++;
    const letter = letters[position] ?? ".";
    const isRounded = typeof value === "number" && /^-?\d{16,}$/.test(source) && String(value) !== source;
    if (letter === "n" || isRounded) return BigInt(source);
    if (typeof value === "object" && value !== null) {
      for (const name of Object.keys(value)) value[name] = revive(value[name], source[name]);
      for (const [owner, name, field, enumerable] of properties) {
        if (owner === position) Object.defineProperty(value, name, { value: field, enumerable, writable: true, configurable: true });
      }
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
  const [header = "", version = "1"] = HEADER.exec(stored) ?? [];
  try {
    if (version !== "1") throw new RangeError(`unsupported result format ${version}`);
    return serializer ? await serializer.parse(stored.slice(header.length)) : parse(stored);
  } catch (cause) {
    if (!header && !serializer) return stored; // The CLI can store any string.
    throw Object.assign(new NoResult(`the work for ${key} is done and recorded, but its stored result ` +
      "could not be decoded. Use the same `serializer` and client version as the caller that stored it.", 422), { cause });
  }
}

module.exports = { encode, gettersOf, isOpaque, jsonOf, notDone, privateGetters, replay, withValue, withoutResult };
