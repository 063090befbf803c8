// The two ways to a store, as the client sees them: `http.cjs` and `native.cjs`.

import type {
  CredentialsCallback, FreezeOptions, IdempotencyOptions, JobOptions, LockOptions, RateOptions,
} from "../leasehold-client.mjs";

export type { FreezeOptions, IdempotencyOptions, JobOptions, LockOptions, RateOptions };

/** The options of a client that the native engine gets. */
export interface StoreOptions {
  demand?: string;
  history?: boolean;
  linger?: number;
  responseTimeout?: number;
  credentials?: CredentialsCallback;
  credentialsCommand?: readonly string[];
  metricKeys?: readonly string[];
  configured?: boolean;
}

/** The options of a call, for its way. */
export interface Claiming extends LockOptions {
  /**
   * The holds that cannot end before the call does. This reads the stack trace. So call it only if
   * the key is not free, after an `await`, in a function that the caller awaits.
   */
  within?: () => Lease[];
}

/** The options of `begin`, for its way. */
export interface Beginning extends JobOptions {
  migration?: true;
}

/** The options of an idempotency key, for its way. */
export interface Once extends Omit<IdempotencyOptions, "payload"> {
  fingerprint?: string;
}

/** The options of a transaction, with or without an id. */
export interface Transacting extends IdempotencyOptions {
  connection?: unknown;
  keys?: string | readonly string[];
}

/** The JSON of a gateway, or of the native engine. */
export type Answer = Record<string, any>;

/** A result that is there at once has no promise, because `AsyncLocalStorage` makes promises slow. */
type Soon<T> = T | Promise<T>;

/** The end of a job's run. Without `ok`, the run is given back. */
export interface Outcome {
  ok?: boolean;
  code?: number | null;
  failure_reason?: string;
  reached_max_hold?: true;
}

/** A hold. Its way renews it until one of `release`, `end`, `finish` and `detach` is called. */
export interface Lease {
  readonly key: string;
  readonly fence: number;
  /** 0 after the loss, and after the end. */
  remaining(): number;
  /** Calls `tell` at the loss. There is one listener at most. `left` is at most `remaining()`. */
  watch(tell: () => void, left: number): void;
  /** Returns whether the hold was still ours. */
  release(): Soon<boolean>;
  end(outcome: Outcome): Promise<void>;
  /** Records the work for an idempotency key. It gets the options of its beginning again. */
  finish(result: string | undefined, options: Once): Promise<void>;
  proclaim(note: string): Promise<void>;
  detach(): string;
}

export interface Way {
  /** Clients with the same name have the same locks. It may contain a password. */
  readonly name: string;
  acquire(key: string, options: Claiming): Soon<Lease>;
  acquireAll(keys: string[], options: Claiming): Promise<Lease[]>;
  acquireAny(keys: string[], options: LockOptions): Promise<Lease>;
  /** Without a `lease`, the work is done. */
  idempotent(key: string, options: Once): Promise<{ lease?: Lease; result?: string | null }>;
  rebalance(key: string, fields: Answer, signal?: AbortSignal): Promise<Answer>;
  freeze(key: string, options: FreezeOptions): Promise<any[]>;
  unfreeze(key: string): Promise<boolean>;
  campaign(key: string, note: string, options: Claiming): Promise<Lease>;
  adopt(key: string, token: string): Promise<Lease>;
  /** Without a `lease`, the answer says why there is no turn. */
  begin(key: string, options: Beginning): Promise<Answer & { lease?: Lease }>;
  take(key: string, rate: string, options: RateOptions): Promise<Answer>;
  leader(key: string): Promise<any>;
  jobs(prefix: string): Promise<any[]>;
  inspect(key: string): Promise<Answer>;
  history(key: string, at?: number, since?: number): Promise<Answer>;
  breakLock(key: string, fence?: number, reason?: string): Promise<any[]>;
  /** Counts an id that only its database knows. */
  count?(key: string, event: string): void;
  /** Ends the open claims, and the waits for permits, with `closedDuringWait`. Later calls work. */
  endWaits(): Soon<unknown>;
  /** Ends what the holds of a client have left: holds that linger, or connections. */
  close(): Soon<void>;
  follow(kind: "locks" | "elections", key: string, signal?: AbortSignal): AsyncGenerator<any>;
}

/** `Client._ask`: sends a request to the gateways in turn. */
export type Ask = (
  path: string,
  body: Answer | null,
  patience: number,
  signal?: AbortSignal,
  manner?: Manner,
) => Promise<{ sent: number; answer: Answer }>;

export interface Manner {
  /** The end of the caller's wait. After it, the response timeout applies. */
  until?: number;
  /** Gets a successful answer that comes after the request was given up. */
  late?: (answer: Answer) => void;
  /** Is called before the request is sent again, and may change its body. */
  again?: () => void;
  /** Uses the connection that is kept for renewals. */
  isRenewal?: boolean;
  /** Begins so many gateways after the best one. */
  skip?: number;
}

// A module of CommonJS exports its classes as values only.
export type Calls = InstanceType<typeof import("./addon.cjs").Calls>;
export type Endings = InstanceType<typeof import("./http/endings.cjs").Endings>;
export type Exchange = InstanceType<typeof import("./http/connections.cjs").Exchange>;
export type Gateways = InstanceType<typeof import("./http/gateways.cjs").Gateways>;
export type Holding = InstanceType<typeof import("./held.cjs").Holding>;
export type LeaseholdError = InstanceType<typeof import("./errors.cjs").LeaseholdError>;
export type Partition = InstanceType<typeof import("./held.cjs").Partition>;
export type Renewals = InstanceType<typeof import("./http/renewals.cjs").Renewals>;

/** The modules of Node that the client uses. */
export interface Builtins {
  async_hooks: typeof import("node:async_hooks");
  crypto: typeof import("node:crypto");
  dns: typeof import("node:dns");
  events: typeof import("node:events");
  http: typeof import("node:http");
  https: typeof import("node:https");
  os: typeof import("node:os");
  path: typeof import("node:path");
  perf_hooks: typeof import("node:perf_hooks");
  timers: typeof import("node:timers");
  util: typeof import("node:util");
  worker_threads: typeof import("node:worker_threads");
  zlib: typeof import("node:zlib");
}
