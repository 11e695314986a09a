// The records of balancing: encoding, snapshots and validation.

import { toTopicId } from "@varve/model";
import { expect, test } from "vitest";
import {
  type BalancePlan,
  decodeRecords,
  emptyImage,
  encodeRecords,
  type MetadataRecord,
  recordProblem,
  replayAll,
  snapshotRecords,
} from "../src/index.ts";

const uuid = "dmFydmUtc21hbGwtd29ybA";
const plan: BalancePlan = {
  planId: 2,
  goal: "decommission",
  state: "running",
  isAutomatic: false,
  allowsSharedDomains: true,
  throttleBytesPerSecond: 50_000_000,
  startedMs: 1_798_000_000_000,
  members: [0, 1],
  leaving: [4],
  balancedBrokers: [0, 1, 4],
  running: [{ id: { topicId: toTopicId(uuid), partition: 3 }, replicas: [1, 0], added: [1], bytes: 2 ** 40 }],
  movesDone: 5,
  bytesDone: 6,
  movesQueued: 7,
  bytesQueued: 8,
};

test("a snapshot keeps the latest plan and the retired brokers", () => {
  const records: MetadataRecord[] = [
    { kind: "balance-plan", plan: { ...plan, planId: 1, state: "cancelled" } },
    { kind: "balance-plan", plan },
    { kind: "retired-broker", brokerId: 0, incarnation: uuid },
  ];
  const snapshot = encodeRecords(snapshotRecords(replayAll(emptyImage, records)));
  const { balancePlan, retiredBrokers } = replayAll(emptyImage, decodeRecords(snapshot));
  expect([balancePlan, [...retiredBrokers]]).toEqual([plan, [[0, { incarnation: uuid }]]]);
});

test.each([
  [{ state: "paused" }, 'state "paused" is unknown'],
  [{ leaving: [-1] }, "-1 is not a whole number"],
  [{ bytesQueued: 0.5 }, "0.5 is not a whole number"],
])("a plan with %o is invalid", (change, problem) => {
  expect(recordProblem({ kind: "balance-plan", plan: { ...plan, ...change } as BalancePlan })).toContain(problem);
});

test("a retired broker's directory survives a snapshot, and a record without an incarnation readmits it", () => {
  const retired = { incarnation: uuid, directoryId: uuid };
  const image = replayAll(emptyImage, [{ kind: "retired-broker", brokerId: 4, ...retired }]);
  const loaded = replayAll(emptyImage, decodeRecords(encodeRecords([...snapshotRecords(image)])));
  expect([...loaded.retiredBrokers]).toEqual([[4, retired]]);
  const readmission = decodeRecords(encodeRecords([{ kind: "retired-broker", brokerId: 4 }]));
  expect(replayAll(loaded, readmission).retiredBrokers.size).toBe(0);
});
