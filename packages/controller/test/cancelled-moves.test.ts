// A cancelled or replaced move keeps its complete copies until a replica that stays is verified.

import { awaitsVerification, effectiveMinInSync, type MetadataImage, replayAll } from "@varve/metadata";
import { expect, test } from "vitest";
import { decideEach } from "../src/decide/each-partition.ts";
import type { PartitionChange } from "../src/decide/partition-change.ts";
import { reassignPartitions } from "../src/decide/reassign-partitions.ts";
import { clusterOf, newTopic, topicIdOf, withBroker, withTopics } from "./images.ts";
import { values } from "./refusal.ts";

const id = { topicId: topicIdOf(1), partition: 0 };
const stateOf = (image: MetadataImage) => image.topics.get(id.topicId)!.partitions.get(0)!;
const verified = { isVerified: true } as const;

function reassign(image: MetadataImage, ...replicas: readonly number[]): MetadataImage {
  const { records, response } = reassignPartitions(image, [{ id, replicas }]);
  expect(values(response)).toEqual([undefined]);
  return replayAll(image, records);
}

function changed(image: MetadataImage, change: PartitionChange): MetadataImage {
  const { records } = decideEach(
    image,
    [{ id }],
    () => change,
    () => undefined,
  );
  return replayAll(image, records);
}

const fenced = (image: MetadataImage, broker: number) => changed(withBroker(image, broker, { isFenced: true }), {});

/** The partition moves from its first `replicationFactor` brokers to 4 and 5, and only 4 has its copy. */
function halfMoved(replicationFactor: number): MetadataImage {
  const topic = newTopic("orders", { replicationFactor, config: new Map([["min.insync.replicas", "2"]]) });
  const moving = reassign(withTopics(clusterOf(1, 2, 3, 4, 5), 1, topic), 4, 5);
  return changed(moving, { inSyncReplicas: [...stateOf(moving).inSyncReplicas, 4] });
}

test("a cancellation drops an incomplete copy at once, and a complete one after a verification", () => {
  const cancelled = reassign(halfMoved(2));
  expect(stateOf(cancelled)).toMatchObject({ replicas: [1, 2, 4], targetReplicas: [1, 2], addingReplicas: [4] });
  const done = stateOf(changed(cancelled, verified));
  expect(done).toMatchObject({ replicas: [1, 2], targetReplicas: [], inSyncReplicas: [1, 2] });
  expect(done).not.toHaveProperty("addingReplicas");
});

test("a cancellation without a complete copy ends at once", () => {
  expect(stateOf(reassign(fenced(halfMoved(2), 4)))).toMatchObject({ replicas: [1, 2], targetReplicas: [] });
});

test("a second cancellation changes nothing, even if the copy has left the ISR since", () => {
  const cancelled = fenced(reassign(halfMoved(2)), 4);
  expect(stateOf(reassign(cancelled))).toBe(stateOf(cancelled));
  expect(stateOf(reassign(cancelled, 1, 2))).toBe(stateOf(cancelled));
});

test("a replacement keeps the copy until it ends, and its cancellation returns to the original replicas", () => {
  const replaced = reassign(reassign(halfMoved(2)), 1, 3);
  expect(stateOf(replaced)).toMatchObject({ replicas: [1, 2, 3, 4], targetReplicas: [1, 3] });
  expect(stateOf(changed(replaced, verified))).toBe(stateOf(replaced));
  const copied = changed(replaced, { inSyncReplicas: [1, 2, 3, 4] });
  expect(stateOf(changed(copied, verified)).replicas).toEqual([1, 3]);
  expect(stateOf(changed(reassign(replaced), verified)).replicas).toEqual([1, 2]);
});

test("a replacement may make the kept copy a target again", () => {
  const resumed = reassign(reassign(halfMoved(2)), 4, 1);
  expect(stateOf(changed(resumed, verified))).toMatchObject({ replicas: [4, 1], inSyncReplicas: [4, 1] });
});

test("a kept copy does not raise min ISR", () => {
  expect(effectiveMinInSync(2, stateOf(reassign(halfMoved(1))))).toBe(1);
});

test("a cancellation needs only one original replica in sync, and waits while there is none", () => {
  const oneDown = reassign(fenced(halfMoved(2), 2));
  expect(stateOf(changed(oneDown, verified))).toMatchObject({ replicas: [1, 2], inSyncReplicas: [1] });
  const bothDown = fenced(oneDown, 1);
  expect(awaitsVerification(2, stateOf(bothDown))).toBe(false);
  expect(stateOf(changed(bothDown, verified))).toMatchObject({ replicas: [1, 2, 4], leader: 4 });
});
