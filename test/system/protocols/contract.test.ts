// The part of the contract suite that needs real sockets: TLS, client certificates and tokens for every
// gateway, and the same logins and key prefixes for HTTP's WebSocket and the gRPC record service.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: key prefixes have variables

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect as connectTcp, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectionOptions, connect as connectTls, setDefaultCACertificates } from "node:tls";
import { PubSub } from "@google-cloud/pubsub";
import { credentials, Metadata } from "@grpc/grpc-js";
import { connect } from "@varve/client";
import { protocols } from "@varve/model";
import { loadPackageDefinition, produceMethod } from "@varve/proto";
import type { StreamStatus, TlsMaterial } from "@varve/runtime";
import { loadHttp2Network } from "@varve/transport-grpc";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import { mqtt311 } from "../../../packages/gateways/mqtt/test/driver.ts";
import { methodOf, topicOf } from "../../../packages/gateways/pubsub/test/driver.ts";
import { drivers } from "../../support/protocols/drivers.ts";
import type { Driver, RawClient, Time } from "../../support/protocols/raw-client.ts";
import { expired, Pki } from "../../support/security/pki.ts";
import { admin, SecureCluster } from "../../support/security/secure-cluster.ts";

const listeners = ["gateway", "pubsub", ...drivers.map(({ protocol }) => protocol)].map((name) => [
  `${name}.listener`,
  "127.0.0.1:0",
]);
const cluster = await SecureCluster.start({
  settings: { ...Object.fromEntries(listeners), "gateway.routes": "fleet/#=fleet" },
});
const { pki } = cluster;
const node = cluster.nodes[0]!;
const ca = pki.authority.cert;
// For the global WebSocket.
setDefaultCACertificates([ca]);
const stranger = await Pki.create("Another CA");
const root = await connect(node.address, { tls: { ca }, auth: admin });
afterAll(async () => {
  await root.close();
  stranger[Symbol.dispose]();
  await cluster[Symbol.asyncDispose]();
});

const { password } = admin;
await root.admin.createTopics([{ name: "fleet", partitions: 1 }]);
for (const user of ["alice", "partial"]) await root.admin.security.createUser(user, password);
await root.admin.security.createAcls(
  (["read", "write"] as const).flatMap((operation) => {
    const acl = { operation, resourceType: "topic", resourceName: "fleet" } as const;
    return [
      { ...acl, principal: "User:*", keyPrefix: "fleet/${user}/" },
      { ...acl, principal: "User:partial" },
      { ...acl, principal: "User:partial", permission: "deny", keyPrefix: "fleet/alice/" },
    ];
  }),
);

const realTime: Time = {
  async until(condition, withinMs = 60_000) {
    for (let waitedMs = 0; !condition() && waitedMs < withinMs; waitedMs += 5) await sleep(5);
    return condition();
  },
};

/** @param tls undefined stays in plaintext, whatever the node asks for. */
async function dial(driver: Driver, tls: ConnectionOptions | undefined): Promise<RawClient> {
  const address = await cluster.listenerAddress(protocols[driver.protocol].title);
  const client = driver.create(realTime);
  const attach = (to: Socket) =>
    to
      .on("data", (chunk: Buffer) => client.data(chunk.toString("latin1")))
      .on("error", () => {})
      .on("close", () => client.closed());
  let socket = attach(connectTcp(Number(address.split(":")[1]), "127.0.0.1"));
  await once(socket, "connect");
  const startTls = () => {
    if (tls !== undefined) socket = attach(connectTls({ socket, ca, servername: "localhost", ...tls }));
  };
  // NATS shakes hands after its INFO.
  if (driver.protocol !== "nats") startTls();
  client.wire = {
    write: (bytes) => void socket.write(bytes, "latin1"),
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    destroy: () => void socket.destroy(),
    startTls,
  };
  onTestFinished(() => {
    socket.destroy();
    expect(client.violations).toEqual([]);
  });
  return client;
}

