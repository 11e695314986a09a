// A fenced broker's process may be running. Health then says so, and names what keeps it out.

import { connect } from "@varve/client";
import { healthProblems } from "@varve/client/tooling";
import { splitAddress } from "@varve/runtime";
import { expect, test } from "vitest";
import { degrade } from "../faults/gray-failures.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { type HangCluster, inHangCluster } from "./hung-node-world.ts";

/** The size of a SYN in the simulated network. */
const synBytes = 60;

async function healthFrom({ world, ports }: HangCluster, { name, config }: SupervisedServer) {
  const heal = world.network.links.drop(({ from, to }) => from === "client" && to !== name);
  const varve = await world.run(connect(config.listener, { ports, onWarning: () => {} }));
  const health = await world.run(varve.admin.describeHealth());
  heal();
  await world.run(varve.close());
  expect(health.view?.brokerId).toBe(config["node.id"]);
  return health;
}

async function restart({ world, bystander }: HangCluster, waitMs: number) {
  bystander.stop();
  await world.runUntil(() => bystander.isStarting, 60_000);
  await world.runFor(waitMs);
}

test("every broker names an active controller that accepts no new connection, and its demotion helps", () =>
  inHangCluster({}, async (cluster) => {
    const { world, varve, servers, bystander } = cluster;
    const active = cluster.observer.activeController!;
    const clusterPort = splitAddress(active.config["cluster.listener"]).port;
    world.network.links.drop(({ to, port, bytes }) => to === active.name && port === clusterPort && bytes === synBytes);
    // After five seconds of failed probes, the controller hands over by itself.
    await restart(cluster, 3_000);
    for (const server of servers.filter((one) => one !== bystander)) {
      const health = await healthFrom(cluster, server);
      expect(health.findings).toMatchObject([
        { brokerId: bystander.nodeId, kind: "broker-waiting" },
        { brokerId: active.nodeId, kind: "node-link", next: expect.stringContaining(`demote ${active.nodeId}`) },
      ]);
      expect(healthProblems(health)[0]).toEqual({
        what: `broker ${bystander.nodeId} is down`,
        next: expect.stringContaining("may be running"),
      });
    }
    await world.run(varve.admin.setDemoted(active.nodeId, true));
    await world.runUntil(() => bystander.isUp, 30_000);
  }));

test("a broker that starts without DNS is reported as running, and logs the failed lookup", () =>
  inHangCluster({}, async (cluster) => {
    const { world, varve, bystander } = cluster;
    const active = cluster.observer.activeController!;
    world.network.setDns(bystander.name, "down");
    await restart(cluster, 25_000);
    const waiting = { kind: "broker-waiting", brokerId: bystander.nodeId };
    expect((await world.run(varve.admin.describeHealth())).findings).toMatchObject([waiting]);
    const lines = bystander.node.logBook.lines.filter(({ message }) => message.startsWith("waiting to register"));
    expect(JSON.stringify(lines)).toContain(`EAI_AGAIN ${active.name}`);

    const { links } = world.network;
    links.faults = { ...links.faults, lossRate: 0.01 };
    for (let checks = 0; checks < 50; checks++) {
      const { findings } = await world.run(varve.admin.describeHealth());
      expect(findings!.filter(({ brokerId, kind }) => kind === "node-link" && brokerId === active.nodeId)).toEqual([]);
    }
  }));

test("the advice is to start a node that has stopped, but not one that is cut off", () =>
  inHangCluster({}, async (cluster) => {
    const { world, bystander } = cluster;
    const active = cluster.observer.activeController!;
    const down = (next: RegExp) =>
      ["controller", "broker"].map((role) => ({
        what: `${role} ${bystander.nodeId} is down`,
        next: expect.stringMatching(next),
      }));
    const heal = degrade(cluster, bystander, { kind: "isolated" });
    await cluster.writeFor(15_000);
    const [cause, ...effects] = healthProblems(await healthFrom(cluster, active));
    expect(cause!.what).toContain(`broker ${bystander.nodeId} has stopped responding`);
    expect(effects.slice(0, 2)).toEqual(down(/may be running/));
    heal();
    await cluster.awaitHealthy();

    bystander.kill("process", 60_000);
    await world.runFor(5_000);
    const health = await healthFrom(cluster, active);
    expect(health.findings).toEqual([]);
    expect(healthProblems(health).slice(0, 2)).toEqual(down(/^start it;/));
  }));
