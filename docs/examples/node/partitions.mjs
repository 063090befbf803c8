import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "leasehold-client";

const stop = new AbortController();
for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => stop.abort());

const client = new Client(process.env.LEASEHOLD_STORE);
try {
  await client.withPartitions("orders", 4, async (partition) => {
    while (!partition.revoked.aborted) { // until it is handed over or lost
      partition.check();
      console.log(`reading partition ${partition.name} with token ${partition.fence}`);
      await sleep(1_000);
    }
  }, { signal: stop.signal });
} finally {
  await client.close();
}
