// Decorators for functions that run under a hold, and checks on their results.
"use strict";

const { builtin } = require("./host.cjs");
const { checkKey } = require("./input.cjs");
const { warnOnce } = require("./warnings.cjs");

const { types } = builtin("util");

/** @typedef {string | ((...values: any[]) => string)} KeyOf */

/** The work returned something lazy, which would only run after the release. */
class NotRun extends TypeError {}

const GENERATOR = "the work is or returns a generator, which would run after the lock is released. " +
  "Acquire the lock inside the generator, or return an array.";

/** @param {any} value */
const isStream = (value) => [value?.pipe, value?.[Symbol.asyncIterator]].some((it) => typeof it === "function");

/** @param {any} value */
const isThenable = (value) => typeof value?.then === "function";

/** @param {any} value @param {string[]} methods */
const has = (value, ...methods) => methods.every((name) => typeof value?.[name] === "function");

/**
 * Detects a lazy query from knex, Drizzle, Postgres.js, Mongoose, Prisma, Kysely or TypeORM.
 * @param {any} it
 */
const isQuery = (it) => (isThenable(it)
  ? ["toSQL", "execute", "exec"].some((name) => has(it, name)) || it[Symbol.toStringTag] === "PrismaPromise"
  : has(it, "execute", "compile") || has(it, "execute", "getQuery"));

/**
 * Whether a result is a lazy query, or contains one in plain containers.
 * @param {any} value @returns {boolean}
 */
function hasQuery(value, seen = new Set()) {
  if (typeof value !== "object" || value === null || seen.has(value)) return false;
  seen.add(value);
  try {
    if (isQuery(value)) return true;
    const isPlain = Object.getPrototypeOf(Object.getPrototypeOf(value) ?? Object.prototype) === null;
    const parts = Array.isArray(value) || types.isSet(value) || types.isMap(value) ? [...value.values()]
      : isPlain ? Object.values(Object.getOwnPropertyDescriptors(value)).map((it) => it.value) : [];
    return parts.some((part) => hasQuery(part, seen));
  } catch {
    return false; // A getter or a strict proxy must not fail finished work.
  }
}

/** Returns the work's result, or throws if it is lazy. @template T @param {T} result */
function requireFinished(result) {
  if (typeof result !== "object" || result === null) return result;
  const has = (/** @type {string} */ name) =>
    name in result && typeof Reflect.get(result, name) === "function";
  // A compiler may have turned the generator into a plain object.
  if (has("next") && has("throw")) throw new NotRun(GENERATOR);
  if (has("subscribe") && has("pipe") && has("forEach")) {
    throw new NotRun("the work returned an Observable, which would run after the lock is released. Await it with `lastValueFrom`.");
  }
  return result;
}

/**
 * Copies metadata that earlier decorators stored on the function, such as NestJS routes, schedules
 * and guards. They use either reflect-metadata or plain properties.
 * @param {Function} from @param {Function} to
 */
function copyMetadata(from, to) {
  const reflect = /** @type {any} */ (Reflect);
  for (const name of reflect.getOwnMetadataKeys?.(from) ?? []) {
    reflect.defineMetadata(name, reflect.getOwnMetadata(name, from), to);
  }
  Object.assign(to, from);
}

/**
 * Warns if a fixed key was meant as a template. Braces are also Redis hash tags, as in "{user1}:x",
 * so `{name}` and `/:name` must seem to refer to an argument.
 * @param {string} key @param {Function} work
 */
function warnOfTemplate(key, work) {
  for (const [placeholder, braced, routed] of key.matchAll(/\$\{[^{}]+\}|\{(\w+)(?:\.[\w.]+)?\}|(?<=\/):(\w+)/g)) {
    const name = braced ?? routed;
    const [head] = Function.prototype.toString.call(work).split(/\)|=>/, 1);
    const parameters = head.slice(head.indexOf("(") + 1).split(/\W+/);
    if (name === undefined || parameters.includes(name) || (work.length > 0 && /(^id|_id|Id)$/.test(name))) {
      return warnOnce(`${placeholder} in a key is not filled in, because the key is not a template, so all calls share one key. ` +
        "Pass a function of the call's arguments instead, such as: (id) => `payments/${id}`");
    }
  }
}

/**
 * Returns a function wrapper that also works as a method decorator in both TypeScript styles.
 * @param {KeyOf} key
 * @param {(key: string, work: () => unknown, call: (it: Function) => unknown) => Promise<unknown>}
 * around Its `call` invokes another function with the work's arguments.
 */
function decorator(key, around) {
  if (typeof key !== "function") checkKey(key);
  /** @param {Function} work */
  const wrap = (work) => {
    if (typeof work !== "function") throw new TypeError("only functions and methods can be decorated");
    if (types.isGeneratorFunction(work)) throw new TypeError(GENERATOR);
    if (typeof key === "string") warnOfTemplate(key, work);
    /** @this {unknown} @param {unknown[]} values */
    async function wrapped(...values) {
      const name = typeof key === "function" ? key.apply(this, values) : key;
      return around(name, () => work.apply(this, values), (it) => it.apply(this, values));
    }
    // Frameworks inspect the parameter count.
    const looks = { name: { value: work.name }, length: { value: work.length } };
    copyMetadata(work, wrapped);
    return Object.defineProperties(wrapped, looks);
  };
  /** @param {Function} work @param {unknown} [_] @param {PropertyDescriptor} [method] */
  return (work, _, method) =>
    (method?.value ? { ...method, value: wrap(method.value) } : wrap(work));
}

module.exports = { NotRun, decorator, requireFinished, has, hasQuery, isStream, isThenable };
