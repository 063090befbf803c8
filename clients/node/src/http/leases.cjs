// A lease held through gateways, and the requests that finish it.
"use strict";

const { Lost, lost, ours } = require("../errors.cjs");
const { endAtExit } = require("../farewell.cjs");
const { ANSWER, PROMPT, SETTLED, pathOf } = require("./gateways.cjs");
const { plainFields } = require("../input.cjs");
const { Term } = require("./renewals.cjs");
const { Pause, now, setTimeout, sleep } = require("../time.cjs");

/** @typedef {import("../way.js").Answer} Answer */
/** @typedef {import("../way.js").Lease} Lease */
/** @typedef {"locks" | "elections" | "jobs"} Kind */
/**
 * @typedef {object} Link The state that the gateway transport's calls share.
 * @property {import("../way.js").Gateways} gateways
 * @property {import("../way.js").Renewals} renewals
 * @property {import("../way.js").Endings} endings
 * @property {import("../way.js").Ask} ask
 */

/** The fraction of a duration that has certainly elapsed, if another clock measured it. */
const TRUSTED = 0.9;
const ENDS_BY = { locks: "release", elections: "resign", jobs: "end" };

/**
 * Returns the path and body of the request that releases a grant or queue position.
 * @param {Kind} kind @param {string} key @param {Answer} grant
 * @param {import("../way.js").Outcome} outcome
 * @returns {[string, Answer]}
 */
function ending(kind, key, { token, place, fence }, outcome = {}) {
  if (token === undefined) return [pathOf("locks", key, "release"), { token: place }];
  const body = kind === "jobs" ? { token, fence, ...outcome } : { token };
  return [pathOf(kind, key, ENDS_BY[kind]), body];
}

/** @implements {Lease} */
class GatewayLease {
  #link;
  #kind;
  #term;
  #forget;
  /** @type {number | undefined} */
  #confirmBy;
  #isEnding = false;
  /** @type {import("../way.js").Outcome | undefined} */
  #outcome;
  /** @type {Answer | undefined} The fields of `finish`. */
  #record;

