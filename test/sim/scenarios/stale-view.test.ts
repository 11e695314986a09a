// A node that misses metadata changes says so and sends its clients elsewhere, unless the quorum is down for all.

import { connect } from "@varve/client";
import { healthProblems } from "@varve/client/tooling";
import { allPermissions } from "@varve/security";
import { describe, expect, test, vi } from "vitest";
import { degrade } from "../faults/gray-failures.ts";
import { bothRoles, type Roles } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { inGatewayWorld, quotaOf } from "./gateway-world.ts";
import { type HangCluster, inHangCluster } from "./hung-node-world.ts";
import { inTraffic, longest } from "./traffic-world.ts";

function viewProblem({ probes }: SupervisedServer): string | undefined {
  return probes!.readiness().find(({ name }) => name === "view").problem;
}

/** As a firewall that responds with resets, between the victim and its peers. */
function rejectConnections({ world: { network } }: HangCluster, { name }: SupervisedServer): void {
  vi.spyOn(network.links, "refuses").mockImplementation((...ends) => ends.includes(name) && !ends.includes("client"));
  network.breakConnections("heard", name);
}

/** Opens a connection that sends nothing. */
async function dial({ world }: HangCluster, { name }: SupervisedServer, port = 9092): Promise<{ isClosed: boolean }> {
  const connection = { isClosed: false };
  const events = { data() {}, closed: () => Object.assign(connection, { isClosed: true }) };
  await world.run(world.node("client").ports.tcp.connect(`${name}:${port}`, events, new AbortController().signal));
  return connection;
}

/** Cuts the clients off from all other nodes. */
async function healthFrom({ world, varve, servers }: HangCluster, server: SupervisedServer) {
  for (const other of servers) if (other !== server) world.network.cut("client", other.name);
  return world.run(varve.admin.describeHealth());
}

const withKafka = { "kafka.listener": ["0.0.0.0:9092"] };
/** Every partition can take writes without any two nodes. */
const fiveNodes = {
  shape: Array(5).fill(bothRoles),
  config: {
    ...withKafka,
    "offsets.topic.replication.factor": 5,
    "share.coordinator.state.topic.replication.factor": 5,
  },
  topicConfig: { "min.insync.replicas": 1 },
};

describe.each(["a bystander", "the active controller"])("when %s is sick", (role) => {
  test.each([
    ["isolated", 3_000, "reaches no majority"],
    ["one-way", 10_000, undefined],
    ["large-packets", 10_000, "broker"],
    ["stalled-disk", 7_000, undefined],
  ] as const)("clients leave it: %s", (kind, delayMsMax, problem) =>
    inTraffic({}, async (cluster) => {
      const victim = role === "a bystander" ? cluster.bystander : cluster.observer.activeController!;
      const heal = degrade(cluster, victim, { kind });
      expect.soft(longest(await cluster.measure(10_000, 3_000))).toBeLessThan(delayMsMax);
      expect(viewProblem(victim)).toEqual(problem && expect.stringContaining(problem));
      expect(cluster.servers.filter((server) => server !== victim).map(viewProblem)).toEqual([undefined, undefined]);
      heal();
      expect(longest(await cluster.measure(4_000))).toBeLessThan(1_000);
      expect(viewProblem(victim)).toBeUndefined();
    }),
  );
});

test.each(["with", "without"])("clients leave two nodes of five that are cut off %s the active controller", (how) =>
  inTraffic(fiveNodes, async (cluster) => {
    const { world, servers, observer } = cluster;
    const others = servers.filter((server) => server !== observer.activeController);
    const minority = [others[0]!, how === "with" ? observer.activeController! : others[1]!];
    const majority = servers.filter((server) => !minority.includes(server));
    const kafka = await dial(cluster, minority[0]!);
    world.network.partition(...[minority, majority].map((side) => side.map(({ name }) => name)));
    expect(longest(await cluster.measure(10_000))).toBeLessThan(10_000);
    expect(kafka.isClosed).toBe(true);
    for (const server of minority) expect(viewProblem(server)).toContain("reaches no majority");
    for (const server of majority) expect(viewProblem(server)).toBeUndefined();
    const health = await healthFrom(cluster, minority[0]!);
    expect(health.view).toMatchObject({ isStale: true, isCutOff: true });
    for (const { what } of healthProblems(health)) expect(what).toContain("reaches no majority");
  }),
);

