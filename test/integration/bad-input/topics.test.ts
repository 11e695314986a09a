// Invalid admin requests get specific errors and leave no trace in the metadata or on disk.

import { readdir } from "node:fs/promises";
import { errorName } from "@varve/model";
import { expect, test } from "vitest";
import {
  callNaively,
  failureOf,
  type NaiveClient,
  type NaiveMessage,
  onNaiveClients,
} from "../../support/clients/naive-client.ts";
import { onRealServer, type RealServer } from "../../support/processes/real-server.ts";

/** Runs `body`, then checks that a valid topic can still be created. */
function withAdmin(body: (admin: NaiveClient, server: RealServer) => Promise<void>): Promise<void> {
  return onRealServer((server) =>
    onNaiveClients(server.address, async ({ admin }) => {
      await body(admin, server);
      expect(await create(admin, { name: "afterwards" })).toBe("created");
    }),
  );
}

async function create(admin: NaiveClient, topic: NaiveMessage): Promise<string> {
  const { topics } = await callNaively(admin, "CreateTopics", { topics: [topic] });
  return topics[0].error === null ? "created" : errorName(topics[0].error.code);
}

/** Lists the data directory, except for files that the broker creates on its own. */
async function topicFiles(dataDirectory: string): Promise<readonly string[]> {
  const all = await readdir(dataDirectory, { recursive: true });
  return all.filter((path) => !/^(?:journal|controller|meta\.properties\.tmp|[a-z-]+-checkpoint)\b/.test(path)).sort();
}

async function names(admin: NaiveClient): Promise<readonly string[]> {
  return (await callNaively(admin, "ListTopics", {})).topics.map(({ name }: NaiveMessage) => name);
}

test.for([
  { what: "nothing", name: "" },
  { what: "a dot", name: "." },
  { what: "two dots", name: ".." },
  { what: "a parent path", name: "../../etc/passwd" },
  { what: "a slash", name: "a/b" },
  { what: "a backslash", name: "..\\a" },
  { what: "an absolute path", name: "/tmp/x" },
  { what: "a NUL", name: "a\0b" },
  { what: "a line feed", name: "a\nb" },
  { what: "a space", name: "a b" },
  { what: "250 characters", name: "x".repeat(250) },
  { what: "300 characters", name: "x".repeat(300) },
  { what: "100,000 characters", name: "x".repeat(100_000) },
  { what: "letters of other alphabets", name: "заказы" },
  { what: "half of a surrogate pair", name: "\ud800" },
])("a topic named with $what is INVALID_TOPIC_EXCEPTION and is not created", ({ name }) =>
  withAdmin(async (admin, { dataDirectory }) => {
    const before = await topicFiles(dataDirectory);
    expect(await create(admin, { name })).toBe("INVALID_TOPIC_EXCEPTION");
    expect(await names(admin)).toEqual([]);
    expect(await topicFiles(dataDirectory)).toEqual(before);
    const described = await callNaively(admin, "DescribeTopics", { names: [name] });
    expect(errorName(described.topics[0].error.code)).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    const deleted = await callNaively(admin, "DeleteTopics", { names: [name] });
    expect(errorName(deleted.topics[0].error.code)).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    expect(await failureOf(callNaively(admin, "DescribeConfigs", { topicName: name }))).toBe(
      "UNKNOWN_TOPIC_OR_PARTITION",
    );
    expect(await failureOf(callNaively(admin, "AlterConfigs", { topicName: name, set: {} }))).toBe(
      "UNKNOWN_TOPIC_OR_PARTITION",
    );
    expect(await failureOf(callNaively(admin, "CreatePartitions", { name, partitionCount: 2 }))).toBe(
      "UNKNOWN_TOPIC_OR_PARTITION",
    );
  }),
);

