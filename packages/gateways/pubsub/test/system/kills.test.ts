// An ordered Pub/Sub subscription with exactly-once delivery, while nodes and consumers are killed.
// Three of four consumers stream, and the others pull.

import { setTimeout as sleep } from "node:timers/promises";
import { loadHttp2Network } from "@varve/transport-grpc";
import { test } from "vitest";
import type { Delivery } from "../../../../../test/support/protocols/delivery-history.ts";
import { queueKillsMsMax, runQueueServiceKills } from "../../../../../test/support/protocols/queue-service-kills.ts";
import { PubSubClient, type Received, RpcError, subscriptionOf, topicOf } from "../driver.ts";

const network = await loadHttp2Network();
const [topic, subscription] = [topicOf("orders"), subscriptionOf("billing")];
let consumers = 0;

type Pulled = Received & Delivery;

function pulledOf(received: Received): Pulled {
  return { ...received, body: received.text, copyId: received.message.messageId };
}

async function pull(client: PubSubClient): Promise<Pulled[]> {
  const messages = await client.pull(subscription, 25, true);
  if (messages.length === 0) await sleep(50);
  return messages.map(pulledOf);
}

/** Receives on a stream, as Google's clients do. They ack by unary calls. */
function streamOf(client: PubSubClient): () => Promise<Pulled[]> {
  const stream = client.stream(subscription, { streamAckDeadlineSeconds: 2, maxOutstandingMessages: 50 });
  const arrived: Pulled[] = [];
  // The node takes more messages only after it has sent the previous response.
  let askedMs = performance.now();
  stream.onResponse = () => {
    for (const received of stream.received.splice(0)) arrived.push({ ...pulledOf(received), askedMs });
    stream.responses.length = 0;
    askedMs = performance.now();
  };
  return async () => {
    if (arrived.length === 0 && stream.status !== undefined) throw new RpcError(stream.status);
    if (arrived.length === 0) await sleep(5);
    return arrived.splice(0);
  };
}

test("no message is lost, returns after a confirmed ack or overtakes another", { timeout: queueKillsMsMax }, () =>
  runQueueServiceKills({
    protocol: "pubsub",
    isDeduplicated: false,
    async create({ protocolAddresses }) {
      const client = new PubSubClient(network, protocolAddresses.pubsub[0]!);
      const fields = { ackDeadlineSeconds: 2, enableMessageOrdering: true, enableExactlyOnceDelivery: true };
      await client.call("CreateTopic", { name: topic });
      await client.call("CreateSubscription", { name: subscription, topic, ...fields });
      await client.close();
      return "orders";
    },
    producer(address) {
      const client = new PubSubClient(network, address);
      return {
        send: async (orderingKey, bodies) => void (await client.publish(topic, bodies, { orderingKey })),
        kill: () => client.close(),
      };
    },
    consumer(address) {
      const client = new PubSubClient(network, address);
      consumers += 1;
      return {
        receive: consumers % 4 === 0 ? () => pull(client) : streamOf(client),
        ack: (messages: readonly Pulled[]) => client.ack(subscription, messages).then(() => messages.map(() => true)),
        kill: () => client.close(),
      };
    },
  }),
);
