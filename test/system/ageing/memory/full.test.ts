// Three real nodes with small heaps are filled with state until they reject it, and then killed in turn.
// `-t NAME` selects one kind of state. VARVE_TEST_HEAP_MIB sets another heap, and VARVE_TEST_KILLS fewer kills.

import { expect, test } from "vitest";
import { grpcConnections } from "./client-kinds.ts";
import { groups, producers, transactionalIds } from "./coordinator-kinds.ts";
import { absentSessions, queueGroups, topicBindings } from "./gateway-kinds.ts";
import { fill, type Kind, type State } from "./kind.ts";
import { acls, partitions, schedules, topicSettings, users } from "./metadata-kinds.ts";
import { retainedMessages, subscriptions } from "./mqtt-kinds.ts";
import { jobs, queues } from "./queue-kinds.ts";
import { mebibyte, patiently, restart, type SmallCluster, startSmallCluster } from "./small-cluster.ts";

const heapMebibytes = Number(process.env.VARVE_TEST_HEAP_MIB ?? 256);
const kills = Number(process.env.VARVE_TEST_KILLS ?? 3);
const testMsMax = 3_600_000;
/** V8 gives up on a heap that stays above this share of its limit. */
const heapShareMax = 0.8;
/** An empty node takes about 40 MiB. */
const freedHeapBytesMax = 64 * mebibyte;

/** A kind, and the most additions of it. Without a number, it is added until it is rejected. */
type Step = readonly [Kind, number?];

/** Scales a number of additions that suits a heap of 256 MiB. */
const part = (count: number) => Math.ceil((count * heapMebibytes) / 256);

const plans: Record<string, readonly Step[]> = {
  groups: [[groups]],
  "transactional ids": [[transactionalIds]],
  // Producers are evicted instead of rejected, and this many exceed their limit.
  producers: [[producers, 5_200]],
  queues: [[queues]],
  schedules: [[schedules]],
  "retained messages": [[retainedMessages]],
  "users, ACLs and partitions": [[users, part(100)], [acls, part(60)], [partitions]],
  "topic settings": [[topicSettings]],
  "MQTT subscriptions": [[subscriptions]],
  // The readers for this many sessions would exceed the heap. They take turns, and yield their memory to the bindings.
  "absent MQTT sessions and AMQP bindings": [[absentSessions, 1_000], [topicBindings]],
  "NATS queue groups": [[queueGroups]],
  "gRPC connections": [[grpcConnections]],
  "all kinds": [
    [transactionalIds, part(12_000)],
    [producers, part(500)],
    [queues, part(20)],
    [jobs, part(60)],
    [schedules, part(3_000)],
    [retainedMessages, part(40)],
    [users, part(15)],
    [acls, part(20)],
    [partitions, part(6)],
    [subscriptions, part(300)],
    [grpcConnections, part(100)],
    [groups],
  ],
};

/**
 * The limits on one user's declarations and on a shard's transactional ids come before the budget of a larger heap.
 * It would also hold so many queues that loading each after every kill takes an hour.
 */
const limitedKinds: readonly Kind[] = [topicBindings, transactionalIds, queues];
const limitedHeapMebibytes = 128;

interface Filled {
  readonly kind: Kind;
  readonly state: State;
  readonly names: string[];
}

