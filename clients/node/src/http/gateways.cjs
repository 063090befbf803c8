// Fails over between a client's gateways.
"use strict";

const { OUTAGE_STATUSES, Unavailable, Unsupported, errorOf, problemOf } = require("../errors.cjs");
const { Gateway, RESPONSE_TIMEOUT, NoResponse } = require("./gateway.cjs");
const { now, sleep } = require("../time.cjs");
const { warn } = require("../warnings.cjs");

/** @typedef {import("../transport.js").LeaseholdError} LeaseholdError */

/** The time allowed for a response, in addition to the wait. */
const REQUEST_TIMEOUT = 15_000;
/** How long to retry a release. */
const RELEASE_RETRY_PERIOD = 5_000;
/** How many response timeouts one request may take while the store serves others. */
const MAX_RESPONSE_TIMEOUTS = 5;
/** @type {(number | null)[]} Final statuses: store decisions and caller errors. */
const FINAL_STATUSES = [409, 410, 422, 429, 501];
/** Statuses from a proxy that can mean an outage. */
const PROXY_OUTAGE_STATUSES = [302, 307, 404, 408, 421, 429];
/** Errors that mean the request changed nothing, except perhaps a queue position. */
const NO_EFFECT_PROBLEMS = ["closing", "overloaded"];
/** An address that is inherited from the CLI may have its file options, which select no locks. */
const CLI_OPTIONS = /^(\?((ca|cert|key|credentials_file)=[^?;&#]*(&|$))*)?$/;

/** @param {string} kind @param {string} key @param {string} [verb] */
const pathOf = (kind, key, verb) => `${kind}/${encodeURIComponent(key)}${verb ? `/${verb}` : ""}`;

/**
 * Parses a gateway address. A password is rejected, because gateways use tokens. The error from
 * `URL` is hidden, because it would quote the password.
 * @param {string} address
 */
function parseAddress(address) {
  try {
    const url = new URL(address);
    if (["http:", "https:"].includes(url.protocol) && !url.href.includes("@")) return url;
  } catch {
    // Reported below.
  }
  throw new TypeError("invalid address. Pass one store URL, or gateway addresses " +
    "such as http://127.0.0.1:7600 without a password.");
}

/** Converts a batch renewal in which every hold failed to an error, despite its status of 200. */
function collapseFailedBatch(/** @type {{ status: number, answer: import("../transport.js").JsonObject }} */ reply) {
  const { holds = [] } = reply.answer;
  const hasFailed = (/** @type {any} */ { problem }) =>
    problem && !FINAL_STATUSES.includes(problem.status);
  if (reply.status !== 200 || holds.length === 0 || !holds.every(hasFailed)) return reply;
  return { status: Math.max(holds[0].problem.status, 400), answer: holds[0].problem };
}

class Gateways {
  #all;
  #best = 0; // the gateway that last served a request
  #isInOutage = false;
  /** @type {Set<string>} First path segments that are known to reach a gateway. */
  #routes = new Set();
  #responseTimeout;

  /**
   * @param {string[]} addresses @param {string | null} token @param {Record<string, any>} tls
   * @param {number} [responseTimeout]
   */
  constructor(addresses, token, tls, responseTimeout) {
    const urls = addresses.map(parseAddress);
    if (urls.some(({ search, hash }) => !CLI_OPTIONS.test(search + hash))) {
      throw new TypeError("a gateway address cannot have options or a fragment. Remove them, and " +
        "set options such as `prefix` in the gateway's own store URL.");
    }
    if (urls.length === 0) throw new TypeError("at least one gateway address is required");
    if (token !== null && !/^[ -~]*$/.test(token)) {
      throw new TypeError("the token contains a line break or another invalid character");
    }
    const plain = urls.find(({ protocol }) => protocol === "http:");
    if (plain && Object.values(tls).some(Boolean)) {
      throw new TypeError(`\`tls\` is set, but ${plain.origin} would receive the token unencrypted. ` +
        "Use https://, or remove `tls`.");
    }
    this.tls = tls;
    this.#all = urls.map((url) => new Gateway(url, token, tls, responseTimeout));
    this.#responseTimeout = responseTimeout ?? RESPONSE_TIMEOUT;
  }

  /**
   * Returns the time allowed for a response, in addition to the long poll.
   * @param {number} left How much of the caller's wait will remain after the poll.
   */
  responseAllowance(left) {
    const slowest = MAX_RESPONSE_TIMEOUTS * this.#responseTimeout;
    return Math.min(Math.max(REQUEST_TIMEOUT, slowest), Math.max(0, left) + slowest);
  }

  /**
   * Cleans up after a failed acquisition. Unless the gateways are unavailable, this waits for the
   * cleanup, so that the caller finds the keys free.
   * @param {Promise<unknown>} cleanup @param {unknown} [error]
   */
  async cleanUp(cleanup, error) {
    const done = cleanup.catch(() => {});
    if (error instanceof Unavailable) return;
    await sleep(this.#responseTimeout, undefined, (wake) => void done.then(wake));
  }

  /** Returns the gateways in the order to try them. */
  inTurn(skip = 0) {
    const first = (this.#best + skip) % this.#all.length;
    return [...this.#all.slice(first), ...this.#all.slice(0, first)];
  }

  /**
   * Tries each gateway in turn, and returns the send time and the response. `isDoubtful` in the
   * response means that a gateway may have executed the request but its response was lost.
   * @type {import("../transport.js").Send}
   */
  send = async (path, body, timeout, signal, sendOptions = {}) => {
    const terms = body?.lock ?? body; // a pool's lock options are in `lock`
    const [begun, wait, route] = [now(), terms?.wait_ms ?? 0, path.split("/")[0]];
    const attempts = this.inTurn(sendOptions.skip).map((gateway) => ({ gateway, isFresh: false }));
    let [lastError, rejection] = /** @type {LeaseholdError[]} */ ([]);
    let isDoubtful = false;
    for (const [index, { gateway, isFresh }] of attempts.entries()) {
      signal?.throwIfAborted();
      if (index > 0) sendOptions.again?.();
      const sent = now();
      const waited = Math.min(wait, sent - begun);
      if (wait > 0) terms.wait_ms = Math.round(wait - waited); // minus the time already waited
      // With a queue token (`place`), every gateway returns the same grant. A late grant must then
      // not be released, because the caller may already be using it.
      const late = body?.place ? undefined : sendOptions.late;
      const attemptOptions = { ...sendOptions, late, isFresh, hasOthers: this.#all.length > 1 };
      let reply;
      try {
        reply = await gateway.send(path, body, timeout - waited, signal, attemptOptions);
      } catch (error) {
        signal?.throwIfAborted();
        if (error instanceof Unsupported) {
          rejection = error; // The other gateways may have been upgraded.
          continue;
        }
        if (!(error instanceof NoResponse)) throw error;
        isDoubtful ||= error.isSent;
        if (isDoubtful) this.#routes.add(route);
        const message = `no response from ${gateway.url.host}: ${error.message}`;
        lastError = new Unavailable(message, null, { isDoubtful });
        if (error.isStale) attempts.splice(index + 1, 0, { gateway, isFresh: true });
        continue;
      }
      let { status, answer } = path === "renew" ? collapseFailedBatch(reply) : reply;
      isDoubtful ||= status >= 500 && status !== 501 && !NO_EFFECT_PROBLEMS.includes(problemOf(answer));
      const isOfGateway = [200, 202].includes(status) || String(answer.type).includes("#");
      if (isOfGateway || isDoubtful) this.#routes.add(route);
      if (!isOfGateway && this.#routes.has(route) && (PROXY_OUTAGE_STATUSES.includes(status) || status > 504)) {
        // Traefik, for example, returns 404 while the gateway's container restarts.
        [status, answer] = [502, { detail: `a proxy returned HTTP ${status}` }];
      }
      answer.isDoubtful = isDoubtful;
      if ([200, 202, 409, 429].includes(status) && problemOf(answer) !== "too-many-waiting") {
        this.#best = this.#all.indexOf(gateway);
      }
      if (status === 200 || status === 202) {
        this.#isInOutage = false;
        return { sent, answer };
      }
      lastError = errorOf(status, answer);
      if (FINAL_STATUSES.includes(status)) throw lastError;
      // This gateway may lack a token, path or store login that the others have.
      const isDenied = problemOf(answer) === "store-failed" || answer.reason === "login-rejected";
      if (!OUTAGE_STATUSES.includes(status) || isDenied) rejection = lastError;
      // Keep the queue position at the next gateway.
      if (answer.place && body && "place" in body) body.place = answer.place;
      delete answer.place; // it is a secret, and callers log the error
    }
    throw rejection ?? lastError;
  };

  /**
   * Logs one warning per outage before a retry, so that a mistyped address does not cause a silent
   * wait.
   * @param {LeaseholdError} error
   */
  noteOutage({ status, message }) {
    if (this.#isInOutage || [409, 410, 429].includes(status ?? 0)) return;
    this.#isInOutage = true;
    warn(`lock request failed, retrying: ${message}`);
  }
}

module.exports = { REQUEST_TIMEOUT, Gateways, RELEASE_RETRY_PERIOD, FINAL_STATUSES, pathOf };
