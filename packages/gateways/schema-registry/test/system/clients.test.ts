// Confluent's and KafkaJS's registry clients against real nodes, with TLS, logins and a kill.

import { Buffer } from "node:buffer";
import { Agent } from "node:https";
import { setTimeout as sleep } from "node:timers/promises";
import { create, createFileRegistry } from "@bufbuild/protobuf";
import { FileDescriptorProtoSchema, file_google_protobuf_timestamp } from "@bufbuild/protobuf/wkt";
import confluent from "@confluentinc/schemaregistry";
import kafkajs from "@kafkajs/confluent-schema-registry";
import { nodeTcp } from "@varve/runtime/node";
import { Serde } from "@varve/schemas";
import { afterAll, describe, expect, test } from "vitest";
import { startProtocolCluster } from "../../../../../test/support/processes/protocol-cluster.ts";
import { admin, freeAddresses, SecureCluster } from "../../../../../test/support/security/secure-cluster.ts";
import { avro, optional, raceRegistrations, registryClient } from "../driver.ts";

const cluster = await startProtocolCluster({ enable: ["registry"], settings: { "catalog.topic.num.partitions": "1" } });
afterAll(cluster.stop);
const urls = cluster.protocolAddresses.registry.map((address) => `http://${address}`);
const jsonSchema = { type: "object", properties: { id: { type: "integer" } }, additionalProperties: false };

describe("@confluentinc/schemaregistry, writing through one node and reading through another", () => {
  const clientOf = (url: string) =>
    new confluent.SchemaRegistryClient({ baseURLs: [url], createAxiosDefaults: { proxy: false } });
  const [writer, reader] = [clientOf(urls[0]!), clientOf(urls[1]!)];
  const { VALUE } = confluent.SerdeType;

  test("Avro, with a reference", async () => {
    await writer.register("line", { schema: '{"type":"record","name":"Line","fields":[{"name":"n","type":"int"}]}' });
    const references = [{ name: "Line", subject: "line", version: 1 }];
    await writer.register("avro-value", { ...avro({ name: "line", type: "Line" }), references });
    const serializer = new confluent.AvroSerializer(writer, VALUE, { useLatestVersion: true });
    const bytes = await serializer.serialize("avro", { line: { n: 7 } });
    expect(await new confluent.AvroDeserializer(reader, VALUE, {}).deserialize("avro", bytes)).toEqual({
      line: { n: 7 },
    });
  });

  test("JSON Schema, registered by the serializer", async () => {
    const serializer = new confluent.JsonSerializer(writer, VALUE, { autoRegisterSchemas: true, validate: true });
    const bytes = await serializer.serialize("json", { id: 7, tags: ["a"] });
    const deserializer = new confluent.JsonDeserializer(reader, VALUE, { validate: true });
    expect(await deserializer.deserialize("json", bytes)).toEqual({ id: 7, tags: ["a"] });
  });

  test("Protobuf descriptors, with an import and a well-known type", async () => {
    const field = (name: string, number: number, typeName: string) => ({ name, number, label: 1, type: 11, typeName });
    const line = create(FileDescriptorProtoSchema, {
      name: "line.proto",
      syntax: "proto3",
      messageType: [{ name: "Line", field: [{ name: "n", number: 1, label: 1, type: 5 }] }],
    });
    const order = create(FileDescriptorProtoSchema, {
      name: "order.proto",
      syntax: "proto3",
      dependency: ["line.proto", "google/protobuf/timestamp.proto"],
      messageType: [
        { name: "First" },
        { name: "Order", field: [field("line", 1, ".Line"), field("at", 2, ".google.protobuf.Timestamp")] },
      ],
    });
    const files = createFileRegistry(order, (path) => (path === line.name ? line : file_google_protobuf_timestamp));
    const type = files.getMessage("Order")!;
    const value = { line: { n: 7 }, at: { seconds: 9n } };
    const serializer = new confluent.ProtobufSerializer(writer, VALUE, { autoRegisterSchemas: true });
    serializer.registry.add(type);
    const bytes = await serializer.serialize("proto", create(type, value));
    expect(await new confluent.ProtobufDeserializer(reader, VALUE, {}).deserialize("proto", bytes)).toMatchObject(
      value,
    );
    expect((await reader.getLatestSchemaMetadata("proto-value")).schema).toContain(".Line line = 1;");
  });

  test("a nested Protobuf message after a map is never taken for another", async () => {
    const text = (name: string, number = 1) => ({ name, number, label: 1, type: 9 });
    const nestedType = [
      { name: "TagsEntry", options: { mapEntry: true }, field: [text("key"), text("value", 2)] },
      { name: "Paid", field: [text("payer")] },
      { name: "Refunded", field: [text("payee")] },
    ];
    const tags = { name: "tags", number: 1, label: 3, type: 11, typeName: ".Sale.TagsEntry" };
    const messageType = [{ name: "Sale", field: [tags], nestedType }];
    const file = create(FileDescriptorProtoSchema, { name: "sale.proto", syntax: "proto3", messageType });
    const type = createFileRegistry(file, () => undefined).getMessage("Sale.Refunded")!;
    const serializer = new confluent.ProtobufSerializer(writer, VALUE, { autoRegisterSchemas: true });
    serializer.registry.add(type);
    const refund = await serializer.serialize("nested", create(type, { payee: "bob" }));
    const { schemas } = cluster.varve.admin;
    const serde = async () => new Serde(await schemas.get({ subject: "nested-value" }));
    expect((await serde()).decode(refund).error).toContain("ambiguous");
    await schemas.setProtobufMapEntries("nested-value", "SKIPPED");
    expect((await serde()).decode(refund)).toMatchObject({ value: { payee: "bob" } });
    const paid = (await serde()).encoder({ message: "Sale.Paid", testPattern: () => true }).encode({ payer: "al" });
    const deserializer = new confluent.ProtobufDeserializer(reader, VALUE, {});
    expect(await deserializer.deserialize("nested", Buffer.from(paid))).toMatchObject({ $typeName: "Sale.Paid" });
  });

  test("levels, checks and deletes", async () => {
    await writer.register("admin", avro(optional("a")));
    await writer.updateCompatibility("admin", confluent.Compatibility.FULL);
    expect(await reader.getCompatibility("admin")).toBe("FULL");
    const changed = avro(optional("a", "string"));
    expect(await reader.testSubjectCompatibility("admin", changed)).toBe(false);
    await expect(writer.register("admin", changed)).rejects.toMatchObject({ status: 409, errorCode: 409 });
    expect(await writer.deleteSubject("admin")).toEqual([1]);
    expect(await reader.getAllSubjects()).not.toContain("admin");
  });
});

