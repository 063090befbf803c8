import { Client } from "leasehold-client";

const client = new Client(process.env.LEASEHOLD_STORE);
try {
  for (const call of [1, 2, 3]) {
    const allowed = await client.take("api", "100/s", { wait: "10s" });
    if (!allowed) throw new Error("no permit within 10 seconds");
    console.log(`call ${call}`);
  }
} finally {
  await client.close();
}
