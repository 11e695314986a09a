// The gate's bookkeeping of a grown topic's former partitions.

import { expect, test } from "vitest";
import { GrowthGate } from "../src/log/consumer/growth-gate.ts";
import { partitionOfKey } from "../src/log/producer/partitioner.ts";

const key = new TextEncoder().encode("a");

/** A gate over a topic that has doubled its partitions, none of which is finished. */
function gateOf(formerCount: number) {
  const pointsAt = (point: number) => [{ points: Array(formerCount).fill(point) }];
  const topic = { kind: "known", topicId: "t", partitions: Array(2 * formerCount), growths: pointsAt(100) };
  const clock = { monotonicMs: () => 0, setTimer: () => ({ cancel() {} }) };
  const asked = { count: 0 };
  const no = () => ++asked.count < 0;
  const context = { metadata: { get: () => topic }, ports: { clock } };
  const gate = new GrowthGate(context, { finishedBelow: () => Number(no()), isExempt: no }, {});
  const position = { topic: "t", partition: partitionOfKey(key, 2 * formerCount) };
  expect(position.partition).toBeGreaterThanOrEqual(formerCount);
  return {
    asked,
    firstHeld: () => gate.firstHeld(position, 1, () => [{ key, offset: 0 }]),
    setPoints: (point: number) => (topic.growths = pointsAt(point)),
  };
}

test("a fetch does not ask about each of thousands of former partitions", () => {
  const { firstHeld, asked } = gateOf(2_001);
  expect(firstHeld()).toBe(0);
  expect(asked.count).toBeLessThan(10);
});

test("a moved key still waits after a promotion has lowered the points", () => {
  const { firstHeld, setPoints } = gateOf(2_001);
  expect(firstHeld()).toBe(0);
  setPoints(50);
  expect(firstHeld()).toBe(0);
});
