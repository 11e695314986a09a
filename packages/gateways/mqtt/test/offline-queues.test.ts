// The memory of the readers for absent sessions, with a budget that the test controls.

import type { BusCaller, Gateway } from "@varve/gateway";
import type { LimitUse, MemorySource } from "@varve/runtime";
import { allPermissions, gatewayNodePrincipal } from "@varve/security";
import { expect, test } from "vitest";
import { OfflineQueues } from "../src/store/offline-queues.ts";
import type { RetentionHold } from "../src/store/retention-hold.ts";
import type { SessionStore } from "../src/store/session-store.ts";
import { emptyState, encodeSession, sessionKey } from "../src/store/stored-session.ts";

const mebibyte = 1_048_576;
const limitBytes = 4 * mebibyte;

/** Sessions are named by their index, and each has that many filters. */
function setUp(filterCounts: readonly number[]) {
  const budget = {
    spareBytes: { lasting: 2 ** 30, brief: 2 ** 30 },
    source: undefined as unknown as MemorySource,
    readLimit: undefined as unknown as () => LimitUse[],
  };
  /** Every reader is at `readTo` as soon as it starts. */
  const log = { end: 100, readTo: 100 };
  const cursorAt = (offset: number) => [{ topicId: "mqtt", offsets: [offset] }];
  const followed = new Set<string>();
  const clock = {
    nowMs: 0,
    monotonicMs: () => clock.nowMs,
    setTimer: () => ({ cancel() {} }),
    defer: queueMicrotask,
  };
  const gateway = {
    nodeId: 1,
    ports: { clock },
    permissionsOf: () => allPermissions,
    memory: {
      add: (_, source) => Object.assign(budget, { source }),
      spareBytes: (use) => budget.spareBytes[use] - budget.source.use().heapBytes,
      sheddableBytes: () => limitBytes,
    },
    limits: { watch: (_, readLimit) => Object.assign(budget, { readLimit }) },
    routes: { topicsOf: () => [] },
    topicOf: () => ({ topicId: "mqtt", partitionCount: 1, config: { "retention.ms": -1 } }),
    bus: {
      bounds: async () => ({ starts: cursorAt(0), ends: cursorAt(log.end) }),
      open({ clientId }: BusCaller) {
        followed.add(clientId);
        return { add() {}, cursor: () => cursorAt(log.readTo), close: () => followed.delete(clientId) };
      },
    },
  };
  const entries = new Map(
    filterCounts.map((count, index) => {
      const options = { qos: 1, noLocal: false, retainAsPublished: false, identifier: undefined } as const;
      const subscriptions = Array.from({ length: count }, (_, at) => ({
        ...options,
        text: `a/${at}/+`,
        start: [],
        owesRetained: false,
      }));
      const value = encodeSession({
        ...emptyState,
        principal: gatewayNodePrincipal("mqtt"),
        expiryMs: 1,
        subscriptions,
      });
      const key = sessionKey("ann", `${index}`);
      return [key, { key, value, version: 1 }];
    }),
  );
  const mirror = Object.assign(entries, { isCurrent: true });
  const store = { mirror, servingNodes: async () => [1], write: async () => ({ version: 1 }) };
  /** The first offset that retention must keep, if any. */
  const held = { offset: undefined as number | undefined };
  const hold: Pick<RetentionHold, "find" | "replace"> = {
    find: async (nodes) => ({ nodes, current: [], outdated: [], coversOwn: held.offset !== undefined }),
    async replace(_, offsets) {
      held.offset = offsets.get("mqtt")?.[0];
    },
  };
  const queues = new OfflineQueues(
    gateway as unknown as Gateway,
    store as unknown as SessionStore,
    hold as RetentionHold,
    true,
  );
  const { signal } = new AbortController();
  async function adopt() {
    for (const key of entries.keys()) queues.review(key);
    await queues.adopt(signal);
    await queues.adopt(signal);
  }
  async function pass(afterMs: number) {
    clock.nowMs += afterMs;
    await queues.pass([], signal);
  }
  return {
    store,
    budget,
    log,
    mirror,
    held,
    followed,
    queues,
    adopt,
    pass,
    bytes: () => budget.source.use().heapBytes,
  };
}

const fleet = Array<number>(40).fill(100);

test("sessions that exceed the memory for readers take turns, and all are followed", async () => {
  const { followed, queues, adopt, pass, bytes } = setUp(fleet);
  await adopt();
  expect(bytes()).toBeGreaterThan(limitBytes / 2);
  expect(bytes()).toBeLessThan(limitBytes);
  const first = [...followed];
  expect(first.length).toBeLessThan(fleet.length);
  await pass(2_000);
  expect(new Set([...first, ...followed]).size).toBe(fleet.length);
  queues.close();
  expect(bytes()).toBe(0);
});

