// Records each wait as an OpenTelemetry span, once the application has set a tracer provider.
"use strict";

const { version } = require("../package.json");
const { Lost, NoResult, NotAcquired, Superseded } = require("./errors.cjs");

const SCOPE = { name: "leasehold", version };
/** `SpanStatusCode.ERROR` */
const ERROR = 2;

/** @type {any} */
let tracer;

/** @param {import("../leasehold-client.mjs").TracerProvider} provider */
function useTracer(provider) {
  if (typeof provider?.getTracer !== "function") {
    throw new TypeError("`useOpenTelemetry` expects `trace` from @opentelemetry/api, or a TracerProvider");
  }
  tracer = provider.getTracer(SCOPE.name, SCOPE.version);
}

/**
 * A `Lost` without a status means that the client was closed during the wait.
 * @param {unknown} error @param {AbortSignal} [signal]
 */
function outcomeOf(error, signal) {
  if ((signal?.aborted && error === signal.reason) || (error instanceof Lost && !error.status)) return "given_up";
  if (error instanceof NoResult) return "skipped";
  return error instanceof NotAcquired || error instanceof Superseded ? "refused" : "failed";
}

/**
 * Runs `acquire` in a span. The span is not made active, or the renewal timers would inherit it.
 * @param {string[]} keys @param {AbortSignal | undefined} signal @param {() => any} acquire
 */
async function inSpan(keys, signal, acquire) {
  const attributes = { "leasehold.key": keys[0], ...(keys.length > 1 && { "leasehold.key_count": keys.length }) };
  const span = tracer.startSpan("leasehold.wait", { attributes });
  /** @param {string} outcome @param {number} [fence] @param {unknown} [error] */
  function end(outcome, fence, error) {
    try {
      span.setAttribute("leasehold.outcome", outcome);
      if (fence !== undefined) span.setAttribute("leasehold.fence", String(fence));
      if (outcome === "failed") {
        // Several of the client's error classes share one `name`.
        span.setAttribute("error.type", error instanceof Error ? error.constructor.name : "_OTHER");
        // Omit the error message, which may quote a holder's note.
        span.setStatus({ code: ERROR });
      }
      span.end();
    } catch {
      // Ignore errors from a span processor, which would otherwise leak the hold.
    }
  }
  try {
    const answer = await acquire();
    const { fence } = answer[0] ?? answer.lease ?? ("release" in answer ? answer : {});
    if (fence === undefined) end(answer.outcome === "running" ? "refused" : "skipped");
    else end("granted", fence);
    return answer;
  } catch (error) {
    end(outcomeOf(error, signal), undefined, error);
    throw error;
  }
}

/**
 * Wraps `acquire` in a span if tracing is on. `acquire` returns a lease, several leases, or a
 * response that may have a `lease`.
 * @template T @param {string | string[]} keys @param {{ signal?: AbortSignal }} options
 * @param {() => T} acquire @returns {T | Promise<Awaited<T>>}
 */
const traced = (keys, options, acquire) => (tracer ? inSpan([keys].flat(), options.signal, acquire) : acquire());

module.exports = { SCOPE, traced, useTracer };
