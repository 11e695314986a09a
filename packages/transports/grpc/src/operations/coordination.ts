// The rows of the Coordination service: what brokers ask of each other for transactions and queues. See table.ts.

import type { JobPeerApi, QueueApi, QueuePeerApi, QueueStateBlock, TransactionPeerApi } from "@varve/api";
import { coordinationMethods } from "@varve/proto";
import { mapOutcomes, onePerItem } from "../admin/values.ts";
import { entriesMax, groupPartitionsMax } from "../limits.ts";
import { jobPeerOperations } from "./job-coordination.ts";
import { fromQueueHeartbeat, queueOperations, toQueueHeartbeat } from "./queues.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, forwarded, type Operations } from "./table.ts";
import type { CoordinationService } from "./value-types.gen.ts";
import { toProducer, toProtocol, toTransactionOutcome } from "./values/transactions.ts";

const service = rpcsOf<CoordinationService>(coordinationMethods);

export const transactionPeerOperations: Operations<TransactionPeerApi> = defineOperations<
  TransactionPeerApi,
  CoordinationService
>(service, {
  verifyTransactions: {
    route: "coordinator",
    request: {
      decode: ({ transactions }) => [
        transactions.map(({ transactionalId, producer, protocol, partitions }) => ({
          transactionalId,
          // The identity is a client's claim. The coordinator rejects a bad one without failing the others.
          ...(producer ?? { producerId: -1, producerEpoch: -1 }),
          protocol: toProtocol(protocol),
          partitions,
        })),
      ],
      encode: (requests) => ({ transactions: requests.map((request) => ({ ...request, producer: request })) }),
    },
    bounds: { transactions: entriesMax, partitions: groupPartitionsMax },
    result: "results",
    send: inBatches,
  },
  writeMarkers: {
    route: "leader",
    request: {
      decode: ({ markers }) => [
        markers.map(({ producer, outcome, ...marker }) => ({
          ...marker,
          ...toProducer(producer),
          outcome: toTransactionOutcome(outcome),
        })),
      ],
      encode: (markers) => ({ markers: markers.map((marker) => ({ ...marker, producer: marker })) }),
    },
    bounds: { markers: entriesMax, topicIds: entriesMax },
    result: "results",
    send: inBatches,
  },
  checkTransactions: {
    route: "coordinator",
    request: {
      decode: ({ transactions }) => [
        transactions.map(({ producer, ...open }) => ({ ...open, ...toProducer(producer) })),
      ],
      encode: (open) => ({
        transactions: open.map(({ id, awaitsCommit, aborts, ...producer }) => ({ id, awaitsCommit, aborts, producer })),
      }),
    },
    bounds: { transactions: entriesMax },
    // Inverted, so that an empty result cannot abort a transaction.
    result: {
      decode: ({ results }) => mapOutcomes(results, ({ isOrphaned }) => !isOrphaned),
      encode: (outcomes) => ({ results: mapOutcomes(outcomes, (isKnown) => ({ isOrphaned: !isKnown })) }),
    },
    send: inBatches,
  },
});

export const queuePeerOperations: Operations<QueuePeerApi> = {
  ...forwarded(queueOperations, service),
  ...jobPeerOperations,
  ...defineOperations<Omit<QueuePeerApi, keyof QueueApi | keyof JobPeerApi>, CoordinationService>(service, {
    loadQueueState: {
      route: "coordinator",
      request: ["*"],
      result: { decode: withOwnBlocks, encode: (page) => page },
      large: "response",
    },
    writeQueueState: {
      route: "coordinator",
      request: { decode: ({ writes }) => [writes.map(withOwnBlocks)], encode: (writes) => ({ writes }) },
      bounds: { writes: entriesMax },
      result: {
        decode: ({ results }) => mapOutcomes(results, ({ config, fill }) => ({ config, fill })),
        encode: (outcomes) => ({ results: outcomes }),
      },
      large: "request",
      send: inBatches,
    },
    queueHeartbeats: {
      route: "coordinator",
      request: {
        decode: ({ heartbeats }) => [heartbeats.map(toQueueHeartbeat)],
        encode: (heartbeats) => ({ heartbeats: heartbeats.map(fromQueueHeartbeat) }),
      },
      bounds: { heartbeats: entriesMax, topicNames: entriesMax },
      result: "nothing",
      large: "request",
      async send(call, heartbeats) {
        for (let at = 0; at < heartbeats.length; at += entriesMax) await call(heartbeats.slice(at, at + entriesMax));
      },
    },
    takeQueuePermits: { route: "coordinator", request: ["groupId", "wanted", "unused"], result: "*" },
    listShardQueues: { route: "leader", request: ["partition", "after"], result: "*" },
    letterOwners: { route: "leader", request: ["shard", "id", "ofGroups"], result: "owners", large: "response" },
    queueReaders: { route: "leader", request: ["shard", "id", "includesStrict"], result: "readers", large: "response" },
    queueStatus: {
      route: "leader",
      request: ["groupId", "partitions"],
      bounds: { partitions: entriesMax },
      result: "results",
      send: (call, groupId, partitions) => inBatches((batch) => call(groupId, batch), partitions),
    },
    storeDeadLetters: {
      route: "leader",
      request: ["*"],
      result: "*",
      large: "request",
    },
    releaseReservation: { route: "leader", request: ["groupId", "id", "leaderEpoch", "fromOffset"], result: "nothing" },
    heldKeys: { route: "leader", request: ["*"], result: "*" },
    findTicks: { route: "leader", request: ["*"], result: "*" },
    appendTicks: {
      route: "leader",
      request: ["*"],
      result: {
        decode: (outcome) => mapOutcomes([outcome], ({ offset }) => offset)[0]!,
        encode: (outcome) => mapOutcomes([outcome], (offset) => ({ offset }))[0]!,
      },
      large: "request",
    },
  }),
};

/** Copies the blocks' bytes, since a block that is kept must not pin its whole message. */
function withOwnBlocks<Holder extends { readonly blocks: readonly QueueStateBlock[] }>(holder: Holder): Holder {
  return { ...holder, blocks: holder.blocks.map(({ index, bytes }) => ({ index, bytes: new Uint8Array(bytes) })) };
}

/** Sends any number of items in requests of at most `entriesMax`. Each item must get a result. */
async function inBatches<Item, Result>(
  call: (batch: readonly Item[]) => Promise<readonly Result[]>,
  items: readonly Item[],
): Promise<readonly Result[]> {
  const results: Result[] = [];
  for (let at = 0; at < items.length; at += entriesMax) {
    const batch = items.slice(at, at + entriesMax);
    results.push(...onePerItem(batch, await call(batch)));
  }
  return results;
}
