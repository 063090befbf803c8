// Work that calls its own idempotency key: awaited with a timeout, in a race, and in the background.
import { setTimeout as sleep } from "node:timers/promises";

import { Client, Nested } from "leasehold-client";

const client = new Client(process.env.LEASEHOLD_STORE);
const inner = (wait) => client.withIdempotencyKey("orders/7", () => "inner", { wait });
const started = [];
await client.withIdempotencyKey("orders/7", async () => {
  try {
    await inner(200);
  } catch (error) {
    console.log("nested:", error instanceof Nested);
  }
  started.push(inner(60_000));
  console.log(await Promise.race([started[0], sleep(50, "timed out")]));
  started.push(inner(Infinity));
  return "outer";
});
console.log(await Promise.all(started));
await client.close();
