// Three nodes replace their certificates and then their CA while a producer writes with acks=all.

import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { connect as connectTls } from "node:tls";
import { connect, type Varve } from "@varve/client";
import { splitAddress } from "@varve/runtime";
import { expect, test, vi } from "vitest";
import { Pki } from "../../support/security/pki.ts";
import { admin, SecureCluster, type SecureNode } from "../../support/security/secure-cluster.ts";

const topic = "orders";
const partitions = 3;
const patience = { timeout: 60_000, interval: 100 };

/** Writes 0, 1, 2, ... to each partition until it is stopped. */
function startLoad(varve: Varve) {
  const producer = varve.producer({ acks: "all" });
  const acked: number[] = Array(partitions).fill(0);
  const failures: unknown[] = [];
  let isStopped = false;
  const loops = acked.map(async (_, partition) => {
    while (!isStopped) {
      await producer.send(topic, { partition, value: String(acked[partition]) });
      acked[partition]! += 1;
    }
  });
  const ended = Promise.all(loops).catch((error: unknown) => failures.push(error));
  return {
    async expectProgress(): Promise<void> {
      const before = [...acked];
      await vi.waitUntil(() => failures.length > 0 || acked.every((count, at) => count > before[at]! + 5), patience);
      expect(failures).toEqual([]);
    },
    async stop(): Promise<readonly number[]> {
      isStopped = true;
      await ended;
      expect(failures).toEqual([]);
      return acked;
    },
  };
}

/** Waits until new connections to each of the node's listeners get this certificate. */
async function expectServed(node: SecureNode, cert: string, ca: string): Promise<void> {
  const expected = new X509Certificate(cert).fingerprint256;
  for (const address of [node.address, node.kafkaAddress, node.clusterAddress, node.httpAddress]) {
    await vi.waitFor(async () => {
      const socket = connectTls({ ...splitAddress(address), ca });
      await once(socket, "secureConnect");
      const { fingerprint256 } = socket.getPeerCertificate();
      socket.destroy();
      expect(fingerprint256).toBe(expected);
    }, patience);
  }
}

test("certificates and the CA rotate under load without a failed or lost write", { timeout: 240_000 }, async () => {
  await using cluster = await SecureCluster.start({ nodes: 3 });
  using next = await Pki.create("Next CA");
  const { pki, nodes, bootstrap } = cluster;
  const bothCas = pki.authority.cert + next.authority.cert;
  await using varve = await connect(bootstrap, { tls: { ca: bothCas }, auth: admin });
  await vi.waitFor(() => varve.admin.createTopic({ name: topic, partitions, replicationFactor: 3 }), patience);
  const load = startLoad(varve);
  await load.expectProgress();

  /** Makes a change, and waits until each node has logged `line` once more. */
  async function change(line: string, write: () => void): Promise<void> {
    const count = ({ log }: SecureNode): number => log.split(line).length;
    const before = nodes.map(count);
    write();
    await vi.waitUntil(() => nodes.every((node, at) => count(node) > before[at]!), patience);
    await load.expectProgress();
  }

  async function issueAll(issuer: Pki): Promise<string[]> {
    const issued = await Promise.all(nodes.map(({ nodeId }) => issuer.node(nodeId)));
    for (const [at, { cert, key }] of issued.entries()) {
      pki.write(`node-${at + 1}.crt`, cert);
      pki.write(`node-${at + 1}.key`, key);
    }
    await Promise.all(nodes.map((node, at) => expectServed(node, issued[at]!.cert, issuer.authority.cert)));
    await load.expectProgress();
    return issued.map(({ cert }) => cert);
  }

  const renewed = await issueAll(pki);

  // A half-written certificate, a key of another certificate and an empty file.
  const stray = await pki.client("stray");
  await change("keeping the previous tls files", () => {
    pki.write("node-1.crt", renewed[0]!.slice(0, 200));
    pki.write("node-2.key", stray.key);
    pki.write("node-3.crt", "");
  });
  await Promise.all(nodes.map((node, at) => expectServed(node, renewed[at]!, pki.authority.cert)));
  await issueAll(pki);

  await change("reloaded the tls files", () => pki.write("ca.crt", bothCas));
  await issueAll(next);
  await change("reloaded the tls files", () => pki.write("ca.crt", next.authority.cert));

  const ca = next.authority.cert;
  const [oldAdmin, newAdmin] = [await pki.client(admin.username), await next.client(admin.username)];
  await expect(connect(bootstrap, { tls: { ca: pki.authority.cert }, auth: admin })).rejects.toThrow(
    /server's certificate is not signed/,
  );
  await expect(connect(bootstrap, { tls: { ca, cert: oldAdmin.cert, key: oldAdmin.key } })).rejects.toThrow(
    /client's certificate is not signed/,
  );
  await using reader = await connect(bootstrap, { tls: { ca, cert: newAdmin.cert, key: newAdmin.key } });

  // The restarted node has never seen the old CA, so its peers must dial and serve with the new files.
  await cluster.stopNode(3);
  await load.expectProgress();
  await cluster.startNode(3);
  await vi.waitFor(async () => {
    const described = await reader.admin.describeTopic(topic);
    expect(described.partitions.map(({ inSyncReplicas }) => inSyncReplicas.length)).toEqual([3, 3, 3]);
  }, patience);
  await load.expectProgress();

  const acked = await load.stop();
  const stored = acked.map((): number[] => []);
  for await (const { partition, value } of reader.consume(topic, { from: "earliest", until: "end" })) {
    stored[partition]!.push(Number(new TextDecoder().decode(value!)));
  }
  expect(stored).toEqual(acked.map((length) => Array.from({ length }, (_, at) => at)));
});
