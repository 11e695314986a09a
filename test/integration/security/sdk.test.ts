// The SDK and a stock gRPC client against one real node with TLS: every login, and every way to fail one.

import { createPrivateKey } from "node:crypto";
import { once } from "node:events";
import { createSecureServer } from "node:http2";
import type { AddressInfo } from "node:net";
import { fileURLToPath } from "node:url";
import * as grpc from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { type ClusterError, type ConnectOptions, connect, TlsError, type Varve } from "@varve/client";
import { startCluster } from "@varve/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { expired, Pki } from "../../support/security/pki.ts";
import { admin, SecureCluster } from "../../support/security/secure-cluster.ts";

const alice = { username: "alice", password: "alice-secret" };
let cluster: SecureCluster;
let foreign: Pki;
let root: Varve;
let ca: string;

/** The timeout exceeds the test's, so a failure that is retried until then fails the test. */
function open(options: ConnectOptions, bootstrap: readonly string[] = cluster.bootstrap): Promise<Varve> {
  return connect(bootstrap, { tls: { ca }, requestTimeoutMs: 600_000, ...options });
}

function failure(promise: Promise<unknown>): Promise<ClusterError> {
  return promise.then(
    () => expect.unreachable(),
    (error: ClusterError) => error,
  );
}

async function certified(pki: Pki, validity?: ReturnType<typeof expired>): Promise<ConnectOptions> {
  const { cert, key } = await pki.client("alice", validity);
  return { tls: { ca: Buffer.from(ca), cert, key } };
}

beforeAll(async () => {
  [cluster, foreign] = await Promise.all([SecureCluster.start(), Pki.create("Foreign CA")]);
  ca = cluster.pki.authority.cert;
  root = await open({ auth: admin });
  await root.admin.createTopics(["orders", "renewed", "restarted"].map((name) => ({ name, partitions: 1 })));
  await root.admin.security.createUser(alice.username, alice.password);
  await root.admin.security.createAcls([
    { principal: "User:*", operation: "write", resourceType: "topic", resourceName: "*" },
    { principal: "User:*", operation: "read", resourceType: "topic", resourceName: "*" },
    { principal: "User:*", operation: "read", resourceType: "group", resourceName: "*" },
  ]);
});

afterAll(async () => {
  await root?.close();
  await cluster?.[Symbol.asyncDispose]();
  foreign?.[Symbol.dispose]();
});

test.each<[string, () => ConnectOptions | Promise<ConnectOptions>]>([
  ["SCRAM-SHA-256", () => ({ auth: alice })],
  ["SCRAM-SHA-512", () => ({ auth: { ...alice, mechanism: "SCRAM-SHA-512" } })],
  ["PLAIN", () => ({ auth: { ...alice, mechanism: "PLAIN" } })],
  ["OAUTHBEARER", async () => ({ auth: { token: await cluster.pki.token("alice") } })],
  ["certificate", () => certified(cluster.pki)],
])("a client that logs in with %s produces and consumes", async (mechanism, options) => {
  await using varve = await open(await options());
  expect(await varve.admin.security.whoAmI()).toMatchObject({ user: "alice", mechanism });
  const value = mechanism.repeat(40_000);
  const { offset } = await varve.send("orders", { value });
  const read = [];
  for await (const record of varve.consume("orders", { group: mechanism, from: { offset: offset! }, until: "end" }))
    read.push(record.text());
  expect(read).toEqual([value]);
});

test.each<[string, () => ConnectOptions | Promise<ConnectOptions>, RegExp]>([
  ["no login", () => ({}), /needs a login/],
  ["a wrong password", () => ({ auth: { ...alice, password: "wrong" } }), /password/],
  ["a wrong PLAIN password", () => ({ auth: { ...alice, password: "wrong", mechanism: "PLAIN" } }), /password/],
  ["another issuer's token", async () => ({ auth: { token: await foreign.token("alice") } }), /signature/],
  ["an expired token", async () => ({ auth: { token: await cluster.pki.token("alice", { exp: 1 }) } }), /expired/],
  [
    "a token function that throws",
    () => ({ auth: { token: () => Promise.reject(new Error("no route")) } }),
    /token function failed: no route/,
  ],
])("connecting with %s names the cause", async (_, options, cause) => {
  const error = await failure(open(await options()));
  expect(error).toMatchObject({
    name: "ClusterError",
    code: "SASL_AUTHENTICATION_FAILED",
    message: expect.stringMatching(cause),
  });
});

test.each<[string, () => ConnectOptions | Promise<ConnectOptions>, RegExp]>([
  ["another CA", () => ({ tls: { ca: foreign.authority.cert }, auth: alice }), /trust/],
  ["Node's CAs", () => ({ tls: true, auth: alice }), /trust/],
  ["a wrong host name", () => ({ tls: { ca, serverName: "other.test" }, auth: alice }), /other\.test/],
  ["an expired client certificate", () => certified(cluster.pki, expired()), /expired/],
  ["a foreign client certificate", () => certified(foreign), /trust/],
  ["another certificate's key", () => ({ tls: { ca, cert: ca, key: foreign.authority.key } }), /key/],
  ["no TLS", () => ({ tls: false }), /TLS/],
  ["no TLS and a login", () => ({ tls: false, auth: alice }), /TLS/],
])("connecting with %s throws a TlsError that names the cause", async (_, options, cause) => {
  const error = await failure(open(await options()));
  expect(error).toBeInstanceOf(TlsError);
  expect(error.message).toMatch(cause);
});

