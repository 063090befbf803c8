// Reads and validates responses, which may come from a server that is not a gateway.
"use strict";

const { isCount, problemOf } = require("../errors.cjs");

/** @typedef {import("../transport.js").JsonObject} JsonObject */

const MAX_RESPONSE_BYTES = 64 * 1024 * 1024; // bytes

/** @param {JsonObject | undefined} it */
function isGrant(it) {
  const isComplete = [it?.key, it?.token].every((text) => typeof text === "string");
  return isComplete && [it?.fence, it?.waited_ms, it?.left_ms].every(isCount);
}

/** @param {JsonObject | undefined} it */
const isRenewed = (it) => isCount(it?.left_ms) || isCount(it?.problem?.status);

/** Whether a 409 says why a job does not run, or has the result of completed work. @param {JsonObject} it */
const isSettled = (it) => (problemOf(it) === "done" ? it.result === null || typeof it.result === "string"
  : [it.outcome, it.action, it.reason, it.message].every((text) => typeof text === "string"));

/** Whether a response has the fields that this path's callers read. */
function isValidResponse(/** @type {string} */ path, /** @type {JsonObject} */ answer) {
  const [kind, key, verb = kind] = path.split("?")[0].split("/");
  switch (verb) {
    case "acquire":
    case "campaign":
      return "token" in answer ? isGrant(answer) : typeof answer.place === "string";
    case "acquire-any":
      return Array.isArray(answer.places) && ("token" in answer ? isGrant(answer) : answer.places.length > 0);
    case "rebalance":
      return [answer.release, answer.acquire, answer.warnings].every(Array.isArray) &&
        [answer.wanted, answer.again_ms].every(isCount);
    case "retry":
      return typeof answer.is_allowed === "boolean";
    case "pause":
    case "resume":
      return "pause" in answer;
    case "unfreeze":
      return typeof answer.was_frozen === "boolean";
    case "begin":
      return isGrant(answer.turn);
    case "release":
    case "resign":
    case "finish":
      return typeof answer.held === "boolean";
    case "renew":
      if (key !== undefined) return isCount(answer.left_ms);
      return Array.isArray(answer.holds) && answer.holds.every(isRenewed);
    case "elections":
      return "leader" in answer;
    case "jobs":
      return Array.isArray(answer.jobs);
    case "history":
      return Array.isArray(answer.holds) && Array.isArray(answer.runs);
    case "locks":
    case "break":
    case "freeze":
      return Array.isArray(answer.holders);
    default:
      return "key" in answer || "allowed" in answer;
  }
}

/**
 * @param {import("node:http").IncomingMessage} response
 * @param {string | null} path `null` accepts any response.
 * @returns {Promise<{ status: number, answer: JsonObject, hasVersion: boolean }>}
 */
async function read(response, path) {
  const parts = [];
  let length = 0;
  for await (const part of response) {
    parts.push(part);
    length += part.length;
    if (length > MAX_RESPONSE_BYTES) throw new Error("the response is too large");
  }
  let answer = null;
  try {
    answer = JSON.parse(Buffer.concat(parts).toString());
  } catch {
    // The response came from a proxy.
  }
  if (answer === null || typeof answer !== "object") answer = {};
  const status = response.statusCode ?? 0;
  if ([200, 202].includes(status) && path !== null && !isValidResponse(path, answer)) {
    throw new Error("the response is not from a leasehold gateway");
  }
  return { status, answer, hasVersion: "leasehold-version" in response.headers };
}

module.exports = { isSettled, read };
