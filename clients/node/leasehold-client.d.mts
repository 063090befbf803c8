// The types of leasehold-client.mjs. All times are milliseconds.

/** A request failed. The message says what to do. */
export class LeaseholdError extends Error {
  /** The status of the answer; null if there was none. */
  readonly status: number | null;
  /** The problem, as the gateway describes it. */
  readonly answer: { type?: string; title?: string; detail?: string; [field: string]: unknown };
}

/** The lock was not free, or was not granted in time. Nothing is held. */
export class NotAcquired extends LeaseholdError {}

/** The lock was asked for inside a block that holds the same key. It would wait for ever. */
export class Nested extends NotAcquired {}

/**
 * The wait was part of a deadlock, and had `failOnDeadlock`. Leave the blocks around it, so that
 * the others can go on, and begin again.
 */
export class Deadlock extends NotAcquired {}

/** The lock was lost: somebody else may hold it now, or soon. */
export class Lost extends LeaseholdError {}

/** A later holder has written already, so the write was refused. */
export class Stale extends Lost {}

// The `name` of the next five errors is "LeaseholdError". Use `instanceof`.

/** A key, an option or a URL is wrong. */
export class Invalid extends LeaseholdError {}

/** The store or its gateways did not answer in time. A later call may succeed. */
export class Unavailable extends LeaseholdError {}

/** The token or the login was refused, or the data of the store are damaged. */
export class Denied extends LeaseholdError {}

/** This store cannot do it, or lacks a property that was demanded. */
export class Unsupported extends LeaseholdError {}

/** Others use the key with another number of slots. */
export class Disagrees extends LeaseholdError {}

/** The job failed, and is not repeated in this period or for this version. */
export class JobFailed extends LeaseholdError {}

/**
 * The job is not done, and may not begin. `answer.reason` says whether it was "missed", or its
 * version is "paused" or "too_soon".
 */
export class JobMissed extends LeaseholdError {}

/** A clock that nobody sets and that also counts the time that the machine sleeps. */
export function now(): number;

/**
 * The hold of the innermost block or decorated function around this code. Outside of all blocks it
 * is undefined, so `current().fence` throws there and gives no write an undefined fence.
 */
export function current(): Held | HeldAll;

/**
 * Replaces a file as a whole. Throws Stale if the file has seen a greater fence. Needs the native
 * engine.
 */
export function writeFenced(path: string, fence: number, data: string | Uint8Array): Promise<void>;

/**
 * The SQL that lets a database refuse stale writers, as from `leasehold fence sql`. With `table` it
 * has a trigger: `key` names a row, and `column` has the fence. Needs the native engine.
 * The text for "mysql" has the command `DELIMITER`, so give it to the program `mysql`.
 */
export function fenceSql(
  dialect: "postgres" | "mysql" | "sqlite",
  options?: { schema?: string; table?: string; key?: string; column?: string },
): string;

export interface HoldOptions {
  /** How long the lock lasts after its last renewal, or a crash blocks others. Default: 30000. */
  ttl?: number;
  /** How long to wait; 0 tries once. Default: for ever, also through trouble. */
  wait?: number;
  /** The name of the holder, for others to read. */
  owner?: string;
  /** Ends the wait. It does not end a hold. */
  signal?: AbortSignal;
  /** After this time the hold is lost, so a program that hangs does not keep it. */
  maxHold?: number;
  /** Lets a wait that is part of a deadlock throw Deadlock, and not only warn. */
  failOnDeadlock?: boolean;
}

export interface LockOptions extends HoldOptions {
  /** A text beside the name of the holder. */
  note?: string;
  /** Hold the key together with others that say this. */
  shared?: boolean;
  /** Let so many hold the key at a time. */
  slots?: number;
  /** How many of the slots to take. Default: 1. */
  units?: number;
  /** Allows `detach`. Over SQLite, such a hold lasts for its TTL after a crash. */
  detached?: boolean;
}