test("a broker whose remote controller has a stalled disk follows another before its view is stale", () =>
  inHangCluster({ shape: [bothRoles, bothRoles, bothRoles, ...Array(5).fill(["broker"])] }, async (cluster) => {
    const victim = cluster.observer.activeController!;
    degrade(cluster, victim, { kind: "stalled-disk" });
    await cluster.writeFor(10_000);
    const switched = `controller ${victim.nodeId} lags; following another controller until it has caught up`;
    expect(cluster.logged(switched)).toBeGreaterThan(0);
    expect(cluster.logged("this broker's view is stale")).toBe(0);
  }));

test("clients leave a node behind a firewall that rejects connections", () =>
  inTraffic({ config: withKafka }, async (cluster) => {
    const { bystander } = cluster;
    rejectConnections(cluster, bystander);
    const kafka = await dial(cluster, bystander);
    expect(longest(await cluster.measure(10_000))).toBeLessThan(5_000);
    expect(kafka.isClosed).toBe(true);
    // Stopped nodes reject connections too, so health gives both explanations.
    expect(healthProblems(await healthFrom(cluster, bystander))).toMatchObject([
      { what: expect.stringContaining("no controller is active") },
      { what: expect.stringMatching(/^controllers .* are down/) },
      { what: expect.stringMatching(/s old: .*connections rejected by/), next: expect.stringContaining("firewall") },
    ]);
  }));

test("a node that its peers reject stays ready, and keeps its Kafka clients while it fails no request", () =>
  inHangCluster({ config: withKafka }, async (cluster) => {
    const { world, bystander } = cluster;
    rejectConnections(cluster, bystander);
    const kafka = await dial(cluster, bystander);
    await world.runFor(8_000);
    expect(kafka.isClosed).toBe(false);
    expect(viewProblem(bystander)).toBeUndefined();
  }));

test.each(["drops", "rejects"])("a node behind a firewall that %s turns away the clients that arrive late", (how) =>
  inHangCluster({ config: { "mqtt.listener": "0.0.0.0:1883" } }, async (cluster) => {
    const { world, bystander } = cluster;
    if (how === "drops") degrade(cluster, bystander, { kind: "isolated" });
    else rejectConnections(cluster, bystander);
    await world.runFor(58_000);
    const late = await dial(cluster, bystander, 1883);
    await world.runFor(1_000);
    expect(late.isClosed).toBe(false);
    await world.runFor(7_000);
    expect(late.isClosed).toBe(true);
    const next = await dial(cluster, bystander, 1883);
    await world.runFor(7_000);
    expect(next.isClosed).toBe(false);
  }),
);

test("a broker that is cut off from a cluster with one controller says so", () =>
  inHangCluster({ shape: [bothRoles, ["broker"], ["broker"]] }, async (cluster) => {
    degrade(cluster, cluster.bystander, { kind: "isolated" });
    await cluster.world.runFor(5_000);
    expect(viewProblem(cluster.bystander)).toContain("reaches no majority");
  }));

test("most brokers without the quorum report a stale view, and stay in service", () => {
  const shape: Roles[] = [bothRoles, ["broker"], ["broker"]];
  return inHangCluster({ shape, config: withKafka }, async (cluster) => {
    const { world, bystander } = cluster;
    const kafka = await dial(cluster, bystander);
    degrade(cluster, cluster.observer.activeController!, { kind: "isolated" });
    await world.runFor(8_000);
    expect(kafka.isClosed).toBe(false);
    expect(viewProblem(bystander)).toBeUndefined();
    const health = await healthFrom(cluster, bystander);
    expect(health.view).toMatchObject({ isStale: true, isCutOff: false });
    expect(health.findings).toContainEqual(expect.objectContaining({ kind: "stale-view", brokerId: bystander.nodeId }));
  });
});