  /**
   * @param {Link} link @param {Kind} kind @param {Answer} grant @param {number} sent
   * @param {number} ttl
   */
  constructor(link, kind, grant, sent, ttl) {
    const { key, fence, token } = grant;
    // JSON.parse rounds larger numbers, and a rounded fencing token is unsafe.
    if (!Number.isSafeInteger(fence)) throw new RangeError("the fencing token exceeds Number.MAX_SAFE_INTEGER");
    /** @type {string} */
    this.key = key;
    /** @type {number} */
    this.fence = fence;
    this.#link = link;
    this.#kind = kind;
    // The gateway's clock measured the wait and may run fast, so the drift margin applies to it.
    const granted = Math.min(sent + grant.waited_ms * TRUSTED, now());
    this.#term = new Term({ key, token, fence }, ttl, granted + grant.left_ms);
    this.#forget = endAtExit(this);
    if (grant.waited_ms > ttl) this.#confirmBy = now() + Math.min(grant.left_ms, ttl);
    else link.renewals.add(this.#term);
  }

  /**
   * Renews a grant before its first use, if the margin for a long wait has shortened it.
   * @param {AbortSignal} [signal]
   */
  async confirm(signal) {
    if (this.#confirmBy === undefined) return;
    const [term, path] = [this.#term, pathOf("locks", this.key, "renew")];
    while (now() < this.#confirmBy && !term.isLost && !signal?.aborted) {
      try {
        const { sent, answer } = await this.#link.ask(path, { token: term.hold.token }, Math.min(ANSWER, term.ttl / 2));
        [term.deadline, term.due] = [sent + answer.left_ms, sent + term.ttl / 3];
        return this.#link.renewals.add(term);
      } catch (error) {
        term.isLost ||= ours(error).status === 410;
        this.gateways.outlasts(ours(error));
        await sleep(term.pause.next());
      }
    }
    term.isLost = true;
  }

  /** Signals a loss one grace period before `maxHold`, then releases even if the work hangs. */
  limit(maxHold = Infinity) {
    if (maxHold === Infinity) return this;
    this.#term.longest = now() + maxHold;
    this.#term.onUsedUp = () => {
      const end = () => this.#isEnding || this.release().catch(() => {});
      setTimeout(end, this.#term.longest - now()).unref();
    };
    this.#link.renewals.add(this.#term);
    return this;
  }

  get gateways() {
    return this.#link.gateways;
  }

  remaining() {
    return this.#term.remaining();
  }

  /** @param {() => void} tell */
  watch(tell) {
    this.#term.onLoss = tell;
  }

  async release() {
    const isOurs = this.remaining() > 0;
    if (this.#kind === "jobs") {
      return this.end({}).then(() => isOurs, (error) => {
        if (error instanceof Lost) return false;
        throw error;
      });
    }
    this.#isEnding = true;
    this.#stop();
    const until = Math.min(this.#term.deadline, now() + PROMPT);
    const pause = new Pause(500);
    try {
      for (let isDoubtful = false; ; await sleep(pause.next())) {
        try {
          const { answer } = await this.#askToEnd(2_000);
          return isOurs && (answer.held || isDoubtful || answer.isDoubtful);
        } catch (thrown) {
          const error = ours(thrown);
          // The lease expires by itself.
          if (SETTLED.includes(error.status)) return isOurs;
          if (now() >= until) {
            const ask = () => this.#askToEnd(2_000);
            this.#link.endings.repeatRelease(this.key, this.#term.deadline, error, ask);
            return isOurs;
          }
          this.gateways.outlasts(error);
          isDoubtful ||= error.answer.isDoubtful;
        }
      }
    } finally {
      this.#forget();
    }
  }

  /**
   * Records the outcome. Renewals continue until then.
   * @param {import("../way.js").Outcome} outcome
   */
  async end(outcome) {
    const { isUsedUp } = this.#term;
    this.#isEnding = true;
    this.#outcome = isUsedUp ? { ok: false, reached_max_hold: true } : outcome;
    const pause = new Pause(500);
    // Limit retries without an outcome: the process wants to exit, and the lease may be long.
    const left = Math.min(this.remaining(), "ok" in outcome ? Infinity : PROMPT);
    const until = isUsedUp ? Math.min(this.#term.deadline, now() + PROMPT) : now() + left;
    try {
      for (; ; await sleep(pause.next())) {
        const error = await this.#askToEnd(ANSWER, { until }).then(() => null, ours);
        if (error === null && isUsedUp && outcome.ok) {
          throw new Lost(`the job ${this.key} failed because it reached its \`maxHold\``);
        }
        if (error === null) return;
        const { message, status, answer } = error;
        if (status === 422 && this.#outcome.reached_max_hold) {
          this.#outcome = { ok: false }; // a 0.2.0 gateway rejects the field
          continue;
        }
        if (status === 422 && this.#outcome.failure_reason) {
          this.#outcome = { ok: false, code: outcome.code }; // a 0.2.2 gateway rejects the reason
          continue;
        }
        if (status !== 410 && now() >= until) {
          this.#link.endings.noteUnreleased(this.#term.deadline, error);
        }
        if (status === 410 || now() >= until) throw new Lost(message, status, answer);
        if (SETTLED.includes(status)) throw error;
      }
    } finally {
      this.#stop();
      this.#forget();
    }
  }

  /** @type {Lease["finish"]} */
  finish(result, options) {
    this.#record = { ...plainFields("idempotent", options), fingerprint: options.fingerprint, result };
    return this.end({ ok: true });
  }

  /** @param {string} note */
  async proclaim(note) {
    const body = { token: this.#term.hold.token, note };
    try {
      await this.#link.ask(pathOf("elections", this.key, "proclaim"), body, ANSWER);
    } catch (error) {
      if (ours(error).status !== 410) throw error;
      this.#link.renewals.lose(this.#term);
      throw lost(this.key);
    }
  }

  detach() {
    this.#stop();
    this.#forget();
    return `${this.fence}:${this.#term.hold.token}`;
  }

  /** @param {number | null} code */
  lastWords(code) {
    if (this.#kind === "jobs" && this.#term.isUsedUp) this.#outcome ??= { ok: false };
    if (code !== null) this.#outcome ??= { ok: code === 0, code };
    this.#stop();
    return now() < this.#term.deadline ? this.#ending() : null;
  }

  /** @param {number} patience @param {import("../way.js").Manner} [manner] */
  #askToEnd(patience, manner) {
    const { ask, endings } = this.#link;
    return endings.inTurn(() => ask(...this.#ending(), patience, undefined, manner));
  }

  /** @returns {[string, Answer]} */
  #ending() {
    const grant = { token: this.#term.hold.token, fence: this.fence };
    if (!this.#record) return ending(this.#kind, this.key, grant, this.#outcome);
    return [pathOf("idempotency", this.key, "finish"), { ...grant, ...this.#record }];
  }

  #stop() {
    this.#term.isLost = true;
    this.#link.renewals.delete(this.#term);
  }
}

module.exports = { GatewayLease, TRUSTED, ending };
