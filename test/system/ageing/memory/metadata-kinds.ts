// Topics, users and ACLs, and the schedules of the catalog.

import { expect } from "vitest";
import { createTopic, each, type Kind, numbers, throwIfAnyFailed } from "./kind.ts";
import { signal } from "./small-cluster.ts";

const metadata = { remedy: "varve topic rm" } as const;

/** The entity is the topic if additions are large, and else each of its partitions. */
function topicKind(name: string, partitions: number, config: Record<string, string>): Kind {
  return {
    ...metadata,
    name,
    async open({ varve: { admin }, retry }, isLarge) {
      const unless = (code: string) => (error: { code: string }) =>
        error.code === code ? undefined : Promise.reject(error);
      return {
        entities: isLarge ? 1 : partitions,
        depth: 2,
        add: (name) => admin.createTopic({ name, partitions, config }).catch(unless("TOPIC_ALREADY_EXISTS")),
        async verify(names) {
          const stored = new Set((await retry(() => admin.listTopics())).map(({ name }) => name));
          expect(names.filter((name) => !stored.has(name))).toEqual([]);
          await retry(() => admin.listOffsets(names.at(-1)!, "latest"));
        },
        free: (names) =>
          each(names, 4, (name) => retry(() => admin.deleteTopic(name).catch(unless("UNKNOWN_TOPIC_OR_PARTITION")))),
      };
    },
  };
}

export const partitions = topicKind("partitions", 100, {});
export const topics = topicKind("topics", 1, {});

/** A list of 4,000 replicas, which makes a setting of 27 kB. */
const throttled = numbers(4_000)
  .map((at) => `${at}:1`)
  .join();
export const topicSettings = topicKind("topic settings", 1, {
  "leader.replication.throttled.replicas": throttled,
  "follower.replication.throttled.replicas": throttled,
});

/** Each record starts a segment. */
export const segments: Kind = {
  name: "segments",
  remedy: "segment.bytes",
  async open(cluster) {
    const { varve } = cluster;
    const { name: topic, ids } = await createTopic(cluster, 10);
    await varve.admin.alterConfigs(topic, { set: { "segment.bytes": 4_096, durability: "replicated" } });
    const records = numbers(100).map((at) => ({ partition: at % ids.length, value: new Uint8Array(2_100) }));
    const producer = varve.producer({ batchBytes: 2_048 });
    return {
      entities: records.length,
      depth: 1,
      add: () => Promise.all(records.map((record) => producer.send(topic, record))),
      async verify(names) {
        const ends = await varve.admin.listOffsets(topic, "latest");
        expect(ends.reduce((sum, { offset }) => sum + offset!, 0)).toBeGreaterThanOrEqual(
          names.length * records.length,
        );
      },
      free: () => varve.admin.deleteTopic(topic),
    };
  },
};

const batchLength = 100;
/** The names of one addition's users or ACLs. */
const namesOf = (name: string, isLarge: boolean) =>
  numbers(batchLength).map((at) => `${at}-${name}`.slice(0, 36).padEnd(isLarge ? 249 : 0, "x"));

export const users: Kind = {
  ...metadata,
  name: "users",
  async open({ anyCaller, retry }, isLarge) {
    const credential = (mechanism: string, keyBytes: number) => ({
      mechanism,
      iterations: 4_096,
      salt: new Uint8Array(isLarge ? 256 : 16),
      storedKey: new Uint8Array(keyBytes),
      serverKey: new Uint8Array(keyBytes),
    });
    const set = [credential("SCRAM-SHA-256", 32), credential("SCRAM-SHA-512", 64)];
    async function alter(batch: string, change: object): Promise<void> {
      const changes = namesOf(batch, isLarge).map((name) => ({ name, set: [], remove: [], ...change }));
      throwIfAnyFailed(await anyCaller().security.alterUsers(changes, signal()));
    }
    return {
      entities: batchLength,
      depth: 1,
      add: (name) => alter(name, { set }),
      async verify(names) {
        const stored = new Set((await retry(() => anyCaller().security.listUsers(signal()))).map(({ name }) => name));
        expect(names.flatMap((name) => namesOf(name, isLarge)).filter((name) => !stored.has(name)).length).toBe(0);
      },
      free: (names) => each(names, 1, (name) => retry(() => alter(name, { remove: "all" }))),
    };
  },
};

export const acls: Kind = {
  ...metadata,
  name: "ACLs",
  async open({ anyCaller, retry }, isLarge) {
    const aclOf = (name: string) =>
      ({
        principal: `User:${name}`,
        operation: "read",
        resourceType: "topic",
        resourceName: name,
        host: "*",
        permission: "allow",
        patternType: "literal",
      }) as const;
    return {
      entities: batchLength,
      depth: 1,
      add: (name) =>
        anyCaller().security.createAcls(namesOf(name, isLarge).map(aclOf), signal()).then(throwIfAnyFailed),
      async verify(names) {
        for (const name of names) {
          const principal = `User:${namesOf(name, isLarge).at(-1)}`;
          expect(await retry(() => anyCaller().security.listAcls({ principal }, signal()))).toHaveLength(1);
        }
      },
      free: (names) =>
        each(names, 1, (name) =>
          retry(() => anyCaller().security.deleteAcls(namesOf(name, isLarge).map(aclOf), signal())),
        ),
    };
  },
};

export const schedules: Kind = {
  name: "schedules",
  remedy: "delete unused schedules",
  async open(cluster) {
    const { name: topic } = await createTopic(cluster, 1);
    const admin = cluster.varve.admin.schedules;
    return {
      entities: 1,
      depth: 64,
      add: (name) => admin.upsert(name, { everyMs: 86_400_000, topic, record: { value: "v" } }),
      async verify(names) {
        const stored = new Set<string>();
        for (let after: string | undefined = ""; after !== undefined;) {
          const page = await cluster.retry(() => admin.list({ after, limit: 500 }));
          for (const { name } of page.schedules) stored.add(name);
          after = page.next;
        }
        expect(names.filter((name) => !stored.has(name)).length).toBe(0);
      },
      free: (names) => each(names, 64, (name) => admin.delete(name)),
    };
  },
};