/** The client is that user if it may write under the user's prefix, and under no other. */
async function expectUser(driver: Driver, client: RawClient, user: string): Promise<void> {
  const payload = randomUUID();
  client.publish(`fleet/${user}/a`, payload);
  await realTime.until(() => client.acks > 0 || client.isRejected);
  expect(client).toMatchObject({ acks: 1, isRejected: false });
  client.publish("fleet/other/a", payload);
  await realTime.until(() => client.acks > 1 || client.isRejected);
  if (driver !== mqtt311) return expect(client).toMatchObject({ acks: 1, isRejected: true });
  // MQTT 3.1.1 acknowledges a denied message too, so only the topic tells.
  const records = await Array.fromAsync(root.consume("fleet", { from: "earliest", until: "end" }));
  const text = (bytes: Uint8Array | null) => Buffer.from(bytes ?? []).toString();
  const keys = records.filter(({ value }) => text(value) === payload).map(({ key }) => text(key));
  expect([client.acks, keys]).toEqual([2, [`fleet/${user}/a`]]);
}

describe.each(drivers.filter(({ features }) => features.includes("tls")))("$name", (driver) => {
  test("a password logs in over TLS, and not without it", async () => {
    const client = await dial(driver, {});
    expect(await client.logIn({ user: "alice", password })).toBe(true);
    await expectUser(driver, client, "alice");
    const plain = await dial(driver, undefined);
    expect(await plain.logIn({ user: "alice", password })).toBe(false);
    expect(plain.isRejected).toBe(true);
  });

  test("a client certificate is a login, and a password overrides it", async () => {
    const certificate = await pki.client("carol");
    for (const login of [{}, { user: "alice", password }]) {
      const client = await dial(driver, certificate);
      expect(await client.logIn(login)).toBe(true);
      await expectUser(driver, client, login.user ?? "carol");
    }
  });

  test("a missing, expired or foreign certificate is no login", async () => {
    for (const certificate of [{}, await pki.client("dave", expired()), await stranger.client("carol")]) {
      const client = await dial(driver, certificate);
      expect([await client.logIn({}), client.isRejected]).toEqual([false, true]);
    }
  });

  if (!driver.features.includes("tokens")) return;

  test("a JWT is a login, unless it is from another issuer", async () => {
    const [client, forger] = [await dial(driver, {}), await dial(driver, {})];
    expect(await client.logIn({ token: await pki.token("erin") })).toBe(true);
    await expectUser(driver, client, "erin");
    expect(await forger.logIn({ token: await stranger.token("erin") })).toBe(false);
  });
});

test.each(drivers.filter(({ features }) => !features.includes("tls")))(
  "$name, which has no TLS, still needs a login",
  async (driver) => {
    const logIn = async (login: object) => (await dial(driver, undefined)).logIn(login);
    expect([await logIn({ user: "alice", password }), await logIn({})]).toEqual([true, false]);
  },
);

test("STOMP takes the name in the TLS handshake for the server's, and no other alias", async () => {
  const stomp = drivers.find(({ protocol }) => protocol === "stomp")!;
  async function errorsOfSending(host: string) {
    const client = await dial(stomp, { servername: "mq.example.com", checkServerIdentity: () => undefined });
    client.send(`CONNECT\naccept-version:1.2\nhost:${host}\nlogin:alice\npasscode:${password}\n\n\0`);
    client.send("SEND\ndestination:/queue/secret\n\n\0");
    await realTime.until(() => client.errors.length > 0);
    return client.errors;
  }
  expect(await errorsOfSending("mq.example.com")).toEqual([expect.stringContaining("'secret' in vhost '/'")]);
  expect(await errorsOfSending("other.example.com")).toEqual([expect.stringContaining("stomp.server.names")]);
});

test("Pub/Sub takes a JWT or a client certificate over TLS, and none of Varve's own calls", async () => {
  const address = await cluster.listenerAddress("Google Pub/Sub");
  const publish = async (pem: TlsMaterial | undefined, token?: string, path = methodOf("Publish").path) => {
    const tls = pem && { material: () => pem };
    const connection = network.connect(address, { messageBytesMax: 1_000, isData: true, tls });
    onTestFinished(() => connection.close());
    const { promise, resolve } = Promise.withResolvers<StreamStatus>();
    const events = { message() {}, room() {}, ended() {}, closed: resolve };
    const call = connection.open(path, events, token && `Bearer ${token}`);
    call.write(methodOf("Publish").encode({ topic: topicOf("secret") }));
    call.end();
    const { status, message } = await promise;
    return `${status}: ${message}`;
  };
  expect(await publish({ ca }, await pki.token("erin"))).toMatch(/^PERMISSION_DENIED.*erin/);
  expect(await publish({ ca, ...(await pki.client("carol")) })).toMatch(/^PERMISSION_DENIED.*carol/);
  expect(await publish({ ca }, await stranger.token("erin"))).toMatch(/^UNAUTHENTICATED/);
  expect(await publish({ ca })).toMatch(/^UNAUTHENTICATED/);
  expect(await publish(undefined, await pki.token("erin"))).toMatch(/^UNAUTHENTICATED.*TLS/);
  expect(await publish({ ca }, await pki.token("erin"), produceMethod)).toMatch(/^UNIMPLEMENTED/);
});

