// Polls the gateways until a lock, leadership, job run or idempotency key is granted. A claim is
// one such request, whether waiting or granted. For a lock, each response has either a grant, or a
// queue token (`place`) that keeps the caller's position in the next poll.
"use strict";

const errors = require("../errors.cjs");
const { LostResponseTracker } = require("./lost-responses.cjs");
const { releaseAtExit } = require("../exit.cjs");
const { REQUEST_TIMEOUT, FINAL_STATUSES, pathOf } = require("./gateways.cjs");
const { builtin } = require("../host.cjs");
const { plainFields, whole } = require("../input.cjs");
const { GatewayLease, releaseRequest } = require("./leases.cjs");
const { DeadlockDetection } = require("./deadlocks.cjs");
const { Queues } = require("./queues.cjs");
const { Backoff, now, setTimeout, sleep } = require("../time.cjs");
const { warn } = require("../warnings.cjs");

const os = builtin("os");

const {
  OUTAGE_STATUSES, InProgress, Invalid, LeaseholdError, NotAcquired, Unavailable, anyOf, notAcquired,
  problemOf, requestError,
} = errors;

/** @typedef {import("../transport.js").JsonObject} JsonObject */
/** @typedef {import("../transport.js").LockRequest} LockRequest */

/** The longest long poll. */
const MAX_POLL = 50_000;
/**
 * The longest poll for an idempotency key, where a gateway may only report a store outage after the
 * poll.
 */
const MAX_IDEMPOTENCY_POLL = 2_000;
const DEFAULT_TTL = 30_000;
/** How long to retry releasing an abandoned claim. */
const CLEANUP_RETRY_PERIOD = 30_000;

/** How many callers that hold other locks may bypass the local queue. */
const MAX_NESTED_WAITERS = 64;
/**
 * Waiters with only these fields queue inside this process. Others must reach the store
 * immediately, because with `newest` they have to supersede older waiters.
 */
const QUEUEABLE_FIELDS = ["note", "shared", "slots", "stored_slots", "units"];

/** Whether to retry after this error. @param {import("../transport.js").LeaseholdError} error */
const isRetryable = ({ status, answer }) => [409, 410, 429, ...OUTAGE_STATUSES].includes(status) &&
  !["disagrees", "deadlock", "superseded"].includes(problemOf(answer));

/**
 * Returns the default owner name. Under `leasehold run` it includes the outer holder, so that
 * `leasehold why` can see that the run waits for this process.
 */
function defaultOwner() {
  const [own, parent] = [`${os.hostname()}:${process.pid}`, process.env.LEASEHOLD_HOLDER];
  return parent && parent.length < 200 ? `${own} in ${parent}` : own;
}

/**
 * Rejects a `maxHold` that would signal the loss before the work starts.
 * @param {LockRequest} options
 */
function checkMaxHold({ maxHold = Infinity, ttl = DEFAULT_TTL }) {
  if (maxHold > ttl / 20) return;
  throw new Invalid("`maxHold` must be longer than the grace period, which is 5% of the TTL", 422);
}

class Claims {
  #context;
  /** @type {InstanceType<typeof Queues<Promise<unknown>>>} Waiters share a final attempt. */
  #queues = new Queues();
  #nestedWaiters = 0;
  #wasLate = false; // whether a grant has arrived after its deadline

  /** @param {import("./leases.cjs").Context} context */
  constructor(context) {
    this.#context = context;
  }