test("health comes from a current view if there is one, and a stale view calls no node down", () =>
  inHangCluster({}, async (cluster) => {
    const { world, ports, servers, bystander } = cluster;
    degrade(cluster, bystander, { kind: "isolated" });
    const healthThrough = async () => {
      await using varve = await connect(bystander.config.listener[0]!, { ports });
      return await varve.admin.describeHealth();
    };
    for (const _ of ["before it knows", "afterwards"]) {
      expect((await world.run(healthThrough())).view!.brokerId).not.toBe(bystander.nodeId);
      await world.runFor(3_000);
    }
    for (const { name } of servers) if (name !== bystander.name) world.network.cut("client", name);
    const stale = await world.run(healthThrough());
    expect(stale.view).toMatchObject({ brokerId: bystander.nodeId, isStale: true });
    expect(stale.view!.ageMs).toBeGreaterThan(6_000);
    expect(stale.controllers.filter(({ isUp }) => isUp)).toMatchObject([{ id: bystander.nodeId }]);
    expect(stale.findings).toMatchObject([{ kind: "stale-view", brokerId: bystander.nodeId }]);
    expect(healthProblems(stale)).toMatchObject([{ what: expect.stringContaining("reaches no majority") }]);
  }));

test("a client that makes only admin calls leaves a stale broker", () =>
  inHangCluster({}, async (cluster) => {
    const { world, ports, bystander } = cluster;
    const { admin } = await world.run(connect(bystander.config.listener[0]!, { ports }));
    degrade(cluster, bystander, { kind: "isolated" });
    await world.runFor(4_000);
    const { partitions } = await world.run(admin.describeTopic("t"));
    expect(partitions.map(({ leader }) => leader)).not.toContain(bystander.nodeId);
  }));

test.each(["isolated", "one-way", "large-packets", "stalled-disk"] as const)(
  "concurrent admin reads find a topic that their broker has missed: %s",
  (kind) =>
    inHangCluster({ recordBytes: 3_000 }, async (cluster) => {
      const { world, ports, varve, bystander } = cluster;
      const open = () => world.run(connect(bystander.config.listener[0]!, { ports }));
      const [one, other] = [await open(), await open()];
      degrade(cluster, bystander, { kind });
      await cluster.writeFor(6_000);
      await world.run(varve.admin.createTopic({ name: "new", partitions: 30, replicationFactor: 2 }));
      await world.runFor(4_000);
      const topics = await world.run(Promise.all([1, 2, 3].map(() => one.admin.describeTopic("new"))));
      expect(topics.map(({ name }) => name)).toEqual(["new", "new", "new"]);
      expect(await world.run(other.admin.describeConfigs("new"))).not.toEqual([]);
    }),
);

test("health names a live broker that does not respond", () =>
  inHangCluster({}, async ({ world, varve, bystander }) => {
    bystander.node.pause(3_000);
    const { findings } = await world.run(varve.admin.describeHealth());
    expect(findings).toContainEqual(
      expect.objectContaining({ kind: "broker-unresponsive", brokerId: bystander.nodeId }),
    );
  }));

test("brokers stay ready and take writes while all controllers hang", () => {
  const shape: Roles[] = [["controller"], ["controller"], ["controller"], ["broker"], ["broker"], ["broker"]];
  return inHangCluster({ shape }, async ({ servers, writeFor }) => {
    for (const { isController, node } of servers) if (isController) node.pause(60_000);
    expect(Math.max(...(await writeFor(15_000)))).toBeLessThan(100);
    expect(servers.filter(({ isBroker }) => isBroker).map(viewProblem)).toEqual([undefined, undefined, undefined]);
  });
});

