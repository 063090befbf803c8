// Carries out a file of ../../cases, whose README.md says what the steps mean.

import assert from "node:assert/strict";
import { AsyncResource } from "node:async_hooks";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { setImmediate as turn, setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { inspect } from "node:util";
import v8 from "node:v8";
import vm from "node:vm";

import { Client, Held, now } from "../leasehold-client.mjs";
import { Relay } from "./relay.mjs";
import * as site from "./site.mjs";

const { CASES, LEASEHOLD, STORE } = process.env;
const STEP = /^\S+ (?:(\w+) = )?(?:(\d+) )?(later )?(\w+)\.(\w+)\((.*?)\)(?: -> (.+))?$/;

function within(limit, result) {
  const late = sleep(limit, null, { ref: false }).then(() => assert.fail("it goes on"));
  return Promise.race([result, late]);
}

const warnings = [];
process.on("warning", ({ message }) => warnings.push(message));

/** A block that waits for its order. */
async function block(client, key) {
  const [stop, known] = [new AbortController(), warnings.length];
  const { signal } = stop;
  let [order, begun, ended] = [null, null, 0];
  const beginning = new Promise((resolve) => (begun = resolve));
  const result = client.withLock(key, async () => {
    const work = await new Promise((resolve) => {
      order = resolve;
      begun(AsyncResource.bind((call) => call()));
    });
    return work();
  });
  result.catch(() => {}).then(() => (ended = 1));
  const inBlock = await beginning;
  const lock = (inner, options) => client.withLock(inner, () => true, options);
  return {
    results: [result],
    ended: () => ended,
    lock: (inner, options) => order(() => lock(inner, { ...options, signal })),
    lock_all: (...all) =>
      order(() => client.withLocks(all.slice(0, -1), () => true, { ...all.at(-1), signal })),
    spawn: (inner, options) => ({ results: [inBlock(() => lock(inner, options))] }),
    cancel() {
      stop.abort();
      order(() => true);
    },
    warning: (text) => until(() => warnings.slice(known).some((message) => message.includes(text))),
  };
}

/** A worker whose work ignores its stop until `finish`. */
function partitions(client, group, count, options) {
  const [stop, known, running] = [new AbortController(), warnings.length, new Set()];
  let [finish, begun] = [null, 0];
  const mayEnd = new Promise((resolve) => (finish = resolve));
  const result = client.withPartitions(group, count, async (partition) => {
    begun += 1;
    running.add(partition);
    if (!partition.revoked.aborted) await once(partition.revoked, "abort");
    await mayEnd;
    running.delete(partition);
  }, { ...options, signal: stop.signal });
  const revoked = () => [...running].filter((partition) => partition.revoked.aborted).length;
  return {
    finish,
    begun: () => begun,
    works: (going, stopping) => until(() => running.size === going + stopping && revoked() === stopping),
    warning: (text) => until(() => warnings.slice(known).some((message) => message.includes(text))),
    leave() {
      finish();
      stop.abort();
      return result;
    },
  };
}

async function until(isSo) {
  for (const end = now() + 60_000; !(await isSo()); await sleep(50)) assert.ok(now() < end, "it goes on");
}

/** Runs the program. The relays need the event loop meanwhile. */
const operate = (...words) => new Promise((resolve) => {
  execFile(LEASEHOLD, [...words, "--store", STORE], (error, stdout) => resolve({ status: error ? error.code : 0, stdout }));
});
const why = (key) => operate("why", key, "--json");

const VERBS = {
  block,
  partitions,
  loss: site.loss,
  async next(events, limit = 60_000) {
    const { value } = await within(limit, events.next());
    return value.event === "trouble" ? VERBS.next(events, limit) : value;
  },
  async renewal(held) {
    let [before, left] = [Infinity, held.remaining()];
    while (left > 0 && left <= before) {
      await sleep(10);
      [before, left] = [left, held.remaining()];
    }
  },
  async end({ results }, limit = 60_000) {
    await within(limit, Promise.allSettled(results));
    return (await Promise.all(results))[0];
  },
  forever: (client, kind, key, options) => new Promise((begun, failed) => {
    const block = async () => {
      begun();
      await new Promise(() => {});
    };
    const going = kind === "lead"
      ? client.lead(key, "", block, options)
      : client.withLock(key, block, options);
    going.catch(failed);
  }),
  nest: (client, outer, inner) =>
    within(20_000, client.withLock(outer, () => client.withLock(inner, () => true))),
  async decorated(client, kind, key, options) {
    let wasHeld = false;
    await client[kind](key, options)(async (holders) => {
      wasHeld = (await site.second.inspect(key)).holders.length === holders;
    })(1);
    return wasHeld;
  },
  break: (client, key, options) => client.breakLock(key, options),
  async idempotent(client, key, text, options) {
    const failure = new Error("the work fails");
    const work = () => (text === "fail" ? Promise.reject(failure) : text);
    return client.withIdempotencyKey(key, work, options)
      .catch((error) => (error === failure ? "failed" : Promise.reject(error)));
  },
  acquire_any: (client, ...all) => client.acquireAny(all.slice(0, -1), all.at(-1)),
  key: (held) => held.key,
  retry_after: async (client, key, rate) => (await client.decide(key, rate)).retryAfter,
  async child(_, ...words) {
    const scenes = fileURLToPath(new URL("scenes.mjs", import.meta.url));
    const command = [scenes, JSON.stringify(site.addresses), ...words];
    const child = spawn(process.execPath, command, { stdio: ["ignore", "ignore", "inherit"] });
    const [code] = await within(60_000, once(child, "exit"));
    // Windows has no signals, and libuv kills with the exit code 1.
    return process.platform === "win32" && code === 1 && words[0].startsWith("die") ? null : code;
  },
};

const program = {
  sleep: (ms) => sleep(ms),
  async busy(pieces, ms) {
    for (let piece = 0; piece < pieces; piece += 1) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
      await turn();
    }
  },
  why: async (key) => (await why(key)).status,
  pause: async (key) => (await operate("pause", key, "--reason", "it moves")).status,
  slots: async (key, count) => (await operate("slots", key, count)).status,
  resume: async (key) => (await operate("resume", key)).status,
  async deadlock(key) {
    await until(async () => (await why(key)).status === 1);
    return JSON.parse((await why(key)).stdout).deadlock;
  },
  collect() {
    v8.setFlagsFromString("--expose-gc");
    vm.runInNewContext("gc")();
  },
  alarm(ms) {
    program.limit = AbortSignal.timeout(ms);
  },
  client: (address, { tls, ...options }) =>
    new Client(address, tls ? { ...options, tls: { ca: "any" } } : options),
  copy: (client) => new Client(...structuredClone(client.settings())),
};

