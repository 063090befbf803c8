// Requests to a single gateway, and their timeouts.
"use strict";

const { version } = require("../../package.json");
const { read } = require("./answers.cjs");
const { Pool } = require("./connections.cjs");
const { afterTurns, clearTimeout, now, setTimeout } = require("../time.cjs");

/** @typedef {import("../way.js").Answer} Answer */

const AGENT = `leasehold-client/${version} node/${process.versions.node}`;
/**
 * The response timeout, which is longer for the first response because that includes connecting.
 */
const [RESPONSE, FIRST_RESPONSE] = [1_000, 3_000];
/** How long an abandoned request waits for a late grant, in order to release it. */
const LINGER = 30_000;
/** How long to wait for a response before probing the gateway's health. */
const SILENCE = 500;
const PROBE = 2_500;
/** The interval between probes during a wait. */
const AGAIN = 5_000;

/** A request received no response. */
class Silence extends Error {
  /** @param {any} cause @param {import("../way.js").Exchange} exchange */
  constructor(cause, exchange) {
    super(cause.message || cause.code);
    this.isSent = exchange.isSent;
    this.isStale = exchange.isReused && ["ECONNRESET", "EPIPE"].includes(cause.code);
    this.isLate = cause instanceof TooLate;
  }
}

class TooLate extends Error {}

class Gateway {
  #token;
  #pool;
  #timeout;
  #hasAnswered = false;
  #keepsConnection = false;
  /** When a response last proved that the store is responding too. */
  #served = -Infinity;
  /** @type {Map<string, Promise<boolean>>} Concurrent requests share a probe. */
  #probes = new Map();

  /**
   * @param {URL} url @param {string | null} token @param {import("./connections.cjs").Tls} tls
   * @param {number} [timeout]
   */
  constructor(url, token, tls, timeout) {
    this.#timeout = timeout;
    this.url = url;
    this.#token = token;
    this.#pool = Pool.of(url, tls);
  }

  keepConnection() {
    this.#pool.keepOne(!this.#keepsConnection);
    this.#keepsConnection = true;
  }

  close() {
    this.#pool.close(this.#keepsConnection);
    this.#keepsConnection = false;
  }

