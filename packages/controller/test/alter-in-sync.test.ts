// ISR change requests: one test per check, in the order of the checks.

import type { InSyncChange } from "@varve/api";
import { replayAll } from "@varve/metadata";
import { expect, test } from "vitest";
import { alterInSync } from "../src/decide/alter-in-sync.ts";
import { requestPartitionsMax } from "../src/limits.ts";
import {
  clusterOf,
  incarnationOf,
  newTopic,
  partitionStates,
  topicIdOf,
  uuidOf,
  withBroker,
  withPartition,
  withTopics,
} from "./images.ts";
import { rejection, values } from "./refusal.ts";

/** orders-0 has leader 1 and ISR [1, 2]. Its leader epoch, its partition epoch and broker 1's epoch are all 1. */
const cluster = withPartition(
  withTopics(clusterOf(1, 2, 3, 4), 1, newTopic("orders", { partitionCount: 2, replicationFactor: 3 })),
  0,
  {
    inSyncReplicas: [1, 2],
  },
);
const id = { topicId: topicIdOf(1), partition: 0 };
const members = (...nodes: readonly number[]) =>
  nodes.map((nodeId) => ({ nodeId, incarnation: incarnationOf(nodeId) }));
const change = (rest: Partial<InSyncChange> = {}): InSyncChange => ({
  id,
  leaderEpoch: 1,
  partitionEpoch: 1,
  inSyncReplicas: members(1, 2, 3),
  ...rest,
});
const ask = (...changes: readonly InSyncChange[]) => alterInSync(cluster, 1, 1, changes);

test("a caught-up follower joins the ISR, and the response has the new partition epoch", () => {
  const { records, response } = ask(change());
  expect(values(response)).toEqual([{ partitionEpoch: 2 }]);
  expect(partitionStates(replayAll(cluster, records))[0]).toEqual({
    replicas: [1, 2, 3],
    leader: 1,
    leaderEpoch: 1,
    isr: [1, 2, 3],
  });
});

test("a lagging follower leaves the ISR", () => {
  expect(partitionStates(replayAll(cluster, ask(change({ inSyncReplicas: members(1) })).records))[0]).toEqual({
    replicas: [1, 2, 3],
    leader: 1,
    leaderEpoch: 1,
    isr: [1],
    elr: [2],
  });
});

test("requesting the current ISR only fences earlier requests", () => {
  const { records, response } = ask(change({ inSyncReplicas: members(2, 1) }));
  const after = replayAll(cluster, records);
  expect([values(response), partitionStates(after)[0]]).toEqual([[{ partitionEpoch: 2 }], partitionStates(cluster)[0]]);
  expect(values(alterInSync(after, 1, 1, [change()]).response)).toEqual(["INVALID_UPDATE_VERSION"]);
});

test("a stale or unregistered broker's whole request is rejected", () => {
  expect(rejection(() => alterInSync(cluster, 1, 2, [change()]))).toEqual([
    "STALE_BROKER_EPOCH",
    "broker 1 sent epoch 2 but is registered with epoch 1",
  ]);
  expect(rejection(() => alterInSync(cluster, 9, 1, [change()]))).toEqual([
    "STALE_BROKER_EPOCH",
    expect.stringContaining("not registered"),
  ]);
});

/** Each request would fail the checks behind its own as well, where it can. */
const wrong = { leaderEpoch: 0, partitionEpoch: 0, inSyncReplicas: members(4) };
test.each([
  ["a topic that is not there", { ...wrong, id: { topicId: topicIdOf(9), partition: 0 } }, "UNKNOWN_TOPIC_ID"],
  ["a partition that is not there", { ...wrong, id: { ...id, partition: 2 } }, "UNKNOWN_TOPIC_OR_PARTITION"],
  ["a leader epoch that is still to come", { ...wrong, leaderEpoch: 2 }, "NOT_CONTROLLER"],
  ["a partition epoch that is still to come", { ...wrong, partitionEpoch: 2 }, "NOT_CONTROLLER"],
  ["a leader epoch that is over", wrong, "FENCED_LEADER_EPOCH"],
  ["a partition epoch that is over", { ...wrong, leaderEpoch: 1 }, "INVALID_UPDATE_VERSION"],
  ["a set with a stranger", { inSyncReplicas: members(1, 4) }, "INVALID_REQUEST"],
  ["an ISR that lists a replica twice", { inSyncReplicas: members(1, 2, 2) }, "INVALID_REQUEST"],
  ["a set without the leader", { inSyncReplicas: members(2, 3) }, "INVALID_REQUEST"],
  ["a set of nobody", { inSyncReplicas: [] }, "INVALID_REQUEST"],
  [
    "a member with an incarnation that is over",
    { inSyncReplicas: [...members(1, 2), { nodeId: 3, incarnation: uuidOf(7) }] },
    "INELIGIBLE_REPLICA",
  ],
] as const)("rejects %s", (_, rest, code) => {
  const { records, response } = ask(change(rest));
  expect([records, values(response)]).toEqual([[], [code]]);
});

test("a non-leader is rejected before its partition epoch is checked", () => {
  const { response } = alterInSync(cluster, 2, 2, [change({ partitionEpoch: 0 })]);
  expect(response).toMatchObject([
    { failure: { code: "INVALID_REQUEST", message: "orders-0: the leader is 1, not 2" } },
  ]);
});

test("a fenced follower may not join, a draining one may", () => {
  const join = (flags: { isFenced?: boolean; isDraining?: boolean }) =>
    values(alterInSync(withBroker(cluster, 3, flags), 1, 1, [change()]).response);
  expect([join({ isFenced: true }), join({ isDraining: true })]).toEqual([
    ["INELIGIBLE_REPLICA"],
    [{ partitionEpoch: 2 }],
  ]);
});

test("each partition has its own outcome, and one that is named twice is changed once", () => {
  const { records, response } = ask(change({ leaderEpoch: 0 }), change(), change({ inSyncReplicas: members(1) }));
  expect(values(response)).toEqual(["FENCED_LEADER_EPOCH", "INVALID_REQUEST", "INVALID_REQUEST"]);
  expect(records).toEqual([]);
  const both = ask(change(), change({ id: { ...id, partition: 1 } }));
  expect(values(both.response)).toEqual([{ partitionEpoch: 2 }, "NOT_CONTROLLER"]);
});

test("a request about too many partitions fails as a whole", () => {
  const changes = Array.from({ length: requestPartitionsMax + 1 }, () => change());
  expect(rejection(() => ask(...changes))).toEqual([
    "INVALID_REQUEST",
    "10001 partitions in one request, the limit is 10000",
  ]);
});

test("the last target replica to join leaves a reassignment waiting for its verification", () => {
  const moving = withPartition(cluster, 0, {
    replicas: [1, 2, 3],
    targetReplicas: [2, 3],
    addingReplicas: [3],
    inSyncReplicas: [1, 2],
  });
  const { records, response } = alterInSync(moving, 1, 1, [change({ leaderEpoch: 2, partitionEpoch: 2 })]);
  expect([values(response), partitionStates(replayAll(moving, records))[0]]).toEqual([
    [{ partitionEpoch: 3 }],
    { replicas: [1, 2, 3], leader: 1, leaderEpoch: 2, isr: [1, 2, 3], target: [2, 3] },
  ]);
});
