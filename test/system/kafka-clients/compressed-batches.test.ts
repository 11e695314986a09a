// What kafkajs compresses very well reaches every reader, and kafkajs waits at a compacted end of the log.

import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import { nodeCompression } from "@varve/runtime/node";
import kafkajs from "kafkajs";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { jsonLines, runCommand } from "../../support/processes/command.ts";
import { varve as program } from "../../support/processes/server-process.ts";
import { freeAddresses, VersionedNode } from "../../support/processes/versioned-node.ts";

const { CompressionCodecs, CompressionTypes } = kafkajs;
const types = {
  gzip: CompressionTypes.GZIP,
  snappy: CompressionTypes.Snappy,
  lz4: CompressionTypes.LZ4,
  zstd: CompressionTypes.ZSTD,
};
for (const codec of ["snappy", "lz4", "zstd"] as const) {
  CompressionCodecs[types[codec]] = () => ({
    compress: async ({ buffer }: { buffer: Buffer }) => Buffer.from(nodeCompression.compress(codec, buffer)),
    decompress: async (bytes: Buffer) => Buffer.from(nodeCompression.decompress(codec, bytes, 1e8)),
  });
}

const patiently = { timeout: 60_000 };
const compacted = {
  "cleanup.policy": "compact",
  "segment.ms": 200,
  "delete.retention.ms": 100,
  "max.compaction.lag.ms": 500,
};
const html = Array.from({ length: 1_000 }, (_, line) => `<p>Line ${line} of it</p>`).join("");
const mails = Array.from({ length: 100 }, (_, index) => `user${index}@example.com ${html}`);
const zeros = "\0".repeat(2_000_000);

const directory = mkdtempSync(join(tmpdir(), "varve-compressed-"));
let node: VersionedNode;
let varve: Varve;
let kafka: kafkajs.Kafka;
let producer: kafkajs.Producer;
let [address, httpAddress] = ["", ""];

beforeAll(async () => {
  const addresses = (await freeAddresses(3)) as [string, string, string];
  [address, httpAddress] = addresses;
  node = new VersionedNode({ "data-dir": join(directory, "data"), listener: address });
  await node.start(program, {
    "gateway-listener": httpAddress,
    "kafka-listener": addresses[2],
    "log-cleaner-backoff-ms": "200",
  });
  varve = await connect(address);
  kafka = new kafkajs.Kafka({ brokers: [addresses[2]], logLevel: kafkajs.logLevel.NOTHING });
  producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
});

afterAll(async () => {
  await producer.disconnect();
  await varve.close();
  await node.stop("SIGKILL");
  rmSync(directory, { recursive: true, force: true });
});

async function run(...args: string[]): Promise<string> {
  const { code, out, err } = await runCommand(args, {
    environment: { VARVE_BOOTSTRAP: address, XDG_STATE_HOME: directory },
  });
  expect(code, err).toBe(0);
  return out;
}

const read = (topic: string) =>
  Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" }), (record) => record.text());

async function readOverHttp(topic: string): Promise<string[]> {
  const values: string[] = [];
  for (let query = ""; ;) {
    const page = await (await fetch(`http://${httpAddress}/v1/topics/${topic}/records${query}`)).json();
    values.push(...page.records.map(({ value }: { value: string }) => value));
    if (!page.more) return values;
    query = `?cursor=${page.cursor}`;
  }
}

