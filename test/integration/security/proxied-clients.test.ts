// One real node whose clients share connections, as behind a proxy. Its token issuer has a private CA,
// and puts the audience in `client_id`.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Agent, createServer, get } from "node:https";
import type { AddressInfo } from "node:net";
import * as grpc from "@grpc/grpc-js";
import { connect } from "@varve/client";
import { loadPackageDefinition } from "@varve/proto";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { audience, Pki } from "../../support/security/pki.ts";
import { admin, SecureCluster } from "../../support/security/secure-cluster.ts";

const issuerPki = await Pki.create("Issuer CA");
const issuer = createServer(await issuerPki.node(1), (_, response) =>
  response.end(readFileSync(new URL(issuerPki.jwksUrl))),
);
await once(issuer.listen(0, "127.0.0.1"), "listening");
const cluster = await SecureCluster.start({
  settings: {
    "sasl.oauthbearer.jwks.endpoint.url": `https://127.0.0.1:${(issuer.address() as AddressInfo).port}/keys`,
    "sasl.oauthbearer.jwks.endpoint.ca.file": issuerPki.authority.certFile,
    "sasl.oauthbearer.audience.claim.name": "client_id",
  },
});
const ca = cluster.pki.authority.cert;
const root = await connect(cluster.bootstrap, { tls: { ca }, auth: admin });
afterAll(async () => {
  await root.close();
  await cluster[Symbol.asyncDispose]();
  issuer.close().closeAllConnections();
  issuerPki[Symbol.dispose]();
});

test("one gRPC channel publishes for 90 users at once, beside a subscription", async () => {
  await root.admin.createTopics([{ name: "orders", partitions: 1 }]);
  await root.admin.security.createAcls([
    { principal: "User:*", operation: "all", resourceType: "topic", resourceName: "orders" },
  ]);
  const Records = grpc.makeClientConstructor(
    (await loadPackageDefinition())["varve.v1.Records"] as grpc.ServiceDefinition,
    "Records",
  );
  const stub = new Records(
    cluster.bootstrap[0]!.replace("127.0.0.1", "localhost"),
    grpc.credentials.createSsl(Buffer.from(ca)),
  );
  onTestFinished(() => stub.close());
  const metadataOf = async (user: string) => {
    const metadata = new grpc.Metadata();
    // Tokens of real issuers have about a kilobyte.
    metadata.set(
      "authorization",
      `Bearer ${await issuerPki.token(user, { aud: undefined, client_id: audience, scope: "s".repeat(600) })}`,
    );
    return metadata;
  };
  const [reader, ...writers] = await Promise.all(Array.from({ length: 91 }, (_, at) => metadataOf(`user-${at}`)));
  const subscription = stub.Subscribe!({ topics: ["orders"], start: "start", limit: 90 }, reader);
  const publish = (metadata: grpc.Metadata) =>
    new Promise((resolve) => {
      stub.Publish!({ topic: "orders", records: [{ value: "x" }] }, metadata, (error?: Error) =>
        resolve(error?.message ?? "OK"),
      );
    });
  const responses = subscription.toArray();
  responses.catch(() => {});
  expect(await Promise.all(writers.map(publish))).toEqual(new Array(90).fill("OK"));
  expect((await responses).flatMap(({ records }: { records: unknown[] }) => records)).toHaveLength(90);
});

test("an old password gets 401 on an HTTP connection that has used it", async () => {
  await root.admin.security.createUser("bob", "old");
  await root.admin.security.createAcls([{ principal: "User:bob", operation: "describe", resourceType: "cluster" }]);
  const agent = new Agent({ ca, keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  const scrape = async (password: string) => {
    const request = get(`https://${cluster.nodes[0]!.httpAddress}/metrics`, { agent, auth: `bob:${password}` });
    const [response] = await once(request, "response");
    const text = Buffer.concat(await response.toArray()).toString();
    return { status: response.statusCode, isReused: request.reusedSocket, text };
  };
  expect(await scrape("old")).toMatchObject({
    status: 200,
    text: expect.stringContaining("varve_jwks_refresh_failed 0"),
  });
  await root.admin.security.setPassword("bob", "new");
  expect(await scrape("old")).toMatchObject({ status: 401, isReused: true });
  expect(await scrape("new")).toMatchObject({ status: 200 });
});

test("a client changes its own password, and its session then ends", async () => {
  await root.admin.security.createUser("dave", "old");
  await root.admin.security.createAcls([
    { principal: "User:dave", operation: "alter", resourceType: "cluster", resourceName: "kafka-cluster" },
  ]);
  await using dave = await connect(cluster.bootstrap, { tls: { ca }, auth: { username: "dave", password: "old" } });
  await dave.admin.security.setPassword("dave", "new");
  await expect(dave.admin.security.whoAmI()).rejects.toMatchObject({ code: "SASL_AUTHENTICATION_FAILED" });
});
