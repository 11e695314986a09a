// Serves other brokers' calls about transactions, and this broker's own.

import type { Outcome, TransactionPeerApi } from "@varve/api";
import { offsetsTopicOf } from "@varve/metadata";
import { coordinatorPartitionOf, failureOf } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { readBarrier } from "../metadata/read-barrier.ts";
import type { MarkerWriter } from "./marker-writer.ts";
import { shardOf, type TransactionCoordinator } from "./transaction-coordinator.ts";

export function transactionPeerApi(
  context: BrokerContext,
  coordinator: TransactionCoordinator,
  markers: MarkerWriter,
): TransactionPeerApi {
  return {
    verifyTransactions: (requests, signal) =>
      outcomesOf(requests, async (request) => {
        const shard = await shardOf(context.clock, coordinator, request.transactionalId, signal);
        // A log remembers the coordinator epoch of its last marker; a group shard does not.
        const { image } = context.metadata;
        const isLog = request.partitions.every(
          ({ topicId }) => image.topics.has(topicId) && topicId !== offsetsTopicOf(image)?.topicId,
        );
        return shard.verify(request, isLog);
      }),
    writeMarkers: (batch) => markers.write(batch),
    checkTransactions(transactions, signal) {
      let barrier: Promise<void> | undefined;
      return outcomesOf(transactions, async (open) => {
        const partition = coordinatorPartitionOf(open.producerId);
        const shard = coordinator.shard(partition);
        if (open.aborts) await shard.abortOpen(open);
        if (open.awaitsCommit)
          await context.commitHolds.holdCommits("", [{ topicId: coordinator.topic!.topicId, partition }], signal);
        if (await shard.willEnd(open)) return true;
        // A deposed coordinator does not know its successor's transactions. The barrier closes its shard.
        barrier ??= readBarrier(context, signal);
        await barrier;
        return shard.willEnd(open);
      });
    },
  };
}

function outcomesOf<Item, Value>(
  items: readonly Item[],
  handle: (item: Item) => Promise<Value>,
): Promise<Outcome<Value>[]> {
  return Promise.all(
    items.map((item) =>
      handle(item).then(
        (value): Outcome<Value> => ({ kind: "ok", value }),
        (error): Outcome<Value> => ({ kind: "failed", failure: failureOf(error) }),
      ),
    ),
  );
}