  /**
   * Queues waiters locally, so that only one per key is in the store's queue at a time.
   * @param {"locks" | "elections"} kind @param {string} key @param {JsonObject} fields
   * @param {LockRequest} options
   */
  async claim(kind, key, fields, options) {
    checkMaxHold(options);
    const { wait = Infinity, signal } = options;
    const until = now() + wait;
    const send = () => this.#send(kind, key, fields, until, options);
    if (wait <= 0 || Object.keys(fields).some((name) => !QUEUEABLE_FIELDS.includes(name))) return send();
    // Bypass the local queue, because deadlock detection only sees requests in the store's queue.
    if (options.within && this.#nestedWaiters < MAX_NESTED_WAITERS) {
      this.#nestedWaiters += 1;
      try {
        return await send();
      } finally {
        this.#nestedWaiters -= 1;
      }
    }
    const { shared, slots, stored_slots: stored, units } = fields;
    const place = this.#queues.join(JSON.stringify([key, shared, slots, stored, units]));
    const { queue } = place;
    try {
      await place.turn(until, signal);
      if (now() < until) return await send();
      // The wait timed out in the local queue. Try once, because the key may be free and the error
      // should name the holder. Callers that time out together share one rejection.
      while (queue.latest) {
        const error = await queue.latest;
        signal?.throwIfAborted();
        if (error instanceof NotAcquired) throw notAcquired(key, wait, error.answer);
        if (error instanceof Unavailable) throw error;
      }
      const trying = send();
      queue.latest = trying.then(() => null, (error) => error)
        .finally(() => (queue.latest = undefined));
      return await trying;
    } finally {
      place.leave();
    }
  }

