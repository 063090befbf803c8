// The stored response format, shared with the Python and Go middleware.
"use strict";

const { builtin } = require("../host.cjs");
const { MAX_RESULT_BYTES } = require("../schema.cjs");
const rules = require("./rules.cjs");

/** @typedef {{ status: number, headers: string[][], body: Buffer | string }} JsonObject */

/** @param {(Buffer | string)[]} parts */
const netstrings = (...parts) =>
  Buffer.concat(parts.flatMap((it) => [`${Buffer.byteLength(it)}:`, it, ","]).map((it) => Buffer.from(it)));

/** @param {string[][]} headers */
const onlyLocation = (headers) => headers.filter(([name]) => name === "location" || name === rules.REDIRECT_HEADER);

/** Returns undefined if the data is corrupt or too large. @param {Buffer} body */
function gunzip(body) {
  try {
    return body.length > 0 ? builtin("zlib").gunzipSync(body, { maxOutputLength: rules.MAX_DECOMPRESSED_BODY }) : undefined;
  } catch {
    return undefined;
  }
}

/** @param {number} status @param {string[][]} headers @param {Buffer} body @param {string} host */
function encode(status, headers, body, host) {
  /**
   * Returns undefined if the record is too large.
   * @param {string[][]} kept @param {string} content
   */
  const record = (kept, content) => {
    const lines = Buffer.from(kept.map(([name, value]) => `${name}:${value}\n`).join(""), "latin1");
    const text = `${rules.STORED_FORMAT} ${status} ${lines.toString("base64")} ${content} ${host}`;
    return `"${text}"`.length <= MAX_RESULT_BYTES ? text : undefined;
  };
  // A longer body has been truncated by the recorder.
  const whole = body.length > rules.MAX_STORED_BODY ? undefined :
    record(headers, builtin("zlib").gzipSync(body, { level: 9 }).toString("base64"));
  return whole ?? record(onlyLocation(headers), "-") ?? record([], "-");
}

/**
 * Returns the hash of the host name that a stored response was sent to, if it has one.
 * @param {unknown} stored
 */
const hostOf = (stored) => (typeof stored === "string" ? stored.match(rules.STORED_PATTERN)?.[4] : undefined);

/**
 * Rebuilds the response for a client whose Accept-Encoding is `accepted`.
 * @param {unknown} stored @returns {JsonObject}
 */
function decode(stored, accepted = "") {
  const parts = typeof stored === "string" && stored.match(rules.STORED_PATTERN);
  if (!parts) return rules.OUTCOME_UNKNOWN;
  const [status, bytes] = [Number(parts[1]), Buffer.from(parts[3], "base64")];
  const body = parts[0].startsWith(rules.PLAIN_FORMAT) || parts[3] === "-" ? bytes : gunzip(bytes);
  if (!body) return rules.OUTCOME_UNKNOWN;
  const lines = Buffer.from(parts[2], "base64").toString("latin1");
  const headers = Array.from(lines.matchAll(/(.+?):(.*)\n/g), (it) => it.slice(1));
  const coding = headers.flatMap(([name, it]) => (name === "content-encoding" ? it : [])).join().toLowerCase();
  const codings = accepted.toLowerCase().split(",").map((it) => it.match(rules.ACCEPTED_PATTERN)?.[1]);
  if (parts[3] !== "-" && ["", "identity", ...codings].includes(coding)) return { status, headers, body };
  if (parts[3] === "-" || coding !== "gzip") {
    const [kept, problem] = [[...onlyLocation(headers), [rules.OMITTED_HEADER, "true"]], rules.RESPONSE_UNAVAILABLE];
    if (status >= 300) return { status, headers: kept, body: "" };
    kept.push(...problem.headers, [rules.STATUS_HEADER, String(status)]);
    // With a string body, Node would encode the headers as UTF-8 and change the Location's bytes.
    return { status: problem.status, headers: kept, body: Buffer.from(problem.body) };
  }
  const plain = body.length > 0 ? gunzip(body) : body;
  return plain ? { status, headers: headers.filter(([name]) => name !== "content-encoding"), body: plain } : rules.OUTCOME_UNKNOWN;
}

module.exports = { decode, encode, hostOf, netstrings };
