// Polls the gateways until a lock, leadership, job run or idempotency key is granted.
"use strict";

const errors = require("../errors.cjs");
const { Doubt } = require("./doubt.cjs");
const { endAtExit } = require("../farewell.cjs");
const { ANSWER, SETTLED, pathOf } = require("./gateways.cjs");
const { builtin } = require("../host.cjs");
const { plainFields, whole } = require("../input.cjs");
const { GatewayLease, ending } = require("./leases.cjs");
const { Nesting } = require("./nesting.cjs");
const { Queues } = require("./queues.cjs");
const { Pause, now, setTimeout, sleep } = require("../time.cjs");
const { warn } = require("../warnings.cjs");

const os = builtin("os");

const {
  AWAY, InProgress, Invalid, LeaseholdError, NotAcquired, Unavailable, anyOf, notAcquired, ours, problemOf,
} = errors;

/** @typedef {import("../way.js").Answer} Answer */
/** @typedef {import("../way.js").Claiming} Claiming */

/** The longest long poll. */
const POLL = 50_000;
/** The same for an id, since a gateway may only report a store outage after the poll. */
const ID_POLL = 2_000;
const TTL = 30_000;
/** How long to retry releasing an abandoned claim. */
const TIDYING = 30_000;

/** How many nested waiters contact a gateway directly. Additional ones queue locally. */
const MOST_INNER = 64;
/** Waiters with only these fields queue locally. The store must see any with `newest`. */
const QUEUED = ["note", "shared", "slots", "stored_slots", "units"];

/** Whether to retry after this error. @param {import("../way.js").LeaseholdError} error */
const passes = ({ status, answer }) => [409, 410, 429, ...AWAY].includes(status) &&
  !["disagrees", "deadlock", "superseded"].includes(problemOf(answer));

/**
 * Returns the default owner name. Under `leasehold run` it includes the outer holder, so that
 * `leasehold why` can see that the run waits for this process.
 */
function myself() {
  const [own, outer] = [`${os.hostname()}:${process.pid}`, process.env.LEASEHOLD_HOLDER];
  return outer && outer.length < 200 ? `${own} in ${outer}` : own;
}

/**
 * Rejects a `maxHold` that would signal the loss before the work starts.
 * @param {Claiming} options
 */
function checkMaxHold({ maxHold = Infinity, ttl = TTL }) {
  if (maxHold > ttl / 20) return;
  throw new Invalid("`maxHold` must be longer than the grace period, which is 5% of the TTL", 422);
}

class Claims {
  #link;
  /** @type {InstanceType<typeof Queues<Promise<unknown>>>} Waiters share a final attempt. */
  #queues = new Queues();
  #inner = 0;
  #wasLate = false; // whether a grant has arrived after its deadline

  /** @param {import("./leases.cjs").Link} link */
  constructor(link) {
    this.#link = link;
  }

  /**
   * Queues waiters locally, so that only one per key is in the store's queue at a time.
   * @param {"locks" | "elections"} kind @param {string} key @param {Answer} fields
   * @param {Claiming} options
   */
  async claim(kind, key, fields, options) {
    checkMaxHold(options);
    const { wait = Infinity, signal } = options;
    const until = now() + wait;
    const ask = () => this.#ask(kind, key, fields, until, options);
    if (wait <= 0 || Object.keys(fields).some((name) => !QUEUED.includes(name))) return ask();
    // Only a request in the store's queue can report its enclosing holds.
    if (options.within && this.#inner < MOST_INNER) {
      this.#inner += 1;
      try {
        return await ask();
      } finally {
        this.#inner -= 1;
      }
    }
    const { shared, slots, stored_slots: stored, units } = fields;
    const place = this.#queues.join(JSON.stringify([key, shared, slots, stored, units]));
    const { queue } = place;
    try {
      await place.turn(until, signal);
      if (now() < until) return await ask();
      // The wait timed out in the local queue. Try once, because the key may be free and the error
      // should name the holder. Callers that time out together share one rejection.
      while (queue.news) {
        const error = await queue.news;
        signal?.throwIfAborted();
        if (error instanceof NotAcquired) throw notAcquired(key, wait, error.answer);
        if (error instanceof Unavailable) throw error;
      }
      const trying = ask();
      queue.news = trying.then(() => null, (error) => error)
        .finally(() => (queue.news = undefined));
      return await trying;
    } finally {
      place.leave();
    }
  }

