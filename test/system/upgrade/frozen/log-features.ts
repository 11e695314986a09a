// Frozen records, transactions, offsets, users and settings.

import { deepStrictEqual, ok, rejects } from "node:assert/strict";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { toOffset, type Varve } from "@varve/client";
import { becomes, eventually, type Feature, type Site, valuesOf } from "./feature.ts";

const textOf = (bytes: Uint8Array | string | null | undefined) =>
  bytes == null ? null : Buffer.from(bytes).toString("latin1");

/** Every field of every committed record of a topic, by partition and offset. */
export async function recordsOf(varve: Varve, topic: string) {
  const records = await Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" }));
  return records
    .toSorted((one, other) => one.partition - other.partition || one.offset - other.offset)
    .map(({ partition, offset, timestamp, key, value, headers }) => ({
      at: `${partition}@${offset}`,
      timestamp,
      key: textOf(key),
      value: textOf(value),
      headers: headers.map((header) => [header.key, textOf(header.value)]),
    }));
}

export function createTopic(varve: Varve, name: string, config = {}, partitions = 1): Promise<unknown> {
  return varve.admin.createTopic({ name, partitions, replicationFactor: 3, config });
}

const records: Feature = {
  name: "records",
  since: 1,
  isInBackup: true,
  async fill({ varve }) {
    await createTopic(varve, "gone");
    await varve.send("gone", { value: "deleted with its topic" });
    await varve.admin.deleteTopic("gone");
    await createTopic(varve, "orders", { "segment.bytes": 4096, "retention.ms": -1 }, 2);
    for (const compression of ["none", "gzip", "snappy", "lz4", "zstd"] as const) {
      const producer = varve.producer({ compression });
      for (let at = 0; at < 12; at += 1) {
        const value = `${compression} ${at}`.padEnd(200, ".");
        await producer.send("orders", { key: `k${at}`, value, headers: { compression }, partition: at % 2 });
      }
      await producer.close();
    }
    await varve.admin.deleteRecords("orders", [{ partition: 0, before: toOffset(5) }]);
    await varve.admin.createPartitions("orders", 3);
    await varve.send("orders", { value: new Uint8Array([0, 255, 128]), partition: 2 });
  },
  read: ({ varve }) => recordsOf(varve, "orders"),
};

const topics: Feature = {
  name: "topics",
  since: 1,
  async read({ varve: { admin } }) {
    const { topicId, partitions } = await admin.describeTopic("orders");
    const config = await admin.describeConfigs("orders");
    return {
      topicId,
      replicas: partitions.map(({ replicas }) => replicas),
      config: config.filter(({ key }) => key === "segment.bytes" || key === "retention.ms").map(({ value }) => value),
      isGoneListed: JSON.stringify(await admin.listTopics()).includes('"gone"'),
    };
  },
  async use({ varve }) {
    await createTopic(varve, "gone");
    deepStrictEqual((await varve.send("gone", { value: "again" })).offset, 0);
  },
};

/** A topic of its own, since other features copy `orders`. */
const appends: Feature = {
  name: "appends",
  since: 1,
  fill: ({ varve }) => createTopic(varve, "tail"),
  fillLast: ({ varve }) => varve.send("tail", { value: "just before the kill" }),
  read: ({ varve }) => recordsOf(varve, "tail"),
  use: async ({ varve }) => deepStrictEqual((await varve.send("tail", { value: "after the upgrade" })).offset, 1),
};

const compaction: Feature = {
  name: "compaction",
  since: 4,
  isInBackup: true,
  async fill({ varve }) {
    await createTopic(varve, "table", { "cleanup.policy": "compact", "segment.bytes": 4096 });
    for (let at = 0; at < 24; at += 1) {
      const key = at === 0 ? "once" : `k${at % 3}`;
      await varve.send("table", { key, value: at === 22 ? null : String(at).padEnd(700) });
    }
    await eventually(async () => ok((await valuesOf(varve, "table")).length < 15));
  },
  // The cleaner may go on, so only each key's latest record is certain.
  read: async ({ varve }) => Object.fromEntries((await recordsOf(varve, "table")).map((row) => [row.key, row])),
};

const transactions: Feature = {
  name: "transactions",
  since: 4,
  async fill({ varve }) {
    await createTopic(varve, "ledger");
    const aborted = varve.transaction(async (tx) => {
      await tx.send("ledger", { value: "aborted" });
      throw new Error("cancelled");
    });
    await rejects(aborted, /cancelled/);
    await varve.transaction((tx) => tx.send("ledger", { value: "committed" }), { id: "teller" });
  },
  async fillLast({ varve }) {
    await new Promise((resolve, reject) => {
      const neverEnds = () => new Promise(() => {});
      const options = { id: "teller", timeoutMs: 900_000 };
      varve
        .transaction((tx) => tx.send("ledger", { value: "open" }).then(resolve).then(neverEnds), options)
        .catch(reject);
    });
    await varve.send("ledger", { value: "behind the open one" });
  },
  read: ({ varve }) => recordsOf(varve, "ledger"),
  async use({ varve }) {
    // The same id aborts the transaction that the release left open.
    await varve.transaction((tx) => tx.send("ledger", { value: "next" }), { id: "teller" });
    await becomes(() => valuesOf(varve, "ledger"), ["committed", "behind the open one", "next"]);
  },
};

