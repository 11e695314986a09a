// Partition changes after a replica reports corruption.

import { replayAll } from "@varve/metadata";
import { expect, test } from "vitest";
import { reportDamage } from "../src/decide/report-damage.ts";
import { clusterOf, newTopic, partitionStates, topicIdOf, withPartition, withTopics } from "./images.ts";
import { rejection, values } from "./refusal.ts";

/** orders-0 has leader 1 in epoch 0 and ISR [1, 2, 3]. Each broker's epoch equals its id. */
const cluster = withTopics(
  clusterOf(1, 2, 3),
  1,
  newTopic("orders", { config: new Map([["min.insync.replicas", "2"]]) }),
);
const id = { topicId: topicIdOf(1), partition: 0 };

test.each([
  ["a follower", 2, { replicas: [1, 2, 3], leader: 1, leaderEpoch: 1, isr: [1, 3] }],
  ["the leader", 1, { replicas: [1, 2, 3], leader: 2, leaderEpoch: 1, isr: [2, 3] }],
])(
  "%s with a corrupt log is no longer electable, and a new leader epoch fences its progress",
  (_, brokerId, expected) => {
    const { records, response } = reportDamage(cluster, brokerId, brokerId, [{ id, leaderEpoch: 0 }]);
    expect([values(response), partitionStates(replayAll(cluster, records))]).toEqual([
      [{ leaderEpoch: 1 }],
      [expected],
    ]);
  },
);

test("a report from outside the ISR also bumps the leader epoch", () => {
  const behind = withPartition(cluster, 0, { inSyncReplicas: [1, 3], eligibleReplicas: [] });
  const { records } = reportDamage(behind, 2, 2, [{ id, leaderEpoch: 1 }]);
  expect(partitionStates(replayAll(behind, records))).toEqual([
    { replicas: [1, 2, 3], leader: 1, leaderEpoch: 2, isr: [1, 3] },
  ]);
});

test("an ELR member takes over from a corrupt leader", () => {
  const waiting = withPartition(cluster, 0, { inSyncReplicas: [1], eligibleReplicas: [3] });
  const { records } = reportDamage(waiting, 1, 1, [{ id, leaderEpoch: 1 }]);
  expect(partitionStates(replayAll(waiting, records))).toEqual([
    { replicas: [1, 2, 3], leader: 3, leaderEpoch: 2, isr: [3] },
  ]);
});

test("the last complete replica is kept", () => {
  const last = withPartition(cluster, 0, { inSyncReplicas: [1], eligibleReplicas: [] });
  const { records, response } = reportDamage(last, 1, 1, [{ id, leaderEpoch: 1 }]);
  expect([records, values(response)]).toEqual([[], ["ELIGIBLE_LEADERS_NOT_AVAILABLE"]]);
});

test("a report with the wrong leader or broker epoch changes nothing", () => {
  const later = withPartition(cluster, 0, {});
  const asked = (leaderEpoch: number) => values(reportDamage(later, 2, 2, [{ id, leaderEpoch }]).response);
  expect([asked(0), asked(2)]).toEqual([["FENCED_LEADER_EPOCH"], ["NOT_CONTROLLER"]]);
  expect(rejection(() => reportDamage(later, 2, 1, [{ id, leaderEpoch: 1 }]))).toEqual([
    "STALE_BROKER_EPOCH",
    expect.anything(),
  ]);
});