test.for(Object.keys(plans))("nodes that are full of %s survive a kill", { timeout: testMsMax }, async (title) => {
  const steps = plans[title]!;
  const protocols = steps.flatMap(([kind]) => kind.protocols ?? []);
  const isLimited = limitedKinds.includes(steps.at(-1)![0]);
  await using cluster = await startSmallCluster({
    heapMebibytes: isLimited ? limitedHeapMebibytes : heapMebibytes,
    protocols,
  });
  const filled: Filled[] = [];
  for (const [kind] of steps) filled.push({ kind, state: await kind.open(cluster, true), names: [] });
  for (const [at, { state, names }] of filled.entries()) {
    const rejection = await fill(cluster, state, names, steps[at]![1]);
    console.log(
      `${title}: ${names.length * state.entities} ${steps[at]![0].name}; ${rejection?.message ?? "no error"}`,
    );
  }
  const { kind: last, state: lastState } = filled.at(-1)!;
  await lastState.makeWay?.();
  await checkHeaps(cluster, "full");
  const next = expect.stringContaining(last.remedy);
  await expect.poll(() => warnings(cluster), patiently).toContainEqual(expect.objectContaining({ next }));

  for (const nodeId of cluster.nodeIds.slice(0, kills)) {
    await cluster.kill(nodeId);
    // A sample reaches every shard, which then has to load whole. A loss would last until the full check below.
    for (const { state, names } of filled) await state.verify(state.loadsOnUse ? names : sampleOf(names));
    await checkHeaps(cluster, `without node ${nodeId}`);
    await restart(cluster, nodeId);
  }
  for (const { state, names } of filled) await state.verify(names);
  await checkHeaps(cluster, "after the kills");

  for (const { state, names } of filled) await state.free?.(names);
  const settings = Object.assign({}, ...filled.map(({ state }) => state.settings));
  if (Object.keys(settings).length > 0) {
    cluster.changeSettings(settings);
    for (const nodeId of cluster.nodeIds) await restart(cluster, nodeId);
  }
  await expect.poll(() => warnings(cluster), patiently).toEqual([]);
  for (const nodeId of cluster.nodeIds)
    await expect
      .poll(async () => (await cluster.memory(nodeId)).heapUsed, { ...patiently, interval: 3_000 })
      .toBeLessThan(freedHeapBytesMax);
  expect(await fill(cluster, lastState, [], 3)).toBeUndefined();
  await checkHeaps(cluster, "after the remedy");
  await lastState.free?.([]);
});

test("a node that is only a controller rejects metadata that it has no memory for", async () => {
  await using cluster = await startSmallCluster({ nodes: 1, areRolesApart: true, controllerMebibytes: 64 });
  const state = await topicSettings.open(cluster, true);
  const names: string[] = [];
  expect((await fill(cluster, state, names))?.message).toMatch(/controller \d+ uses 9\d% of its memory budget/);
  const what = expect.stringMatching(/^controller \d+ uses/);
  expect(await warnings(cluster)).toMatchObject([{ kind: "memory-budget", what }]);
  await state.free?.(names);
  await expect.poll(() => warnings(cluster), patiently).toEqual([]);
  expect(await fill(cluster, state, [], 3)).toBeUndefined();
});

/** At least 100 names, or all. The last one is among them. */
function sampleOf(names: readonly string[]): string[] {
  const step = Math.max(1, Math.floor(names.length / 100));
  return names.filter((_, at) => (names.length - 1 - at) % step === 0);
}

async function warnings({ varve, retry }: SmallCluster) {
  const { findings = [] } = await retry(() => varve.admin.describeHealth());
  return findings.filter(({ kind }) => ["memory-budget", "deferred-load", "limit"].includes(kind));
}

/** Prints each running node's memory beside its estimate. */
async function checkHeaps(cluster: SmallCluster, when: string): Promise<void> {
  const text = (bytes: number) => Math.round(bytes / mebibyte);
  for (const nodeId of cluster.nodeIds.filter((id) => cluster.supervisor.stateOf(id).kind === "serving")) {
    const { heapUsed, arrayBuffers, rss } = await cluster.memory(nodeId);
    const estimate = await cluster.metric(nodeId, "varve_memory_state_bytes");
    const percent = Math.round(100 * (await cluster.metric(nodeId, "varve_memory_fill_ratio")));
    const real = `heap ${text(heapUsed)}, buffers ${text(arrayBuffers)}, resident ${text(rss)}`;
    console.log(`${when}: node ${nodeId} in MiB: ${real}, estimate ${text(estimate)}; ${percent}% full`);
    expect(heapUsed).toBeLessThan(heapShareMax * cluster.heapMebibytes * mebibyte);
  }
  expect(cluster.crashes).toEqual([]);
}
