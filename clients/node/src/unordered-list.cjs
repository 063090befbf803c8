// An unordered collection for items that are added and removed with every lock.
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
 * Used instead of `Set`. V8 links each outgrown `Map` or `Set` table to its successor, so one old
 * table keeps all later items alive until a full garbage collection.
 * @template T
 */
class UnorderedList {
  /** @type {Entry<T>[]} */
  #entries = [];

  get size() {
    return this.#entries.length;
  }

  /** Returns the entry to pass to `delete`. @param {T} item */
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

  /** Returns a copy, so the list may change during iteration. */
  items() {
    return this.#entries.map(({ item }) => item);
  }
}

module.exports = { UnorderedList };
