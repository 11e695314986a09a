// Google Pub/Sub's streaming pull against the SDK's `work()`, on the same broker.

import { v1 } from "@google-cloud/pubsub";
import { credentials } from "@grpc/grpc-js";
import { connect } from "@varve/client";
import { drainVarve, fill, workerCount } from "../delivery/jobs.ts";
import { startGateway, thenSettled } from "../protocols/gateway-process.ts";
import { interleaved, type Row } from "../row.ts";

interface PullResponse {
  readonly receivedMessages: readonly { readonly ackId: string }[];
}

/**
 * Uses Google's generated client, without the lease management on top of it, which would be the bottleneck.
 * The time ends when the last ack is confirmed.
 */
async function drainPubSub(address: string, port: number, id: string, count: number): Promise<number> {
  process.env.METADATA_SERVER_DETECTION = "none";
  await using resources = new AsyncDisposableStack();
  const varve = resources.use(await connect([address]));
  const options = { servicePath: "127.0.0.1", port, sslCreds: credentials.createInsecure(), projectId: "bench" };
  const closing = <Client extends { close(): Promise<void> }>(client: Client) =>
    resources.adopt(client, () => client.close());
  const publisher = closing(new v1.PublisherClient(options));
  const subscriber = closing(new v1.SubscriberClient(options));
  const [topic, subscription] = [`projects/bench/topics/${id}`, `projects/bench/subscriptions/${id}`];
  await fill(varve, id, count);
  await publisher.createTopic({ name: topic });
  await subscriber.createSubscription({ name: subscription, topic });
  await subscriber.seek({ subscription, time: { seconds: 1 } });
  const drained = Promise.withResolvers<void>();
  let left = count;
  const startMs = performance.now();
  const streams = Array.from({ length: workerCount }, () => subscriber.streamingPull());
  for (const stream of streams) {
    stream.on("error", drained.reject).on("data", ({ receivedMessages }: PullResponse) => {
      const ackIds = receivedMessages.map(({ ackId }) => ackId);
      subscriber.acknowledge({ subscription, ackIds }).then(() => {
        left -= ackIds.length;
        if (left <= 0) drained.resolve();
      }, drained.reject);
    });
    stream.write({ subscription, streamAckDeadlineSeconds: 60, maxOutstandingMessages: 1_000 });
  }
  await drained.promise;
  const seconds = (performance.now() - startMs) / 1_000;
  for (const stream of streams) stream.cancel();
  await subscriber.deleteSubscription({ subscription });
  await varve.admin.deleteTopic(id);
  return count / seconds;
}

export const pubsubPull: Row = {
  name: "pubsub-pull",
  about: `${workerCount} streaming pulls drain a backlog of 1 KiB messages with unary acks, one broker with fsync: against work()`,
  pairs: 3,
  longSeconds: 2,
  measures: { "pubsub-pull": { unit: "messages/s", goal: { kind: "ratio at least", ratio: 0.7 } } },
  async open({ directory, isQuick }) {
    const broker = await startGateway(directory, "pubsub");
    const count = isQuick ? 2_000 : 200_000;
    let runs = 0;
    return {
      async pair(at) {
        const [value, floor] = await interleaved<[number, number]>(at, [
          () => thenSettled(broker.pid, drainPubSub(broker.address, broker.port, `run${runs++}`, count)),
          () => thenSettled(broker.pid, drainVarve([broker.address], `run${runs++}`, count)),
        ]);
        return { "pubsub-pull": { value, floor } };
      },
      close: async () => broker[Symbol.asyncDispose](),
    };
  },
};
