// The hashes of the payloads of idempotency keys, as the clients of all languages compute them.
"use strict";

const { builtin } = require("./host.cjs");
const { byBytes } = require("./input.cjs");
const { jsonOf, losesContent, prototypesOf } = require("./results.cjs");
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

/** Whether values with different contents could have the JSON of this value. @param {any} value */
function hidesContent(value) {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return false;
  if (isStream(value) || typeof value.then === "function" || losesContent(value)) return true;
  if (Object.values(value).some((field) => typeof field !== "function")) return false;
  // An object with members but no fields keeps its state elsewhere, such as in a closure or a WeakMap.
  return [value, ...prototypesOf(value)].flatMap(Reflect.ownKeys).some((name) => name !== "constructor");
}

/** @param {unknown} payload */
function bytesOf(payload) {
  if (typeof payload === "string" || types.isArrayBufferView(payload)) return payload;
  if (types.isAnyArrayBuffer(payload)) return Buffer.from(payload);
  const json = jsonOf(payload, hidesContent);
  if (json === undefined) {
    throw new TypeError("a payload is a string, bytes, or plain objects and arrays, without a Map or a Promise, " +
      "a BigInt, a stream or only private fields, which its hash would miss: give the bytes of the message, " +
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