const groups: Feature = {
  name: "groups",
  since: 4,
  isInBackup: true,
  async fill({ varve }) {
    await createTopic(varve, "invoices");
    await varve.send("invoices", { value: "billed" });
    await Array.fromAsync(varve.consume("invoices", { group: "billing", from: "earliest", until: "end" }));
    await varve.send("invoices", { value: "unbilled" });
  },
  read: async ({ varve }) =>
    (await varve.admin.groups.offsets("billing")).map(({ topic, partition, offset }) => ({ topic, partition, offset })),
  async use({ varve }) {
    const billing = varve.consume("invoices", { group: "billing", from: "earliest", until: "end" });
    deepStrictEqual(await Array.fromAsync(billing, (record) => record.text()), ["unbilled"]);
  },
};

const password = "the password of app";

const security: Feature = {
  name: "security",
  since: 4,
  async fill({ varve: { admin }, level }) {
    await admin.security.createUser("app", password);
    const rule = { principal: "User:app", resourceType: "topic" } as const;
    await admin.security.createAcls([
      { ...rule, operation: "all", resourceName: "app.", patternType: "prefixed" },
      { ...rule, operation: "write", resourceName: "app.secret", permission: "deny" },
    ]);
    await admin.security.setQuota("app", { producer_byte_rate: 1_000_000 });
    if (level >= 5) await admin.security.createAccessKey("app");
  },
  read: async ({ varve: { admin }, level }) => ({
    users: (await admin.security.listUsers()).map(({ name }) => name),
    acls: await admin.security.listAcls(),
    quotas: await admin.security.listQuotas(),
    accessKeys: level >= 5 ? (await admin.security.listAccessKeys()).map(({ id }) => id) : [],
  }),
  async use({ cluster, connect }) {
    await using app = await connect(cluster.bootstrap, { auth: { username: "app", password } });
    deepStrictEqual((await app.admin.security.whoAmI()).user, "app");
    const wrong = connect(cluster.bootstrap, { auth: { username: "app", password: "another password" } });
    await rejects(wrong, { code: "SASL_AUTHENTICATION_FAILED" });
  },
};

const settings: Feature = {
  name: "settings",
  since: 5,
  fill: ({ varve }) => varve.admin.settings.alter({ set: { "num.partitions": 2 } }),
  read: async ({ varve }) =>
    (await varve.admin.settings.describe())
      .filter(({ source }) => source === "cluster")
      .map(({ key, value }) => [key, value]),
};

const schemas: Feature = {
  name: "schemas",
  since: 5,
  isInBackup: true,
  async fill({ varve: { admin } }) {
    await admin.schemas.register("erased-value", { text: '"boolean"' });
    await admin.schemas.delete("erased-value");
    await admin.schemas.delete("erased-value", { permanent: true });
    for (const text of ['"int"', '"long"']) await admin.schemas.register("count-value", { text });
  },
  async read({ varve: { admin } }) {
    const versions = [1, 2].map((version) => admin.schemas.get({ subject: "count-value", version }));
    return (await Promise.all(versions)).map(({ id, text }) => ({ id, text }));
  },
  use: async ({ varve }) => ok((await varve.admin.schemas.register("new-value", { text: '"string"' })).id > 3),
};

/** Counts a further click. @returns the count in the pipeline's state. */
async function countClick({ varve, tree }: Site): Promise<number> {
  const entry = pathToFileURL(join(tree, "packages/client/src/state/index.ts")).href;
  const { keyedState } = (await import(entry)) as typeof import("@varve/client/state");
  let count = 0;
  await varve.send("clicks", { key: "ada", value: "click" });
  await varve.pipeline({ id: "count", topics: "clicks", until: "end", state: keyedState<number>() }, (_, { state }) => {
    count = (state.get("ada") ?? 0) + 1;
    state.set("ada", count);
  });
  return count;
}

const pipelineState: Feature = {
  name: "pipeline state",
  since: 6,
  async fill(site) {
    await createTopic(site.varve, "clicks");
    for (const count of [1, 2]) deepStrictEqual(await countClick(site), count);
  },
  use: async (site) => deepStrictEqual(await countClick(site), 3),
};

export const logFeatures = [
  records,
  topics,
  appends,
  compaction,
  transactions,
  groups,
  security,
  settings,
  schemas,
  pipelineState,
];
