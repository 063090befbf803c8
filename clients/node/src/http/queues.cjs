// In-process queues, so that only the first caller waiting for a lock or rate limit polls a
// gateway.
"use strict";

const { now, sleep } = require("../time.cjs");

let tickets = 0;

/** Returns a sequence number that records arrival order. */
const ticket = () => (tickets += 1);

/** @template Latest The latest outcome, shared by a queue's callers. */
class Queues {
  /** @type {Map<string, { places: Place<Latest>[], latest?: Latest }>} */
  #all = new Map();

  /** @param {string} name */
  has(name) {
    return this.#all.has(name);
  }

  /** @param {string} name @param {number} number A ticket. @param {number} size */
  join(name, number = ticket(), size = 1) {
    const queue = this.#all.get(name) ?? { places: [] };
    this.#all.set(name, queue);
    const place = new Place(queue, number, size, () => this.#all.delete(name));
    const ahead = queue.places.findLastIndex((other) => other.number < number);
    queue.places.splice(ahead + 1, 0, place);
    return place;
  }
}

/** @template Latest */
class Place {
  #isAdmitted = false;
  #wake = () => {};
  #close;

  /**
   * @param {{ places: Place<Latest>[], latest?: Latest }} queue
   * @param {number} number @param {number} size @param {() => void} close
   */
  constructor(queue, number, size, close) {
    this.queue = queue;
    this.number = number;
    this.size = size;
    this.#close = close;
  }

  /**
   * Waits until this caller may send a request. Returns false if `until` passes first.
   * @param {number} until @param {AbortSignal} [signal]
   */
  async turn(until, signal) {
    while (this.queue.places[0] !== this && !this.#isAdmitted) {
      if (now() >= until) return false;
      await sleep(until - now(), signal, (wake) => (this.#wake = wake));
    }
    this.#isAdmitted = false;
    return true;
  }

  /** Leaves the queue, and admits as many following callers as fit into `room`. */
  leave(room = 0) {
    const { places } = this.queue;
    places.splice(places.indexOf(this), 1);
    if (places.length === 0) return this.#close();
    places[0].#wake();
    for (const place of places) {
      room -= place.size;
      if (room < 0) break;
      place.#isAdmitted = true;
      place.#wake();
    }
  }
}

module.exports = { Queues, ticket };