describe("@kafkajs/confluent-schema-registry", () => {
  const { AVRO, JSON: JSON_SCHEMA, PROTOBUF } = kafkajs.SchemaType;
  test.for([
    [AVRO, JSON.stringify({ namespace: "shop", ...JSON.parse(avro(optional("id")).schema) })],
    [JSON_SCHEMA, JSON.stringify(jsonSchema)],
    [PROTOBUF, 'syntax = "proto3"; package shop; message Order { int32 id = 1; }'],
  ] as const)("%s", async ([type, schema]) => {
    const [writer, reader] = [urls[1]!, urls[2]!].map((host) => new kafkajs.SchemaRegistry({ host }));
    const subject = `kafkajs-${type}`;
    const { id } = await writer!.register({ type, schema } as never, { subject });
    expect(await reader!.decode(await writer!.encode(id, { id: 7 }))).toEqual({ id: 7 });
    expect(await reader!.getRegistryIdBySchema(subject, { type, schema } as never)).toBe(id);
    expect(await reader!.getLatestSchemaId(subject)).toBe(id);
  });
});

test("concurrent registrations give no id or version twice through a kill", { timeout: 120_000 }, async () => {
  const nodes = cluster.protocolAddresses.registry.map((address) => registryClient(nodeTcp, address));
  const leader = (await cluster.varve.admin.describeTopic("__varve_catalog")).partitions[0]!.leader!;
  await raceRegistrations(
    nodes,
    8,
    () => sleep(50),
    async () => {
      await cluster.kill(leader);
      await cluster.restart(leader);
    },
  );
});

test("over TLS, a password, a token and a client certificate log in", { timeout: 60_000 }, async () => {
  const [address] = await freeAddresses(1);
  await using secure = await SecureCluster.start({ settings: { "registry.listener": address! } });
  const { pki } = secure;
  const clientWith = (login: Partial<confluent.ClientConfig>, tls = {}) =>
    new confluent.SchemaRegistryClient({
      baseURLs: [`https://${address}`],
      createAxiosDefaults: { proxy: false, httpsAgent: new Agent({ ca: pki.authority.cert, ...tls }) },
      ...login,
    });
  const bearer = (token: string) =>
    clientWith({ bearerAuthCredentials: { credentialsSource: "STATIC_TOKEN", token, logicalCluster: "any" } });
  const userInfo = `${admin.username}:${admin.password}`;
  const id = await clientWith({ basicAuthCredentials: { credentialsSource: "USER_INFO", userInfo } }).register(
    "s",
    avro(),
  );
  expect(await bearer(await pki.token(admin.username)).getId("s", avro())).toBe(id);
  const { cert, key } = await pki.client(admin.username);
  expect(await clientWith({}, { cert, key }).getAllSubjects()).toEqual(["s"]);
  await expect(bearer(await pki.token("guest")).getId("s", avro())).rejects.toMatchObject({ status: 403 });
  await expect(bearer(await pki.token(admin.username, { exp: 1 })).getAllSubjects()).rejects.toMatchObject({
    status: 401,
  });
  await expect(clientWith({}).getAllSubjects()).rejects.toMatchObject({ status: 401 });
});
