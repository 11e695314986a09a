// A node with several brokers holds at most one replica of a partition.

import { type MetadataImage, replay } from "@varve/metadata";
import { brokerIdOf, certifiesNode, countNodes, nodeOfBroker, planPlacement, runAtOnce } from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { planFor } from "../src/balancing/goal.ts";
import { createTopics } from "../src/decide/create-topics.ts";
import { reassignPartitions } from "../src/decide/reassign-partitions.ts";
import { clusterOf, newTopic, onePartition, partitionStates, topicIdOf, topicIds, withTopics } from "./images.ts";

/** Nodes 1, 2, … with these numbers of brokers, all on one machine. */
function nodesWith(...counts: readonly number[]): MetadataImage {
  const ids = counts.flatMap((count, node) => Array.from({ length: count }, (_, at) => brokerIdOf(node + 1, at + 1)));
  const { id: _, ...template } = clusterOf(1).brokers.get(1)!;
  return ids.reduce(
    (image, brokerId, at) => replay(image, { ...template, kind: "broker", brokerId, epoch: at + 1, host: "machine" }),
    clusterOf(),
  );
}

const replicaSets = (image: MetadataImage) => partitionStates(image).map(({ replicas }) => replicas);

function plan(image: MetadataImage, leaving: readonly number[]) {
  const brokers = [...image.brokers.values()].map((broker) => ({
    ...broker,
    role: leaving.includes(broker.id) ? ("leaving" as const) : ("member" as const),
    freeBytes: Number.POSITIVE_INFINITY,
  }));
  const partitions = replicaSets(image).map((replicas, partition) => ({ topic: "t", partition, replicas, bytes: 1 }));
  const options = { scope: "all", evensBytes: true, evensLeaders: true, allowsSharedDomains: true } as const;
  return runAtOnce(planPlacement(brokers, partitions, options)).changes;
}

test("a broker's id names its node, whose certificate it may use", () => {
  expect([brokerIdOf(3, 1), brokerIdOf(3, 2), brokerIdOf(0, 2), brokerIdOf(9_999, 64)].map(nodeOfBroker)).toEqual([
    3, 3, 0, 9_999,
  ]);
  for (const id of [1_000_002, 47_000_301, 47_000_365, 48_000_002]) expect(nodeOfBroker(id)).toBe(id);
  expect(certifiesNode(["urn:varve:node:3"], 47000302, "c")).toBe(true);
  expect(certifiesNode(["urn:varve:node:2"], 47000302, "c")).toBe(false);
  expect(certifiesNode(["urn:varve:node:3:other"], 47000302, "c")).toBe(false);
  expect(certifiesNode(["urn:varve:node:47000302"], 3, "c")).toBe(false);
});

test("new topics, balances and decommissions use each node once, and the default is capped at the nodes", async () => {
  const counts = fc.array(fc.integer({ min: 1, max: 4 }), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(counts, fc.integer({ min: 1, max: 20 }), (brokers, partitionCount) => {
      const image = withTopics(nodesWith(...brokers), 1, newTopic("t", { partitionCount }));
      const surplus = [...image.brokers.keys()].filter((id) => id !== 1 && nodeOfBroker(id) === 1);
      const planned = [...plan(image, []), ...plan(image, surplus)].map(({ replicas }) => replicas);
      for (const replicas of [...replicaSets(image), ...planned]) {
        expect(replicas).toHaveLength(Math.min(3, brokers.length));
        expect(countNodes(replicas)).toBe(replicas.length);
      }
    }),
  );
});

test("requests for two replicas on one node are rejected, but not those for two on one machine", () => {
  const image = withTopics(nodesWith(2, 2), 1, newTopic("t", { assignments: [[1, 2]] }));
  const topics = [newTopic("a", { replicationFactor: 3 }), newTopic("b", { assignments: [[1, 47000102]] })];
  const request = { topics, validateOnly: false, topicIds: topicIds(2, 2), defaults: onePartition };
  const shared = { code: "INVALID_REPLICA_ASSIGNMENT", message: expect.stringContaining("both run on node 1") };
  expect(createTopics(image, request).response).toMatchObject([
    { failure: { code: "INVALID_REPLICATION_FACTOR", message: expect.stringContaining("4 brokers run on 2 nodes") } },
    { failure: shared },
  ]);
  const move = (...replicas: number[]) =>
    reassignPartitions(image, [{ id: { topicId: topicIdOf(1), partition: 0 }, replicas }]).response;
  expect(move(1, 47000102)).toMatchObject([{ failure: shared }]);
  expect(move(47000102, 2)).toMatchObject([{ kind: "ok" }]);
  expect(() => plan(image, [2, 47000202])).toThrow("too few brokers");
});

test("decommissioning a node covers all its brokers", () => {
  const image = nodesWith(1, 3);
  const request = { validateOnly: false, throttleBytesPerSecond: undefined, allowsSharedDomains: false };
  const leaving = (id: number) => planFor(image, { ...request, decommission: [id] }, 0)?.leaving;
  expect(leaving(2)).toEqual([2, 47000202, 47000203]);
  expect(leaving(47000202)).toEqual([47000202]);
});
