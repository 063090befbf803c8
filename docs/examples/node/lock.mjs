import { Client, Lost, NotAcquired } from "leasehold-client";

const client = new Client(process.env.LEASEHOLD_STORE);
try {
  await client.withLock("orders/42", async (held) => {
    for (const step of ["packing", "shipping"]) {
      held.check(); // throws Lost
      console.log(`${step} order 42 with token ${held.fence}`);
    }
  }, { wait: "10s" });
} catch (error) {
  if (error instanceof NotAcquired) console.error("the order is busy, try again later");
  else if (error instanceof Lost) console.error("the lock was lost, check the order");
  else throw error;
  process.exitCode = 1;
} finally {
  await client.close();
}
