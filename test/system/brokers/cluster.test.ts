// Three nodes with several brokers each: placement, a rolling restart under load, and TLS between the brokers.

import { connect, type Varve } from "@varve/client";
import { generateClusterId } from "@varve/local-cluster";
import { nodeOfBroker } from "@varve/model";
import { expect, test } from "vitest";
import { runCommand } from "../../support/processes/command.ts";
import { httpGet } from "../../support/security/clients.ts";
import { Pki } from "../../support/security/pki.ts";
import { Load } from "../load.ts";
import { Node, patiently } from "./node.ts";

async function replicaSets({ admin }: Varve, topic: string): Promise<readonly (readonly number[])[]> {
  return (await admin.describeTopic(topic)).partitions.map(({ replicas }) => replicas);
}

test("a rolling restart changes the brokers of each node, and every node keeps one replica", async () => {
  await using stack = new AsyncDisposableStack();
  const nodes = [1, 2, 3].map(() => stack.use(new Node()));
  const voters = nodes.map(({ clusterAddress }, at) => `${at + 1}@${clusterAddress}`).join(",");
  const shared = { "cluster.id": generateClusterId(), "controller.quorum.voters": voters };
  for (const [at, node] of nodes.entries()) node.settings = { ...shared, "node.id": at + 1 };
  const [one, two, three] = nodes as [Node, Node, Node];
  const passes = (node: Node, path: string) =>
    expect.poll(() => node.get(path), patiently).toMatchObject({ status: 200 });
  async function restart(node: Node, brokers: number): Promise<void> {
    await passes(node, "/stopz");
    expect(await node.stop()).toBe(0);
    await node.start({ brokers });
    await passes(node, "/readyz");
  }

  await Promise.all([one, two, three].map((node) => node.start({ brokers: 2 })));
  await using varve = await connect(one.address, { requestTimeoutMs: patiently.timeout });
  const brokers = async () => (await varve.admin.describeHealth()).brokers;
  await expect.poll(brokers, patiently).toHaveLength(6);

  await varve.admin.createTopic({ name: "orders", partitions: 6 });
  const load = await Load.start({ bootstrap: nodes.map(({ address }) => address).join(","), replicationFactor: 3 });
  expect(new Set((await replicaSets(varve, "orders")).map(([leader]) => leader)).size).toBe(6);
  await load.progress(patiently.timeout);
  await restart(one, 1);
  await restart(two, 2);
  await expect.poll(brokers, patiently).toHaveLength(5);
  await load.healed(patiently.timeout);
  expect(await load.end()).toEqual([]);
  for (const replicas of [...(await replicaSets(varve, "orders")), ...(await replicaSets(varve, "load"))])
    expect(replicas.map(nodeOfBroker).sort()).toEqual([1, 2, 3]);

  const drained = await runCommand(["cluster", "drain", "3", "--bootstrap", one.address]);
  expect(drained.out).toBe("node 3 leads no partitions and can be stopped\n");
  expect((await brokers()).filter(({ isDraining }) => isDraining)).toMatchObject([{ id: 3 }, { id: 47000302 }]);

  expect(await Promise.all(nodes.map((node) => node.stop()))).toEqual([0, 0, 0]);
  expect(nodes.map(({ log }) => log).join("")).not.toContain("stopping although it is not safe");
});

test("a node's certificate serves all its brokers, and their metrics need a login", async () => {
  using pki = await Pki.create();
  await using node = new Node();
  const { certFile, keyFile } = await pki.node(1, { hosts: [node.host] });
  node.settings = {
    brokers: 2,
    "tls.cert.file": certFile,
    "tls.key.file": keyFile,
    "access.control": "enforce",
    "super.users": "User:admin",
    "super.user.password.file": pki.write("password", "secret"),
  };
  expect(await node.run({})).toBe(78);
  expect(node.log).toContain("set tls.ca.file");
  await node.start({ "tls.ca.file": pki.authority.certFile });

  const tls = { ca: pki.authority.cert };
  await using varve = await connect(node.address, { tls, auth: { username: "admin", password: "secret" } });
  await varve.admin.createTopic({ name: "orders", partitions: 2 });
  expect(await replicaSets(varve, "orders")).toEqual([[1], [47000102]]);
  await using producer = varve.producer();
  expect(await producer.send("orders", { partition: 1, value: "paid" })).toMatchObject({ offset: 0 });

  expect(await httpGet(node.httpAddress, "/metrics", tls)).toMatchObject({ status: 401 });
  const scrape = async () => (await httpGet(node.httpAddress, "/metrics", tls, `Basic ${btoa("admin:secret")}`)).body;
  const expiries = async () => (await scrape()).match(/(?<=^varve_tls_certificate_expiry.*"tls.cert.file"\} )\d+/gm);
  const notAfter = new Date("2099-01-01T00:00:00Z");
  await pki.node(1, { hosts: [node.host], validity: { notBefore: new Date(0), notAfter } });
  const renewed = String(notAfter.getTime() / 1_000);
  await expect.poll(expiries, patiently).toEqual([renewed, renewed]);
  expect(await node.stop()).toBe(0);
});
