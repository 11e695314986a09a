// Requested elections and reassignments. Notation: images.ts.

import { type MetadataImage, replayAll } from "@varve/metadata";
import { expect, test } from "vitest";
import { decideEach } from "../src/decide/each-partition.ts";
import { electLeaders } from "../src/decide/elect-leaders.ts";
import { reassignPartitions } from "../src/decide/reassign-partitions.ts";
import { replicasMax } from "../src/limits.ts";
import { clusterOf, newTopic, partitionStates, topicIdOf, withBroker, withPartition, withTopics } from "./images.ts";
import { values } from "./refusal.ts";

const id = (partition: number, topic = 1) => ({ topicId: topicIdOf(topic), partition });

/**
 * `1+ 2* 3+`, `2* 3+ 1+`, `3 1* 2+`: the first replica of the first partition could lead, that of
 * the last one could not.
 */
const cluster = withPartition(
  withPartition(withTopics(clusterOf(1, 2, 3), 1, newTopic("orders", { partitionCount: 3 })), 0, { leader: 2 }),
  2,
  { leader: 1, inSyncReplicas: [1, 2] },
);

test("a preferred election returns an outcome per partition", () => {
  const { records, response } = electLeaders(cluster, [id(0), id(1), id(2), id(9), id(0, 9), id(0)], "preferred");
  expect(values(response)).toEqual([
    { id: id(0), leader: 1 },
    "ELECTION_NOT_NEEDED",
    "PREFERRED_LEADER_NOT_AVAILABLE",
    "UNKNOWN_TOPIC_OR_PARTITION",
    "UNKNOWN_TOPIC_ID",
    "INVALID_REQUEST",
  ]);
  expect(partitionStates(replayAll(cluster, records))).toEqual([
    { replicas: [1, 2, 3], leader: 1, leaderEpoch: 2, isr: [1, 2, 3] },
    { replicas: [2, 3, 1], leader: 2, leaderEpoch: 0, isr: [1, 2, 3] },
    { replicas: [3, 1, 2], leader: 1, leaderEpoch: 1, isr: [1, 2] },
  ]);
});

test("electing all partitions reports only changed ones", () => {
  const all = withPartition(cluster, 1, { leader: 3 });
  expect(values(electLeaders(all, [], "preferred").response)).toEqual([
    { id: id(0), leader: 1 },
    { id: id(1), leader: 2 },
  ]);
  expect(electLeaders(cluster, [id(0)], "preferred").records).toEqual(electLeaders(cluster, [], "preferred").records);
});

test("a draining broker does not get its leaderships back", () => {
  const draining = withPartition(withBroker(cluster, 1, { isDraining: true }), 2, { leader: 2 });
  expect(values(electLeaders(draining, [id(0)], "preferred").response)).toEqual(["PREFERRED_LEADER_NOT_AVAILABLE"]);
  expect(electLeaders(draining, [], "preferred").response).toEqual([]);
});

test("an unclean election affects only leaderless partitions", () => {
  const offline = withPartition(cluster, 0, { leader: undefined, inSyncReplicas: [], eligibleReplicas: [1] });
  const down = withBroker(offline, 1, { isFenced: true });
  const { records, response } = electLeaders(down, [id(0), id(1)], "unclean");
  expect(values(response)).toEqual([{ id: id(0), leader: 2 }, "ELECTION_NOT_NEEDED"]);
  expect(partitionStates(replayAll(down, records))[0]).toEqual({
    replicas: [1, 2, 3],
    leader: 2,
    leaderEpoch: 3,
    isr: [2],
    elr: [1],
  });
  expect(electLeaders(down, [], "unclean").records).toEqual(records);
  const alone = [2, 3].reduce((image, broker) => withBroker(image, broker, { isFenced: true }), down);
  expect(values(electLeaders(alone, [id(0)], "unclean").response)).toEqual(["ELIGIBLE_LEADERS_NOT_AVAILABLE"]);
  expect(electLeaders(alone, [], "unclean").response).toEqual([]);
});

const wide = withTopics(clusterOf(1, 2, 3, 4, 5), 1, newTopic("orders", { replicationFactor: 3 }));

function reassign(image: MetadataImage, ...replicas: readonly number[]): MetadataImage {
  const { records, response } = reassignPartitions(image, [{ id: id(0), replicas }]);
  expect(values(response)).toEqual([undefined]);
  return replayAll(image, records);
}

