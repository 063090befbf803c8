// A key's event stream, which fails over between gateways.
"use strict";

const { read } = require("./answers.cjs");
const { AWAY, LeaseholdError, errorOf } = require("../errors.cjs");
const { Pause, afterTurns, sleep } = require("../time.cjs");
const { warn } = require("../warnings.cjs");

/** The idle timeout. A gateway sends data every 15 s. */
const SILENT = 30_000;
/** The timeout for response headers, which do not depend on the store. */
const HEAD = 5_000;

/**
 * Yields each event's data as a string, until the stream ends.
 * @param {import("../way.js").Exchange} exchange
 */
async function* lines(exchange) {
  let isSilent = false;
  const silent = () => {
    isSilent = true;
    exchange.finish(false);
  };
  let heard = afterTurns(HEAD, silent);
  try {
    const response = await exchange.response;
    if (response.statusCode !== 200) {
      const { status, answer } = await read(response, null);
      if ([...AWAY, 429].includes(status)) return;
      throw errorOf(status, answer);
    }
    const listen = () => (heard = afterTurns(SILENT, silent));
    heard();
    listen();
    let text = "";
    for await (const part of response.setEncoding("utf8")) {
      heard(); // stop the timeout while the caller processes events
      const all = (text + part).split("\n");
      text = all.pop() ?? "";
      for (const line of all) if (line.startsWith("data: ")) yield line.slice("data: ".length);
      listen();
    }
  } catch (error) {
    throw isSilent ? new Error("the event stream timed out") : error;
  } finally {
    heard();
  }
}

/**
 * @param {import("../way.js").Gateways} gateways
 * @param {string} path
 * @param {AbortSignal} [signal]
 */
async function* follow(gateways, path, signal) {
  const all = gateways.inTurn();
  let [last, pause, failures] = ["", new Pause(2_000), 0];
  for (let index = 0; ; index += 1) {
    signal?.throwIfAborted();
    const gateway = all[index % all.length];
    const exchange = gateway.stream(path);
    const stop = () => exchange.finish(false);
    signal?.addEventListener("abort", stop);
    let [works, trouble] = [false, "the event stream was empty"];
    try {
      for await (const event of lines(exchange)) {
        const isKnown = !works && event === last; // a new stream often repeats the last event
        works = true;
        if (isKnown) continue;
        [last, pause] = [event, new Pause(2_000)];
        yield JSON.parse(event);
      }
    } catch (error) {
      signal?.throwIfAborted();
      if (error instanceof LeaseholdError && failures + 1 >= all.length) {
        const isRestarting = error.status === 404 && last && !error.answer.type;
        if (!isRestarting) throw error;
      }
      trouble = /** @type {Error} */ (error).message; // try the next gateway
    } finally {
      signal?.removeEventListener("abort", stop);
      stop();
    }
    failures = works ? 0 : failures + 1;
    if (failures === all.length) warn(`no events from ${gateway.url.host}: ${trouble}`);
    await sleep(pause.next(), signal);
  }
}

module.exports = { follow };
