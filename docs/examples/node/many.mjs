import { Client } from "leasehold-client";

const client = new Client(process.env.LEASEHOLD_STORE);
try {
  await client.withLocks(["accounts/1", "accounts/2"], async (held) => {
    const { "accounts/1": from, "accounts/2": to } = held.fences;
    held.check(); // throws Lost if one of the locks is lost
    console.log(`transferring with tokens ${from} and ${to}`);
  });
} finally {
  await client.close();
}
