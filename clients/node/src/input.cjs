// Validates arguments before anything is locked, and converts options to request fields.
"use strict";

const { builtin } = require("./host.cjs");
const { FIELDS, PLAIN, REQUESTS } = require("./schema.cjs");

const { setMaxListeners } = builtin("events");
const { inspect } = builtin("util");

/** @typedef {import("./transport.js").JsonObject} JsonObject */

/** The job options that migrations do not accept. */
const PERIODIC = ["every", "cron", "zone", "version", "noLaterThan"];

/** The option names for each kind of call. */
const OPTIONS = {
  lock: [...REQUESTS.acquire, "signal"],
  locks: [...REQUESTS.acquire_all, "signal"],
  pool: [...REQUESTS.acquire_any, "signal"],
  office: [...REQUESTS.campaign, "signal"],
  job: [...REQUESTS.begin, "signal", "onSkip"],
  migration: [...REQUESTS.begin.filter((name) => !PERIODIC.includes(name)), "signal"],
  idempotency: [...REQUESTS.idempotent, "signal", "payload", "serializer", "onReplay", "connection", "keys"],
  freeze: REQUESTS.freeze,
  partitions: ["ttl", "owner", "signal"],
  store: ["demand", "history", "linger", "responseTimeout", "credentials", "credentialsCommand", "metricKeys"],
  rate: ["permits", "burst", "wait", "signal", "away"],
};

const NUMBERS = new Set([
  ...Object.keys(FIELDS).filter((name) => ["time", "number"].includes(FIELDS[name].kind)),
  "permits", "burst", "fence", "linger", "at", "since", "responseTimeout",
]);

const SWITCHES = new Set(["failOnDeadlock", "history"]);
const NEVER_NEGATIVE = new Set(["linger", "at", "since"]);
const POSITIVE = new Set(["maxHold", "responseTimeout"]);

/**
 * Rejects unknown and invalid options. With `timeout` instead of `wait`, a caller would wait
 * forever. With "3000" or NaN, a wait would time out immediately or never.
 * @param {any} options
 * @param {string[]} names
 */
function checkOptions(options, names) {
  if (options === null || typeof options !== "object") {
    throw new TypeError(`the options must be an object, got ${options && typeof options}`);
  }
  for (const name of Object.keys(options)) {
    const value = options[name];
    if (!names.includes(name)) {
      throw new TypeError(`unknown option \`${name}\`. Supported options: ${names.join(", ")}`);
    }
    if (value === undefined) continue;
    if (NUMBERS.has(name) && !Number.isFinite(value) && !(name === "wait" && value === Infinity)) {
      throw new TypeError(`\`${name}\` must be a finite number, got ${inspect(value)}`);
    }
    if (SWITCHES.has(name) && typeof value !== "boolean") {
      throw new TypeError(`\`${name}\` must be true or false, got ${inspect(value)}`);
    }
    if (NEVER_NEGATIVE.has(name) && value < 0) throw new TypeError(`\`${name}\` must not be negative`);
    if (POSITIVE.has(name) && value <= 0) throw new TypeError(`\`${name}\` must be greater than 0`);
    if ((name === "onSkip" || name === "onReplay") && typeof value !== "function") {
      throw new TypeError(`\`${name}\` must be a function, got ${inspect(value)}`);
    }
    if (name === "serializer" && [value?.stringify, value?.parse].some((it) => typeof it !== "function")) {
      throw new TypeError("`serializer` must have `stringify` and `parse` functions, like `JSON`");
    }
    if (name === "away" && value !== "open" && value !== "closed") {
      throw new TypeError(`\`away\` must be "open" or "closed", got ${inspect(value)}`);
    }
  }
  share(options.signal);
}

/**
 * Validates store options. Errors never quote an invalid value, because it may be a secret.
 * @param {import("./transport.js").StoreOptions} options
 */
function checkStoreOptions({ credentials, credentialsCommand, metricKeys }) {
  if (credentials !== undefined && typeof credentials !== "function") {
    throw new TypeError("`credentials` must be a function that returns the password");
  }
  for (const [name, list = []] of Object.entries({ credentialsCommand, metricKeys })) {
    if (!Array.isArray(list) || list.some((it) => typeof it !== "string")) throw new TypeError(`\`${name}\` must be an array of strings`);
  }
}

/**
 * Requires a string, or all callers with a missing key would share the lock "undefined".
 * @param {any} key
 */
function checkKey(key) {
  if (typeof key !== "string") throw new TypeError(`the key must be a string, got ${typeof key}`);
}

/** @param {any} keys */
function checkKeys(keys) {
  if (!Array.isArray(keys) || keys.length === 0 || new Set(keys).size < keys.length) {
    throw new TypeError("the keys must be a non-empty array without duplicates");
  }
  keys.forEach(checkKey);
}

/** Lets many calls share a signal without a listener leak warning. @param {AbortSignal} [signal] */
function share(signal) {
  if (signal) setMaxListeners(0, signal);
}

/** Rounds to whole milliseconds for the store. @param {number | undefined} ms */
const whole = (ms) => ms && Math.round(ms);

/**
 * Sets the request field for an option.
 * @param {JsonObject} fields @param {string} name @param {any} value
 */
function setField(fields, name, value) {
  const { field = name, kind } = FIELDS[name] ?? {};
  if (value !== undefined) fields[field] = kind === "time" ? whole(value) : value;
}

/**
 * Converts the options that map directly to request fields. Unset options are omitted.
 * @param {keyof typeof PLAIN} op @param {JsonObject} options
 */
function plainFields(op, options) {
  /** @type {JsonObject} */
  const fields = {};
  for (const name of PLAIN[op]) setField(fields, name, options[name]);
  return fields;
}

/**
 * Compares strings by UTF-8 bytes, the order that clients in all languages use.
 * @param {string} one @param {string} other
 */
const byBytes = (one, other) => Buffer.from(one).compare(Buffer.from(other));

module.exports = {
  OPTIONS, byBytes, checkKey, checkKeys, checkOptions, checkStoreOptions, plainFields, setField, share, whole,
};
