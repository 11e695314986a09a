// Starts nats-server with an fsync for every write, and opens JetStream work queues on it.

import { connect, createInbox, type NatsConnection } from "@nats-io/transport-node";
import { startPeer } from "../../test/peers/peer-servers.ts";
import type { JobData, OpenQueue } from "./job-loads.ts";

/** As many as an SDK worker prefetches, asked for in two halves. */
const pullBatch = 1_000;
const requestOptions = { timeout: 120_000 };

/** Sends a request or a message to JetStream. @throws if the response is an error. */
export async function request<Response>(
  connection: NatsConnection,
  subject: string,
  body: object | string,
  timeout: number = requestOptions.timeout,
): Promise<Response> {
  const reply = await connection.request(subject, typeof body === "string" ? body : JSON.stringify(body), { timeout });
  const response = reply.json<Response & { error?: { description: string } }>();
  if (response.error !== undefined) throw new Error(`${subject}: ${response.error.description}`);
  return response;
}

/** Needs nats-server 2.10 or newer. */
export async function startJetStream(resources: AsyncDisposableStack): Promise<OpenQueue> {
  const config = (directory: string) => [`jetstream { store_dir: "${directory}", sync_interval: always }`];
  const servers = resources.use(await startPeer("nats-server", config)).address;
  return async (name, _concurrency, started, finished) => {
    const [sender, receiver] = await Promise.all([connect({ servers }), connect({ servers })]);
    const stream = { name, subjects: [name], storage: "file", retention: "workqueue" };
    const consumer = { durable_name: "worker", ack_policy: "explicit", max_ack_pending: 10_000 };
    await request(sender, `$JS.API.STREAM.CREATE.${name}`, stream);
    await request(sender, `$JS.API.CONSUMER.CREATE.${name}.worker`, { stream_name: name, config: consumer });
    const reply = createInbox();
    const pull = () => receiver.publish(`$JS.API.CONSUMER.MSG.NEXT.${name}.worker`, `${pullBatch}`, { reply });
    let received = 0;
    receiver.subscribe(reply, {
      callback(error, message) {
        if (error !== null || !message.reply) throw error ?? new Error(`a pull ended: ${message.headers?.description}`);
        if (++received % pullBatch === 0) pull();
        started(message.json<JobData>());
        void receiver.request(message.reply, "+ACK", requestOptions).then(finished);
      },
    });
    pull();
    pull();
    return {
      add: (jobs) => Promise.all(jobs.map((job) => request(sender, name, job))),
      async [Symbol.asyncDispose]() {
        await receiver.close();
        await request(sender, `$JS.API.STREAM.DELETE.${name}`, "");
        await sender.close();
      },
    };
  };
}
