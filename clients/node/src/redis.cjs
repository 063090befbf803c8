// Helpers for checking fencing tokens with the application's Redis driver (see `docs/fences.md`).
"use strict";

const { Invalid, Stale } = require("./errors.cjs");
const { checkKey } = require("./input.cjs");

/** @param {string} key */
function redisFenceKey(key) {
  checkKey(key);
  // A cluster hashes only the text in the first braces, unless that is empty.
  if (/^[^{]*\{[^}]+\}/.test(key)) return `leasehold:fence:tagged:${key}`;
  if (key !== "" && !key.includes("}")) return `leasehold:fence:{${key}}`;
  throw new Invalid(`cannot derive a fence key in the same Redis Cluster slot as "${key}", because the key is empty or ` +
    "its braces are not a valid hash tag. Use a different key, or name the fence key yourself.", 422);
}

/** @param {any} error */
function staleFromRedis(error) {
  const found = /STALEFENCE fence (\d+), greatest (\d+)/.exec(error?.message ?? error);
  return found && new Stale(`Redis rejected fencing token ${found[1]} because it has already seen ${found[2]}. ` +
    "Stop the work that depends on the lock.", 410);
}

module.exports = { redisFenceKey, staleFromRedis };
