// The HTTP gateway of three real nodes with TLS: curl, every kind of login, and the relay between nodes.

import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { connect } from "@varve/client";
import type { ClientTls, StreamStatus } from "@varve/runtime";
import { loadHttp2Network } from "@varve/transport-grpc";
import { afterAll, beforeAll, expect, test } from "vitest";
import { admin, SecureCluster } from "../../../../../test/support/security/secure-cluster.ts";

const run = promisify(execFile);
const hasKcat = await run("kcat", ["-V"]).then(Boolean, () => false);
const everywhere = JSON.stringify([0, 1, 2].map((partition) => ({ partition, value: "v" })));

let cluster: SecureCluster;
const connectAsAdmin = () => connect(cluster.bootstrap, { tls: { ca: cluster.pki.authority.cert }, auth: admin });
beforeAll(async () => {
  cluster = await SecureCluster.start({ nodes: 3, settings: { "gateway.listener": "127.0.0.1:0" } });
  await using varve = await connectAsAdmin();
  await varve.admin.createTopics(["orders", "logins"].map((name) => ({ name, partitions: 3 })));
  await varve.admin.security.createAcls([
    { principal: "User:alice", operation: "write", resourceType: "topic", resourceName: "logins" },
  ]);
});
afterAll(() => cluster[Symbol.asyncDispose]());

function urlOf(nodeId: number): string {
  return /"url":"(https:[^"]+)"/.exec(cluster.nodes[nodeId - 1]!.log)![1]!;
}

async function curl(...args: readonly string[]): Promise<unknown> {
  return JSON.parse(
    (
      await run("curl", [
        "--silent",
        "--show-error",
        "--noproxy",
        "*",
        "--cacert",
        cluster.pki.authority.certFile,
        ...args,
      ])
    ).stdout,
  );
}

test("the SDK reads the record that curl sends", async () => {
  const record = '{"key":"c42","value":{"total":19.90}}';
  const sent = await curl(
    "-u",
    `${admin.username}:${admin.password}`,
    `${urlOf(1)}/v1/topics/orders/records`,
    "-d",
    record,
  );
  expect(sent).toMatchObject({ records: [{ offset: 0 }] });
  await using varve = await connectAsAdmin();
  const read = await Array.fromAsync(
    varve.consume("orders", { from: "earliest", until: "end" }),
    (one) => `${one.keyText()} ${one.text()}`,
  );
  expect(read).toEqual(['c42 {"total":19.90}']);
});

test.skipIf(!hasKcat)("kcat reads it too", async () => {
  const { certFile, keyFile } = await cluster.pki.client(admin.username);
  const files = [
    `ssl.ca.location=${cluster.pki.authority.certFile}`,
    `ssl.certificate.location=${certFile}`,
    `ssl.key.location=${keyFile}`,
  ];
  const settings = ["security.protocol=ssl", ...files].flatMap((setting) => ["-X", setting]);
  const { stdout } = await run("kcat", [
    "-b",
    cluster.kafkaBootstrap[0]!,
    ...settings,
    "-C",
    "-t",
    "orders",
    "-e",
    "-q",
    "-K",
    " ",
  ]);
  expect(stdout).toBe('c42 {"total":19.90}\n');
});

test("a JWT of nearly 32 KiB logs in for a cookie", async () => {
  const token = await cluster.pki.token("alice", { groups: "g".repeat(23_500) });
  expect(token.length).toBeGreaterThan(31_000);
  expect(await curl(`${urlOf(1)}/v1/session`, "-d", JSON.stringify({ token }))).toMatchObject({ user: "alice" });
});

test("a JWT and a client certificate reach every leader, with their user's rights", async () => {
  const { certFile, keyFile } = await cluster.pki.client("alice");
  const logins = [
    ["--oauth2-bearer", await cluster.pki.token("alice")],
    ["--cert", certFile, "--key", keyFile],
  ];
  for (const [at, login] of logins.entries()) {
    const topics = `${urlOf(at + 2)}/v1/topics`;
    const records = [0, 1, 2].map((partition) => ({ partition, offset: at }));
    expect(await curl(...login, `${topics}/logins/records`, "-d", everywhere)).toEqual({ topic: "logins", records });
    expect(await curl(...login, "-X", "DELETE", `${topics}/logins`)).toMatchObject({
      status: 403,
      detail: expect.stringContaining("User:alice"),
    });
  }
  expect(
    await curl("--oauth2-bearer", await cluster.pki.token("alice", { exp: 1 }), `${urlOf(1)}/v1/topics`),
  ).toMatchObject({
    status: 401,
  });
  expect(await curl(`${urlOf(1).replace("https", "http")}/v1/topics`)).toMatchObject({
    detail: expect.stringContaining("requires TLS"),
  });
});

test("only a node can relay a principal, and only to the cluster listener", async () => {
  const network = await loadHttp2Network();
  const method = "/varve.v1.Admin/DescribeCluster";
  const principal = { user: admin.username, mechanism: "certificate", host: "127.0.0.1", protocol: "http" };
  const header = `Relay ${encodeURIComponent(JSON.stringify({ clusterId: cluster.clusterId, nodeId: 1, method, principal }))}`;
  const statusOf = async (address: string, path: string, own: { readonly cert?: string; readonly key?: string }) => {
    const tls: ClientTls = { material: () => ({ ca: cluster.pki.authority.cert, cert: own.cert, key: own.key }) };
    const connection = network.connect(address, { messageBytesMax: 1_000_000, tls });
    const { status } = await new Promise<StreamStatus>((closed) => {
      const stream = connection.open(path, { message() {}, room() {}, ended() {}, closed }, header);
      stream.write(new Uint8Array());
      stream.end();
    });
    await connection.close();
    return status;
  };
  const { address, clusterAddress } = cluster.nodes[0]!;
  const [relay, alice] = ["/varve.v1.Relay/Open", await cluster.pki.client("alice")];
  expect(await statusOf(clusterAddress, relay, await cluster.pki.node(9))).toBe("OK");
  expect(await statusOf(clusterAddress, relay, alice)).not.toBe("OK");
  expect(await statusOf(clusterAddress, relay, {})).not.toBe("OK");
  expect(await statusOf(address, relay, alice)).toBe("UNIMPLEMENTED");
  expect(await statusOf(address, method, alice)).toBe("UNAUTHENTICATED");
});

test("a node with open gateway clients exports its metrics and shuts down cleanly", async () => {
  const { httpAddress, child } = cluster.nodes[0]!;
  const login = [
    "--noproxy",
    "*",
    "--cacert",
    cluster.pki.authority.certFile,
    "-u",
    `${admin.username}:${admin.password}`,
  ];
  const { stdout } = await run("curl", [...login, `https://${httpAddress}/metrics`]);
  expect(stdout).toContain('varve_http_requests_total{route="POST /v1/topics/:topic/records",status="200"} 1');
  await cluster.stopNode(1);
  expect(child!.exitCode).toBe(0);
});
