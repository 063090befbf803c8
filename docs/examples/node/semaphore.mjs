import { Client } from "leasehold-client";

const client = new Client(process.env.LEASEHOLD_STORE);
try {
  await client.withLock("exports", async (held) => {
    held.check(); // before each step: throws Lost after a loss
    console.log("exporting in one of 3 slots");
  }, { slots: 3 });
} finally {
  await client.close();
}
