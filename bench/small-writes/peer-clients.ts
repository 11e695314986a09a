// The small-writes workload on Kafka and on JetStream. A failure of a reader is left unhandled, and ends the run.

import { connect, createInbox } from "@nats-io/transport-node";
import { request } from "../delivery/jetstream.ts";
import { until } from "../versus/polling.ts";
import { eventBytes, type OpenEventClient } from "./events.ts";

/** The SDK's default, so that each reader stores its position equally often. */
const commitIntervalMs = 1_000;

/** @platformatic/kafka, which is faster than kafkajs. It does not linger. */
export function kafkaEvents(bootstrap: string[], topic: string): OpenEventClient {
  return async (received) => {
    const { Consumer, Producer, stringSerializers } = await import("@platformatic/kafka");
    await using resources = new AsyncDisposableStack();
    // The retries outlast the creation of the offsets topic.
    const options = { clientId: "bench", bootstrapBrokers: bootstrap, retries: 30 };
    const producer = new Producer({ ...options, serializers: stringSerializers });
    resources.defer(() => producer.close());
    // Java's default wait. Closing the consumer waits for its last fetch.
    const consumer = new Consumer({ ...options, groupId: "readers", maxWaitTime: 500 });
    resources.defer(() => consumer.close(true));
    const stream = await consumer.consume({ topics: [topic], mode: "earliest", autocommit: commitIntervalMs });
    // The topic starts with short probe records.
    stream.on("data", ({ value }) => value.length === eventBytes && received());
    const owned = resources.move();
    return {
      send: (key, value) => producer.send({ acks: -1, messages: [{ topic, key, value }] }),
      [Symbol.asyncDispose]: () => owned.disposeAsync(),
    };
  };
}

/** A new cluster does not respond to requests until it has elected its leaders. */
const setupTimeoutMs = 2_000;

/**
 * One stream with three replicas, and a durable push consumer. The sender and the reader each connect to their leader.
 * @param addresses by the name of the server.
 */
export function jetStreamEvents(addresses: ReadonlyMap<string, string>): OpenEventClient {
  /** Creates a stream or a consumer. @returns the address of its leader. */
  async function create(subject: string, body: object): Promise<string> {
    let leader: string | undefined;
    async function attempt(): Promise<boolean> {
      await using admin = await connect({ servers: [...addresses.values()] });
      const { cluster } = await request<{ cluster: { leader: string } }>(admin, subject, body, setupTimeoutMs);
      leader = addresses.get(cluster.leader);
      return leader !== undefined;
    }
    await until(subject, attempt, { intervalMs: 250 });
    return leader!;
  }

  return async (received) => {
    await using resources = new AsyncDisposableStack();
    const open = async (servers: string) => resources.adopt(await connect({ servers }), (one) => one.close());
    const stream = { name: "events", subjects: ["events.*"], storage: "file", num_replicas: addresses.size };
    const sender = await open(await create("$JS.API.STREAM.CREATE.events", stream));
    const inbox = createInbox();
    const config = { durable_name: "readers", deliver_subject: inbox, ack_policy: "all", max_ack_pending: 100_000 };
    const reader = await open(
      await create("$JS.API.CONSUMER.CREATE.events.readers", { stream_name: "events", config }),
    );
    let ackedMs = performance.now();
    reader.subscribe(inbox, {
      callback(error, message) {
        if (error !== null) throw error;
        received();
        if (performance.now() - ackedMs < commitIntervalMs) return;
        ackedMs = performance.now();
        message.respond("+ACK");
      },
    });
    const owned = resources.move();
    return {
      send: (key, value) => request(sender, `events.${key}`, value),
      [Symbol.asyncDispose]: () => owned.disposeAsync(),
    };
  };
}