export interface RateOptions {
  /** How many permits to take, all or none. Default: 1. */
  permits?: number;
  /** How many permits there are after an idle time. Default: those of one period. */
  burst?: number;
  /** How long to wait for the permits. Default: 0. */
  wait?: number;
  /** Ends the wait. */
  signal?: AbortSignal;
  /**
   * While the store is away, `"open"` lets each process keep to the rate alone. Default:
   * `"closed"`, which throws Unavailable.
   */
  away?: "open" | "closed";
}

export interface Decision {
  /** Whether the caller got the permits. */
  allowed: boolean;
  /** The burst. */
  limit: number;
  /** How many permits could be taken now. */
  remaining: number;
  /** How long until the permits can be there. 0 if the caller got them. */
  retryAfter: number;
  /** How long until the whole burst is there. */
  resetAfter: number;
  /** Whether this process decided alone, because the store is away. */
  alone: boolean;
}

/**
 * At most one run succeeds in each period or for each version, while the store keeps the record of
 * the job. Give one of the first three.
 */
export interface JobOptions extends Omit<HoldOptions, "failOnDeadlock"> {
  /** The length of a period. */
  every?: number;
  /** The times at which periods begin, as a cron expression. */
  cron?: string;
  /** The name of a version. */
  version?: string;
  /** The time zone of `cron`. Default: UTC. */
  zone?: string;
  /** The least time between the beginnings of a run that succeeded and of the next run. */
  atLeast?: number;
  /**
   * How often a run is repeated in its period after a failure. `withJob` does it, or the next call
   * of a client. Before it is a pause of 1 to 30 seconds. Default: 0.
   */
  retries?: number;
  /**
   * A period that began longer ago and has had no run is missed (`JobMissed`). Default: no limit,
   * so a first call at noon runs the job of the night. `leasehold once --cron` has 300000.
   */
  noLaterThan?: number;
  /** Monitors report a run that takes longer than this. The run goes on. */
  tooLongAfter?: number;
  /** Monitors raise an alarm only if no run has succeeded for this time. */
  alarmAfter?: number;
  /** How long to wait while another client runs the job, also through trouble. Default: 0. */
  wait?: number;
  /** Is told why a call skips the work, before the call returns. */
  onSkip?: (skip: Skip) => void;
}

/** The options of `migrate`. Its `wait` has no end by default. */
export type MigrationOptions = Omit<
  JobOptions,
  "every" | "cron" | "version" | "zone" | "noLaterThan" | "onSkip"
>;

/** Why a call got no turn and no error. */
export interface Skip {
  /** Only "done" says that the work is done. */
  reason: "done" | "running" | "too_soon" | "paused";
  message: string;
}

/**
 * A lock that is held, and renewed in the background until it is released or lost. A held lock does
 * not keep Node running. Inside `withLock`, `lead` and `withJob`, Node runs until the work ends.
 *
 * The lock is held whether or not a variable has the `Held`. The end of the program releases it.
 */
