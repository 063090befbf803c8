// A program that `tsc` must accept. It does not run.

import { Client, type Decision, type OrmAdapter, type Party, Unavailable, current, writeFenced } from "../leasehold-client.mjs";

const client = new Client(...Client.default({ demand: ["line"] }).settings());

class Billing {
  @client.locked((id: number) => `invoices/${id}`, { maxHold: 60_000 })
  async send(id: number): Promise<number> {
    current()?.check();
    return id + current().fence;
  }
}

const report = client.once("report", { cron: "0 3 * * *" })(async (day: string) => day.length);
export const length: number | undefined = await report("Monday");
// @ts-expect-error: `once` keeps the parameters
await report(1);
// @ts-expect-error: a try may give `null`
(await client.tryAcquire("k")).check();
// @ts-expect-error: an answer has only its own fields
export const { holder } = await client.inspect("k");
export const sent: number = await new Billing().send(42);
export const decision: Decision = await client.decide("api", "1/s", { away: "open" });
export const isAway = (error: unknown) => error instanceof Unavailable;
await client.withLocks(["a", "b"], ({ fences }) => writeFenced("a.txt", fences.a, "text"));
const KEYS = ["a", "b"] as const;
await client.withLocks(KEYS, () => current().fence);
// @ts-expect-error: the option is `wait`
await client.acquire("k", { timeout: 1 });

const handle = client.idempotent((id: string) => id, { keep: "1h", payload: (id) => id })(async (id: string) => id.length);
export const handled: number = await handle("evt_1");
await client.withPartitions("orders", KEYS, ({ name, revoked }) => revoked.aborted && name);
await client.withLock("deploy", () => {}, { sequence: 12 });
// @ts-expect-error: only a single lock has a `sequence`
await client.acquireAny(KEYS, { sequence: 12 });
// @ts-expect-error: a freeze needs a `reason`
await client.freeze("deploy", { for: 1_000 });
declare const db: { query(sql: string): Promise<number> };
export const rows: number = await client.transaction(KEYS, db, ({ connection }) => connection.query(""));
await client.withIdempotencyKey("id", ({ connection, fences }) => connection.query(`${fences.a}`), { connection: db, keys: KEYS });
await client.withIdempotencyKey("id", (held) => held.detach, { keep: "7d", outsideEffect: true, serializer: JSON });
// @ts-expect-error: the locks of a transaction are exclusive
await client.transaction("k", db, () => {}, { shared: true });
declare const orm: { transaction<T>(fn: (tx: typeof db) => Promise<T>): Promise<T> };
const adapter: OrmAdapter<typeof db> = { dialect: "postgres", transaction: (fn) => orm.transaction(fn), run: (tx, sql) => tx.query(sql) };
export const changed: number = await client.transaction("k", adapter, ({ connection }) => connection.query(""));
// @ts-expect-error: the work gets the ORM's own type
await client.withIdempotencyKey("id", ({ connection }) => connection.missing, { connection: adapter });
export const units: Party["units"] = (await client.inspect("k")).holders[0].units;
export const due: number | undefined = (await client.jobs())[0].due_unix_ms;
Client.default({ credentials: async () => ({ password: "", expiresAt: new Date() }), metricKeys: KEYS });
// @ts-expect-error: no shell splits a command
Client.default({ credentialsCommand: "vault read" });
export const sizes: number[] = await client.withLock("k", () => KEYS.map(async (key) => key.length), { ttl: "1m", untilCommit: false });
export const pair: [number, string] = await client.withLock("k", (): [number, string] => [1, "a"]);
