// Registered records end to end: Confluent's serializers write and read what Varve's SDK, filters and HTTP API do.

import { Buffer } from "node:buffer";
import {
  AvroDeserializer,
  AvroSerializer,
  JsonDeserializer,
  JsonSerializer,
  ProtobufDeserializer,
  ProtobufSerializer,
  SchemaRegistryClient,
  SerdeType,
} from "@confluentinc/schemaregistry";
import { type ConsumerRecord, registryCodec, topic } from "@varve/client";
import { diffTopics, runReplay } from "@varve/replay";
import { startCluster } from "@varve/testing";
import { afterAll, expect, test } from "vitest";
import { z } from "zod";

const superUser = { username: "root", password: "root-password" };
const cluster = await startCluster({ brokers: 1, http: true, enable: ["registry"], superUser });
const varve = await cluster.connect();
const { schemas, security } = varve.admin;
const registry = new SchemaRegistryClient({
  baseURLs: [`http://${cluster.protocolAddresses.registry[0]}`],
  basicAuthCredentials: { credentialsSource: "USER_INFO", userInfo: `${superUser.username}:${superUser.password}` },
});
afterAll(async () => {
  await registry.close();
  await cluster[Symbol.asyncDispose]();
});

const fields = [
  { name: "id", type: "string" },
  { name: "total", type: ["null", "double"] },
];
const avsc = { type: "record", name: "Order", fields };
const latest = { useLatestVersion: true };
const formats = {
  AVRO: {
    text: JSON.stringify(avsc),
    serializer: new AvroSerializer(registry, SerdeType.VALUE, latest),
    deserializer: new AvroDeserializer(registry, SerdeType.VALUE, {}),
  },
  JSON: {
    text: JSON.stringify({ type: "object", properties: { id: { type: "string", pattern: "^o-" } } }),
    serializer: new JsonSerializer(registry, SerdeType.VALUE, latest),
    deserializer: new JsonDeserializer(registry, SerdeType.VALUE, {}),
  },
};
const orders = [
  { id: "o-1", total: 40 },
  { id: "o-2", total: 150 },
];
const Order = z.object({ id: z.string(), total: z.number() });
const large = `filter=${encodeURIComponent("value.total > 100")}`;

function http(path: string, init: RequestInit = {}, { username, password } = superUser): Promise<Response> {
  const headers = { authorization: `Basic ${btoa(`${username}:${password}`)}` };
  return fetch(`${cluster.httpUrls[0]}/v1/${path}`, { ...init, headers });
}

async function readAll(name: string): Promise<ConsumerRecord[]> {
  return Array.fromAsync(varve.consume(name, { from: "earliest", until: "latest" }));
}

/** A topic with the two orders, from Confluent's serializer. */
async function fill(name: string, format: keyof typeof formats = "AVRO"): Promise<number> {
  const { text, serializer } = formats[format];
  await varve.admin.createTopic({ name, partitions: 1 });
  const { id } = await schemas.register(`${name}-value`, { format, text });
  for (const order of orders) await varve.send(name, { value: await serializer.serialize(name, order) });
  return id;
}

