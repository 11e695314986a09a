// A second process starts with the id of a node, on another machine.

import type { ServerConfig } from "@varve/model";
import { noFaults } from "@varve/sim";
import { expect, test } from "vitest";
import { History } from "../../support/workload/history.ts";
import { LossTracker } from "../loss-tracker.ts";
import { bothRoles, planServers } from "../server-plans.ts";
import { SupervisedServer } from "../supervised-server.ts";
import { inPlannedCluster, type SmallCluster, settings } from "./small-world.ts";
import { numbered, readAll, sendAll, start, stop } from "./steps.ts";

const plans = planServers([bothRoles, bothRoles, bothRoles, ["broker"]], "dmFydmUtc21hbGwtd29ybA", () => settings);
const inCluster = (scenario: (cluster: SmallCluster) => Promise<void>) =>
  inPlannedCluster(1, plans, noFaults, scenario);

/** Starts a node with the settings of `original`, other addresses and an empty disk. It is not restarted. */
function startTwin({ world }: SmallCluster, original: SupervisedServer, own: Partial<ServerConfig> = {}) {
  const errors: string[] = [];
  const twin = new SupervisedServer({
    world,
    node: world.node("twin"),
    config: { ...original.config, listener: ["twin:7070"], "cluster.listener": "twin:7071", ...own },
    history: new History(() => world.nowMs),
    random: world.random.stream("twin"),
    restartMs: 10,
    proof: undefined,
    losses: new LossTracker(),
    mayFail: () => false,
    report: (what) => errors.push(what),
  });
  twin.stopForGood(() => {});
  twin.start();
  return { twin, errors };
}

const rejectionOf = ({ nodeId, name }: SupervisedServer) => [
  expect.stringContaining(`node ${nodeId} is already running at ${name}:7071`),
];

test.each<[string, (original: SupervisedServer) => Partial<ServerConfig>]>([
  ["the same settings", () => ({})],
  ["only the broker role", () => ({ roles: ["broker"] })],
  [
    "its own address among the voters",
    ({ config, name }) => ({
      "controller.quorum.voters": config["controller.quorum.voters"].map((voter) => voter.replace(name, "twin")),
    }),
  ],
])("a node with the active controller's id and %s exits, and changes nothing", (_, own) =>
  inCluster(async (cluster) => {
    const { world, observer } = cluster;
    const original = observer.activeController!;
    const { brokers } = observer.committed!.image;
    const { errors } = startTwin(cluster, original, own(original));
    await world.runFor(5_000);
    expect(errors).toEqual(rejectionOf(original));
    expect(observer.activeController?.name).toBe(original.name);
    expect([...observer.committed!.image.brokers.values()]).toEqual([...brokers.values()]);
  }),
);

test.each([
  ["broker", 3],
  ["controller", 0],
])("a node with the id of a paused %s exits once that resumes", (_, at) =>
  inCluster(async (cluster) => {
    const original = cluster.servers[at]!;
    const { epoch } = cluster.observer.committed!.image.brokers.get(original.nodeId)!;
    original.node.pause(2_500);
    const { errors } = startTwin(cluster, original);
    await cluster.world.runFor(5_000);
    expect(errors).toEqual(rejectionOf(original));
    await cluster.world.run(cluster.varve.admin.createTopic({ name: "t", replicationFactor: 4 }), 2_000);
    await cluster.awaitHealthy();
    expect(cluster.observer.committed!.image.brokers.get(original.nodeId)).toMatchObject({ epoch });
  }),
);

test("a node with an empty disk replaces a broker that is gone", () =>
  inCluster(async (cluster) => {
    const original = cluster.servers[3]!;
    await stop(cluster, original);
    const { twin, errors } = startTwin(cluster, original);
    await cluster.world.runUntil(() => twin.isUp, 5_000);
    expect(errors).toEqual([]);
    expect(cluster.observer.committed!.image.brokers.get(4)).toMatchObject({ clusterAddress: "twin:7071" });
  }));

test("health names a broker whose id an empty node took during its restart, and it returns with its records", () =>
  inCluster(async (cluster) => {
    const { world, varve, servers, serverErrors } = cluster;
    const original = servers[3]!;
    const values = numbered("v", 10);
    await world.run(varve.admin.createTopic({ name: "t", partitions: 1, replicationFactor: 1 }));
    await world.run(varve.admin.reassignPartitions([{ topic: "t", partition: 0, replicas: [4] }]));
    await cluster.awaitHealthy();
    await sendAll(cluster, "t", values);
    await stop(cluster, original);
    const { twin } = startTwin(cluster, original);
    await world.runUntil(() => twin.isUp, 5_000);
    original.start();
    await world.runFor(3_000);
    expect(serverErrors.splice(0)).toEqual([expect.stringContaining("this node holds 1 partition logs")]);
    const { findings } = await world.run(varve.admin.describeHealth());
    expect(findings).toMatchObject([{ kind: "duplicate-node-id", what: expect.stringContaining(original.name) }]);

    await stop(cluster, twin);
    await start(cluster, original);
    await world.run(varve.admin.electLeaders([{ topic: "t", partition: 0 }], "unclean"));
    await cluster.awaitHealthy();
    expect(await readAll(cluster, "t")).toEqual(values);
  }));
