// The stored form of a response, which the middleware of Python and Go shares.
"use strict";

const { builtin } = require("../host.cjs");
const { MAX_RESULT_BYTES } = require("../schema.cjs");
const rules = require("./rules.cjs");

/** @typedef {{ status: number, headers: string[][], body: Buffer | string }} Answer */

/** @param {(Buffer | string)[]} parts */
const netstrings = (...parts) =>
  Buffer.concat(parts.flatMap((it) => [`${Buffer.byteLength(it)}:`, it, ","]).map((it) => Buffer.from(it)));

/** @param {string[][]} headers */
const onlyLocation = (headers) => headers.filter(([name]) => name === "location");

/** @param {number} status @param {string[][]} headers @param {Buffer} body */
function encode(status, headers, body) {
  /** @param {string[][]} kept @param {string} content */
  const text = (kept, content) => {
    const lines = Buffer.from(kept.map(([name, value]) => `${name}:${value}\n`).join(""), "latin1");
    return `${rules.STORED_FORMAT} ${status} ${lines.toString("base64")} ${content}`;
  };
  const texts = [text(headers, body.toString("base64")), text(onlyLocation(headers), "-")];
  return texts.find((it) => `"${it}"`.length <= MAX_RESULT_BYTES) ?? text([], "-");
}

/** The response for a client with this Accept-Encoding. @param {unknown} stored @returns {Answer} */
function decode(stored, accepted = "") {
  const parts = typeof stored === "string" && stored.match(rules.STORED_PATTERN);
  if (!parts) return rules.OUTCOME_UNKNOWN;
  const [status, body] = [Number(parts[1]), Buffer.from(parts[3], "base64")];
  const lines = Buffer.from(parts[2], "base64").toString("latin1");
  const headers = Array.from(lines.matchAll(/(.+?):(.*)\n/g), (it) => it.slice(1));
  const coding = headers.flatMap(([name, it]) => (name === "content-encoding" ? it : [])).join().toLowerCase();
  const codings = accepted.toLowerCase().split(",").map((it) => it.match(rules.ACCEPTED_PATTERN)?.[1]);
  if (parts[3] !== "-" && ["", "identity", ...codings].includes(coding)) return { status, headers, body };
  if (parts[3] === "-" || coding !== "gzip") {
    return { status, headers: [...onlyLocation(headers), [rules.OMITTED_HEADER, "true"]], body: "" };
  }
  try {
    const plain = headers.filter(([name]) => name !== "content-encoding");
    return { status, headers: plain, body: builtin("zlib").gunzipSync(body) };
  } catch {
    return rules.OUTCOME_UNKNOWN;
  }
}

module.exports = { decode, encode, netstrings };