test("Google's Pub/Sub client publishes and subscribes over TLS with a JWT", async () => {
  process.env.METADATA_SERVER_DETECTION = "none";
  const address = await cluster.listenerAddress("Google Pub/Sub");
  const headers = Metadata.fromHttp2Headers({ authorization: `Bearer ${await pki.token(admin.username)}` });
  const login = credentials.createFromMetadataGenerator((_, done) => done(null, headers));
  const client = new PubSub({
    projectId: "shop",
    apiEndpoint: `localhost:${address.split(":")[1]}`,
    sslCreds: credentials.createSsl(Buffer.from(ca)).compose(login),
  });
  onTestFinished(() => client.close());
  const [topic] = await client.createTopic("secured");
  const [subscription] = await topic.createSubscription("reader");
  await topic.publishMessage({ data: Buffer.from("hello") });
  const [message] = await once(subscription, "message");
  message.ack();
  await subscription.close();
  expect(String(message.data)).toBe("hello");
});

/** Resolves with "OK", "UNAUTHENTICATED" or an error code. */
type Request = (authorization: string | undefined, key?: string) => Promise<string>;

const records = (await loadPackageDefinition())["varve.v1.Records"];
const network = await loadHttp2Network();

/** Publishes with a key, and subscribes without one. */
const overGrpc: Request = (authorization, key) =>
  new Promise((resolve) => {
    const connection = network.connect(node.address, { messageBytesMax: 4_194_304, tls: { material: () => ({ ca }) } });
    onTestFinished(() => connection.close());
    const method = key === undefined ? records.Subscribe : records.Publish;
    const stream = connection.open(
      method.path,
      {
        message: () => resolve("OK"),
        room() {},
        ended() {},
        closed: ({ status, error }) => resolve(status === "UNAUTHENTICATED" ? status : (error ?? status)),
      },
      authorization,
    );
    stream.write(method.requestSerialize({ topic: "fleet", topics: ["fleet"], records: [{ key, value: "v" }] }));
    stream.end();
  });

const overWebSocket: Request = (authorization, key) =>
  new Promise((resolve) => {
    const host = /"url":"https:\/\/([^"/]+)/.exec(node.log)![1];
    const socket = new WebSocket(`wss://${host}/v1/socket`, { headers: authorization ? { authorization } : {} });
    onTestFinished(() => socket.close());
    const request =
      key === undefined
        ? { type: "subscribe", topics: ["fleet"], credit: 1 }
        : { type: "produce", topic: "fleet", records: [{ key, value: 1 }] };
    socket.onopen = () => socket.send(JSON.stringify({ id: 1, ...request }));
    socket.onmessage = ({ data }) => resolve(JSON.parse(data).problem?.code ?? "OK");
    // The API hides the status of a failed handshake.
    socket.onerror = () => resolve("UNAUTHENTICATED");
  });

describe.each([
  ["the gRPC record service", overGrpc],
  ["the WebSocket", overWebSocket],
])("%s", (_, request) => {
  const basic = (user: string, secret = password) => `Basic ${btoa(`${user}:${secret}`)}`;
  const denied = "TOPIC_AUTHORIZATION_FAILED";

  test("needs the right password or a token", async () => {
    const logins = [
      basic(admin.username),
      `Bearer ${await pki.token(admin.username)}`,
      basic("alice", "guess"),
      undefined,
    ];
    expect(await Promise.all(logins.map((login) => request(login, "fleet/a")))).toEqual([
      "OK",
      "OK",
      "UNAUTHENTICATED",
      "UNAUTHENTICATED",
    ]);
  });

  test("reads the whole topic neither with an allowed prefix nor past a denied one", async () => {
    expect(await Promise.all([admin.username, "alice", "partial"].map((user) => request(basic(user))))).toEqual([
      "OK",
      denied,
      denied,
    ]);
  });

  test("writes neither outside an allowed prefix nor into a denied one", async () => {
    expect([await request(basic("alice"), "fleet/other/a"), await request(basic("partial"), "fleet/alice/a")]).toEqual([
      denied,
      denied,
    ]);
  });
});
