// Restarts that follow only the probes, and shutdowns that wait for each other.

import { healthyNetwork, noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { bothRoles, planServers, type Roles } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { bareWorld, boot } from "./bare-world.ts";
import { inPlannedCluster, inSmallCluster, type SmallCluster, settings } from "./small-world.ts";
import { numbered, readAll, sendAll, start, stop } from "./steps.ts";

const partitions = 3;
/** A backlog takes seconds to copy, so that leaving too early shows as a stall. */
const slowLinks = { ...noFaults, network: { ...healthyNetwork, bytesPerMs: 500 } };
const backlogRecords = 120;

const plan = (shape: readonly Roles[], config: Partial<typeof settings> = {}, joinerCount = 0) =>
  planServers(shape, "dmFydmUtc21hbGwtd29ybA", () => ({ ...settings, ...config }), joinerCount);

function failing(checks: readonly { name: string; problem: string | undefined }[] | undefined): readonly string[] {
  return checks?.flatMap(({ name, problem }) => (problem === undefined ? [] : name)) ?? ["down"];
}

const unready = (server: SupervisedServer) => failing(server.probes?.readiness());

/** The failing checks of `/stopz`, once the previous survey has expired. */
async function unsafe({ world }: SmallCluster, server: SupervisedServer): Promise<readonly string[]> {
  await world.runFor(200);
  return failing(await world.run(server.probes!.stopChecks()));
}

function untilReady({ world }: SmallCluster, ...servers: readonly SupervisedServer[]): Promise<void> {
  return world.runUntil(() => servers.every((server) => unready(server).length === 0), 30_000);
}

async function createTopic({ world, varve }: SmallCluster, name: string, replicationFactor = 3): Promise<void> {
  await world.run(varve.admin.createTopic({ name, partitions, replicationFactor }), 60_000);
}

async function writeBacklog({ world, varve }: SmallCluster, spread = partitions): Promise<void> {
  const value = new Uint8Array(25_000);
  for (let sent = 0; sent < backlogRecords; sent++)
    await world.run(varve.send("t", { value, partition: sent % spread }), 60_000);
}

/** Writes to every partition without pause. @returns the longest wait for an ack so far. */
function watchWrites({ varve, world }: SmallCluster): () => number {
  const producer = varve.producer();
  const sentMs = Array.from({ length: partitions }, () => world.nowMs);
  let longestMs = 0;
  const write = async (partition: number) => {
    sentMs[partition] = world.nowMs;
    await producer.send("t", { value: "a", partition });
    longestMs = Math.max(longestMs, world.nowMs - sentMs[partition]);
    world.after(100, () => void write(partition));
  };
  for (const partition of sentMs.keys()) void write(partition);
  return () => Math.max(longestMs, world.nowMs - Math.min(...sentMs));
}

async function displacedCount({ world, varve }: SmallCluster): Promise<number> {
  const described = await world.run(varve.admin.describeTopic("t"), 10_000);
  return described.partitions.filter(({ leader, replicas }) => leader !== replicas[0]).length;
}

/** Signals the servers in the same instant. @returns those that have exited, which keeps growing. */
function signal(servers: readonly SupervisedServer[]): readonly SupervisedServer[] {
  const exited: SupervisedServer[] = [];
  for (const server of servers) server.stopForGood(() => exited.push(server));
  return exited;
}

test.each([
  ["all partitions", "readiness", partitions],
  ["all partitions", "only the end of each startup", partitions],
  ["one partition", "readiness", 1],
])("a rolling restart with a backlog in %s that follows %s stalls no write", (_, follows, spread) =>
  inSmallCluster(
    1,
    3,
    async (small) => {
      const { world, servers } = small;
      await createTopic(small, "t");
      const longestWaitMs = watchWrites(small);
      for (const server of servers.toReversed()) {
        await stop(small, server);
        await writeBacklog(small, spread);
        await start(small, server);
        expect(unready(server)).toEqual(["replication"]);
        expect(await unsafe(small, servers.find((other) => other !== server)!)).toEqual(["replication"]);
        if (follows === "readiness") await untilReady(small, server);
      }
      await untilReady(small, ...servers);
      await world.runFor(4_000);
      expect(await displacedCount(small)).toBe(0);
      expect(longestWaitMs()).toBeLessThan(1_000);
      expect(small.serverErrors).toEqual([]);
    },
    slowLinks,
  ),
);

test("writes to a partition that has rejoined its ISR do not queue behind other partitions' backlogs", () =>
  inSmallCluster(
    1,
    3,
    async (small) => {
      const { world, servers, varve } = small;
      await createTopic(small, "t");
      await world.run(varve.admin.createTopic({ name: "wide", partitions: 9, replicationFactor: 3 }));
      await stop(small, servers[2]!);
      const value = new Uint8Array(25_000);
      for (let sent = 0; sent < 2 * backlogRecords; sent++)
        await world.run(varve.send("wide", { value, partition: sent % 9 }), 60_000);
      await start(small, servers[2]!);
      await world.runFor(1_500);
      const states = [...small.observer.topic("t")!.partitions.values()];
      expect(states.map(({ inSyncReplicas }) => inSyncReplicas.length)).toEqual([3, 3, 3]);
      const longestWaitMs = watchWrites(small);
      await untilReady(small, servers[2]!);
      // A write cannot overtake the batches in transit, and one full message takes half a second here.
      expect(longestWaitMs()).toBeLessThan(1_300);
    },
    slowLinks,
  ));

test.each([1, 2, 3])("of two nodes that are told to stop at once, one waits for the other (seed %i)", (seed) =>
  inSmallCluster(seed, 3, async (small) => {
    const { world, servers } = small;
    await createTopic(small, "t");
    const longestWaitMs = watchWrites(small);
    const pair = servers.filter(({ nodeId }) => nodeId !== seed);
    const exited = signal(pair);
    await world.runFor(3_000);
    expect(exited).toHaveLength(1);
    const waiting = pair.find((server) => server !== exited[0])!;
    expect(waiting.probes!.readiness()).toEqual([{ name: "listener", problem: "shutting down" }]);
    expect(waiting.node.logBook.lines.map(({ fields }) => fields.reason)).toContain(
      `t-0 and 2 other partitions would fall below min.insync.replicas; waiting for broker ${exited[0]!.nodeId}`,
    );
    await start(small, exited[0]!);
    await world.runUntil(() => exited.length === 2, 2_000);
    await world.runFor(1_000);
    expect(longestWaitMs()).toBeLessThan(300);
  }),
);

test("a waiting node does not take a pause of the only one that stays for the end of the cluster", () =>
  inSmallCluster(1, 3, async (small) => {
    const { world, servers } = small;
    await createTopic(small, "t");
    const exited = signal(servers.slice(1));
    await world.runFor(3_000);
    servers[0]!.node.pause(1_200);
    await world.runFor(6_000);
    expect(exited).toHaveLength(1);
  }));

test("a node that is told to stop while a peer pauses waits for it, so writes go on", () =>
  inSmallCluster(1, 3, async (small) => {
    const { world, servers, observer } = small;
    await createTopic(small, "t");
    const longestWaitMs = watchWrites(small);
    const [paused, stopping] = servers.filter((server) => server !== observer.activeController);
    paused!.node.pause(5_000);
    const exited = signal([stopping!]);
    await world.runFor(5_000);
    expect(exited).toEqual([]);
    await world.runUntil(() => exited.length === 1, 3_000);
    await world.runFor(1_000);
    expect(longestWaitMs()).toBeLessThan(3_000);
  }));

test.each([1, 2])("with %i peers that hang for good, a node stops after the session timeout", (count) =>
  inSmallCluster(1, 3, async (small) => {
    await createTopic(small, "t");
    for (const { node } of small.servers.slice(-count)) node.pause(60_000);
    const exited = signal([small.servers[0]!]);
    await small.world.runUntil(() => exited.length === 1, settings["broker.session.timeout.ms"] + 5_000);
  }),
);

test("the wait ends in time for the hand-over, also when it is only for the quorum", () =>
  inSmallCluster(1, 3, async ({ world, servers }) => {
    const exited = signal(servers.slice(1));
    await world.runFor(19_000);
    expect(exited).toHaveLength(1);
    await world.runUntil(() => exited.length === 2, settings["shutdown.grace.ms"] - 19_000);
  }));

test.each([0, 10, 300])("a busy cluster whose nodes get their signals %i ms apart stops promptly", (gapMs) =>
  inSmallCluster(1, 3, async (small) => {
    const { world, servers } = small;
    await createTopic(small, "t");
    const producer = small.varve.producer();
    const write = () => {
      producer.send("t", { value: "a" }).catch(() => {});
      world.after(2, write);
    };
    write();
    await world.runFor(100);
    for (const server of servers) {
      signal([server]);
      await world.runFor(gapMs);
    }
    await world.runUntil(() => servers.every(({ node }) => !node.alive), 5_000);
  }),
);

test("a node does not wait for one that was already down, and stays ready meanwhile", () =>
  inSmallCluster(1, 3, async (small) => {
    const { world, servers } = small;
    await createTopic(small, "t");
    expect(await unsafe(small, servers[0]!)).toEqual([]);
    await stop(small, servers[2]!);
    expect(await unsafe(small, servers[0]!)).toEqual(["replication", "quorum"]);
    expect(unready(servers[0]!)).toEqual([]);
    const exited = signal([servers[0]!]);
    await world.runUntil(() => exited.length === 1, 1_500);
  }));

test("a node stays ready when it later drops out of an ISR", () =>
  inSmallCluster(1, 3, async (small) => {
    const { world, servers, varve } = small;
    await createTopic(small, "t");
    const { replicas } = (await world.run(varve.admin.describeTopic("t"))).partitions[0]!;
    const follower = servers[replicas[1]! - 1]!;
    world.network.partition([`n${replicas[0]}`], [follower.name]);
    await world.run(varve.send("t", { value: "a", partition: 0 }), 60_000);
    const states = (await world.run(varve.admin.describeTopic("t"), 60_000)).partitions;
    expect(states[0]!.inSyncReplicas).toHaveLength(2);
    expect(servers.flatMap(unready)).toEqual([]);
  }));

test.each([1, 2])("in a cluster of %i, stopping is as safe as it can be, with a note", (size) =>
  inSmallCluster(1, size, async (small) => {
    const { world, servers } = small;
    await createTopic(small, "t", size);
    const checks = await world.run(servers[0]!.probes!.stopChecks());
    expect(failing(checks)).toEqual([]);
    expect(checks[0]!.note).toContain("without a spare replica");
    const exited = signal([servers[0]!]);
    await world.runUntil(() => exited.length === 1, 1_500);
  }),
);

test("after a cold start, nodes become ready without the one that holds the only replica", () =>
  inSmallCluster(1, 3, async (small) => {
    const { world, servers } = small;
    await createTopic(small, "t");
    await createTopic(small, "single", 1);
    await sendAll(small, "t", numbered("v", 9));
    for (const server of servers) await stop(small, server);
    const [late, ...early] = servers.toReversed();
    for (const server of early) server.start();
    await untilReady(small, ...early);
    await start(small, late!);
    await untilReady(small, late!);
    await world.runFor(5_000);
    expect(await displacedCount(small)).toBe(0);
    expect((await readAll(small, "t")).toSorted()).toEqual(numbered("v", 9));
  }));

test("readiness does not wait for a replica that a slow move is adding", () =>
  inSmallCluster(1, 3, async (small) => {
    const { world, servers, varve } = small;
    await createTopic(small, "t", 1);
    await writeBacklog(small);
    const describe = async () => (await world.run(varve.admin.describeTopic("t"), 10_000)).partitions[0]!;
    const { leader } = await describe();
    const target = servers.find(({ nodeId }) => nodeId !== leader)!;
    await stop(small, target);
    world.network.links.faults = { ...world.network.links.faults, bytesPerMs: 100 };
    await world.run(varve.admin.reassignPartitions([{ topic: "t", partition: 0, replicas: [leader!, target.nodeId] }]));
    await start(small, target);
    expect(unready(target)).toEqual([]);
    expect((await describe()).inSyncReplicas).toEqual([leader]);
  }));

test("readiness stops waiting for a log that is corrupt on its leader", () =>
  inSmallCluster(1, 3, async (small) => {
    const { world, servers, varve } = small;
    const config = { "min.insync.replicas": 1, "segment.bytes": 16_384 };
    const { topicId } = await world.run(varve.admin.createTopic({ name: "t", replicationFactor: 2, config }));
    const { replicas } = (await world.run(varve.admin.describeTopic("t"))).partitions[0]!;
    const [leader, follower] = replicas.map((nodeId) => servers[nodeId - 1]!) as [SupervisedServer, SupervisedServer];
    await stop(small, follower);
    for (const value of numbered("x".repeat(1_000), 40)) await sendAll(small, "t", [value]);
    await stop(small, leader);
    const directory = `${topicId}-0`;
    const segment = leader.node.disk
      .directory(directory)
      .names()
      .find((name) => name.endsWith(".log"));
    leader.node.disk.flipBit(`${directory}/${segment}`, 5_000);
    leader.start();
    await start(small, follower);
    await untilReady(small, follower, leader);
    expect((await world.run(varve.admin.describeTopic("t"))).partitions[0]!.inSyncReplicas).toEqual([leader.nodeId]);
  }));

test("a restarted controller is not ready, and does not count, until it has caught up", () =>
  inPlannedCluster(1, plan([["controller"], ["controller"], ["controller"], ["broker"]]), noFaults, async (small) => {
    const { world, servers } = small;
    const [first, , third] = servers as [SupervisedServer, SupervisedServer, SupervisedServer];
    await stop(small, third);
    await createTopic(small, "t", 1);
    world.network.partition(["n3"], ["n1", "n2"]);
    await start(small, third);
    await world.runFor(2_000);
    expect([unready(third), await unsafe(small, first)]).toEqual([["quorum"], ["quorum"]]);
    world.network.healAll();
    await untilReady(small, third);
    expect(third.view!.controller!.image.topicIds.has("t")).toBe(true);
    expect(await unsafe(small, first)).toEqual([]);
  }));

test("with auto.leader.rebalance.enable=false, leadership stays where it is", () => {
  const plans = plan([bothRoles, bothRoles, bothRoles], { "auto.leader.rebalance.enable": false });
  return inPlannedCluster(1, plans, noFaults, async (small) => {
    await createTopic(small, "t");
    await stop(small, small.servers[0]!);
    await start(small, small.servers[0]!);
    await small.world.runFor(15_000);
    expect(await displacedCount(small)).toBe(1);
  });
});

test("nodes outside the voter list serve as brokers from a cluster's first start, without a warning", async () => {
  const plans = plan([bothRoles, bothRoles, bothRoles, bothRoles, bothRoles], {}, 2);
  for (let seed = 1; seed <= 3; seed++) {
    using world = bareWorld(seed);
    const servers = await world.run(Promise.all(plans.map((one) => boot(world, one))), 5_000);
    await world.runFor(15_000);
    expect(servers.flatMap(({ probes }) => failing(probes.readiness()))).toEqual([]);
    expect([...servers[0]!.view.broker!.metadata.image.brokers.keys()]).toEqual([1, 2, 3, 4, 5]);
    expect(world.node("n5").logBook.lines.filter(({ level }) => level === "warn")).toEqual([]);
  }
});

test("a broker that was added to the quorum restarts as a voter, although its settings do not list it", () => {
  const scenario = async (small: SmallCluster) => {
    const { world, servers, joiners, varve } = small;
    const [first, added] = [servers[0]!, joiners[0]!];
    await start(small, added);
    await createTopic(small, "t", 4);
    await world.run(varve.admin.addController(4, "n4:7071"), 10_000);
    await world.runUntil(() => added.view!.broker!.metadata.image.controllers.length === 4, 10_000);
    await stop(small, added);
    await start(small, added);
    await untilReady(small, added);
    expect(added.probes!.readiness().map(({ name }) => name)).not.toContain("metadata");
    await stop(small, first);
    await createTopic(small, "later");
    await sendAll(small, "t", ["a"]);
    expect(small.serverErrors).toEqual([]);
  };
  return inSmallCluster(1, 3, scenario, noFaults, 1);
});
