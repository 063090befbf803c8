// Reads a request's body, whether or not a body parser has already run.
"use strict";

const { isOpaque, jsonOf } = require("../results.cjs");
const rules = require("./rules.cjs");

/** @typedef {import("node:http").IncomingMessage & { body?: unknown, rawBody?: unknown, originalUrl?: string }} Request */
/** @typedef {import("./stored.cjs").JsonObject} JsonObject */

/**
 * Reads the body and puts it back before the stream emits `end`, so that a later parser can read
 * it.
 * @param {Request} req @param {number} limit @returns {Promise<Buffer | JsonObject>}
 */
const peek = (req, limit) => new Promise((resolve) => {
  const chunks = /** @type {Buffer[]} */ ([]);
  let size = 0;
  const read = () => {
    while (req.readableLength > 0 && !req.destroyed) size += chunks[chunks.push(req.read()) - 1].length;
    if (size <= limit && !req.complete && !req.destroyed) return false;
    req.off("readable", read).off("close", read);
    const body = Buffer.concat(chunks);
    req.unshift(body);
    resolve(req.destroyed ? rules.BODY_INCOMPLETE : body);
    return true;
  };
  // Start reading now, because the `readable` listener would otherwise start a read later, and
  // reading past an empty body emits `end`.
  if (!req.complete || Number(req.headers["content-length"]) > 0) req.read(0);
  if (!read()) req.on("readable", read).on("close", read);
});

/** @param {Request} req */
function parsed({ body, rawBody = body, headers, readableEnded, readableDidRead }) {
  const hasChunks = headers["transfer-encoding"] && (readableDidRead || !readableEnded);
  if (!hasChunks && !Number(headers["content-length"])) return Buffer.alloc(0);
  if (typeof rawBody === "string" || Buffer.isBuffer(rawBody)) return Buffer.from(rawBody);
  // Other parsers store part of the body elsewhere, such as a form's files.
  const json = /^[^;]*(json|urlencoded)/i.test(headers["content-type"] ?? "") && jsonOf(body, isOpaque);
  if (json) return Buffer.from(json);
  throw new TypeError("the request body was already consumed, and `req.body` may be incomplete. " +
    "Install `idempotencyMiddleware` before this body parser.");
}

/** Returns the body, or an error response. @param {Request} req @param {number} limit */
async function bodyOf(req, limit) {
  if (Number(req.headers["content-length"]) > limit) return rules.BODY_TOO_LARGE;
  const isTaken = req.readableEnded || req.readableFlowing || req.readableEncoding;
  const body = isTaken ? parsed(req) : await peek(req, limit);
  return Buffer.isBuffer(body) && body.length > limit ? rules.BODY_TOO_LARGE : body;
}

module.exports = { bodyOf };
