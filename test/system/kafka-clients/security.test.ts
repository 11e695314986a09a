// kcat, librdkafka, kafkajs and the Java client against one Varve process with TLS and ACLs.

import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import kafkajs from "kafkajs";
import { afterAll, beforeAll, describe, expect, onTestFailed, onTestFinished, test } from "vitest";
import { formatProperties, startJava, whyNoKafka } from "../../peers/kafka/jvm.ts";
import { Subprocess } from "../../peers/subprocess.ts";
import { expired, Pki } from "../../support/security/pki.ts";
import { admin, SecureCluster } from "../../support/security/secure-cluster.ts";
import { eventually } from "./cluster.ts";
import { memberConfig } from "./drivers/config.ts";
import { javaConfig, kafkajsConfig, type Login, librdkafkaConfig } from "./drivers/login-config.ts";
import { type RemoteDriver, remoteDriver } from "./drivers/remote.ts";
import { numbered } from "./records.ts";

const cluster = await SecureCluster.start();
afterAll(() => cluster[Symbol.asyncDispose]());
const { pki } = cluster;
const node = cluster.nodes[0]!;
const address = node.kafkaAddress;
const tls = { ca: pki.authority.cert };
const alice = { username: "alice", password: "alice-secret" };
let sdk: Varve;
let security: Varve["admin"]["security"];

beforeAll(async () => {
  // Without the name localhost, which then is a wrong host name that reaches the node.
  await pki.node(1, { hosts: ["127.0.0.1"] });
  await eventually(() => expect(node.log).toContain("reloaded the tls files"));
  sdk = await connect(cluster.bootstrap, { tls, auth: admin });
  security = sdk.admin.security;
  await security.createUser(alice.username, alice.password);
  const shop = { principal: "User:alice", resourceName: "shop.", patternType: "prefixed" } as const;
  await security.createAcls([
    { ...shop, resourceType: "topic", operation: "write" },
    { ...shop, resourceType: "topic", operation: "read" },
    { ...shop, resourceType: "group", operation: "read" },
  ]);
  return () => sdk.close();
});

// It has the same name as the trusted CA, or Java would not present its certificates.
using foreignPki = await Pki.create();
const foreign = await foreignPki.client("alice");
const foreignFiles = {
  certFile: pki.write("foreign.crt", foreign.cert),
  keyFile: pki.write("foreign.key", foreign.key),
};
const scram: Login = { address, mechanism: "SCRAM-SHA-256", ...alice };
const bearer: Login = { address, mechanism: "OAUTHBEARER", token: await pki.token("alice") };
const logins: readonly Login[] = [
  scram,
  { address, mechanism: "SCRAM-SHA-512", ...alice },
  { address, mechanism: "PLAIN", ...alice },
  { address, mechanism: "certificate", certificate: await pki.client("alice") },
  bearer,
];
const badLogins = {
  "a wrong password": { ...scram, password: "wrong" },
  "a bad token": { ...bearer, token: await foreignPki.token("alice") },
  "an expired certificate": { address, mechanism: "certificate", certificate: await pki.client("former", expired()) },
  "a foreign certificate": { address, mechanism: "certificate", certificate: { ...foreign, ...foreignFiles } },
  "a wrong host name": { ...scram, address: address.replace("127.0.0.1", "localhost") },
  plaintext: { address, mechanism: "plaintext" },
  "SASL without TLS": { ...scram },
} satisfies Record<string, Login>;

const records = numbered(0, 1);
const value = records[0]!.value!;

interface Client {
  readonly logins: readonly Login[];
  /** The error that the client reports. */
  readonly errors: { readonly [Name in keyof typeof badLogins]?: RegExp };
  /** Writes `value`, and returns the first value that a member of the group reads. */
  roundTrip(login: Login, topic: string, group: string): Promise<string>;
  /** Rejects with the client's error. */
  connect(login: Login): Promise<unknown>;
}

function testClient(client: Client): void {
  test.for(client.logins)("produces and consumes in a group with $mechanism", async (login) => {
    onTestFailed(() => console.error(node.log.slice(-4000)));
    const name = `shop.${crypto.randomUUID()}`;
    await sdk.admin.createTopic({ name, partitions: 1 });
    expect(await client.roundTrip(login, name, name)).toBe(value);
    expect(await sdk.admin.groups.offsets(name)).toMatchObject([{ offset: 1 }]);
  });

  test.for(Object.entries(client.errors))("fails on %s", async ([name, error]) => {
    await expect(client.connect(badLogins[name as keyof typeof badLogins])).rejects.toThrow(error);
  });
}

