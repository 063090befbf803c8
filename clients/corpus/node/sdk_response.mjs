// Results that carry data next to a handle with only private fields.
import { Client } from "leasehold-client";

class Connection {
  #socket = 1;
  send() { return this.#socket; }
}


const client = new Client(process.env.LEASEHOLD_STORE);
const results = {
  handle: { id: "p-1", via: new Connection() },
  aws: { $metadata: { httpStatusCode: 200, attempts: 1 }, MessageId: "m-1", sent: new Date(0) },
};
for (const [id, result] of Object.entries(results)) {
  console.log(id, await client.withIdempotencyKey(id, () => result) === result);
  console.log(id, JSON.stringify(await client.withIdempotencyKey(id, () => "ran twice")));
}
await client.close();