test("tls.ca takes an array, as in Node", async () => {
  await using varve = await open({ auth: alice, tls: { ca: [foreign.authority.cert.trimEnd(), Buffer.from(ca)] } });
  expect(await varve.admin.security.whoAmI()).toMatchObject({ user: "alice" });
});

test("tls.passphrase decrypts the key, and a wrong one is named", async () => {
  const { cert, key: plain } = await cluster.pki.client("alice");
  const key = createPrivateKey(plain).export({
    type: "pkcs8",
    format: "pem",
    cipher: "aes-256-cbc",
    passphrase: "right",
  });
  await using varve = await open({ tls: { ca, cert, key, passphrase: "right" } });
  expect(await varve.admin.security.whoAmI()).toMatchObject({ user: "alice", mechanism: "certificate" });
  const error = await failure(open({ tls: { ca, cert, key, passphrase: "hunter2" } }));
  expect(error).toMatchObject({ name: "TlsError", message: expect.stringContaining("passphrase") });
});

test("a broker without TLS or logins says so", async () => {
  await using plain = await startCluster({ brokers: 1, ports: true });
  expect(await failure(open({}, plain.bootstrap))).toMatchObject({
    name: "TlsError",
    message: expect.stringMatching(/TLS/),
  });
  expect(await failure(open({ tls: false, auth: alice }, plain.bootstrap))).toMatchObject({
    code: "UNSUPPORTED_SASL_MECHANISM",
    message: expect.stringContaining("connect without credentials"),
  });
});

test("removing a user ends its open streams", async () => {
  await root.admin.security.createUser("bob", "bob-secret");
  await using bob = await open({ auth: { username: "bob", password: "bob-secret" } });
  const consumer = bob.consume("orders");
  await consumer.ready();
  await bob.send("orders", { value: "first" });
  await consumer.take();
  const ended = failure(consumer.take());
  await root.admin.security.deleteUser("bob");
  expect(await ended).toMatchObject({ code: "SASL_AUTHENTICATION_FAILED" });
  expect(await failure(bob.send("orders", { value: "second" }))).toMatchObject({
    code: "SASL_AUTHENTICATION_FAILED",
    outcome: "refused",
  });
});

test("a JWT that expires is renewed without a failed or repeated write", async () => {
  let expiresMs: number | undefined;
  const token = () => {
    if (expiresMs !== undefined) return cluster.pki.token("carol");
    expiresMs = (Math.floor(Date.now() / 1_000) + 3) * 1_000;
    return cluster.pki.token("carol", { exp: expiresMs / 1_000 });
  };
  await using varve = await open({ auth: { token } });
  const offsets = [];
  // The broker checks for expiry once a second.
  while (Date.now() < expiresMs! + 1_500) offsets.push((await varve.send("renewed", { value: "x" })).offset);
  expect(offsets).toEqual([...offsets.keys()]);
  expect(await varve.admin.security.whoAmI()).toMatchObject({ user: "carol" });
});

test("a stock gRPC client logs in with Basic and Bearer headers", async () => {
  const includeDirs = [fileURLToPath(new URL("../../../proto", import.meta.url))];
  const service = loadSync("varve/v1/security.proto", { includeDirs })["varve.v1.Security"] as grpc.ServiceDefinition;
  const client = new grpc.Client(
    cluster.bootstrap[0]!.replace("127.0.0.1", "localhost"),
    grpc.credentials.createSsl(Buffer.from(ca)),
  );
  const call = (method: string, authorization?: string) =>
    new Promise((resolve) => {
      const { path, requestSerialize, responseDeserialize } = service[method]!;
      const metadata = new grpc.Metadata();
      if (authorization !== undefined) metadata.set("authorization", authorization);
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, {}, metadata, (error, response) =>
        resolve(error ?? response),
      );
    });
  const basic = `Basic ${btoa(`${alice.username}:${alice.password}`)}`;
  try {
    expect(await call("DescribeCaller")).toMatchObject({ code: grpc.status.UNAUTHENTICATED });
    expect(await call("DescribeCaller", `Basic ${btoa("alice:wrong")}`)).toMatchObject({
      code: grpc.status.UNAUTHENTICATED,
    });
    expect(await call("DescribeCaller", basic)).toMatchObject({ user: "alice" });
    expect(await call("DescribeCaller", `Bearer ${await cluster.pki.token("carol")}`)).toMatchObject({ user: "carol" });
    expect(await call("ListUsers", basic)).toMatchObject({ code: grpc.status.PERMISSION_DENIED });
  } finally {
    client.close();
  }
});

test("a logged-in producer continues across a restart of the broker", async () => {
  await using varve = await open({ auth: alice });
  await varve.send("restarted", { value: "before" });
  await cluster.stopNode(1, "SIGKILL");
  const sent = varve.send("restarted", { value: "during" });
  await cluster.startNode(1);
  expect(await sent).toMatchObject({ offset: 1 });
});

test("a broker's expired certificate is named", async () => {
  const { cert, key } = await cluster.pki.node(2, { validity: expired() });
  const server = createSecureServer({ cert, key }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const error = await failure(open({ auth: alice }, [`127.0.0.1:${(server.address() as AddressInfo).port}`])).finally(
    () => server.close(),
  );
  expect(error).toMatchObject({ name: "TlsError", message: expect.stringMatching(/expired/) });
});