/** Yields the data of each event, after the stream has opened. */
async function* eventsOf({ body }: Response): AsyncGenerator<Record<string, unknown>> {
  let text = "";
  for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
    const lines = (text + chunk).split("\n");
    text = lines.pop()!;
    for (const line of lines) if (/^data: \{"/.test(line)) yield JSON.parse(line.slice("data: ".length));
  }
}

test.each(["AVRO", "JSON"] as const)(
  "%s: a replay filters Confluent's records, and copies their bytes",
  async (format) => {
    const name = `replayed-${format}`;
    await fill(name, format);
    const result = await runReplay(varve, { topic: name, where: "value.total > 100", to: { topic: `${name}.large` } });
    expect(result).toMatchObject({ written: 1, filtered: 1 });
    expect((await readAll(`${name}.large`))[0]!.value).toEqual((await readAll(name))[1]!.value);
  },
);

test.each(["AVRO", "JSON"] as const)(
  "%s: a typed topic and Confluent's serializers read each other",
  async (format) => {
    const name = `typed-${format}`;
    await fill(name, format);
    const typed = topic(name, Order, { codec: registryCodec(varve, { format, schema: formats[format].text }) });
    await varve.send(typed, { value: { id: "o-3", total: 9 } });
    const records = await readAll(name);
    const expected = [...orders, { id: "o-3", total: 9 }];
    expect(await Promise.all(records.map(async (record) => (await typed.decode(record)).value))).toEqual(expected);
    expect(await formats[format].deserializer.deserialize(name, Buffer.from(records[2]!.value!))).toEqual(expected[2]);
  },
);

test("Protobuf: a nested message passes between a typed topic and Confluent's serializers", async () => {
  const schema = `syntax = "proto3"; message Other {}
    message Shop { map<string, string> tags = 1; message Order { string id = 1; double total = 2; } }`;
  await varve.admin.createTopic({ name: "nested", partitions: 1 });
  const codec = registryCodec(() => varve, { format: "PROTOBUF", schema, message: "Shop.Order" });
  const typed = topic("nested", Order, { codec });
  const bytes = Buffer.from((await typed.encode(orders[1]!)) as Uint8Array);
  const deserializer = new ProtobufDeserializer(registry, SerdeType.VALUE, {});
  const message = await deserializer.deserialize("nested", bytes);
  expect(message).toMatchObject({ $typeName: "Shop.Order", ...orders[1] });

  const serializer = new ProtobufSerializer(registry, SerdeType.VALUE, latest);
  const file = await deserializer.toFileDesc(
    registry,
    await registry.getLatestSchemaMetadata("nested-value", "serialized"),
  );
  serializer.registry.add(file.messages[1].nestedMessages[0]);
  await varve.send("nested", { value: await serializer.serialize("nested", message) });
  expect((await typed.decode((await readAll("nested"))[0]!)).value).toEqual(orders[1]);
});

test("a typed topic reads old records in its own version, which only a write registers", async () => {
  await fill("evolved");
  const schema = { ...avsc, fields: [...fields, { name: "currency", type: "string", default: "EUR" }] };
  const Next = Order.extend({ currency: z.string() });
  const typed = topic("evolved", Next, { codec: registryCodec(varve, { schema, autoRegister: false }) });
  expect((await typed.decode((await readAll("evolved"))[0]!)).value).toEqual({ ...orders[0], currency: "EUR" });
  await expect(typed.encode({ ...orders[0]!, currency: "CHF" })).rejects.toThrow("not found");
  expect(await schemas.versions("evolved-value")).toHaveLength(1);
});

test("HTTP encodes, filters and decodes, and an export stores the same bytes again", async () => {
  const id = await fill("web");
  const key = await schemas.register("web-key", { text: '"long"' });
  const post = (query: string, body: string) => http(`topics/web/records?${query}`, { method: "POST", body });
  const body = '{"key":9007199254740993,"value":{"id":"o-3","total":200}}';
  expect((await post(`valueSchema=web-value&keySchema=id:${key.id}`, body)).status).toBe(200);
  expect(await (await post("valueSchema=web-value@1", `${body}{"value":{"id":1}}`)).json()).toMatchObject({
    status: 400,
    detail: expect.stringContaining(`record 2: the value does not fit schema ${id}: id: expected a string`),
  });

  const plain = await (await http(`topics/web/records?${large}`)).json();
  expect(plain.records.map((record) => [record.offset, record.decoded])).toEqual([
    [1, undefined],
    [2, undefined],
  ]);
  const byKey = encodeURIComponent("key == 9007199254740993");
  const exported = await (await http(`topics/web/records?filter=${byKey}&decode=true&format=jsonl`)).text();
  expect(JSON.parse(exported).decoded).toEqual({
    keySchemaId: key.id,
    key: "9007199254740993",
    valueSchemaId: id,
    value: '{"id":"o-3","total":200}',
  });
  expect(await (await http("topics/web/records?decode=true&format=csv")).text()).toContain('""total"":150');
  await post("", exported);
  const [original, copy] = (await readAll("web")).slice(2);
  expect([copy!.key, copy!.value]).toEqual([original!.key, original!.value]);
});

test("HTTP runs the patterns of a JSON Schema", async () => {
  await fill("patterns", "JSON");
  const post = (body: string) =>
    http("topics/patterns/records?input=json-value&valueSchema=patterns-value", { method: "POST", body });
  expect([(await post('{"id":"o-9"}')).status, (await post('{"id":"9"}')).status]).toEqual([200, 400]);
});

test("a stream decodes with a schema that is registered after its id was seen", async () => {
  await varve.admin.createTopic({ name: "late", partitions: 1 });
  const id = (await schemas.highestId()) + 1;
  const value = Uint8Array.of(0, 0, 0, 0, id, 2);
  await varve.send("late", { value });
  const events = eventsOf(await http("stream?topic=late&from=start&decode=true&values=json"));
  expect((await events.next()).value).not.toHaveProperty("decoded");
  await schemas.register("late-value", { text: '"int"' });
  await varve.send("late", [{ value }, { value: Uint8Array.of(...value, 0) }]);
  expect((await events.next()).value.decoded).toEqual({ valueSchemaId: id, value: 1 });
  expect((await events.next()).value.decoded).toEqual({ valueSchemaId: id, valueError: "1 bytes follow the value" });
  await events.return(undefined);
});

test("a reader without access to a schema sees no field names, and its filter fails", async () => {
  await fill("private");
  await runReplay(varve, { topic: "private", to: { topic: "public" } });
  const guest = { username: "guest", password: "guest-password" };
  await security.createUser(guest.username, guest.password);
  await security.createAcls([
    { principal: "User:guest", operation: "read", resourceType: "topic", resourceName: "public" },
  ]);
  const stream = `stream?topic=public&from=start&${large}`;
  const allowed = eventsOf(await http(stream));
  expect((await allowed.next()).value).toMatchObject({ offset: 1 });

  const { records } = await (await http("topics/public/records?decode=true", {}, guest)).json();
  expect(Object.keys(records[0].decoded)).toEqual(["valueSchemaId", "valueError"]);
  expect((await http(`topics/public/records?${large}`, {}, guest)).status).toBe(403);
  expect(await Array.fromAsync(eventsOf(await http(stream, {}, guest)))).toMatchObject([{ status: 403 }]);
  await using client = await cluster.connect({ auth: guest });
  const replay = runReplay(client, { topic: "public", where: "value.total > 100", to: { handler() {} } });
  await expect(replay).rejects.toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });

  // The first stream keeps the records cached, and they are older than the denial.
  await security.createAcls([
    { principal: "User:guest", operation: "describe", resourceType: "topic", resourceName: "private" },
  ]);
  const granted = eventsOf(await http(stream, {}, guest));
  expect((await granted.next()).value).toMatchObject({ offset: 1 });
  await Promise.all([allowed.return(undefined), granted.return(undefined)]);
});

test("a filter's warning names a schema id that is not registered", async () => {
  await varve.admin.createTopic({ name: "foreign", partitions: 1 });
  await varve.send("foreign", { value: Uint8Array.of(0, 0, 1, 0, 0, 2) });
  const side = { topic: "foreign", where: "value.total > 100" };
  expect((await diffTopics(varve, side, side)).notes.join()).toContain("schema 65536 is not registered");
});

test("a diff names the fields that changed", async () => {
  await fill("before");
  await varve.admin.createTopic({ name: "after", partitions: 1 });
  const typed = topic("after", Order, { codec: registryCodec(varve, { subject: "before-value" }) });
  await varve.send(typed, [{ value: orders[0]! }, { value: { ...orders[1]!, total: 151 } }]);
  const where = "value.total > 100";
  expect((await diffTopics(varve, { topic: "before", where }, { topic: "after", where })).differences).toMatchObject([
    { kind: "changed", fields: [{ path: "value.total", source: "150", target: "151" }] },
  ]);
});
