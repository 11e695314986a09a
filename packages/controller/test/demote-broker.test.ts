// What a demotion changes in the partitions.

import { decodeRecord, encodeRecord, type MetadataImage, replayAll } from "@varve/metadata";
import { expect, test } from "vitest";
import { changedPartition, rulesFor } from "../src/decide/partition-change.ts";
import { changeDemotions, replaceStrandedLeader, setDemoted } from "./broker-decisions.ts";
import { clusterOf, newTopic, partitionStates, withPartition, withTopics } from "./images.ts";

const cluster = withTopics(clusterOf(1, 2, 3), 1, newTopic("orders", { partitionCount: 3 }));
const demoted = (image: MetadataImage, nodeId: number) =>
  replayAll(
    image,
    setDemoted(image, nodeId, true).records.map((record) => decodeRecord(encodeRecord(record))),
  );

test("a demoted broker loses its leaderships, and the seats that min ISR does not need", () => {
  const image = demoted(withPartition(cluster, 1, { leader: 3, inSyncReplicas: [2, 3] }), 3);
  expect(partitionStates(image)).toMatchObject([
    { leader: 1, isr: [1, 2] },
    { leader: 2, isr: [2, 3] },
    { leader: 1, isr: [1, 2] },
  ]);
  expect(setDemoted(image, 3, true).records).toEqual([]);
});

test("a move onto a demoted broker ends, and the broker then leaves the ISR", () => {
  const image = demoted(cluster, 3);
  const [topic] = image.topics.values();
  const moving = { ...topic!.partitions.get(0)!, targetReplicas: [1, 2, 3], addingReplicas: [3] };
  expect(changedPartition(moving, { inSyncReplicas: [1, 2, 3] }, rulesFor(image, topic!))).toMatchObject({
    targetReplicas: [],
    inSyncReplicas: [1, 2],
  });
});

test("an unknown node and the last one that is not demoted are rejected", () => {
  expect(() => setDemoted(cluster, 9, true)).toThrow("no broker 9 is registered");
  expect(() => setDemoted(demoted(demoted(cluster, 3), 2), 1, true)).toThrow("no other broker is up and not demoted");
});

test("a queued readmission does not undo a demotion by an operator", () => {
  expect(changeDemotions(demoted(cluster, 3), cluster.brokers, new Map([[3, undefined]])).records).toEqual([]);
});

test("only an eligible replica replaces a leader without followers", () => {
  const stranded = (eligibleReplicas: number[]) => withPartition(cluster, 2, { inSyncReplicas: [3], eligibleReplicas });
  const image = stranded([2]);
  const after = replayAll(image, replaceStrandedLeader(image, 3, [3]).records);
  expect(partitionStates(after)[2]).toMatchObject({ leader: 2, isr: [2] });
  expect(replaceStrandedLeader(stranded([]), 3, [3]).records).toEqual([]);
  expect(replaceStrandedLeader(image, 3, [1, 3]).records).toEqual([]);
});
