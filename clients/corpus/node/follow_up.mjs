// Work that returns a promise for later, a key with a Redis hash tag, and a fixed id under a scheduler.
import { Client } from "leasehold-client";

const client = new Client(process.env.LEASEHOLD_STORE);
const reserve = client.locked("{stock}:count")((item) => ({ item, followUp: client.withLock("{stock}:count", () => "mailed") }));
const { item, followUp } = await reserve("book");
console.log(item, await followUp);

const seed = client.idempotent("seed")(() => void console.log("seeded"));
for (const tick of [1, 2]) await seed({ tick });
await client.close();
