// The hashes of the payloads of idempotency keys, as the clients of all languages compute them.
"use strict";

const { builtin } = require("./host.cjs");
const { byBytes } = require("./input.cjs");
const { isOpaque, jsonOf } = require("./results.cjs");
const { isStream } = require("./work.cjs");

const { types } = builtin("util");

/**
 * JSON with sorted keys. A sorted object would not do, because it lists keys such as "10" first.
 * @param {any} value Plain data. @returns {string}
 */
function sorted(value) {
  if (value === null || typeof value !== "object") return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(sorted)}]`;
  const names = Object.keys(value).sort(byBytes);
  return `{${names.map((name) => `${JSON.stringify(name)}:${sorted(value[name])}`)}}`;
}

/** Reflection does not show private fields, but the source of their class does. */
const PRIVATE_FIELD = /\bthis\.#[\p{ID_Continue}$]+(?![\p{ID_Continue}$(])/u;

/** The prototypes of an object, without that of all objects. @param {object} value @returns {object[]} */
function prototypesOf(value) {
  const parent = Object.getPrototypeOf(value);
  return parent && Object.getPrototypeOf(parent) ? [parent, ...prototypesOf(parent)] : [];
}

/** Whether values with different contents could have the JSON of this value. @param {any} value */
function hidesContent(value) {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return false;
  if (isOpaque(value) || isStream(value) || typeof value.then === "function") return true;
  const prototypes = prototypesOf(value);
  if (prototypes.some((it) => PRIVATE_FIELD.test(String(it.constructor)))) return true;
  if (Object.values(value).some((field) => typeof field !== "function")) return false;
  // An object with members but no fields keeps its state elsewhere, such as in a closure or a WeakMap.
  return [value, ...prototypes].flatMap(Reflect.ownKeys).some((name) => name !== "constructor");
}

/** @param {unknown} payload */
function bytesOf(payload) {
  if (typeof payload === "string" || types.isArrayBufferView(payload)) return payload;
  if (types.isAnyArrayBuffer(payload)) return Buffer.from(payload);
  const json = jsonOf(payload, hidesContent);
  if (json === undefined) {
    throw new TypeError("a payload is a string, bytes, or plain objects and arrays, without a Map or a Promise, " +
      "a BigInt, a stream or private fields, which its hash would miss: give the bytes of the message, " +
      "or give the class a method `toJSON`");
  }
  return sorted(JSON.parse(json));
}

/** @param {unknown} payload */
function fingerprintOf(payload) {
  if (payload === undefined) return undefined;
  return builtin("crypto").createHash("sha256").update(bytesOf(payload)).digest("hex");
}

module.exports = { fingerprintOf };
