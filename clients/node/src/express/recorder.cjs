// Copies a response as it is sent, so that the idempotency middleware can store it for replay. The
// end of the response is delayed until the result is recorded.
"use strict";

const { clearTimeout, setTimeout } = require("../time.cjs");
const rules = require("./rules.cjs");

/** @typedef {import("node:http").ServerResponse} Response */

/**
 * Merges a response's headers with those passed to `writeHead`.
 * @param {Response} res @param {any} given
 */
function headersOf(res, given) {
  /** @param {any[][]} pairs @returns {string[][]} */
  const lines = (pairs) => pairs.flatMap(([name, it]) => [it].flat().map((one) => [name.toLowerCase(), String(one)]));
  const list = Array.isArray(given) ? given : Object.entries(given ?? {});
  const own = lines(Array.isArray(list[0]) ? list : list.flatMap((it, at) => (at % 2 ? [] : [[it, list[at + 1]]])));
  return [...lines(Object.entries(res.getHeaders())).filter(([name]) => !own.some(([it]) => it === name)), ...own];
}

class Recorder {
  status = 0;
  headers = /** @type {string[][]} */ ([]);
  #chunks = /** @type {Buffer[]} */ ([]);
  /** Bytes left to copy. The one extra byte reveals that the body is too large. */
  #room = rules.MAX_STORED_BODY + 1;
  #missing = Infinity;
  /** @type {(() => unknown)[] | undefined} Undefined once flushed. */
  #delayed = [];
  #res;

  /** @param {Response} res @param {(isComplete: boolean) => void} onEnd */
  constructor(res, onEnd) {
    this.#res = res;
    const { destroy, writeHead } = res;
    res.destroy = (error) => {
      onEnd(false);
      return destroy.call(res, error);
    };
    res.writeHead = (/** @type {any[]} */ ...values) => {
      // Copy the headers first, because an outer compression middleware changes them in
      // `writeHead`, whereas we copy the uncompressed body.
      const headers = headersOf(res, values.find((it) => typeof it === "object"));
      Reflect.apply(writeHead, res, values);
      [this.status, this.headers] = [Number(res.statusCode), headers];
      const length = headers.find(([name]) => name === "content-length")?.[1] ?? Infinity;
      this.#missing = rules.BODILESS_STATUSES.includes(this.status) ? 0 : Number(length);
      return res;
    };
    for (const name of /** @type {const} */ (["flushHeaders", "write", "end"])) this.#intercept(name, onEnd);

    // Express does not report when a handler returns, so it may still run after a disconnect.
    const { socket } = res.req;
    let isPiped = false;
    res.once("pipe", () => (isPiped = true)).once("close", () => {
      const isBroken = res.headersSent && (isPiped || !(socket.readableEnded || socket.errored));
      this.#unlessFlushed(isBroken ? 0 : rules.GRACE_SECONDS, () => onEnd(false));
    });
    // After a disconnect, `sendFile` closes its file but never ends the response.
    res.on("pipe", (source) => source.once("close", () => res.destroyed && !source.readableEnded && onEnd(false)));
  }

  get body() {
    return Buffer.concat(this.#chunks);
  }

  /** @param {number} seconds @param {() => void} action */
  #unlessFlushed(seconds, action) {
    if (!this.#delayed) return;
    const timer = setTimeout(action, seconds * 1000);
    this.#delayed.unshift(() => clearTimeout(timer));
  }

  /** @param {"flushHeaders" | "write" | "end"} name @param {(isComplete: boolean) => void} onEnd */
  #intercept(name, onEnd) {
    const [res, original] = [this.#res, this.#res[name]];
    res[name] = (/** @type {any[]} */ ...values) => {
      const pass = () => Reflect.apply(original, res, values);
      if (!this.#delayed) return pass();
      const [data, encoding] = values.filter((it) => typeof it !== "function");
      const chunk = data instanceof Uint8Array ? data : Buffer.from(data || "", encoding);
      if (!res.headersSent) res.writeHead(res.statusCode);
      if (this.#missing > 0 && this.#room > 0) {
        const copy = Buffer.from(chunk.subarray(0, this.#room)); // The handler may reuse its buffer.
        this.#chunks.push(copy);
        this.#room -= copy.length;
      }
      this.#missing = name === "end" ? 0 : this.#missing - chunk.length;
      // No `drain` follows a disconnect, so a writer that waited for it would hang.
      if (this.#missing > 0) return pass() || (res.destroyed && this.#room > 0);
      this.#delayed.push(pass);
      this.#unlessFlushed(rules.RECORD_SECONDS, () => this.flush());
      onEnd(true);
      return name !== "end" || Object.defineProperty(res, "writableEnded", { value: true, configurable: true });
    };
  }

  /** Sends the delayed end of the response. */
  flush() {
    const calls = this.#delayed ?? [];
    this.#delayed = undefined;
    Reflect.deleteProperty(this.#res, "writableEnded");
    try {
      for (const call of calls) call();
    } catch (error) {
      this.#res.destroy(/** @type {Error} */ (error)); // The handler can no longer catch it.
    }
  }
}

module.exports = { Recorder };
