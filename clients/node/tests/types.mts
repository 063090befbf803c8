// A program that `tsc` must accept. It does not run.

import { Client, type Decision, Unavailable, current, writeFenced } from "../leasehold-client.mjs";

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
