// Request-reply: a price service and its caller. They would normally be separate processes.
// Start a cluster with `varve up`, then run `node examples/request-reply.ts`.

import { connect, RemoteError } from "../packages/client/src/index.ts";

await using varve = await connect(process.env.VARVE_BOOTSTRAP ?? "127.0.0.1:7070");
const topic = "prices";
await varve.admin.createTopic({ name: topic, partitions: 3, ifNotExists: true });

const prices = new Map([
  ["tea", 4],
  ["coffee", 5],
]);
const server = varve.serve(topic, (request) => {
  const price = prices.get(request.text());
  if (price === undefined) throw new Error(`we do not sell ${request.text()}`);
  return JSON.stringify({ price });
});

for (const item of ["tea", "coffee", "cake"]) {
  try {
    const reply = await varve.request(topic, { value: item }, { timeoutMs: 20_000 });
    console.log(`${item} costs ${reply.json<{ price: number }>().price}`);
  } catch (error) {
    if (!(error instanceof RemoteError)) throw error;
    console.log(`the server says: ${error.message}`);
  }
}

server.close();
await server;
