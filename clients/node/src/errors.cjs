// The error classes, and their mapping from the error responses (RFC 9457 problem details) that
// gateways and the native engine return.
"use strict";

/** @typedef {Record<string, any>} JsonObject A JSON response from a gateway or the engine. */

/** Statuses for an unavailable gateway, store or proxy. `null` means no response. */
const OUTAGE_STATUSES = [null, 500, 502, 503, 504];

class LeaseholdError extends Error {
  /** Overrides the `name` of instances, which defaults to the class name. */
  static told = "";

  /**
   * @param {string} message
   * @param {number | null} status
   * @param {JsonObject} answer
   */
  constructor(message, status = null, answer = {}) {
    super(message);
    this.name = new.target.told || new.target.name;
    this.status = status;
    this.answer = answer;
  }
}

class NotAcquired extends LeaseholdError {}
/**
 * The `InProgress` errors of calls that waited for their own idempotency key. They also match
 * `instanceof Nested`, because 0.2.2 threw `Nested` in that case.
 * @type {WeakSet<object>}
 */
const selfWaits = new WeakSet();
class Nested extends NotAcquired {
  /** @param {any} error */
  static [Symbol.hasInstance](error) {
    return super[Symbol.hasInstance](error) || (this === Nested && selfWaits.has(error));
  }
}
class Deadlock extends NotAcquired {}
class InProgress extends NotAcquired {}
class PayloadMismatch extends LeaseholdError {}
class Superseded extends LeaseholdError {}
class Lost extends LeaseholdError {}
class Stale extends Lost {}
class JobFailed extends LeaseholdError {}
class JobMissed extends LeaseholdError {}
class Conflict extends LeaseholdError {}
class CommitUnknown extends LeaseholdError {}
class TransactionError extends LeaseholdError {}

// For compatibility with earlier releases, these keep the name "LeaseholdError".
class Invalid extends LeaseholdError { static told = "LeaseholdError"; }
class Unavailable extends LeaseholdError { static told = "LeaseholdError"; }
class Denied extends LeaseholdError { static told = "LeaseholdError"; }
class Unsupported extends LeaseholdError { static told = "LeaseholdError"; }
class Disagrees extends LeaseholdError { static told = "LeaseholdError"; }
class NoResult extends Invalid {}

const CLASSES = {
  Deadlock, Denied, Disagrees, InProgress, Invalid, JobFailed, JobMissed, LeaseholdError, Lost,
  Nested, NoResult, NotAcquired, PayloadMismatch, Stale, Superseded, Unavailable, Unsupported,
  CommitUnknown, Conflict, TransactionError,
};
// Bundlers rename classes, but applications compare an error's `name`.
for (const [value, Kind] of Object.entries(CLASSES)) Object.defineProperty(Kind, "name", { value });

/** @type {Record<string, typeof LeaseholdError>} */
const ERROR_CLASSES = {
  invalid: Invalid,
  unauthenticated: Denied,
  forbidden: Denied,
  "store-failed": Denied,
  unsupported: Unsupported,
  disagrees: Disagrees,
  deadlock: Deadlock,
  nested: Nested,
  "in-progress": InProgress,
  "payload-mismatch": PayloadMismatch,
  superseded: Superseded,
  lost: Lost,
  stale: Stale,
};

/** Returns the problem's name, such as `held`. @param {JsonObject} answer */
const problemOf = (answer) => String(answer.type).split("#").at(-1) ?? "";

/** Builds the error for a problem response. @param {number} status @param {JsonObject} answer */
function errorOf(status, answer) {
  const usual = OUTAGE_STATUSES.includes(status) ? Unavailable : LeaseholdError;
  const named = Object.hasOwn(ERROR_CLASSES, problemOf(answer)) ? ERROR_CLASSES[problemOf(answer)] : usual;
  const Kind = named === Invalid && answer.reason === "no-result" ? NoResult : named;
  return new Kind(String(answer.detail ?? `the gateway returned HTTP ${status}`), status, answer);
}

/**
 * Returns the error if this request caused it, and otherwise rethrows it. The signal's reason is
 * always rethrown, because it may be another hold's `Lost`.
 * @param {unknown} error
 * @param {AbortSignal} [signal]
 */
function requestError(error, signal) {
  if (!(error instanceof LeaseholdError) || error === signal?.reason) throw error;
  return error;
}

/** @param {string} key */
const lost = (key) => new Lost(`the lock on ${key} was lost. Stop the work that depends on it.`);

const closedDuringWait = () =>
  new Lost("the wait was cancelled because the client was closed. No lock was acquired.");

/**
 * Builds the error for a lock that was not acquired, naming the holder if it is known.
 * @param {string} key @param {number} wait @param {JsonObject} answer
 */
function notAcquired(key, wait, answer) {
  const { holder } = answer;
  const note = holder?.note ? ` (${holder.note})` : "";
  const by = holder?.owner ? `: ${holder.owner} holds it${note}` : "";
  const within = wait > 0 ? `was not acquired within ${wait} ms` : "is not free";
  const message = `the lock on ${key} ${within}${by}`;
  // A waiter's response contains its queue token (`place`), which is a secret.
  return "place" in answer ? new NotAcquired(message) : new NotAcquired(message, 409, answer);
}

/** Describes a pool for error messages. @param {string[]} keys */
const anyOf = (keys) => `any of ${keys.slice(0, 3).join(", ")}${keys.length > 3 ? ", …" : ""}`;

/** @param {any} value @returns {boolean} */
const isCount = (value) => Number.isInteger(value) && value >= 0;

/** @type {Record<string, typeof LeaseholdError>} */
const JOB_ERRORS = { held: NotAcquired, "job-failed": JobFailed, "job-missed": JobMissed };

/**
 * Throws the error in a `begin` response, or returns the reason for skipping the work.
 * @param {string} key @param {JsonObject} answer
 */
function skipOf(key, answer) {
  // A 0.2.0 gateway sends only the outcome.
  const { outcome, error = `job-${outcome}`, reason = outcome === "ran" ? "done" : outcome } = answer;
  const usual = ["ran", "running", "too_soon", "paused"].includes(outcome) ? "skip" : "error";
  const message = String(answer.message ?? `the job ${key} did not run: ${outcome}`);
  if ((answer.action ?? usual) === "skip") return { reason, message };
  throw new (Object.hasOwn(JOB_ERRORS, error) ? JOB_ERRORS[error] : LeaseholdError)(message, null, answer);
}

module.exports = {
  Deadlock, Denied, Disagrees, InProgress, Invalid, JobFailed, JobMissed, LeaseholdError, Lost,
  Nested, NoResult, NotAcquired, PayloadMismatch, Stale, Superseded, Unavailable, Unsupported,
  CommitUnknown, Conflict, TransactionError,
  OUTAGE_STATUSES, anyOf, closedDuringWait, errorOf, isCount, lost, notAcquired, problemOf, requestError,
  selfWaits, skipOf,
};
