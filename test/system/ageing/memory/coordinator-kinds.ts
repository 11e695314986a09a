// Groups, transactional ids and idempotent producers.

import { offsetZero } from "@varve/model";
import { stampProducer } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect } from "vitest";
import { batchOf } from "../../../support/clients/batches.ts";
import { createTopic, each, type Kind, throwIfAnyFailed } from "./kind.ts";
import { type SmallCluster, signal } from "./small-cluster.ts";

/** Groups without members, with an offset in each of 50 partitions. */
export const groups: Kind = {
  name: "groups",
  remedy: "varve group rm",
  async open(cluster, isLarge) {
    const { ids } = await createTopic(cluster, 50);
    const metadataOf = (groupId: string, partition: number) => (isLarge ? `${partition}`.padEnd(2_000, groupId) : "");
    const coordinator = async (groupId: string) =>
      cluster.caller((await cluster.anyCaller().groups.findCoordinator(groupId, signal())).nodeId).groups;
    return {
      entities: 1,
      depth: 8,
      async add(groupId) {
        const offsets = ids.map((id) => ({
          id,
          offset: offsetZero,
          leaderEpoch: 0,
          metadata: metadataOf(groupId, id.partition),
        }));
        const api = await coordinator(groupId);
        throwIfAnyFailed(await api.commitOffsets({ groupId, member: undefined, offsets }, signal()));
      },
      verify: (names) =>
        each(names, 8, async (groupId) => {
          const last = { topicId: ids[0]!.topicId, partitions: [49] };
          const read = async () => (await coordinator(groupId)).fetchOffsets(groupId, [last], signal());
          expect(await cluster.retry(read)).toMatchObject([{ metadata: metadataOf(groupId, 49) }]);
        }),
      free: (names) => each(names, 16, (groupId) => cluster.varve.admin.groups.delete(groupId)),
    };
  },
};

export const transactionalIds: Kind = {
  name: "transactional ids",
  remedy: "transactional.id.expiration.ms",
  async open(cluster, isLarge) {
    const idOf = (name: string) => (isLarge ? name.padEnd(255, "x") : name);
    return {
      entities: 1,
      depth: 64,
      async add(name) {
        const transactionalId = idOf(name);
        const { nodeId } = await cluster.anyCaller().transactions.findTransactionCoordinator(transactionalId, signal());
        const request = { transactionalId, timeoutMs: 60_000, current: undefined };
        await cluster.caller(nodeId).transactions.initTransactions(request, signal());
      },
      async verify(names) {
        const listed = await cluster.retry(() => cluster.varve.admin.transactions.list());
        const stored = new Set(listed.map(({ transactionalId }) => transactionalId));
        expect(names.filter((name) => !stored.has(idOf(name))).length).toBe(0);
      },
      settings: { "transactional.id.expiration.ms": "5000" },
    };
  },
};

const producerPartitions = 100;

/** The budget evicts idle producers instead of rejecting new ones. */
export const producers: Kind = {
  name: "producers",
  remedy: "producer.id.expiration.ms",
  async open(cluster) {
    const { name: topic, ids } = await createTopic(cluster, producerPartitions);
    const plain = batchOf(["v"]);
    let leaders = await partitionsByLeader(cluster, topic);
    let count = 0;
    return {
      entities: producerPartitions,
      depth: 4,
      async add() {
        const { producerId, producerEpoch } = await cluster.anyCaller().admin.initProducerId(signal());
        const batch = new Uint8Array(plain);
        stampProducer(batch, 0, { id: producerId, epoch: producerEpoch, baseSequence: 0 }, nodeCompression);
        const write = ([leader, partitions]: [number, { partition: number }[]]) => {
          const entries = partitions.map(({ partition }) => ({ id: ids[partition]!, leaderEpoch: undefined, batch }));
          const { promise, resolve, reject } = Promise.withResolvers<Parameters<typeof throwIfAnyFailed>[0]>();
          const call = cluster.caller(leader).openProduce({ ready() {}, closed() {} });
          call.send({ acks: "all", timeoutMs: 60_000, entries }, (outcome) =>
            outcome instanceof Error ? reject(outcome) : resolve(outcome),
          );
          return promise.then(throwIfAnyFailed).finally(() => call.cancel());
        };
        try {
          await Promise.all(Array.from(leaders, write));
        } catch (error) {
          leaders = await partitionsByLeader(cluster, topic);
          throw error;
        }
        count += 1;
      },
      async verify() {
        const ends = await cluster.retry(() => cluster.varve.admin.listOffsets(topic, "latest"));
        expect(Math.min(...ends.map(({ offset }) => offset))).toBeGreaterThanOrEqual(count);
      },
      settings: { "producer.id.expiration.ms": "5000", "log.retention.check.interval.ms": "1000" },
    };
  },
};

async function partitionsByLeader({ varve, retry }: SmallCluster, topic: string) {
  const { partitions } = await retry(() => varve.admin.describeTopic(topic));
  return Map.groupBy(partitions, ({ leader }) => leader ?? 1);
}
