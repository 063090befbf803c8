// Asks the gateways until a lock, an office, the run of a job or an idempotency key is granted.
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

/** The longest wait of one request at the gateway. */
const POLL = 50_000;
/** The same for an id. A gateway may tell of an outage of its store only at the end of this wait. */
const ID_POLL = 2_000;
const TTL = 30_000;
/** How long the release of a claim whose caller has gone is repeated. */
const TIDYING = 30_000;

/** So many waiters inside of other holds ask a gateway themselves. Further ones queue. */
const MOST_INNER = 64;
/** Waiters with only these fields queue in the client. The store must see one with `newest`. */
const QUEUED = ["note", "shared", "slots", "stored_slots", "units"];

/** Whether a claim goes on after this error. @param {import("../way.js").LeaseholdError} error */
const passes = ({ status, answer }) => [409, 410, 429, ...AWAY].includes(status) &&
  !["disagrees", "deadlock", "superseded"].includes(problemOf(answer));

/** Inside the command of a `leasehold run`, the name tells `why` that the run waits for us. */
function myself() {
  const [own, outer] = [`${os.hostname()}:${process.pid}`, process.env.LEASEHOLD_HOLDER];
  return outer && outer.length < 200 ? `${own} in ${outer}` : own;
}

/** The signal of the loss would come before the work began. @param {Claiming} options */
function checkMaxHold({ maxHold = Infinity, ttl = TTL }) {
  if (maxHold > ttl / 20) return;
  throw new Invalid("`maxHold` must be longer than the grace period, which is 5% of the TTL", 422);
}

class Claims {
  #link;
  /** @type {InstanceType<typeof Queues<Promise<unknown>>>} They share the last try of a wait. */
  #queues = new Queues();
  #inner = 0;
  #wasLate = false; // a grant came after its deadline

  /** @param {import("./leases.cjs").Link} link */
  constructor(link) {
    this.#link = link;
  }

  /**
   * One waiter of a key stands in the line of the store. When it holds, the next one follows it.
   * @param {"locks" | "elections"} kind @param {string} key @param {Answer} fields
   * @param {Claiming} options
   */
  async claim(kind, key, fields, options) {
    checkMaxHold(options);
    const { wait = Infinity, signal } = options;
    const until = now() + wait;
    const ask = () => this.#ask(kind, key, fields, until, options);
    if (wait <= 0 || Object.keys(fields).some((name) => !QUEUED.includes(name))) return ask();
    // Only a claim in the line of the store can name the holds around it.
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
      // The time has ended in the queue. The key may be free all the same, and an error names the
      // holder. A crowd whose time ends together needs only one refusal.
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
        // Only a place tells a gateway that a retry is not the newest request.
        const longest = Math.min(fields.newest && !body.place ? 1 : POLL, nesting.longest);
        const reply = await doubt.watch(() => this.#poll(path, body, signal, { until, late }, longest));
        const { answer } = reply;
        if (reply instanceof LeaseholdError) {
          const { status } = reply;
          if (nesting.isUnknown(reply, body)) continue;
          if (status === 410 || (now() < until && doubt.isOwnNewer(reply))) {
            // A place may remain after a change of the number of slots, or after it was superseded.
            if (body.place && (fields.stored_slots || fields.newest)) late({ ...body });
            if (body.place) [body.place, pause] = [null, new Pause(2_000)];
          } else if (!passes(reply)) throw reply;
          if (now() >= until) throw status === 409 ? refusal(answer) : lapsed(reply);
          gateways.outlasts(reply);
          nesting.nameHolds(body);
        } else if (answer.token !== undefined) {
          const { place } = body;
          body.place = answer.token; // released if the fence is too great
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
        // The others skip a job that a lost request holds, so this caller outlasts its lease.
        until = doubt.outlast(answer, asked + wait);
        const isHeld = answer.outcome === "running" || Boolean(answer.holder); // also by a freeze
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
      next = now() + pause.next(); // The wait at the gateway counts as a pause.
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
   * A request that has failed gives up its places, and the next one has none. Only this client ends
   * the places that it has sent, also those that are left after a grant.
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
          keep([...answer.places, answer]); // the grant is released if its fence is too great
          const lease = new GatewayLease(this.#link, "locks", answer, reply.sent, ttl);
          keep(answer.places);
          await leave();
          if (await this.#isUsable(lease, until, signal)) return lease.limit(maxHold);
        }
        // The response only names the holder of the first member, which rules out no lost request.
        if (now() >= until) throw doubt.orElse(notAcquired(anyOf(keys), wait, { holder: answer.holder }), {});
        if (body.places.length === 0) await sleep(Math.min(pause.next(), until - now()), signal);
      }
    } catch (error) {
      await gateways.tidyUp(leave(), error);
      throw error;
    }
  }

  /**
   * Sends one request of a wait. Returns its reply or its error.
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
   * Ends a grant or a place. Only the first attempt is awaited, and keeps the program alive.
   * @param {import("./leases.cjs").Kind} kind @param {string} key @param {Answer} grant
   */
  async #giveBack(kind, key, grant, until = now() + TIDYING, pause = new Pause(2_000)) {
    await this.#link.ask(...ending(kind, key, grant), 2_000).catch(({ status }) => {
      if (SETTLED.includes(status) || now() >= until) return; // its TTL ends it
      setTimeout(() => this.#giveBack(kind, key, grant, until, pause), pause.next()).unref();
    });
  }

  /**
   * Releases a grant that came after its deadline, or after an abort. Throws unless the request
   * should be repeated.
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
    // The next grants probably come late, too.
    if (!this.#wasLate) warn(`a lock was granted too late to be used: ${error.message}`);
    this.#wasLate = true;
    return false;
  }
}

/** A claim that lapsed is no `Lost` for a caller that never held. */
function lapsed(/** @type {import("../way.js").LeaseholdError} */ error) {
  return error.status === 410 ? new Unavailable(error.message, 410, error.answer) : error;
}

module.exports = { Claims, checkMaxHold };