test("another node's session is reported to retention from a change of the MQTT nodes until the next pass", async () => {
  const { store, mirror, queues, adopt, pass } = setUp(Array<number>(20).fill(1));
  const reported = (nodes: string) => [...mirror.values()].filter((entry) => queues.unreadOf(entry, nodes)).length;
  store.servingNodes = async () => [1, 2];
  await adopt();
  await pass(2_000);
  expect(reported("1,2")).toBeLessThan(20);
  expect(reported("1,2,3")).toBe(20);
  store.servingNodes = async () => [1, 2, 3];
  await pass(2_000);
  expect(reported("1,2,3")).toBeLessThan(20);
});

test("a full budget leaves the readers a mebibyte", async () => {
  const { budget, followed, adopt, bytes } = setUp(fleet);
  budget.spareBytes = { lasting: 0, brief: 0 };
  await adopt();
  expect(followed.size).toBeGreaterThan(0);
  expect(bytes()).toBeLessThanOrEqual(mebibyte);
});

test("readers yield their memory under pressure, and regain it gradually", async () => {
  const { budget, adopt, pass, bytes } = setUp(fleet);
  await adopt();
  const before = bytes();
  expect(budget.source.shed!(0.6 * before)).toBeGreaterThan(before / 2);
  await pass(30_000);
  expect(bytes()).toBeLessThan(before / 2);
  for (let count = 0; count < 20; count += 1) await pass(30_000);
  expect(bytes()).toBe(before);
});

test("a turn lasts until its reader has caught up, and turns pause until the log has grown", async () => {
  const { log, followed, queues, adopt, pass } = setUp(fleet);
  log.readTo = 50;
  await adopt();
  const first = [...followed];
  await pass(2_000);
  expect([...followed]).toEqual(first);
  log.readTo = 100;
  await pass(2_000);
  await pass(2_000);
  const second = [...followed];
  expect(second).toContain("39");
  await pass(30_000);
  expect(queues.isCrowded).toBe(false);
  expect([...followed]).toEqual(second);
  Object.assign(log, { end: 300, readTo: 300 });
  await pass(30_000);
  expect([...followed]).toEqual(expect.arrayContaining(first.filter((name) => !second.includes(name))));
});

test("a session that exceeds the memory for readers has a turn by itself, also under pressure", async () => {
  const { budget, followed, adopt, pass } = setUp([1, 4_000, 1]);
  await adopt();
  await pass(2_000);
  expect(budget.source.shed!(mebibyte)).toBe(0);
  expect([...followed]).toEqual(["1"]);
  await pass(2_000);
  expect([...followed]).toEqual(["2", "0"]);
});

test("a session that the budget cannot hold does not hold up the others, and fills the limit", async () => {
  const { budget, followed, adopt, pass } = setUp([4_000, 1]);
  budget.spareBytes = { lasting: mebibyte, brief: 2 * mebibyte };
  await adopt();
  await pass(2_000);
  expect([...followed]).toEqual(["1"]);
  const [{ used, max }] = budget.readLimit();
  expect(used).toBeGreaterThan(max);
});

test("the hold stays at the slowest stored cursor, and follows the turns", async () => {
  const { log, held, adopt, pass } = setUp(fleet);
  await adopt();
  await pass(2_000);
  expect(held.offset).toBe(0);
  for (let count = 0; count < 3; count += 1) await pass(2_000);
  expect(held.offset).toBe(100);
  Object.assign(log, { end: 300, readTo: 300 });
  for (let count = 0; count < 4; count += 1) await pass(2_000);
  expect(held.offset).toBe(300);
});

test("sessions that all have a reader hold nothing, even while they lag", async () => {
  const { log, held, adopt, pass } = setUp([1, 1]);
  log.readTo = 0;
  await adopt();
  await pass(2_000);
  expect(held.offset).toBeUndefined();
});

test("a restarted node keeps its hold until it knows all sessions and their readers have caught up", async () => {
  const { log, mirror, held, queues, pass } = setUp([1, 1]);
  held.offset = 0;
  log.readTo = 0;
  mirror.isCurrent = false;
  await pass(2_000);
  expect(held.offset).toBe(0);
  mirror.isCurrent = true;
  for (const key of mirror.keys()) queues.review(key);
  await pass(2_000);
  expect(held.offset).toBe(0);
  log.readTo = 100;
  await pass(2_000);
  expect(held.offset).toBeUndefined();
});

test("a client that returns before its turn keeps its hold for a minute", async () => {
  const { budget, mirror, held, queues, adopt, pass } = setUp([4_000]);
  budget.spareBytes = { lasting: mebibyte, brief: 2 * mebibyte };
  await adopt();
  await pass(2_000);
  for (const [key, entry] of mirror) {
    Object.assign(entry, { owner: { nodeId: 2 } });
    queues.review(key);
  }
  await pass(59_000);
  expect(held.offset).toBe(0);
  await pass(2_000);
  expect(held.offset).toBeUndefined();
});