function verified(image: MetadataImage): MetadataImage {
  const { records } = decideEach(
    image,
    [{ id: id(0) }],
    () => ({ isVerified: true }),
    () => undefined,
  );
  return replayAll(image, records);
}

test("a reassignment adds the target replicas, and cancelling removes them", () => {
  const moving = reassign(wide, 4, 3, 5);
  expect(partitionStates(moving)).toEqual([
    { replicas: [1, 2, 3, 4, 5], leader: 1, leaderEpoch: 1, isr: [1, 2, 3], target: [4, 3, 5] },
  ]);
  const joined = withPartition(moving, 0, { inSyncReplicas: [1, 2, 3, 4], leader: 4 });
  expect(partitionStates(verified(reassign(joined)))).toEqual([
    { replicas: [1, 2, 3], leader: 1, leaderEpoch: 3, isr: [1, 2, 3] },
  ]);
});

test("re-adding a replica bumps the leader epoch", () => {
  const moved = withPartition(reassign(wide, 1, 2, 4), 0, {
    inSyncReplicas: [1, 2, 4],
    replicas: [1, 2, 4],
    targetReplicas: [],
    addingReplicas: [],
  });
  expect(partitionStates(reassign(moved, 1, 2, 3))).toEqual([
    { replicas: [1, 2, 4, 3], leader: 1, leaderEpoch: 3, isr: [1, 2, 4], target: [1, 2, 3] },
  ]);
});

test("a new reassignment replaces the current one, and targeting the original replicas cancels it", () => {
  const moving = reassign(wide, 4, 5);
  expect(partitionStates(reassign(moving, 2, 5))).toEqual([
    { replicas: [1, 2, 3, 5], leader: 1, leaderEpoch: 1, isr: [1, 2, 3], target: [2, 5] },
  ]);
  expect(partitionStates(reassign(moving, 1, 2, 3))).toEqual([
    { replicas: [1, 2, 3], leader: 1, leaderEpoch: 1, isr: [1, 2, 3] },
  ]);
});

test("reordering replicas completes at once, but dropping one waits for a verification", () => {
  expect(partitionStates(reassign(wide, 2, 3))).toEqual([
    { replicas: [1, 2, 3], leader: 1, leaderEpoch: 0, isr: [1, 2, 3], target: [2, 3] },
  ]);
  expect(partitionStates(reassign(wide, 3, 2, 1))).toEqual([
    { replicas: [3, 2, 1], leader: 1, leaderEpoch: 0, isr: [1, 2, 3] },
  ]);
  expect(reassignPartitions(wide, [{ id: id(0), replicas: [1, 2, 3] }]).records).toEqual([]);
});

test("rejects invalid replica lists, and cancelling when nothing is moving", () => {
  const rejected = (...replicas: readonly number[]) => reassignPartitions(wide, [{ id: id(0), replicas }]).response;
  expect([rejected(1, 9), rejected(1, 1), rejected()].flatMap(values)).toEqual([
    "INVALID_REPLICA_ASSIGNMENT",
    "INVALID_REPLICA_ASSIGNMENT",
    "NO_REASSIGNMENT_IN_PROGRESS",
  ]);
});

test("the replica limit also holds during a reassignment", () => {
  const full = { ...wide, replicaCount: replicasMax - 1 };
  const outcome = (...replicas: readonly number[]) =>
    values(reassignPartitions(full, [{ id: id(0), replicas }]).response)[0];
  expect([outcome(4, 5), outcome(2, 4), outcome(3, 2, 1)]).toEqual(["POLICY_VIOLATION", undefined, undefined]);
});

test("a cancellation may not drop the only complete replicas", () => {
  const moving = reassign(wide, 4, 5);
  const copied = withPartition(moving, 0, { inSyncReplicas: [4], leader: 4 });
  expect(reassignPartitions(copied, [{ id: id(0), replicas: [] }]).response).toMatchObject([
    {
      failure: {
        code: "INVALID_REPLICA_ASSIGNMENT",
        message: expect.stringContaining("only 4 hold all committed records"),
      },
    },
  ]);
  const eligible = withPartition(copied, 0, { inSyncReplicas: [4], leader: 4, eligibleReplicas: [2] });
  expect(partitionStates(verified(reassign(eligible)))).toMatchObject([
    { replicas: [1, 2, 3, 4], target: [1, 2, 3], isr: [4], elr: [2] },
  ]);
});