async function remoteRoundTrip(driver: RemoteDriver, name: string, producer: object, member: object): Promise<string> {
  await driver.call("open_producer", { name, config: producer });
  await driver.call("send", { name, topic: name, records });
  await driver.call("close_producer", { name });
  await driver.call("join", { name, topic: name, config: member });
  const read = await eventually(async () => {
    const { values } = await driver.call<{ values: string[] }>("state", { name });
    expect(values).toHaveLength(1);
    return values[0]!;
  });
  await driver.call("leave", { name });
  return read;
}

describe.skipIf(spawnSync("kcat", ["-V"]).status !== 0)("kcat", () => {
  function kcat(login: Login, args: readonly string[], input = ""): Promise<string> {
    const process = new Subprocess("kcat", [
      "-F",
      pki.write("kcat.properties", formatProperties(librdkafkaConfig(pki, login))),
      ...args,
    ]);
    onTestFinished(() => process.stop("SIGKILL"));
    process.child.stdin.write(input);
    return process.output();
  }

  testClient({
    logins: logins.filter((login) => login !== bearer),
    errors: {
      "a wrong password": /SASL authentication error: .*password/,
      "an expired certificate": /All broker connections are down/,
      "a foreign certificate": /All broker connections are down/,
      "a wrong host name": /certificate verify failed/,
      plaintext: /All broker connections are down/,
    },
    async roundTrip(login, topic, group) {
      await kcat(login, ["-P", "-t", topic], value);
      return kcat(login, ["-G", group, "-Xauto.offset.reset=earliest", "-c1", "-f%s", topic]);
    },
    connect: (login) => kcat(login, ["-P", "-t", "shop.none"], value),
  });
});

const python = process.env.VARVE_TEST_PYTHON ?? "python3";

describe.skipIf(spawnSync(python, ["-c", "import confluent_kafka"]).status !== 0)(
  "confluent-kafka, since kcat cannot send a JWT",
  () => {
    const driver = remoteDriver(
      "librdkafka",
      () => new Subprocess(python, [join(import.meta.dirname, "drivers/driver.py"), address]),
    );
    testClient({
      logins: [bearer],
      errors: { "a bad token": /the token is not valid/ },
      roundTrip(login, topic, group) {
        const config = librdkafkaConfig(pki, login);
        return remoteRoundTrip(driver, topic, config, { ...config, ...memberConfig("librdkafka", group, "eager") });
      },
      async connect(login) {
        throw new Error(await driver.call("first_error", { config: librdkafkaConfig(pki, login) }));
      },
    });
  },
);

describe("kafkajs", () => {
  const kafka = (login: Login, retries: number) =>
    new kafkajs.Kafka({
      ...kafkajsConfig(pki, login),
      retry: { retries },
      connectionTimeout: 30_000,
      logLevel: kafkajs.logLevel.NOTHING,
    });

  testClient({
    logins,
    errors: {
      "a wrong password": /authentication failed: .*password/,
      "a bad token": /the token is not valid/,
      "an expired certificate": /Closed connection|Connection error/,
      "a foreign certificate": /Closed connection|Connection error/,
      "a wrong host name": /does not match certificate/,
      plaintext: /Closed connection|Connection error/,
    },
    async roundTrip(login, topic, groupId) {
      const producer = kafka(login, 8).producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
      const consumer = kafka(login, 8).consumer({ groupId, maxWaitTimeInMs: 100 });
      try {
        await Promise.all([producer.connect(), consumer.connect()]);
        await producer.send({ topic, messages: [{ value }] });
        await consumer.subscribe({ topic, fromBeginning: true });
        const read = Promise.withResolvers<string>();
        await consumer.run({ eachMessage: async ({ message }) => read.resolve(String(message.value)) });
        return await read.promise;
      } finally {
        await Promise.all([producer.disconnect(), consumer.disconnect()]);
      }
    },
    connect(login) {
      const client = kafka(login, 0).admin();
      return client.connect().finally(() => client.disconnect());
    },
  });
});

