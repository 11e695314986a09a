// Planning the reassignments that empty a broker.

import type { BrokerHealth } from "@varve/client";
import { expect, test } from "vitest";
import { planEvacuation } from "../src/commands/partition/evacuation.ts";
import type { TopicPartitionDescription } from "../src/queries/list-partitions.ts";

function broker(id: number, place: Partial<BrokerHealth> = {}): BrokerHealth {
  return {
    id,
    address: `127.0.0.1:${7000 + id}`,
    epoch: 1,
    rack: "",
    host: "",
    isFenced: false,
    isDraining: false,
    ...place,
  };
}

/** Partitions of one topic by their replicas. */
function held(...replicas: readonly (readonly number[])[]): readonly TopicPartitionDescription[] {
  return replicas.map((ids, partition) => ({
    topic: "t",
    partition,
    leader: ids[0],
    leaderEpoch: 0,
    replicas: ids,
    inSyncReplicas: ids,
    targetReplicas: [],
  }));
}

const anyBroker = () => true;
const four = [1, 2, 3, 4].map((id) => broker(id));

test("each replica moves to the least loaded broker and keeps its list position", () => {
  const moves = planEvacuation(4, held([4, 1], [1, 4], [4, 2], [1, 2]), four, anyBroker);
  expect(moves.map(({ partition, replicas }) => [partition, replicas])).toEqual([
    [0, [3, 1]],
    [1, [1, 3]],
    [2, [3, 2]],
  ]);
});

test("replicas stay on distinct hosts and racks, counting ineligible brokers too", () => {
  const brokers = [
    broker(1, { host: "a" }),
    broker(2, { host: "a" }),
    broker(3, { host: "b" }),
    broker(4, { host: "c" }),
  ];
  const partitions = held([1, 4], [3], [3]);
  expect(planEvacuation(4, partitions, brokers, ({ id }) => id !== 1)).toMatchObject([{ replicas: [1, 3] }]);
  const racks = [
    broker(1, { rack: "a" }),
    broker(2, { rack: "a" }),
    broker(3, { rack: "b" }),
    broker(4, { rack: "c" }),
  ];
  expect(planEvacuation(4, partitions, racks, anyBroker)).toMatchObject([{ replicas: [1, 3] }]);
});

test("a reassignment away from the broker is kept, and one towards it is redirected", () => {
  const [leaving, coming] = held([4, 1, 2], [1, 2, 4]);
  const partitions = [
    { ...leaving!, targetReplicas: [2, 1] },
    { ...coming!, targetReplicas: [4, 1] },
  ];
  expect(planEvacuation(4, partitions, four, anyBroker)).toEqual([{ topic: "t", partition: 1, replicas: [3, 1] }]);
});

test("a partition that every other broker holds has nowhere to go", () => {
  expect(() => planEvacuation(3, held([1, 2, 3], [3, 1]), four.slice(0, 3), anyBroker)).toThrow(
    "no other live node can take over t-0",
  );
});
