import { Client } from "leasehold-client";

const client = new Client(process.env.LEASEHOLD_STORE);
try {
  await client.withLock("catalog", async () => {
    console.log("reading the catalog");
  }, { shared: true });

  await client.withLock("catalog", async (held) => {
    held.check(); // before each step: throws Lost after a loss
    console.log(`rebuilding the catalog with token ${held.fence}`);
  });
} finally {
  await client.close();
}