export class Held implements AsyncDisposable {
  protected constructor();
  readonly key: string;
  /** The fencing token: greater for each later holder. Send it to what the lock protects. */
  readonly fence: number;
  /**
   * Aborts when the lock is lost, before the lease runs out. If an operator broke the lock, or the
   * store forgot it, others may have it up to a renewal (a third of the TTL) earlier. The reason is
   * a `Lost`.
   */
  readonly signal: AbortSignal;
  /** The time until the loss, if no renewal succeeds; 0 if the lock is lost or released. */
  remaining(): number;
  /** Throws Lost unless the lock is still held. Cheap: it asks nobody but the clock. */
  check(): void;
  /**
   * Releases the lock. Returns whether it was still ours.
   *
   * If an answer is lost, the deadline of the lease decides. Then the result is also true for a
   * lock that an operator broke, or that the store forgot, since the last renewal.
   */
  release(): Promise<boolean>;
  /**
   * Ends the renewals of a hold that was taken with `detached`, and returns a secret token. Another
   * worker has one TTL to `adopt` the hold.
   */
  detach(): string;
  /**
   * Releases the lock at the end of an `await using` block. Throws Lost if it was lost, unless
   * `check` has thrown it.
   */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Several locks that are held together. If one is lost, all count as lost. See `Held`. */
export class HeldAll implements AsyncDisposable {
  protected constructor();
  /** The first key, and its fencing token. */
  readonly key: string;
  readonly fence: number;
  /** The fencing token of each key. */
  readonly fences: Record<string, number>;
  readonly signal: AbortSignal;
  remaining(): number;
  check(): void;
  release(): Promise<boolean>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** The leadership of an election. `fence` is the term: a follower refuses a smaller one. */
export class Leader extends Held {
  /** Changes the note. Followers see it at once. */
  proclaim(note: string): Promise<void>;
}

/** The run of a job. Say how it ended: `succeed`, `fail`, or `release` to give it back. */
export class Turn extends Held {
  /** Records that the work is done. Throws Lost if another client may also do it. */
  succeed(): Promise<void>;
  /** Records that the work failed, with the exit code of a program. */
  fail(code?: number | null): Promise<void>;
}

export interface Party {
  fence: number | null;
  owner: string;
  note: string;
}

/** An event about a holder, a waiter or a leader. */
export interface PartyEvent<Name> {
  event: Name;
  key: string;
  fence?: number;
  owner: string;
  note: string;
  changes?: undefined;
  problem?: undefined;
}

/** An event about nobody. */
export interface OtherEvent<Name> {
  event: Name;
  key: string;
  fence?: undefined;
  owner?: undefined;
  note?: undefined;
  /** How many changes were `missed`. */
  changes?: number;
  /** The reason of `trouble`. The stream goes on. */
  problem?: { type: string; title: string; status: number; detail: string };
}

export type LockEvent =
  | PartyEvent<"held" | "ended" | "waiting" | "gave_up">
  | OtherEvent<"free" | "trouble">;

export type OfficeEvent = PartyEvent<"leads"> | OtherEvent<"vacant" | "missed" | "trouble">;

export interface Job {
  key: string;
  state: "running" | "succeeded" | "failed" | "interrupted" | "died" | "missed" | "unknown";
  period: string;
  is_periodic: boolean;
  owner: string;
  fence: number | null;
  started_unix_ms: number;
  ended_unix_ms: number | null;
  code: number | null;
  failures: number;
  next_unix_ms: number | null;
  // A gateway of an earlier release lacks the next fields.
  /** The worst that applies. */
  health?: "failed" | "overdue" | "too_long" | "retrying" | "paused" | "fine";
  /** One sentence that says why the job has its health. */
  health_reason?: string;
  /** While an operator has paused the job. */
  pause?: { by: string; reason: string; since_unix_ms: number; until_unix_ms: number | null };
  /** When the next run is expected. */
  due_unix_ms?: number;
  last_success_unix_ms?: number;
  /** From when the job counts as overdue. */
  overdue_unix_ms?: number;
  /** The oldest comes first. */
  runs?: PastRun[];
}

export interface PastRun {
  state: "running" | "succeeded" | "failed" | "interrupted" | "died" | "missed";
  period: string;
  is_periodic: boolean;
  owner: string;
  fence: number | null;
  started_unix_ms: number;
  ended_unix_ms: number | null;
  duration_ms: number | null;
  code: number | null;
  /** Which try of its period this was, from 1. */
  tries: number;
  /** How many periods in a row a `missed` run stands for. */
  missed: number;
  missed_is_exact?: boolean;
}

export interface PastHold {
  /** Nobody knows how a hold with `ended` has ended. */
  state: "held" | "released" | "lost" | "broken" | "died" | "ended";
  owner: string;
  note: string;
  fence: number | null;
  units: number;
  limit: number;
  began_unix_ms: number;
  /** It was certainly held until this time. */
  seen_unix_ms: number;
  /** For `died`, the latest possible end. */
  ended_unix_ms: number | null;
  waited_ms: number | null;
  broken_by: string | null;
  reason: string | null;
}

export interface History {
  key: string;
  kind: "lock" | "job" | "office";
  now_unix_ms: number;
  /** The oldest comes first. Those of an election are its leaders. */
  holds: PastHold[];
  runs: PastRun[];
  /** How many holds are missing. If this is not exact, there may be more. */
  left_out: number;
  left_out_is_exact: boolean;
  /** How far back it reaches without a gap. A gateway of 0.1.0 has neither of these fields. */
  complete_since_unix_ms?: number;
  /** If false, an empty list does not mean that nobody held the key. */
  is_complete?: boolean;
}

export interface Line {
  key: string;
  holders: Party[];
  /** The next one comes first. */
  waiters: Party[];
  /** For how long the store may still have forgotten holders. The key may then not be free. */
  quarantine_ms?: number;
  /** The state of an election, a job or a rate. */
  record: Record<string, unknown> | null;
}

/** A key, or a function that makes it from the arguments of a call. */
export type KeyOf = string | ((...values: any[]) => string);

/** Wraps a function, or decorates an async method. `Skipped` is the result if it did not run. */
export interface Decorator<Skipped = never> {
  <This, Values extends any[], T>(
    work: (this: This, ...values: Values) => T,
    context?: { kind: "method" },
  ): (this: This, ...values: Values) => Promise<Awaited<T> | Skipped>;
  (target: object, name: string | symbol, method: PropertyDescriptor): PropertyDescriptor;
}

export interface ClientOptions {
  /** For a gateway that wants a token. */
  token?: string | null;
  /**
   * For addresses with https: the authority to trust in place of those of Node, and the certificate
   * of the client with its key. All are texts in the format PEM.
   */
  tls?: { ca?: string; cert?: string; key?: string };
  /** For a store: the properties that it must have, such as "survives-failover". */
  demand?: string | readonly string[];
  /** For a store: it keeps the last holds and runs of this client. A gateway does so by default. */
  history?: boolean;
  /**
   * For a store: the client keeps a released lock for this time, so that its next lock needs no
   * request. Others wait longer. It must be shorter than each TTL. Default: 0.
   */
  linger?: number;
  /**
   * After the end of a limited wait, a call throws `Unavailable` once the store or a gateway has
   * been silent for this time. Default: 1 000, and 3 000 until its first answer.
   */
  responseTimeout?: number;
}

/** Access to the locks of one store: directly, or through one or several gateways. */
export class Client {
  /** The URL of a store needs the package `leasehold-client-native`. Gateways have `http(s)://`. */
  constructor(gateways: string | readonly string[], options?: ClientOptions);
  /**
   * The store of `leasehold run`: that of `LEASEHOLD_STORE`, or else of the configuration file, or
   * else the embedded file of this user.
   */
  static default(options?: Omit<ClientOptions, "token" | "tls">): Client;
  /**
   * Plain data for another thread or process, which calls `new Client(...settings)`. They contain
   * the token or the password.
   */
  settings(): [string[], ClientOptions];
  /**
   * Ends all holds of this client. They are lost first, so their signals abort, and their blocks
   * throw Lost. The blocks have three seconds to end. Then the holds are released. The client can
   * be used again.
   */
  close(): Promise<void>;
  /**
   * Takes the lock. It must be released. To limit the wait, give `wait` or `signal`: a promise that
   * lost a race against a timer still takes the lock.
   */
  acquire(key: string, options?: LockOptions): Promise<Held>;
  /**
   * Like `acquire`, but returns null if the lock is not free. `wait` is 0 by default. Trouble with
   * the store is still an error.
   */
  tryAcquire(key: string, options?: LockOptions): Promise<Held | null>;
  /** Holds the lock while `work` runs. Throws Lost at its end if the lock was lost meanwhile. */
  withLock<T>(key: string, work: (held: Held) => Promise<T> | T, options?: LockOptions): Promise<T>;
  /** Takes several locks, all or none. Two such calls never wait for each other. */
  acquireAll(keys: readonly string[], options?: Omit<LockOptions, "detached">): Promise<HeldAll>;
  /** Like `withLock`, for several keys. */
  withLocks<T>(
    keys: readonly string[],
    work: (held: HeldAll) => Promise<T> | T,
    options?: Omit<LockOptions, "detached">,
  ): Promise<T>;
  /** Goes on with the hold of a token from `detach`. Throws Lost if the hold has ended. */
  adopt(key: string, token: string): Promise<Held>;
  /** Each call of the function is a `withLock`. `current()` is its hold. */
  locked(key: KeyOf, options?: LockOptions): Decorator;
  /** Each call of the function is a `withJob`. Its result is undefined if it did not run here. */
  once(key: KeyOf, options: JobOptions): Decorator<undefined>;
  /** Whether anybody holds the key. The answer may be old at once, so only show it. */
  isLocked(key: string): Promise<boolean>;
  /** The holders and the waiters of a key. */
  inspect(key: string): Promise<Line>;
  /**
   * The last holds and runs of a lock, a job or an election. `at` leaves those that went on at this
   * time, and `since` also the later ones. Both are times as from `Date.now()`.
   */
  history(key: string, options?: { at?: number; since?: number }): Promise<History>;
  /**
   * Ends the hold with this fence, or all holds of the key, and returns their holders. They learn
   * of it at their next renewal, and may act until then. The history gets the `reason`.
   */
  breakLock(key: string, options?: { fence?: number; reason?: string }): Promise<Party[]>;
  /** Becomes the leader. `note` is its address. */
  campaign(key: string, note?: string, options?: HoldOptions): Promise<Leader>;
  /** Leads while `work` runs. Throws Lost at its end if another may lead already. */
  lead<T>(
    key: string,
    note: string,
    work: (leader: Leader) => Promise<T> | T,
    options?: HoldOptions,
  ): Promise<T>;
  /**
   * Takes permits of a rate that all callers of the key share. Returns whether they were there.
   * `rate` is such as "100/s", "5/min" or "10/500ms". All users of the key give the same.
   */
  take(key: string, rate: string, options?: RateOptions): Promise<boolean>;
  /** Like `take`, and says when to ask again. */
  decide(key: string, rate: string, options?: RateOptions): Promise<Decision>;
  /** The present leader, or null. `fence` is its term. */
  leader(key: string): Promise<Party | null>;
  /** Yields the present leader and then every change, for ever. */
  observe(key: string, options?: { signal?: AbortSignal }): AsyncGenerator<OfficeEvent, never>;
  /** Yields the present holders and waiters and then every change. Begins anew after a break. */
  events(key: string, options?: { signal?: AbortSignal }): AsyncGenerator<LockEvent, never>;
  /**
   * Begins a job. Returns null if the caller skips the work: it is done, another client runs it, or
   * its period is paused or too soon. To rely on a version, use `migrate`.
   *
   * Throws JobFailed if the job failed and is not repeated. Throws JobMissed if it was missed, or
   * if its `version` is paused or too soon. Throws Nested inside a block that holds the key.
   */
  begin(key: string, options: JobOptions): Promise<Turn | null>;
  /**
   * Runs `work` as a job if it is due, and again after an error while `retries` allows it. Returns
   * whether the work was done here. The errors are those of `begin`. The last error of `work` comes
   * out.
   */
  withJob(
    key: string,
    work: (turn: Turn) => Promise<unknown> | unknown,
    options: JobOptions,
  ): Promise<boolean>;
  /**
   * Returns only when the version is done: by `work`, or by another client that this call has
   * waited for. The result says whether the work was done here. Throws NotAcquired if another
   * client still runs the job at the end of `wait`, and otherwise as `withJob` does.
   */
  migrate(
    key: string,
    version: string,
    work: (turn: Turn) => Promise<unknown> | unknown,
    options?: MigrationOptions,
  ): Promise<boolean>;
  /** The jobs whose keys begin with `prefix`, each with its health and its last runs. */
  jobs(prefix?: string): Promise<Job[]>;
}
