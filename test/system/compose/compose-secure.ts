// Checks that deploy/compose.secure.yaml starts healthy, keeps its keys apart and requires a login.

import assert from "node:assert/strict";
import { once } from "node:events";
import { get } from "node:https";
import { text } from "node:stream/consumers";
import { connect } from "@varve/client";
import kafkajs from "kafkajs";
import { ComposeCluster } from "./compose-cluster.ts";

/** @throws if a check fails. */
export async function checkSecureCluster(image: string): Promise<void> {
  const cluster = await ComposeCluster.up(image, "compose.secure.yaml");
  try {
    await checkSecrets(cluster);
    await checkClients(cluster);
  } catch (error) {
    throw new Error(`the secure cluster failed a check:\n${await cluster.logs()}`, { cause: error });
  } finally {
    await cluster.down();
  }
}

async function checkSecrets(cluster: ComposeCluster): Promise<void> {
  const keys = new Set<string>();
  for (const nodeId of [1, 2, 3]) {
    assert.deepEqual((await cluster.exec(nodeId, "ls", "/secrets")).split("\n"), [
      "admin.password",
      "ca.crt",
      "node.crt",
      "node.key",
    ]);
    assert.doesNotMatch(await cluster.exec(nodeId, "ls", "/"), /^(?:ca|n\d)$/m);
    keys.add(await cluster.exec(nodeId, "cat", "/secrets/node.key"));
  }
  assert.equal(keys.size, 3);
}

async function checkClients(cluster: ComposeCluster): Promise<void> {
  const ca = await cluster.exec(1, "cat", "/secrets/ca.crt");
  const auth = { username: "admin", password: await cluster.exec(1, "cat", "/secrets/admin.password") };
  await using varve = await connect(cluster.bootstrap, { tls: { ca }, auth });
  await varve.admin.createTopic({ name: "orders", partitions: 3, replicationFactor: 3 });

  const producer = new kafkajs.Kafka({
    brokers: cluster.kafkaBootstrap.split(","),
    ssl: { ca },
    sasl: { mechanism: "scram-sha-256", ...auth },
    logLevel: kafkajs.logLevel.NOTHING,
  }).producer();
  try {
    await producer.connect();
    await producer.send({
      topic: "orders",
      messages: [0, 1, 2].map((partition) => ({ partition, value: "from the host" })),
    });
  } finally {
    await producer.disconnect();
  }
  const login = ["--tls-ca", "/secrets/ca.crt", "--user", "admin", "--password-file", "/secrets/admin.password"];
  const consumed = await cluster.exec(2, "varve", "consume", "orders", "--bootstrap", "n1:7070", ...login);
  assert.deepEqual(consumed.split("\n"), Array(3).fill("from the host"));

  // The node reaches the other leaders inside the network, where the host's addresses mean nothing.
  const request = get(`${cluster.gatewayUrls[2]}/v1/topics/orders/records`, {
    ca,
    auth: `admin:${auth.password}`,
    agent: false,
  });
  const page = await text((await once(request, "response"))[0]);
  assert.equal(JSON.parse(page).records.length, 3);

  const anonymous = async () => {
    await using client = await connect(cluster.bootstrap, { tls: { ca } });
    await client.admin.describeHealth();
  };
  await assert.rejects(anonymous, { code: "SASL_AUTHENTICATION_FAILED" });
}
