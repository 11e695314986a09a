// Health problems and their advice.

import type { AffectedPartitions, BrokerHealth, ClusterHealth } from "@varve/api";
import { toTopicId } from "@varve/model";
import { expect, test } from "vitest";
import { healthProblems } from "../src/log/admin/health-problems.ts";

const nobody: AffectedPartitions = { count: 0, first: [] };
const topicId = toTopicId("wPIk15R3RjOaIXL3gASctQ");

function broker(id: number, isFenced: boolean): BrokerHealth {
  return { id, address: `127.0.0.1:${7000 + id}`, epoch: 1, rack: "", host: "", isFenced, isDraining: false };
}

function affected(count: number): AffectedPartitions {
  return {
    count,
    first: Array.from({ length: count }, (_, partition) => ({ topicName: "t", id: { topicId, partition } })),
  };
}

function health(changes: Partial<ClusterHealth>): ClusterHealth {
  const brokers = [1, 2, 3].map((id) => broker(id, false));
  const controllers = [1, 2, 3].map((id) => ({ id, isUp: true }));
  const well = { clusterId: "c", controllerId: 1, controllers, brokers, partitionCount: 9 };
  return { ...well, leaderless: nobody, underReplicated: nobody, belowMinInSync: nobody, ...changes };
}

test("a healthy cluster has no problems, even while a broker is draining", () => {
  expect(healthProblems(health({ brokers: [{ ...broker(1, false), isDraining: true }] }))).toEqual([]);
});

test.each([
  [{ controllers: [1, 2, 3].map((id) => ({ id, isUp: id !== 2 })) }, /^- controller 2 is down\n {2}start it/],
  [{ controllerId: undefined }, /^- no controller is active.*\n {2}a majority of the controllers is running/],
  [
    { controllerId: undefined, controllers: [1, 2, 3].map((id) => ({ id, isUp: id === 1 })) },
    /^- no controller is active.*\n {2}start controllers until a majority/,
  ],
  [{ brokers: [broker(1, false), broker(2, true)] }, /^- broker 2 is down\n/],
  [{ brokers: [broker(1, true), broker(2, true)] }, /^- brokers 1, 2 are down\n {2}start them; their logs/],
  [{ controllers: [1, 2, 3].map((id) => ({ id, isUp: id === 1 })) }, /^- controllers 2, 3 are down\n {2}start them;/],
  [{ leaderless: affected(1) }, /^- 1 partition \(t-0\) has no leader.*\n.*--unclean/],
  [{ belowMinInSync: affected(2) }, /^- 2 partitions \(t-0, t-1\) have too few replicas in sync for writes\n/],
  [
    { underReplicated: affected(7) },
    /^- 7 partitions \(t-0, t-1, t-2, t-3, t-4, …\) have replicas that are not in sync\n/,
  ],
])("%j is reported with advice", (changes, expected) => {
  expect(
    healthProblems(health(changes))
      .map(({ what, next }) => `- ${what}\n  ${next}`)
      .join("\n"),
  ).toMatch(expected);
});
