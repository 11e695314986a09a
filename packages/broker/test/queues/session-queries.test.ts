// Retention deletes nothing for a while, or at all, if it cannot learn what MQTT sessions need.

import { expect, test } from "vitest";
import { RetentionGates } from "../../src/queues/retention/retention-gates.ts";
import { SessionQueries } from "../../src/queues/retention/session-queries.ts";

const { signal } = new AbortController();

/** Node 1 of two. `unread` has the response of each node that is configured for MQTT. */
function setUp(fenced: readonly number[]) {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs, setTimer: () => ({ cancel() {} }) };
  const brokers = new Map([1, 2].map((nodeId) => [nodeId, { isFenced: fenced.includes(nodeId) }]));
  const unread = new Map<number, number>();
  const callGateway = async (nodeId: number) =>
    unread.has(nodeId) ? new TextEncoder().encode(String(unread.get(nodeId))) : undefined;
  const queries = new SessionQueries({ nodeId: 1, clock, metadata: { image: { brokers } }, callGateway }, signal);
  async function limit(): Promise<number> {
    const limits = await queries.limitsOf({ topic: "mqtt", partition: 0, wanted: 100 });
    return Math.min(100, ...limits.map(({ offset }) => offset));
  }
  return { clock, brokers, unread, limit };
}

test("a fenced node asks its own MQTT gateway", async () => {
  const { unread, limit } = setUp([1]);
  unread.set(1, 7);
  expect(await limit()).toBe(7);
});

test("retention waits ten minutes for a fenced node while no other serves MQTT, and again after its return", async () => {
  const { clock, brokers, unread, limit } = setUp([2]);
  expect(await limit()).toBe(0);
  clock.nowMs += 600_000;
  expect(await limit()).toBe(100);
  brokers.set(2, { isFenced: false });
  unread.set(2, 7);
  expect(await limit()).toBe(7);
  brokers.set(2, { isFenced: true });
  expect(await limit()).toBe(0);
});

test("retention does not wait for a fenced node if another serves MQTT", async () => {
  const { unread, limit } = setUp([2]);
  unread.set(1, 100);
  expect(await limit()).toBe(100);
});

test("a size limit deletes nothing before the broker has published its topic's metadata", async () => {
  const broker = { partitions: { get: () => ({}) }, metadata: { image: { topics: new Map() } } };
  const gate = new RetentionGates(broker, {}, {}, signal).gateOf({ topicId: "mqtt", partition: 0 })!;
  expect({ keepFrom: await gate(100), limitsSize: gate.limitsSize }).toEqual({ keepFrom: 0, limitsSize: true });
});