test.each(["zstd", "gzip", "snappy", "lz4"] as const)(
  "similar mails and a value of zeros in %s reach every reader",
  async (codec) => {
    const topic = `jobs-${codec}`;
    const { topicId } = await varve.admin.createTopic({ name: topic, partitions: 1 });
    const timestamp = Date.now();
    const send = (values: readonly string[], firstMs: number) =>
      producer.send({
        topic,
        compression: types[codec],
        messages: values.map((value, at) => ({ value, timestamp: `${firstMs + at}` })),
      });
    await send(mails, timestamp);
    await send([zeros], timestamp + 100);
    const expected = [...mails, zeros];
    const expectAll = (reader: string, values: readonly string[]) =>
      expect({ reader, same: values.map((value, at) => value === expected[at]) }).toEqual({
        reader,
        same: expected.map(() => true),
      });

    expectAll("SDK", await read(topic));
    expectAll("HTTP", await readOverHttp(topic));
    expectAll("CLI", (await run("consume", topic, "--from", "start", "--format", "text")).split("\n").slice(0, -1));
    const jobs: string[] = [];
    const working = varve.work(topic, { group: topic }, (job) => {
      jobs[job.offset] = job.text();
    });
    await expect.poll(() => Object.keys(jobs).length, patiently).toBe(expected.length);
    working.close();
    await working;
    expectAll("queue", jobs);
    await varve.admin.createTopic({ name: `${topic}.copy`, partitions: 1 });
    await run("replay", "run", topic, "--to-topic", `${topic}.copy`, "--yes");
    expectAll("replay", await read(`${topic}.copy`));
    expect(await varve.admin.listOffsets(topic, { timestamp: timestamp + 70 })).toMatchObject([{ offset: 70 }]);

    const paths = readdirSync(directory, { recursive: true, encoding: "utf8" });
    const log = join(directory, paths.find((path) => path.endsWith(`${topicId}-0`))!);
    await run("log", "verify", log);
    const batches = jsonLines(await run("log", "dump", log, "--records", "--format", "json")) as {
      records: { value: string }[];
    }[];
    expectAll(
      "dump",
      batches.flatMap(({ records }) => records.map(({ value }) => value)),
    );
  },
);

test.each(["zstd", "gzip"] as const)("a compacted topic accepts and compacts them in %s", async (codec) => {
  const topic = `compacted-${codec}`;
  await varve.admin.createTopic({ name: topic, partitions: 1, config: compacted });
  await producer.send({
    topic,
    compression: types[codec],
    messages: mails.map((value, at) => ({ key: `${at % 80}`, value })),
  });
  await producer.send({ topic, compression: types[codec], messages: [{ key: "20", value: zeros }] });
  await expect.poll(async () => (await read(topic)).length, patiently).toBe(80);
  expect((await read(topic)).join() === [...mails.slice(21), zeros].join()).toBe(true);
});

test("a batch that decompresses to more than 64 MiB is rejected", async () => {
  await varve.admin.createTopic({ name: "huge", partitions: 1 });
  const sent = producer.send({
    topic: "huge",
    compression: types.zstd,
    messages: [{ value: Buffer.alloc(67_108_864) }],
  });
  await expect(sent).rejects.toMatchObject({ type: "MESSAGE_TOO_LARGE" });
  expect(await read("huge")).toEqual([]);
});

const [keep, set, remove] = [
  { key: "keep", value: "1" },
  { key: "a", value: "1" },
  { key: "a", value: null },
];

test.each([
  ["separate", [[keep], [set], [remove]]],
  ["shared", [[keep, set, remove]]],
])("kafkajs waits where the log ends in removed records of %s batches", async (topic, batches) => {
  await varve.admin.createTopic({ name: topic, partitions: 1, config: compacted });
  for (const messages of batches) await producer.send({ topic, messages });
  await expect.poll(async () => (await read(topic)).length, patiently).toBe(1);
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 400 });
  onTestFinished(() => consumer.disconnect());
  const keys: string[] = [];
  const waits: number[] = [];
  consumer.on(consumer.events.FETCH, ({ payload }) => void (keys.length > 0 && waits.push(payload.duration)));
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void keys.push(String(message.key)) });
  await expect.poll(() => waits.length, patiently).toBeGreaterThanOrEqual(3);
  expect(Math.min(...waits)).toBeGreaterThanOrEqual(390);
  await producer.send({ topic, messages: [{ key: "next", value: "1" }] });
  await expect.poll(() => keys, patiently).toEqual(["keep", "next"]);
});