  get #responseTimeout() {
    return this.#timeout ?? (this.#hasAnswered ? RESPONSE : FIRST_RESPONSE);
  }

  /** @param {string} path @param {Answer | null} fields */
  message(path, fields) {
    /** @type {import("node:http").OutgoingHttpHeaders} */
    const headers = { "User-Agent": AGENT };
    if (this.#token !== null) headers.Authorization = `Bearer ${this.#token}`;
    // Omit null fields.
    const body = fields && JSON.stringify(fields, (_, value) => value ?? undefined);
    if (body) {
      headers["Content-Type"] = "application/json";
      headers["Content-Length"] = Buffer.byteLength(body);
    }
    // Avoid `URL`, which would normalize a key such as `..`.
    return { path: `${this.url.pathname.replace(/\/$/, "")}/${path}`, headers, body };
  }

  /** Starts a request for an endless stream. @param {string} path */
  stream(path) {
    return this.#pool.send(this.message(`v1/${path}`, null), { isFresh: true });
  }

  /**
   * Returns the status and the response, or throws `Silence`.
   * @param {string} path
   * @param {Answer | null} body
   * @param {number} patience
   * @param {AbortSignal | undefined} signal
   * @param {import("../way.js").Manner & { isFresh: boolean, hasOthers: boolean }} manner
   */
  async ask(path, body, patience, signal, manner) {
    const exchange = this.#pool.send(this.message(`v1/${path}`, body), manner);
    /** @type {(() => void)[]} */
    const stops = [];
    try {
      const reply = await this.#await(exchange, path, manner.late, (giveUp) => {
        const late = () => giveUp(`the request timed out after ${Math.round(patience)} ms`);
        stops.push(afterTurns(patience, late));
        if (manner.hasOthers) stops.push(this.#watch(giveUp));
        if (Number.isFinite(manner.until)) stops.push(this.#limit(Number(manner.until), giveUp));
        const hangUp = () => {
          exchange.hangUp();
          stops.push(afterTurns(this.#responseTimeout, () => giveUp("the request was aborted")));
        };
        signal?.addEventListener("abort", hangUp);
        stops.push(() => signal?.removeEventListener("abort", hangUp));
      });
      if ([200, 202, 409].includes(reply.status) && !manner.isRenewal) this.#served = now();
      return reply;
    } finally {
      for (const stop of stops) stop();
    }
  }

  /**
   * @param {import("../way.js").Exchange} exchange
   * @param {string | null} path
   * @param {import("../way.js").Manner["late"]} late
   * @param {(giveUp: (why: string) => void) => void} arm
   * @returns {ReturnType<typeof read>}
   */
  #await(exchange, path, late, arm) {
    return new Promise((resolve, reject) => {
      let isSettled = false;
      exchange.response.then((response) => read(response, path)).then((reply) => {
        exchange.finish(true);
        this.#hasAnswered = true;
        if (isSettled && reply.status < 300) late?.(reply.answer);
        isSettled = true;
        resolve(reply);
      }, (error) => {
        exchange.finish(false);
        isSettled = true;
        reject(new Silence(error, exchange));
      });
      arm((why) => {
        if (isSettled) return;
        isSettled = true;
        reject(new Silence(new TooLate(why), exchange));
        if (!late) return exchange.finish(false);
        exchange.hangUp();
        exchange.unref();
        setTimeout(() => exchange.finish(false), LINGER).unref();
      });
    });
  }

  /**
   * Probes the gateway to distinguish a long poll from a freeze. This is only useful if there is
   * another gateway to fail over to. Returns a function that stops the probes.
   * @param {(why: string) => void} giveUp
   */
  #watch(giveUp) {
    let isStopped = false;
    const look = async () => {
      if (!(await this.#probe("healthz", PROBE, SILENCE))) giveUp("the gateway failed its health check");
      else if (!isStopped) timer = setTimeout(look, AGAIN);
    };
    let timer = setTimeout(look, SILENCE);
    return () => {
      isStopped = true;
      clearTimeout(timer);
    };
  }

  /**
   * After `until`, gives up once the gateway or its store has been silent for the response timeout.
   * Returns a function that cancels this.
   * @param {number} until @param {(why: string) => void} giveUp
   */
  #limit(until, giveUp) {
    const sent = now();
    let stop = () => {};
    const look = () => {
      const [timeout, quiet] = [this.#responseTimeout, Math.max(until, sent, this.#served)];
      const early = quiet + timeout / 3 - now();
      if (early > 0) {
        const timer = setTimeout(look, Math.min(early, AGAIN));
        stop = () => clearTimeout(timer);
        return;
      }
      // Time the remainder from this probe, because the event loop may have been blocked.
      void this.#probe("readyz", timeout, 0);
      stop = afterTurns((timeout * 2) / 3, () => {
        if (this.#served > quiet) look();
        else giveUp(`the gateway or its store did not respond for ${timeout} ms`);
      });
    };
    look();
    return () => stop();
  }

  /**
   * Checks health. An unknown path at a proxy or a failed connection is not treated as unhealthy.
   * @param {string} path @param {number} limit @param {number} counts How long a success is cached.
   */
  #probe(path, limit, counts) {
    const known = this.#probes.get(path);
    if (known) return known;
    const exchange = this.#pool.send(this.message(path, null), {});
    let stop = () => {};
    const probe = this.#await(exchange, null, undefined, (giveUp) => {
      stop = afterTurns(limit, () => giveUp(""));
    }).then(({ status }) => status !== 503, (silence) => !silence.isLate).then((isAtWork) => {
      stop();
      if (isAtWork && path === "readyz") this.#served = now();
      // Only cache successes, because a frozen gateway may recover before the next request.
      if (isAtWork && counts > 0) setTimeout(() => this.#probes.delete(path), counts).unref();
      else this.#probes.delete(path);
      return isAtWork;
    });
    this.#probes.set(path, probe);
    return probe;
  }
}

module.exports = { Gateway, RESPONSE, Silence };
