// Hashes idempotency key payloads in the same way as the clients in other languages.
"use strict";

const { builtin } = require("./host.cjs");
const { byBytes } = require("./input.cjs");
const { isOpaque, jsonOf, warnIfHidden } = require("./results.cjs");

const { types } = builtin("util");

/**
 * Writes JSON with sorted keys. Sorting the object would fail, as keys such as "10" always go
 * first.
 * @param {any} value Plain data. @returns {string}
 */
function sorted(value) {
  if (value === null || typeof value !== "object") return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(sorted)}]`;
  const names = Object.keys(value).sort(byBytes);
  return `{${names.map((name) => `${JSON.stringify(name)}:${sorted(value[name])}`)}}`;
}

/** @param {unknown} payload */
function bytesOf(payload) {
  if (typeof payload === "string" || types.isArrayBufferView(payload)) return payload;
  if (types.isAnyArrayBuffer(payload)) return Buffer.from(payload);
  const json = jsonOf(payload, (part) => isOpaque(part) || warnIfHidden(part));
  if (json === undefined) {
    throw new TypeError("the payload cannot be hashed as JSON, for example because it contains a Map, a Promise " +
      "or a BigInt. Pass the raw bytes of the message, a string, or plain objects and arrays.");
  }
  return sorted(JSON.parse(json));
}

/** @param {unknown} payload */
function fingerprintOf(payload) {
  if (payload === undefined) return undefined;
  return builtin("crypto").createHash("sha256").update(bytesOf(payload)).digest("hex");
}

module.exports = { fingerprintOf };