test("the last node stays in service when the other processes have ended", () =>
  inGatewayWorld({}, async ({ kill, pass, gateway }) => {
    for (const nodeId of [2, 3]) kill(nodeId);
    for (let second = 0; second < 15; second += 1) {
      await pass(1_000);
      expect(gateway(1).cluster.unavailable!()).toBeUndefined();
    }
  }));

test("the last node never turns clients away when the others have ended one after another", () =>
  inHangCluster({ config: { "mqtt.listener": "0.0.0.0:1883" } }, async (cluster) => {
    const { world, servers, bystander } = cluster;
    for (const server of servers.filter((other) => other !== bystander)) {
      server.kill("process", 600_000);
      await world.runFor(10_000);
    }
    await world.runFor(48_000);
    const late = await dial(cluster, bystander, 1883);
    await world.runFor(8_000);
    expect(late.isClosed).toBe(false);
  }));

test("calls that any broker serves leave the demoted end of a cut link", () =>
  inTraffic({}, async (cluster) => {
    const { world, ports, servers, observer } = cluster;
    const ends = servers.filter((server) => server !== observer.activeController);
    const clients = await world.run(Promise.all(ends.map(({ config }) => connect(config.listener[0]!, { ports }))));
    const call = (varve) =>
      Promise.all([...["qa", "qb", "qc"].map((id) => varve.admin.queues.describe(id)), varve.admin.schedules.list()]);
    await world.run(Promise.all(clients.map(call)));
    degrade(cluster, ends[0]!, { kind: "cut-link", peer: ends[1]! });
    expect(longest(await cluster.measure(10_000))).toBeLessThan(8_000);
    expect(ends.flatMap((end) => viewProblem(end) ?? [])).toEqual([expect.stringContaining("cannot reach broker")]);
    const sinceMs = world.nowMs;
    await world.run(Promise.all(clients.map(call)));
    expect(world.nowMs - sinceMs).toBeLessThan(3_000);
  }));

test("a node that is cut off ends its live subscriptions", () =>
  inGatewayWorld({}, async ({ world, varve, run, pass, gateway }) => {
    await run(varve.admin.createTopic({ name: "t" }));
    await pass(500);
    const { subscriptions, ports } = gateway(3);
    const subscriber = {
      principal: { name: "ann" },
      permissions: allPermissions,
      fetchQuota: quotaOf(ports.clock, 1e9),
    };
    const open = () => subscriptions.open(subscriber, { topics: ["t"], start: "latest" }, new AbortController().signal);
    const endings: unknown[] = [];
    (await run(open())).start({ isWritable: true, credit: 1, send() {}, end: (error) => endings.push(error) });
    world.network.partition(["n3"], ["n1", "n2"]);
    await pass(7_000);
    expect(endings).toMatchObject([{ code: "BROKER_NOT_AVAILABLE" }]);
    await expect(open()).rejects.toThrow("reaches no majority");
  }));

test("a node that is cut off closes its Kafka and MQTT connections, and later serves Kafka clients again", () =>
  inHangCluster(
    { config: { "kafka.listener": ["0.0.0.0:9092"], "mqtt.listener": "0.0.0.0:1883" } },
    async (cluster) => {
      const { world, bystander } = cluster;
      const closed: number[] = [];
      const dial = (port: number) => {
        const events = { data() {}, closed: () => closed.push(port) };
        return world.run(
          world.node("client").ports.tcp.connect(`${bystander.name}:${port}`, events, new AbortController().signal),
        );
      };
      for (const port of [9092, 1883]) await dial(port);
      degrade(cluster, bystander, { kind: "isolated" });
      await world.runFor(4_000);
      expect(closed).toEqual([]);
      await world.runFor(3_000);
      expect(closed.splice(0).sort()).toEqual([1883, 9092]);
      await world.runFor(10_000);
      await dial(9092);
      await world.runFor(1_000);
      expect(closed).toEqual([]);
    },
  ));