  /**
   * @param {"locks" | "elections"} kind @param {string} key @param {JsonObject} fields
   * @param {number} until @param {LockRequest} options
   */
  async #send(kind, key, fields, until, options) {
    const { ttl = DEFAULT_TTL, wait = Infinity, owner = defaultOwner(), signal, maxHold } = options;
    const { gateways } = this.#context;
    const path = pathOf(kind, key, kind === "locks" ? "acquire" : "campaign");
    /** @type {JsonObject} */
    const body = { ...fields, ttl_ms: whole(ttl), owner, place: null };
    const late = (/** @type {JsonObject} */ answer) => this.#releaseClaim(kind, key, answer);
    const forget = releaseAtExit({ gateways, exitRequest: () => body.place && releaseRequest(kind, key, body) });
    const [deadlocks, tracker] = [new DeadlockDetection(key, options), new LostResponseTracker(key, body, options)];
    const rejection = (/** @type {JsonObject} */ answer) =>
      tracker.unavailableIfLost(notAcquired(key, wait, answer), answer);
    let backoff = new Backoff(2_000);
    try {
      for (;;) {
        signal?.throwIfAborted();
        // Get a queue token quickly, or the gateway would treat a retry as the newest request.
        const longest = Math.min(fields.newest && !body.place ? 1 : MAX_POLL, deadlocks.longest);
        const reply = await tracker.watch(() => this.#poll(path, body, signal, { until, late }, longest));
        const { answer } = reply;
        if (reply instanceof LeaseholdError) {
          const { status } = reply;
          if (status === 410 || (now() < until && tracker.isSelfSuperseded(reply))) {
            // A queue entry may remain after the slot count changed, or after it was superseded.
            if (body.place && (fields.stored_slots || fields.newest)) late({ ...body });
            if (body.place) [body.place, backoff] = [null, new Backoff(2_000)];
          } else if (!isRetryable(reply)) throw reply;
          if (now() >= until) throw status === 409 ? rejection(answer) : expiredAsUnavailable(reply);
          gateways.noteOutage(reply);
          deadlocks.addHolds(body);
        } else if (answer.token !== undefined) {
          const { place } = body;
          body.place = answer.token; // so that it is released if the fencing token is too large
          const lease = new GatewayLease(this.#context, kind, answer, reply.sent, ttl);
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
          if (!body.wait_ms && now() >= until) throw rejection(answer);
          deadlocks.addHolds(body);
          deadlocks.handleResponse(answer, body);
          continue;
        }
        await sleep(Math.min(backoff.next(), until - now()), signal);
      }
    } catch (error) {
      if (body.place) await gateways.cleanUp(this.#releaseClaim(kind, key, body).finally(forget), error);
      throw error;
    } finally {
      if (!body.place) forget();
    }
  }

  /** @param {string} key @param {import("../transport.js").JobRequest} options */
  async begin(key, options) {
    const { ttl = DEFAULT_TTL, wait = 0, owner = defaultOwner(), signal, noLaterThan, maxHold, migration } = options;
    /** @type {JsonObject} */
    const body = { ...plainFields("begin", options), ttl_ms: whole(ttl), owner, migration };
    if (body.cron && !body.zone) {
      // From these, the gateway decides whether the expression needs a zone.
      const zones = [process.env.CRON_TZ, new Intl.DateTimeFormat().resolvedOptions().timeZone];
      const reported = zones.filter((zone) => zone && !["UTC", "Etc/Unknown"].includes(zone));
      if (reported.length > 0) body.local_zones = reported;
    }
    checkMaxHold(options);
    const late = (/** @type {JsonObject} */ { turn }) => turn && this.#releaseClaim("jobs", key, turn);
    const [startedAt, path, backoff] = [now(), pathOf("jobs", key, "begin"), new Backoff(2_000)];
    const tracker = new LostResponseTracker(key, body, options);
    let until = startedAt + wait;
    for (; ; await sleep(Math.min(backoff.next(), until - now()), signal)) {
      // The time spent waiting for another run does not count as lateness.
      if (noLaterThan !== undefined) body.no_later_than_ms = whole(noLaterThan + now() - startedAt);
      // The gateway waits for a job that is due soon.
      const reply = await tracker.watch(() => this.#context
        .send(path, body, MAX_POLL + REQUEST_TIMEOUT, signal, { until, late })
        .catch((error) => requestError(error, signal)));
      const { answer } = reply;
      if (reply instanceof LeaseholdError) {
        // After 410, the hold was lost before the run began.
        if (![410, 429, ...OUTAGE_STATUSES].includes(reply.status) || now() >= until) throw expiredAsUnavailable(reply);
        this.#context.gateways.noteOutage(reply);
      } else if (answer.outcome === "turn") {
        const lease = new GatewayLease(this.#context, "jobs", answer.turn, reply.sent, ttl);
        if (await this.#isUsable(lease, until, signal)) return { lease: lease.limit(maxHold) };
      } else if (!tracker.allowExtraRetry(answer)) {
        // Others skip a job that a lost request holds, so wait for that lease to expire.
        until = tracker.extendDeadline(answer, startedAt + wait);
        const isHeld = answer.outcome === "running" || Boolean(answer.holder); // or frozen
        if (!isHeld || now() >= until) return { ...answer, lease: undefined };
      }
    }
  }

  /** @param {string} key @param {import("../transport.js").IdempotencyRequest} options */
  async beginIdempotent(key, options) {
    checkMaxHold(options);
    const { ttl = DEFAULT_TTL, wait = Infinity, owner = defaultOwner(), signal, maxHold, fingerprint } = options;
    /** @type {JsonObject} */
    const body = { ...plainFields("idempotent", options), fingerprint, ttl_ms: whole(ttl), owner };
    const late = (/** @type {JsonObject} */ { turn }) => turn && this.#releaseClaim("locks", key, turn);
    const [until, path, backoff] = [now() + wait, pathOf("idempotency", key, "begin"), new Backoff(2_000)];
    const tracker = new LostResponseTracker(key, body, options);
    for (let next, end = until; ; await sleep(Math.min(next, end) - now(), signal)) {
      next = now() + backoff.next(); // The long poll is part of the backoff.
      const reply = await tracker.watch(() => this.#poll(path, body, signal, { until, late }, MAX_IDEMPOTENCY_POLL));
      if (reply instanceof LeaseholdError) {
        const isBusy = reply instanceof InProgress;
        end = isBusy && !tracker.isLost ? tracker.extendDeadline(reply.answer, until) : until;
        if (!isRetryable(reply) || now() >= end) throw isBusy ? tracker.unavailableIfLost(reply, reply.answer)
          : expiredAsUnavailable(reply);
        this.#context.gateways.noteOutage(reply);
        continue;
      }
      if (reply.answer.turn === null) return { result: reply.answer.result };
      const lease = new GatewayLease(this.#context, "locks", reply.answer.turn, reply.sent, ttl);
      if (await this.#isUsable(lease, until, signal)) return { lease: lease.limit(maxHold) };
    }
  }

  /**
   * Acquires any member of a pool. After a failed request, it leaves all queues and starts over.
   * The gateway does not remove queue entries whose tokens this client has sent, even after a
   * grant, so the client releases them itself.
   * @param {string[]} keys @param {LockRequest} options
   */
  async claimAny(keys, options) {
    checkMaxHold(options);
    const { ttl = DEFAULT_TTL, wait = Infinity, owner = defaultOwner(), signal, maxHold } = options;
    const { gateways, releases } = this.#context;
    const lock = { ...plainFields("acquire_any", options), ttl_ms: whole(ttl), owner };
    const body = { keys, lock, places: /** @type {JsonObject[]} */ ([]) };
    const releaseClaim = (/** @type {JsonObject[]} */ claims) => Promise.all(claims.map((claim) =>
      releases.runQueued(() => this.#releaseClaim("locks", claim.key, claim)).catch(() => {})));
    /** @type {(() => void)[]} */
    let forgets = [];
    const keep = (/** @type {JsonObject[]} */ places) => {
      for (const forget of forgets) forget();
      body.places = places;
      forgets = places.map((it) => releaseAtExit({ gateways, exitRequest: () => releaseRequest("locks", it.key, it) }));
    };
    const leave = () => {
      const [places, own] = [body.places.splice(0), forgets.splice(0)];
      return releaseClaim(places).finally(() => own.forEach((forget) => forget()));
    };
    const late = (/** @type {JsonObject} */ answer) =>
      releaseClaim([...(answer.places ?? []), ...("token" in answer ? [answer] : [])]);
    const [until, backoff, tracker] = [now() + wait, new Backoff(2_000), new LostResponseTracker(anyOf(keys), lock, options)];
    try {
      for (;;) {
        const reply = await tracker.watch(() => this.#poll("acquire-any", body, signal, { until, late, again: leave }));
        const { answer } = reply;
        if (reply instanceof LeaseholdError) {
          if (!isRetryable(reply) || (reply.status !== 409 && now() >= until)) throw expiredAsUnavailable(reply);
          gateways.noteOutage(reply);
          void leave();
        } else if (answer.token === undefined) {
          keep(answer.places);
        } else {
          keep([...answer.places, answer]); // released if the fencing token is too large
          const lease = new GatewayLease(this.#context, "locks", answer, reply.sent, ttl);
          keep(answer.places);
          await leave();
          if (await this.#isUsable(lease, until, signal)) return lease.limit(maxHold);
        }
        // The response only names the first member's holder, so a lost request may hold another.
        if (now() >= until) throw tracker.unavailableIfLost(notAcquired(anyOf(keys), wait, { holder: answer.holder }), {});
        if (body.places.length === 0) await sleep(Math.min(backoff.next(), until - now()), signal);
      }
    } catch (error) {
      await gateways.cleanUp(leave(), error);
      throw error;
    }
  }

  /**
   * Sends one long poll, and returns its reply or its error.
   * @param {string} path @param {JsonObject} body @param {AbortSignal | undefined} signal
   * @param {import("../transport.js").SendOptions & { until: number }} sendOptions
   */
  #poll(path, body, signal, sendOptions, longest = MAX_POLL) {
    const left = Math.min(longest, Math.max(0, sendOptions.until - now()));
    (body.lock ?? body).wait_ms = Math.round(left);
    const timeout = left + this.#context.gateways.responseAllowance(sendOptions.until - now() - left);
    return this.#context.send(path, body, timeout, signal, sendOptions).catch((error) => requestError(error, signal));
  }

  /**
   * Releases a grant or queue position. Only the first attempt is awaited and keeps the process
   * alive.
   * @param {import("./leases.cjs").Kind} kind @param {string} key @param {JsonObject} grant
   */
  async #releaseClaim(kind, key, grant, until = now() + CLEANUP_RETRY_PERIOD, backoff = new Backoff(2_000)) {
    await this.#context.send(...releaseRequest(kind, key, grant), 2_000).catch(({ status }) => {
      if (FINAL_STATUSES.includes(status) || now() >= until) return; // the TTL will expire it
      setTimeout(() => this.#releaseClaim(kind, key, grant, until, backoff), backoff.next()).unref();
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
    await this.#context.gateways.cleanUp(lease.release());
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
function expiredAsUnavailable(/** @type {import("../transport.js").LeaseholdError} */ error) {
  return error.status === 410 ? new Unavailable(error.message, 410, error.answer) : error;
}

module.exports = { Claims, checkMaxHold };