test.for(["__proto__", "constructor", "toString", "hasOwnProperty", "CON", "NUL", "-", "x".repeat(249)])(
  "the odd name %s can be created, found, configured and deleted",
  (name) =>
    withAdmin(async (admin) => {
      expect(await failureOf(callNaively(admin, "DescribeConfigs", { topicName: name }))).toBe(
        "UNKNOWN_TOPIC_OR_PARTITION",
      );
      expect(await create(admin, { name })).toBe("created");
      expect(await create(admin, { name })).toBe("TOPIC_ALREADY_EXISTS");
      expect(await names(admin)).toEqual([name]);
      await callNaively(admin, "AlterConfigs", { topicName: name, set: { "retention.ms": "5" } });
      expect((await callNaively(admin, "DescribeTopics", { names: [name] })).topics[0].error).toBeNull();
      await callNaively(admin, "DeleteTopics", { names: [name] });
      expect(await names(admin)).toEqual([]);
    }),
);

test("names that differ in dot and underscore only collide", () =>
  withAdmin(async (admin) => {
    expect(await create(admin, { name: "a.b" })).toBe("created");
    expect(await create(admin, { name: "a_b" })).toBe("INVALID_TOPIC_EXCEPTION");
    expect(await names(admin)).toEqual(["a.b"]);
  }));

test("a partition or replica count of 0 means the default, and one out of range is rejected", () =>
  withAdmin(async (admin) => {
    const wrong: readonly (readonly [NaiveMessage, string])[] = [
      [{ partitionCount: -1 }, "INVALID_PARTITIONS"],
      // 2^31 overflows int32 and arrives as the minimum value.
      [{ partitionCount: 2_147_483_648 }, "INVALID_PARTITIONS"],
      [{ partitionCount: 10_001 }, "INVALID_PARTITIONS"],
      [{ partitionCount: 2_147_483_647 }, "INVALID_PARTITIONS"],
      [{ replicationFactor: -1 }, "INVALID_REPLICATION_FACTOR"],
      [{ replicationFactor: 2 }, "INVALID_REPLICATION_FACTOR"],
      [{ replicationFactor: 2_147_483_647 }, "INVALID_REPLICATION_FACTOR"],
    ];
    for (const [change, code] of wrong)
      expect(await create(admin, { name: "t", ...change }), JSON.stringify(change)).toBe(code);
    expect(await names(admin)).toEqual([]);
    expect(await create(admin, { name: "t", partitionCount: 0, replicationFactor: 0 })).toBe("created");
    const grow = (partitionCount: number) =>
      failureOf(callNaively(admin, "CreatePartitions", { name: "t", partitionCount }));
    for (const count of [0, -1, 1, 10_001, 2_147_483_648])
      expect(await grow(count), String(count)).toBe("INVALID_PARTITIONS");
    expect(await grow(2)).toBeUndefined();
    expect((await callNaively(admin, "DescribeTopics", { names: ["t"] })).topics[0].partitions).toHaveLength(2);
  }));

test("unknown keys, Object.prototype keys and out-of-range values are INVALID_CONFIG and change nothing", () =>
  withAdmin(async (admin) => {
    expect(await create(admin, { name: "t" })).toBe("created");
    const config = async () => (await callNaively(admin, "DescribeConfigs", { topicName: "t" })).entries;
    const before = await config();
    const wrong: readonly Readonly<Record<string, string>>[] = [
      { "no.such.key": "1" },
      Object.fromEntries([["__proto__", "1"]]),
      { constructor: "1" },
      { "": "" },
      { "max.message.bytes": "0" },
      { "max.message.bytes": "-1" },
      { "max.message.bytes": "12582913" },
      { "segment.bytes": "0" },
      { "segment.bytes": "1e9" },
      { "retention.ms": "-2" },
      { "retention.ms": "18446744073709551616" },
      { "min.insync.replicas": "0" },
      { durability: "sometimes" },
      { "cleanup.policy": "compacted" },
      { "segment.ms": "NaN" },
      { "retention.ms": "x".repeat(10_000) },
      { "retention.ms": "1", "no.such.key": "1" },
    ];
    for (const set of wrong) {
      const shown = JSON.stringify(set).slice(0, 100);
      expect(await failureOf(callNaively(admin, "AlterConfigs", { topicName: "t", set })), shown).toBe(
        "INVALID_CONFIG",
      );
      expect(await create(admin, { name: "other", config: set }), shown).toBe("INVALID_CONFIG");
    }
    expect(await failureOf(callNaively(admin, "AlterConfigs", { topicName: "t", unset: ["no.such.key"] }))).toBe(
      "INVALID_CONFIG",
    );
    expect(await config()).toEqual(before);
    expect(await names(admin)).toEqual(["t"]);
    expect(Object.hasOwn(Object.prototype, "no.such.key")).toBe(false);
  }));