  /**
   * @param {"locks" | "elections"} kind @param {string} key @param {Answer} fields
   * @param {number} until @param {Claiming} options
   */
  async #ask(kind, key, fields, until, options) {
    const { ttl = TTL, wait = Infinity, owner = myself(), signal, maxHold } = options;
    const { gateways } = this.#link;
    const path = pathOf(kind, key, kind === "locks" ? "acquire" : "campaign");
    /** @type {Answer} */
    const body = { ...fields, ttl_ms: whole(ttl), owner, place: null };
    const late = (/** @type {Answer} */ answer) => this.#giveBack(kind, key, answer);
    const forget = endAtExit({ gateways, lastWords: () => body.place && ending(kind, key, body) });
    const [nesting, doubt] = [new Nesting(key, options), new Doubt(key, body, options)];
    const refusal = (/** @type {Answer} */ answer) => doubt.orElse(notAcquired(key, wait, answer), answer);
    let pause = new Pause(2_000);
    try {
      for (;;) {
        signal?.throwIfAborted();
        // Get a queue token quickly, or the gateway would treat a retry as the newest request.
        const longest = Math.min(fields.newest && !body.place ? 1 : POLL, nesting.longest);
        const reply = await doubt.watch(() => this.#poll(path, body, signal, { until, late }, longest));
        const { answer } = reply;
        if (reply instanceof LeaseholdError) {
          const { status } = reply;
          if (nesting.isUnknown(reply, body)) continue;
          if (status === 410 || (now() < until && doubt.isOwnNewer(reply))) {
            // A queue entry may remain after the slot count changed, or after it was superseded.
            if (body.place && (fields.stored_slots || fields.newest)) late({ ...body });
            if (body.place) [body.place, pause] = [null, new Pause(2_000)];
          } else if (!passes(reply)) throw reply;
          if (now() >= until) throw status === 409 ? refusal(answer) : lapsed(reply);
          gateways.outlasts(reply);
          nesting.nameHolds(body);
        } else if (answer.token !== undefined) {
          const { place } = body;
          body.place = answer.token; // so that it is released if the fencing token is too large
          const lease = new GatewayLease(this.#link, kind, answer, reply.sent, ttl);
          // After a late grant, a new claim would supersede the callers that have arrived since.
          const isLate = answer.waited_ms > ttl || lease.remaining() <= 0;
          body.place = fields.newest && isLate && now() < until ? place : null;
          if (body.place) {
            lease.detach();
            continue;
          }
          if (await this.#isUsable(lease, until, signal)) return lease.limit(maxHold);
        } else {
          body.place = answer.place;
          if (!body.wait_ms && now() >= until) throw refusal(answer);
          nesting.nameHolds(body);
          nesting.hear(answer, body);
          continue;
        }
        await sleep(Math.min(pause.next(), until - now()), signal);
      }
    } catch (error) {
      if (body.place) await gateways.tidyUp(this.#giveBack(kind, key, body).finally(forget), error);
      throw error;
    } finally {
      if (!body.place) forget();
    }
  }

  /** @param {string} key @param {import("../way.js").Beginning} options */
  async begin(key, options) {
    const { ttl = TTL, wait = 0, owner = myself(), signal, noLaterThan, maxHold, migration } = options;
    /** @type {Answer} */
    const body = { ...plainFields("begin", options), ttl_ms: whole(ttl), owner, migration };
    checkMaxHold(options);
    const late = (/** @type {Answer} */ { turn }) => turn && this.#giveBack("jobs", key, turn);
    const [asked, path, pause] = [now(), pathOf("jobs", key, "begin"), new Pause(2_000)];
    const doubt = new Doubt(key, body, options);
    let until = asked + wait;
    for (; ; await sleep(Math.min(pause.next(), until - now()), signal)) {
      // The time spent waiting for another run does not count as lateness.
      if (noLaterThan !== undefined) body.no_later_than_ms = whole(noLaterThan + now() - asked);
      // The gateway waits for a job that is due soon.
      const reply = await doubt.watch(() => this.#link.ask(path, body, POLL + ANSWER, signal, { until, late })
        .catch((error) => ours(error, signal)));
      const { answer } = reply;
      if (reply instanceof LeaseholdError) {
        // After 410, the hold was lost before the run began.
        if (![410, 429, ...AWAY].includes(reply.status) || now() >= until) throw lapsed(reply);
        this.#link.gateways.outlasts(reply);
      } else if (answer.outcome === "turn") {
        const lease = new GatewayLease(this.#link, "jobs", answer.turn, reply.sent, ttl);
        if (await this.#isUsable(lease, until, signal)) return { lease: lease.limit(maxHold) };
      } else if (!doubt.addsRetry(answer)) {
        // Others skip a job that a lost request holds, so wait for that lease to expire.
        until = doubt.outlast(answer, asked + wait);
        const isHeld = answer.outcome === "running" || Boolean(answer.holder); // or frozen
        if (!isHeld || now() >= until) return { ...answer, lease: undefined };
      }
    }
  }

  /** @param {string} key @param {import("../way.js").Once} options */
  async beginOnce(key, options) {
    checkMaxHold(options);
    const { ttl = TTL, wait = Infinity, owner = myself(), signal, maxHold, fingerprint } = options;
    /** @type {Answer} */
    const body = { ...plainFields("idempotent", options), fingerprint, ttl_ms: whole(ttl), owner };
    const late = (/** @type {Answer} */ { turn }) => turn && this.#giveBack("locks", key, turn);
    const [until, path, pause] = [now() + wait, pathOf("idempotency", key, "begin"), new Pause(2_000)];
    const doubt = new Doubt(key, body, options);
    for (let next, end = until; ; await sleep(Math.min(next, end) - now(), signal)) {
      next = now() + pause.next(); // The long poll is part of the backoff.
      const reply = await doubt.watch(() => this.#poll(path, body, signal, { until, late }, ID_POLL));
      if (reply instanceof LeaseholdError) {
        const isBusy = reply instanceof InProgress;
        end = isBusy && !doubt.isLost ? doubt.outlast(reply.answer, until) : until;
        if (!passes(reply) || now() >= end) throw isBusy ? doubt.orElse(reply, reply.answer) : lapsed(reply);
        this.#link.gateways.outlasts(reply);
        continue;
      }
      if (reply.answer.turn === null) return { result: reply.answer.result };
      const lease = new GatewayLease(this.#link, "locks", reply.answer.turn, reply.sent, ttl);
      if (await this.#isUsable(lease, until, signal)) return { lease: lease.limit(maxHold) };
    }
  }

  /**
   * Acquires any member of a pool. After a failed request, it leaves all queues and starts over.
   * Only this client removes the queue tokens that it has sent, including those left after a grant.
   * @param {string[]} keys @param {Claiming} options
   */
  async claimAny(keys, options) {
    checkMaxHold(options);
    const { ttl = TTL, wait = Infinity, owner = myself(), signal, maxHold } = options;
    const { gateways, endings } = this.#link;
    const lock = { ...plainFields("acquire_any", options), ttl_ms: whole(ttl), owner };
    const body = { keys, lock, places: /** @type {Answer[]} */ ([]) };
    const giveBack = (/** @type {Answer[]} */ claims) => Promise.all(claims.map((claim) =>
      endings.inTurn(() => this.#giveBack("locks", claim.key, claim)).catch(() => {})));
    /** @type {(() => void)[]} */
    let forgets = [];
    const keep = (/** @type {Answer[]} */ places) => {
      for (const forget of forgets) forget();
      body.places = places;
      forgets = places.map((it) => endAtExit({ gateways, lastWords: () => ending("locks", it.key, it) }));
    };
    const leave = () => {
      const [places, own] = [body.places.splice(0), forgets.splice(0)];
      return giveBack(places).finally(() => own.forEach((forget) => forget()));
    };
    const late = (/** @type {Answer} */ answer) => giveBack([...(answer.places ?? []), ...("token" in answer ? [answer] : [])]);
    const [until, pause, doubt] = [now() + wait, new Pause(2_000), new Doubt(anyOf(keys), lock, options)];
    try {
      for (;;) {
        const reply = await doubt.watch(() => this.#poll("acquire-any", body, signal, { until, late, again: leave }));
        const { answer } = reply;
        if (reply instanceof LeaseholdError) {
          if (!passes(reply) || (reply.status !== 409 && now() >= until)) throw lapsed(reply);
          gateways.outlasts(reply);
          void leave();
        } else if (answer.token === undefined) {
          keep(answer.places);
        } else {
          keep([...answer.places, answer]); // released if the fencing token is too large
          const lease = new GatewayLease(this.#link, "locks", answer, reply.sent, ttl);
          keep(answer.places);
          await leave();
          if (await this.#isUsable(lease, until, signal)) return lease.limit(maxHold);
        }
        // The response only names the first member's holder, so a lost request may hold another.
        if (now() >= until) throw doubt.orElse(notAcquired(anyOf(keys), wait, { holder: answer.holder }), {});
        if (body.places.length === 0) await sleep(Math.min(pause.next(), until - now()), signal);
      }
    } catch (error) {
      await gateways.tidyUp(leave(), error);
      throw error;
    }
  }

  /**
   * Sends one long poll, and returns its reply or its error.
   * @param {string} path @param {Answer} body @param {AbortSignal | undefined} signal
   * @param {import("../way.js").Manner & { until: number }} manner
   */
  #poll(path, body, signal, manner, longest = POLL) {
    const left = Math.min(longest, Math.max(0, manner.until - now()));
    (body.lock ?? body).wait_ms = Math.round(left);
    const patience = left + this.#link.gateways.patience(manner.until - now() - left);
    return this.#link.ask(path, body, patience, signal, manner).catch((error) => ours(error, signal));
  }

  /**
   * Releases a grant or queue position. Only the first attempt is awaited and keeps the process
   * alive.
   * @param {import("./leases.cjs").Kind} kind @param {string} key @param {Answer} grant
   */
  async #giveBack(kind, key, grant, until = now() + TIDYING, pause = new Pause(2_000)) {
    await this.#link.ask(...ending(kind, key, grant), 2_000).catch(({ status }) => {
      if (SETTLED.includes(status) || now() >= until) return; // the TTL will expire it
      setTimeout(() => this.#giveBack(kind, key, grant, until, pause), pause.next()).unref();
    });
  }

  /**
   * Returns whether a grant is usable, and releases it if it came after its deadline or an abort.
   * In that case, this throws unless the request should be retried.
   * @param {InstanceType<typeof GatewayLease>} lease
   * @param {number} until @param {AbortSignal} [signal]
   */
  async #isUsable(lease, until, signal) {
    await lease.confirm(signal);
    if (lease.remaining() > 0 && !signal?.aborted) return true;
    await this.#link.gateways.tidyUp(lease.release());
    signal?.throwIfAborted();
    const error = new Unavailable("the response took longer than the lease. Use a longer `ttl`.");
    if (now() >= until) throw error;
    // Warn once, because later grants will probably be late too.
    if (!this.#wasLate) warn(`a lock was granted too late to be used: ${error.message}`);
    this.#wasLate = true;
    return false;
  }
}

/** Reports an expired claim as `Unavailable`, not `Lost`, since the caller never held it. */
function lapsed(/** @type {import("../way.js").LeaseholdError} */ error) {
  return error.status === 410 ? new Unavailable(error.message, 410, error.answer) : error;
}

module.exports = { Claims, checkMaxHold };
