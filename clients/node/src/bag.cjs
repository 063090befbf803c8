// An unordered collection for things that come and go with every lock.
"use strict";

/**
 * This is a class, because V8 may allocate object literals in the old generation, where a dead entry
 * would keep its item alive until a full garbage collection.
 * @template T
 */
class Entry {
  /** @param {T} item @param {number} index */
  constructor(item, index) {
    this.item = item;
    this.index = index;
  }
}

/**
 * This is no `Set`. V8 links each outgrown table of a `Map` or `Set` to the next one, so one old
 * table keeps all later items alive until a full garbage collection.
 * @template T
 */
class Bag {
  /** @type {Entry<T>[]} */
  #entries = [];

  get size() {
    return this.#entries.length;
  }

  /** Returns the entry that `delete` takes. @param {T} item */
  add(item) {
    const entry = new Entry(item, this.#entries.length);
    this.#entries.push(entry);
    return entry;
  }

  /** Does nothing if the entry is already gone. @param {Entry<T> | undefined} entry */
  delete(entry) {
    if (entry === undefined || this.#entries[entry.index] !== entry) return;
    const last = /** @type {Entry<T>} */ (this.#entries.pop());
    if (last === entry) return;
    last.index = entry.index;
    this.#entries[last.index] = last;
  }

  /** A copy, so the bag may change while the caller goes through it. */
  items() {
    return this.#entries.map(({ item }) => item);
  }
}

module.exports = { Bag };