test("errors about long inputs stay short enough for a response header", () =>
  withAdmin(async (admin) => {
    expect(await create(admin, { name: "t" })).toBe("created");
    const unset = Array.from({ length: 50 }, (_, number) => `${"x".repeat(10_000)}${number}`);
    const error = await callNaively(admin, "AlterConfigs", { topicName: "t", unset }).catch(
      (thrown: unknown) => thrown,
    );
    expect((error as { readonly metadata: { get(name: string): unknown } }).metadata.get("varve-error")).toEqual([
      "INVALID_CONFIG",
    ]);
    expect((error as { readonly details: string }).details.length).toBeLessThanOrEqual(4_096);
  }));

test("repeated or out-of-order requests fail without changing state", () =>
  withAdmin(async (admin) => {
    const drop = async (request: NaiveMessage) => {
      const { topics } = await callNaively(admin, "DeleteTopics", request);
      return topics.map(({ error }: NaiveMessage) => (error === null ? "deleted" : errorName(error.code)));
    };
    expect(await drop({ names: ["t"] })).toEqual(["UNKNOWN_TOPIC_OR_PARTITION"]);
    expect(await create(admin, { name: "t" })).toBe("created");
    expect(await create(admin, { name: "t", partitionCount: 5 })).toBe("TOPIC_ALREADY_EXISTS");
    const twice = await callNaively(admin, "CreateTopics", { topics: [{ name: "u" }, { name: "u" }] });
    expect(twice.topics.map(({ error }: NaiveMessage) => errorName(error.code))).toEqual([
      "INVALID_REQUEST",
      "INVALID_REQUEST",
    ]);
    const at = await Promise.all(Array.from({ length: 8 }, () => create(admin, { name: "v" })));
    expect(at.filter((outcome) => outcome === "created")).toHaveLength(1);
    expect(at.filter((outcome) => outcome === "TOPIC_ALREADY_EXISTS")).toHaveLength(7);
    expect(await drop({ names: ["t"], topicIds: [Buffer.alloc(16, 7)] })).toEqual(["deleted", "UNKNOWN_TOPIC_ID"]);
    expect(await drop({ names: ["t"] })).toEqual(["UNKNOWN_TOPIC_OR_PARTITION"]);
    expect(await names(admin)).toEqual(["v"]);
  }));

test("requests without a topic, with ids of a wrong length, or with more elements than allowed", () =>
  withAdmin(async (admin) => {
    expect((await callNaively(admin, "CreateTopics", {})).topics).toEqual([]);
    expect((await callNaively(admin, "DeleteTopics", {})).topics).toEqual([]);
    expect((await callNaively(admin, "DescribeTopics", {})).topics).toEqual([]);
    const many = (count: number) => Array.from({ length: count }, (_, number) => `t${number}`);
    for (const method of ["DeleteTopics", "DescribeTopics"]) {
      expect(await failureOf(callNaively(admin, method, { topicIds: [Buffer.alloc(15)] }))).toBe("INVALID_REQUEST");
      expect(await failureOf(callNaively(admin, method, { names: many(1_001) }))).toBe("INVALID_REQUEST");
    }
    const topics = many(1_001).map((name) => ({ name }));
    expect(await failureOf(callNaively(admin, "CreateTopics", { topics }))).toBe("INVALID_REQUEST");
    // Nine of them fit within the limit of one request.
    const wide = many(11).map((name) => ({ name, partitionCount: 1_000 }));
    const made = (await callNaively(admin, "CreateTopics", { topics: wide, validateOnly: true })).topics;
    expect(made.map(({ error }: NaiveMessage) => error?.code ?? 0).filter((code: number) => code !== 0)).toHaveLength(
      1,
    );
    expect(await names(admin)).toEqual([]);
  }));
