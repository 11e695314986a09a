// The Records service on a real server with TLS: revoked access, quotas and a subscriber that stops reading.

import * as grpc from "@grpc/grpc-js";
import { connect } from "@varve/client";
import { loadPackageDefinition } from "@varve/proto";
import type { StreamStatus } from "@varve/runtime";
import { loadHttp2Network } from "@varve/transport-grpc";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { httpGet } from "../../../../../test/support/security/clients.ts";
import { admin, SecureCluster } from "../../../../../test/support/security/secure-cluster.ts";

// A shutdown that waited for a subscriber would outlast the test's timeout.
const cluster = await SecureCluster.start({ settings: { "shutdown.grace.ms": "300000" } });
const [node] = cluster.nodes;
const trust = { ca: cluster.pki.authority.cert };
const root = await connect(node.address, { tls: trust, auth: admin });
const { security } = root.admin;
const network = await loadHttp2Network();
const { Publish, Subscribe } = (await loadPackageDefinition())["varve.v1.Records"];
const patient = { timeout: 60_000 };
afterAll(async () => {
  await root.close();
  await cluster[Symbol.asyncDispose]();
});

/** A user who may do everything with the topic of the same name. */
async function createUser(name: string): Promise<void> {
  await root.admin.createTopics([{ name, partitions: 1 }]);
  await security.createUser(name, admin.password);
  await security.createAcls([
    { principal: `User:${name}`, operation: "all", resourceType: "topic", resourceName: name },
  ]);
}

const basic = (user: string) => `Basic ${btoa(`${user}:${admin.password}`)}`;

function call(user: string, method: typeof Publish, request: object, { isPaused = false } = {}) {
  const connection = network.connect(node.address, { messageBytesMax: 4_194_304, tls: { material: () => trust } });
  onTestFinished(() => connection.close());
  const responses = [];
  const { promise: ended, resolve: closed } = Promise.withResolvers<StreamStatus>();
  const message = (bytes: Uint8Array) => {
    if (responses.push(method.responseDeserialize(bytes)) === 2 && isPaused) stream.pause();
  };
  const stream = connection.open(method.path, { message, room() {}, ended() {}, closed }, basic(user));
  stream.write(method.requestSerialize(request));
  stream.end();
  return {
    stream,
    responses,
    ended,
    offsets: () => responses.flatMap(({ records }) => records.map(({ offset }) => offset)),
  };
}

test("Publish copies the call's traceparent into its records", async () => {
  await createUser("traced");
  const address = node.address.replace("127.0.0.1", "localhost");
  const client = new grpc.Client(address, grpc.credentials.createSsl(Buffer.from(trust.ca)));
  onTestFinished(() => client.close());
  const traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
  const metadata = grpc.Metadata.fromHttp2Headers({ traceparent, authorization: basic("traced") });
  const { path, requestSerialize, responseDeserialize } = Publish;
  const request = { topic: "traced", records: [{ value: "x" }] };
  const error = await new Promise((resolve) =>
    client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, metadata, resolve),
  );
  expect(error).toBeNull();
  const records = await Array.fromAsync(root.consume("traced", { from: "earliest", until: "end" }));
  expect(records.map((record) => record.header("traceparent"))).toEqual([traceparent]);
});

test("a subscription ends when its ACL is deleted", async () => {
  await createUser("alice");
  const { responses, ended, offsets } = call("alice", Subscribe, { topics: ["alice"] });
  await expect.poll(() => responses, patient).not.toEqual([]);
  await security.deleteAcls({ principal: "User:alice" });
  await root.send("alice", { value: "private" });
  expect(await ended).toMatchObject({ status: "PERMISSION_DENIED", error: "TOPIC_AUTHORIZATION_FAILED" });
  expect(offsets()).toEqual([]);
});

test("a subscription ends when its user is deleted", async () => {
  await createUser("bob");
  const { responses, ended } = call("bob", Subscribe, { topics: ["bob"] });
  await expect.poll(() => responses, patient).not.toEqual([]);
  await security.deleteUser("bob");
  expect(await ended).toMatchObject({ status: "UNAUTHENTICATED" });
});

test("byte rate quotas slow Publish and Subscribe down", async () => {
  await createUser("carol");
  await security.setQuota("carol", { producer_byte_rate: 100_000, consumer_byte_rate: 100_000 });
  const records = [{ value: "x".repeat(50_000) }];
  const startedMs = performance.now();
  for (let sent = 0; sent < 7; sent++)
    expect(await call("carol", Publish, { topic: "carol", records }).ended).toMatchObject({ status: "OK" });
  const publishedMs = performance.now();
  expect(await call("carol", Subscribe, { topics: ["carol"], start: "start", limit: 7 }).ended).toMatchObject({
    status: "OK",
  });
  // A lower bound, which a busy machine cannot break: 350,000 bytes, less one second's burst and the last record.
  expect(Math.min(publishedMs - startedMs, performance.now() - publishedMs)).toBeGreaterThan(1_000);
});

test("a paused subscriber holds back the broker, misses nothing, and does not delay a shutdown", async () => {
  await createUser("dave");
  const value = "x".repeat(50_000);
  const all = Array.from({ length: 400 }, (_, offset) => offset);
  await Promise.all(all.map(() => root.send("dave", { value })));
  const sentBytes = async () => {
    const { body } = await httpGet(node.httpAddress, "/metrics", trust, basic(admin.username));
    return Number(/^varve_grpc_sent_bytes_total\{.*method="subscribe".*\} (\d+)/m.exec(body)?.[1] ?? 0);
  };
  const before = await sentBytes();
  const [stalled, slow] = [1, 2].map(() =>
    call("dave", Subscribe, { topics: ["dave"], start: "start" }, { isPaused: true }),
  );
  await expect.poll(() => Math.min(stalled.responses.length, slow.responses.length), patient).toBeGreaterThanOrEqual(2);
  slow.stream.resume();
  await expect.poll(slow.offsets, patient).toEqual(all);
  // The stalled client's receive window accounts for 4 MiB.
  expect((await sentBytes()) - before - all.length * value.length).toBeLessThan(4_500_000);

  await cluster.stopNode(1);
  expect(node.child.exitCode).toBe(0);
  expect(await slow.ended).toMatchObject({ status: "UNAVAILABLE", message: "the server is shutting down" });
});
