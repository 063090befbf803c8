// A key's event stream, which fails over between gateways.
"use strict";

const { read } = require("./responses.cjs");
const { OUTAGE_STATUSES, LeaseholdError, errorOf } = require("../errors.cjs");
const { Backoff, setLoopAwareTimeout, sleep } = require("../time.cjs");
const { warn } = require("../warnings.cjs");

/** The idle timeout. A gateway sends data every 15 s. */
const IDLE_TIMEOUT = 30_000;
/** The timeout for response headers, which do not depend on the store. */
const HEADERS_TIMEOUT = 5_000;

/**
 * Yields each event's data as a string, until the stream ends.
 * @param {import("../transport.js").Exchange} exchange
 */
async function* lines(exchange) {
  let hasTimedOut = false;
  const onTimeout = () => {
    hasTimedOut = true;
    exchange.finish(false);
  };
  let cancelTimeout = setLoopAwareTimeout(HEADERS_TIMEOUT, onTimeout);
  try {
    const response = await exchange.response;
    if (response.statusCode !== 200) {
      const { status, answer } = await read(response, null);
      if ([...OUTAGE_STATUSES, 429].includes(status)) return;
      throw errorOf(status, answer);
    }
    const startTimeout = () => (cancelTimeout = setLoopAwareTimeout(IDLE_TIMEOUT, onTimeout));
    cancelTimeout();
    startTimeout();
    let text = "";
    for await (const part of response.setEncoding("utf8")) {
      cancelTimeout(); // stop the timeout while the caller processes events
      const all = (text + part).split("\n");
      text = all.pop() ?? "";
      for (const line of all) if (line.startsWith("data: ")) yield line.slice("data: ".length);
      startTimeout();
    }
  } catch (error) {
    throw hasTimedOut ? new Error("the event stream timed out") : error;
  } finally {
    cancelTimeout();
  }
}

/**
 * @param {import("../transport.js").Gateways} gateways
 * @param {string} path
 * @param {AbortSignal} [signal]
 */
async function* follow(gateways, path, signal) {
  const all = gateways.inTurn();
  let [last, backoff, failures] = ["", new Backoff(2_000), 0];
  for (let index = 0; ; index += 1) {
    signal?.throwIfAborted();
    const gateway = all[index % all.length];
    const exchange = gateway.stream(path);
    const stop = () => exchange.finish(false);
    signal?.addEventListener("abort", stop);
    let [works, lastError] = [false, "the event stream was empty"];
    try {
      for await (const event of lines(exchange)) {
        const isKnown = !works && event === last; // a new stream often repeats the last event
        works = true;
        if (isKnown) continue;
        [last, backoff] = [event, new Backoff(2_000)];
        yield JSON.parse(event);
      }
    } catch (error) {
      signal?.throwIfAborted();
      if (error instanceof LeaseholdError && failures + 1 >= all.length) {
        const isRestarting = error.status === 404 && last && !error.answer.type;
        if (!isRestarting) throw error;
      }
      lastError = /** @type {Error} */ (error).message; // try the next gateway
    } finally {
      signal?.removeEventListener("abort", stop);
      stop();
    }
    failures = works ? 0 : failures + 1;
    if (failures === all.length) warn(`no events from ${gateway.address.authority}: ${lastError}`);
    await sleep(backoff.next(), signal);
  }
}

module.exports = { follow };