describe.skipIf(whyNoKafka() !== undefined)("Java", () => {
  const driver = remoteDriver("java", () => startJava(join(import.meta.dirname, "drivers/Driver.java"), [address]));
  const send = (name: string, topic: string) => driver.call("send", { name, topic, records });

  async function openProducer(config: object): Promise<string> {
    const name = crypto.randomUUID();
    await driver.call("open_producer", { name, config });
    onTestFinished(() => driver.call("close_producer", { name }));
    return name;
  }

  /** Runs kafka-acls or kafka-configs, which call Java's Admin, as the super user. */
  function tool(commandLine: string): Promise<string> {
    const [command, ...args] = commandLine.split(" ");
    const file = pki.write("admin.properties", formatProperties(javaConfig(pki, { ...scram, ...admin })));
    const name = command === "acls" ? "org.apache.kafka.tools.AclCommand" : "org.apache.kafka.tools.ConfigCommand";
    return driver.call("tool", {
      name,
      argv: ["--bootstrap-server", address, "--command-config", file, ...args],
      input: "",
    });
  }

  testClient({
    logins,
    errors: {
      "a wrong password": /SaslAuthenticationException: .*password/,
      "a bad token": /SaslAuthenticationException: Authentication failed: the token is not valid/,
      "an expired certificate": /SslAuthenticationException/,
      "a foreign certificate": /SslAuthenticationException/,
      "a wrong host name": /SslAuthenticationException/,
      plaintext: /UnsupportedVersionException/,
      "SASL without TLS": /this listener requires TLS/,
    },
    roundTrip(login, topic, group) {
      const config = javaConfig(pki, login);
      return remoteRoundTrip(driver, topic, config, { ...config, ...memberConfig("java", group, "consumer") });
    },
    async connect(login) {
      // After a login, this topic would fail with another error.
      return send(
        await openProducer({
          ...javaConfig(pki, login),
          ...(login === badLogins["SASL without TLS"] && { "security.protocol": "SASL_PLAINTEXT" }),
        }),
        "payroll",
      );
    },
  });

  test("a denied write fails instead of being retried", async () => {
    await expect(send(await openProducer(javaConfig(pki, scram)), "payroll")).rejects.toThrow(
      "TopicAuthorizationException",
    );
  });

  test("Admin creates, describes and deletes a user, who can log in with the SDK", async () => {
    const user = "configs --entity-type users --entity-name bob";
    await tool(`${user} --alter --add-config SCRAM-SHA-256=[iterations=8192,password=bob-secret]`);
    expect(await tool(`${user} --describe`)).toContain("SCRAM-SHA-256=iterations=8192");
    await using bob = await connect(cluster.bootstrap, { tls, auth: { username: "bob", password: "bob-secret" } });
    expect(await bob.admin.security.whoAmI()).toMatchObject({ user: "bob" });
    await tool(`${user} --alter --delete-config SCRAM-SHA-256`);
    expect((await security.listUsers()).map(({ name }) => name)).toEqual(["admin", "alice"]);
  });

  test("Admin creates, describes and deletes ACLs", async () => {
    const pattern = "--topic audit. --resource-pattern-type prefixed";
    await tool(`acls --add --allow-principal User:carol --producer ${pattern}`);
    const stored = await security.listAcls({ principal: "User:carol" });
    expect(stored.map(({ operation }) => operation).sort()).toEqual(["create", "describe", "write"]);
    const listed = await tool("acls --list --topic audit.logins --resource-pattern-type match");
    expect(listed).toContain("principal=User:carol, host=*, operation=WRITE, permissionType=ALLOW");
    await tool(`acls --remove --force ${pattern}`);
    expect([await security.listAcls({ principal: "User:carol" }), (await security.listAcls()).length]).toEqual([[], 3]);
  });

  test.for([
    ["--entity-name carol", "carol"],
    ["--entity-default", "*"],
  ])("Admin sets, describes and removes the quota of %s", async ([entity, user]) => {
    const quota = `configs --entity-type users ${entity}`;
    await tool(`${quota} --alter --add-config producer_byte_rate=1048576`);
    expect(await security.listQuotas()).toEqual([{ user, values: { producer_byte_rate: 1_048_576 } }]);
    expect(await tool(`${quota} --describe`)).toContain("producer_byte_rate=1048576");
    await tool(`${quota} --alter --delete-config producer_byte_rate`);
    expect(await security.listQuotas()).toEqual([]);
  });

  test("a producer re-authenticates when its JWT expires", async () => {
    const topic = "shop.renewed";
    await sdk.admin.createTopic({ name: topic, partitions: 1 });
    // The broker allows 30 s of clock skew, so this token lasts 6 s.
    const shortToken = () => pki.token("alice", { exp: Math.ceil(Date.now() / 1000) - 24 });
    const name = await openProducer(javaConfig(pki, { ...bearer, token: await shortToken() }, "renewed.jwt"));
    await eventually(async () => {
      pki.write("renewed.jwt", await shortToken());
      await send(name, topic);
      expect(await driver.call<number>("reauthentications", { name })).toBeGreaterThanOrEqual(2);
    });
  });
});