/** An option of the gateway, as the client names it. */
function option([name, value]) {
  const words = name.replace(/_ms$/, "").replace(/_(.)/g, (_, letter) => letter.toUpperCase());
  return [words, /^(at_least|every|for|keep|max_hold|ttl)_ms$/.test(name) && value > 0 ? `${value}ms` : value ?? Infinity];
}

function isLike(value, expected) {
  if (expected === null || typeof expected !== "object") return value === expected;
  if (Array.isArray(expected) && value.length !== expected.length) return false;
  return Object.entries(expected).every(([name, part]) => isLike(value[name], part));
}

function fits(result, expected) {
  const [, bound, number] = /^at (most|least) (\d+)$/.exec(expected) ?? [];
  if (bound) return bound === "most" ? result <= Number(number) : result >= Number(number);
  return !expected || (!/^[A-Z]/.test(expected) && isLike(result, JSON.parse(expected)));
}

function isExpected(error, expected) {
  const [kind, text = ""] = expected.split(": ");
  const isGeneral = ["LeaseholdError", "Denied", "Disagrees", "Invalid", "Unavailable", "Unsupported"].includes(error.name);
  const name = isGeneral ? "Error" : error.name.replace("TypeError", "Mistake");
  return name === kind && (/^no (answer|response)$/.test(text) ? site.isNative || error.message.includes("no response") : error.message.includes(text));
}

/** Begins calls that go on. `stop` ends them with their case. */
function begin(times, call, stop) {
  const abort = new AbortController();
  const cancel = () => abort.abort(Object.assign(new Error(), { name: "Cancelled" }));
  const results = Array.from({ length: times }, () => call(abort.signal));
  let ended = 0;
  for (const result of results) result.catch(() => {}).then(() => (ended += 1));
  stop(cancel);
  return { results, cancel, ended: () => ended };
}

function call(things, [times = 1, later, name, verb, list], stop) {
  const [thing, values] = [things[name], JSON.parse(`[${list}]`)];
  const given = typeof values.at(-1) === "object" ? Object.entries(values.pop()) : null;
  let options = given ? Object.fromEntries(given.map(option)) : undefined;
  if (program.limit) [options, program.limit] = [{ ...options, signal: program.limit }, null];
  const all = values.map((value) => (/^\$/.test(value) ? things[value.slice(1)] : value));
  const run = (own) => (verb in VERBS ? VERBS[verb](thing, ...all, own) : thing[verb](...all, own));
  return later ? begin(Number(times), (signal) => run({ ...options, signal }), stop) : run(options);
}

async function play(steps, context) {
  const { first, second, both, detour, astray, gateways: [gateway1, gateway2] } = site;
  const things = { first, second, both, detour, astray, gateway1, gateway2, program };
  const stop = (step) => context.after(step);
  if (steps.some((step) => step.includes(" meter"))) {
    things.meter = await new Relay().start(site.isNative ? STORE : gateway1.address, "::1");
    things.metered = new Client(things.meter.address);
    stop(() => things.meter.kill());
  }
  const fences = {};
  for (const step of steps) {
    const [, name, ...parts] = STEP.exec(step);
    const expected = parts.pop() ?? "";
    let result;
    try {
      result = await call(things, parts, stop);
    } catch (error) {
      assert.ok(isExpected(error, expected), `${step}\n${error.stack}`);
      continue;
    }
    assert.ok(fits(result, expected), `${step}\n${inspect(result)}`);
    if (result instanceof Held) {
      const least = (fences[result.key] ?? 0) + (step.includes(".adopt(") ? 0 : 1);
      assert.ok(result.fence >= least, `${step}\n${inspect(result)}`);
      fences[result.key] = result.fence;
    }
    if (name) things[name] = result;
  }
}

let [steps, running] = [[], 0];
for (const [index, line] of fs.readFileSync(CASES, "utf8").split("\n").entries()) {
  if (line.startsWith(" ")) {
    steps.push(`${path.basename(CASES)}:${index + 1}: ${line.trim()}`);
  } else if (line !== "" && !line.startsWith("#")) {
    const own = (steps = []);
    if (site.isNative && line.endsWith("(gateway)")) continue;
    running += 1;
    test(line, (context) => play(own, context).finally(() => {
      // The blocks of `forever` keep the program alive. The runner needs a moment for its report.
      if (--running === 0) setTimeout(() => process.exit(), 2_000).unref();
    }).catch((error) => {
      process.exitCode = 1;
      throw error;
    }));
  }
}
