// Follows docs/production.md and docs/reference/backup.md, by running their own commands.

import { readdirSync, rmSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { type ConnectOptions, connect, type Varve } from "@varve/client";
import type { NodeId } from "@varve/model";
import { nodeClock } from "@varve/runtime/node";
import { connectPeers, loadGrpcNetwork } from "@varve/transport-grpc";
import { expect, onTestFailed, onTestFinished, test } from "vitest";
import { GuideCluster, nodeIds } from "./guide-cluster.ts";
import { readAll, startLoad } from "./load.ts";
import { extractRelease, hasRelease, lastRelease } from "./release.ts";

const clusterId = "AAAAAAAAAAAAAAAAAAAAAQ";

async function prepareNodes(): Promise<GuideCluster> {
  const cluster = await GuideCluster.prepare();
  onTestFinished(() => cluster.close());
  onTestFailed(() => console.error(cluster.output));
  return cluster;
}

function loginOf(cluster: GuideCluster, username: string): ConnectOptions {
  return {
    tls: { ca: cluster.read("trusted.crt") },
    auth: { username, password: cluster.read(`${username}.password`) },
  };
}

async function describeHealth(address: string, options: ConnectOptions): Promise<unknown> {
  await using varve = await connect(address, { ...options, requestTimeoutMs: 5_000 });
  return await varve.admin.describeHealth();
}

/** Calls a node's cluster port in plaintext, claiming to be another node. */
async function callAsPlaintextPeer(cluster: GuideCluster, nodeId: number): Promise<unknown> {
  const identity = { clusterId, nodeId: ((nodeId % 3) + 1) as NodeId, incarnation: clusterId };
  const peers = connectPeers({ network: await loadGrpcNetwork(), clock: nodeClock, identity });
  try {
    return await peers
      .connect(cluster.address(nodeId, 7071), nodeId as NodeId)
      .node.describeNode(AbortSignal.timeout(30_000));
  } finally {
    await peers.close();
  }
}

async function stateOf(varve: Varve) {
  const { groups, security } = varve.admin;
  return {
    records: await readAll(varve, "orders"),
    offsets: await groups.offsets("billing"),
    users: await security.listUsers(),
    acls: await security.listAcls(),
  };
}

test("a cluster of the previous release is secured under load, and restored from a backup", {
  timeout: 400_000,
}, async ({ skip }) => {
  skip(!hasRelease(lastRelease.commit), `commit ${lastRelease.commit} is not in this clone; run git fetch --unshallow`);
  const cluster = await prepareNodes();
  const release = await extractRelease(cluster.directory, lastRelease.commit);
  for (const nodeId of nodeIds) {
    const settings = [
      `node.id: ${nodeId}`,
      `cluster.id: ${clusterId}`,
      `controller.quorum.voters: ${nodeIds.map((id) => `${id}@10.0.0.${id}:7071`).join(",")}`,
      `cluster.listener: 10.0.0.${nodeId}:7071`,
      `listener: 10.0.0.${nodeId}:7070`,
      "data.dir: /var/lib/varve",
      "insecure: true",
    ];
    writeFileSync(cluster.path(nodeId, "/etc/varve/varve.yaml"), settings.join("\n"));
  }
  const { installed: current } = cluster;
  cluster.installed = release.cli;
  await cluster.run("all systemctl start varve; healthy");
  await using old = await release.connect(cluster.bootstrap);
  await old.admin.createTopic({ name: "orders", partitions: 3, replicationFactor: 3 });
  const first = await old.send("orders", { value: "before" });
  const anonymousLoad = startLoad(old, "orders");

  cluster.installed = current;
  await cluster.follow("Creating certificates");
  await cluster.follow("2. Accept both TLS and plaintext");
  await expect(callAsPlaintextPeer(cluster, 1)).resolves.toHaveProperty("incarnation");
  await cluster.follow("Adding users");
  await using billing = await connect(cluster.bootstrap, loginOf(cluster, "billing"));
  const secureLoad = startLoad(billing, "orders");
  const ackedBefore = await anonymousLoad.stop();
  await old.close();
  await cluster.follow("4. Enforce");
  const ackedAfter = await secureLoad.stop();

  expect(Math.min(ackedBefore.size, ackedAfter.size)).toBeGreaterThan(0);
  const acked = new Map([[`${first.partition}@${first.offset}`, "before"], ...ackedBefore, ...ackedAfter]);
  expect(await readAll(billing, "orders")).toEqual(acked);
  const { tls } = loginOf(cluster, "billing");
  const rejections = nodeIds.flatMap((nodeId) => [
    expect(describeHealth(cluster.address(nodeId, 7070), {})).rejects.toThrow(/TLS/),
    expect(describeHealth(cluster.address(nodeId, 7070), { tls })).rejects.toMatchObject({
      code: "SASL_AUTHENTICATION_FAILED",
    }),
    expect(callAsPlaintextPeer(cluster, nodeId)).rejects.toMatchObject({ code: "NETWORK_EXCEPTION" }),
  ]);
  await Promise.all(rejections);

  const consumed = await Array.fromAsync(
    billing.consume("orders", { group: "billing", from: "earliest", until: "end" }),
  );
  expect(consumed).toHaveLength(acked.size);
  await billing.close();
  await using admin = await connect(cluster.bootstrap, loginOf(cluster, "admin"));
  const backedUp = await stateOf(admin);
  expect(backedUp.offsets.reduce((sum, { offset }) => sum + offset, 0)).toBe(acked.size);
  expect(backedUp.users.map(({ name }) => name)).toEqual(["admin", "billing"]);
  expect(backedUp.acls).toHaveLength(3);
  await cluster.follow("Copying the directories");

  await admin.send("orders", { value: "after the backup" });
  await admin.admin.security.deleteUser("billing");
  await admin.close();
  await cluster.run("all systemctl stop varve");
  // Node 1 keeps its newer data, which the restore must replace.
  for (const nodeId of [2, 3]) rmSync(cluster.path(nodeId, "/var/lib/varve"), { recursive: true });
  await cluster.follow("Restoring the directories");

  await using restoredAdmin = await connect(cluster.bootstrap, loginOf(cluster, "admin"));
  expect(await stateOf(restoredAdmin)).toEqual({ ...backedUp, records: acked });
  await using restoredBilling = await connect(cluster.bootstrap, loginOf(cluster, "billing"));
  await restoredBilling.send("orders", { value: "after the restore" });
  const resumed = restoredBilling.consume("orders", { group: "billing", from: "earliest", until: "end" });
  expect(await Array.fromAsync(resumed, (record) => record.text())).toEqual(["after the restore"]);
  await expect(restoredBilling.admin.createTopic({ name: "other" })).rejects.toMatchObject({
    code: "TOPIC_AUTHORIZATION_FAILED",
  });
});

test("a new cluster starts secure, changes its CA under load and recovers its admin password", {
  timeout: 400_000,
}, async () => {
  const cluster = await prepareNodes();
  await cluster.follow("Creating certificates");
  await cluster.follow("Starting a new cluster");
  expect(readdirSync(cluster.path(1, "/etc/varve")).sort()).toEqual(["ca.crt", "node.crt", "node.key", "varve.yaml"]);
  const oldLogin = loginOf(cluster, "admin");
  await using varve = await connect(cluster.bootstrap, oldLogin);
  await varve.admin.createTopic({ name: "orders", partitions: 3, replicationFactor: 3 });

  const load = startLoad(varve, "orders");
  await cluster.follow("Renewing node certificates");
  await cluster.follow("Replacing the CA");
  const acked = await load.stop();
  await expect(describeHealth(cluster.bootstrap, oldLogin)).rejects.toMatchObject({ name: "TlsError" });
  // A restarted node has only the new CA, and must rejoin the two that reloaded it.
  await cluster.run("id=1; on systemctl restart varve; healthy");

  await cluster.follow("Recovering the admin password");
  const newLogin = loginOf(cluster, "admin");
  await expect(describeHealth(cluster.bootstrap, { ...newLogin, auth: oldLogin.auth })).rejects.toThrow(/password/);
  await using admin = await connect(cluster.bootstrap, newLogin);
  expect(await readAll(admin, "orders")).toEqual(acked);

  await cluster.follow("Monitoring");
  const scrape = async (auth?: string) => {
    const options = { ca: cluster.read("trusted.crt"), auth, agent: false };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(`https://${cluster.address(2, 9644)}/metrics`, options, resolve).on("error", reject);
    });
    return response.resume().statusCode;
  };
  expect([await scrape(), await scrape(`prometheus:${cluster.read("prometheus.password")}`)]).toEqual([401, 200]);
});
