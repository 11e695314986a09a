// Pulsar on a real node with TLS: logins by token and by certificate, and Kafka clients on the same topic.

import { once } from "node:events";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { splitAddress } from "@varve/runtime";
import { nodeClock } from "@varve/runtime/node";
import kafkajs from "kafkajs";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { admin, freeAddresses, SecureCluster } from "../../../../../test/support/security/secure-cluster.ts";
import { type Fields, PulsarConnection, type PulsarHost, types } from "../connection.ts";
import { expectFrame, PulsarClient } from "../driver.ts";

const [address = ""] = await freeAddresses(1);
const cluster = await SecureCluster.start({ settings: { "pulsar.listener": address } });
afterAll(() => cluster[Symbol.asyncDispose]());
const { pki } = cluster;
const ca = pki.authority.cert;

function hostWith(tls: ConnectionOptions = {}): PulsarHost {
  const connect: PulsarHost["tcp"]["connect"] = async (to, events) => {
    const socket = connectTls({ ...splitAddress(to), ca, ...tls });
    onTestFinished(() => void socket.destroy());
    await once(socket, "secureConnect");
    socket
      .on("data", events.data)
      .on("close", events.closed)
      .on("error", () => {});
    return { write: (chunks) => void socket.write(Buffer.concat(chunks)), destroy: () => void socket.destroy() };
  };
  return { clock: nodeClock, tcp: { connect } };
}

const root = new PulsarClient(hostWith(), address, { id: admin.username, secret: admin.password });

test("Kafka clients read Pulsar's messages, and the other way round", async () => {
  const topic = "both";
  const { connection } = await root.producer(topic);
  const metadata = { 1: "p", 2: 0, 3: Date.now(), 4: { 1: "color", 2: "red" }, 6: "a" };
  connection.send(types.send, { 1: 1, 2: 0 }, metadata, "from Pulsar");
  await expectFrame(connection, types.receipt);

  const sasl = { mechanism: "plain", ...admin } as const;
  const kafka = new kafkajs.Kafka({ brokers: cluster.kafkaBootstrap, ssl: { ca }, sasl, logLevel: 0 });
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: "g", maxWaitTimeInMs: 100 })];
  onTestFinished(async () => void (await Promise.all([producer.disconnect(), consumer.disconnect()])));
  await Promise.all([producer.connect(), consumer.connect()]);
  const messages = [{ key: "b", value: "from Kafka", headers: { color: "blue" } }];
  await producer.send({ topic, messages, compression: kafkajs.CompressionTypes.GZIP });
  const first = Promise.withResolvers<kafkajs.KafkaMessage>();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => first.resolve(message) });
  const { key, value, headers } = await first.promise;
  expect([key, value, headers?.color].map(String)).toEqual(["a", "from Pulsar", "red"]);

  const subscriber = await root.consumer(topic, 2);
  await subscriber.next([types.message]);
  const frame = (await subscriber.next([types.message]))!;
  const received = [frame.metadata!.text(6), String(frame.payload), frame.metadata!.nested(4)[0]!.text(2)];
  expect(received).toEqual(["b", "from Kafka", "blue"]);
});

/** Logs in, and tries to write. A denial names the user. */
async function errorOf(login: Fields, tls?: ConnectionOptions): Promise<string> {
  const connection = await PulsarConnection.open(hostWith(tls), address);
  try {
    connection.send(types.connect, { 1: "raw", 4: 21, ...login });
    await expectFrame(connection, types.connected);
    connection.send(types.producer, { 1: "secret", 2: 1, 3: 1 });
    await expectFrame(connection, types.producerSuccess);
    return "none";
  } catch (error) {
    return `${(error as { kind: string }).kind}: ${(error as Error).message}`;
  }
}

test("a JWT or a client certificate logs its user in", async () => {
  expect(await errorOf({ 5: "token", 3: await pki.token("erin") })).toMatch(/^denied.*erin/);
  expect(await errorOf({ 5: "tls" }, await pki.client("carol"))).toMatch(/^denied.*carol/);
  expect(await errorOf({ 5: "token", 3: await pki.token("erin", { aud: "another" }) })).toMatch(/^login/);
  expect(await errorOf({ 5: "tls" })).toMatch(/^login/);
  expect(await errorOf({ 5: "token", 3: await pki.token("erin"), 7: "admin" })).toMatch(/^login.*proxy/);
});

test("a lookup over TLS returns a TLS address", async () => {
  const connection = await root.connect();
  connection.send(types.lookup, { 1: "any", 2: 1 });
  expect((await expectFrame(connection, types.lookupResponse)).text(2)).toBe(`pulsar+ssl://${address}`);
});
