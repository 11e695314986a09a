// The resources that one rule's requests aim at, and a snapshot that shows whether a request changed them.

import type { Varve } from "@varve/client";
import { expect } from "vitest";
import type { Call } from "../http.ts";

/** In every record. Only a user who may read the record's topic may see it. */
export const secret = "classified";

export const resourceTypes = {
  topic: "topic",
  /** Does not exist. */
  newTopic: "topic",
  deadLetters: "topic",
  /** That of the enabled protocol. */
  busTopic: "topic",
  group: "group",
  queue: "group",
  redriveGroup: "group",
  transactionalId: "transactional-id",
  cluster: "cluster",
} as const;
export type Resource = keyof typeof resourceTypes;
export type Target = Readonly<Record<Resource, string>> & {
  readonly receipt: string;
  readonly user: string;
  readonly schedule: string;
  readonly schemaId: string;
};

/** What exists besides the topic. */
export type Fixture = "group" | "queue" | "schema" | "sink" | "steps" | "transaction" | "user";

export function namesOf(id: string): Target {
  return {
    topic: `topic-${id}-`,
    newTopic: `new-${id}-`,
    deadLetters: `dead-${id}-`,
    busTopic: "redis",
    group: `group-${id}-`,
    queue: `queue-${id}-`,
    redriveGroup: `queue-${id}-.redrive`,
    transactionalId: `txn-${id}-`,
    cluster: "kafka-cluster",
    receipt: "",
    user: `user-${id}-`,
    schedule: `schedule-${id}-`,
    // Every schema fixture has the same text, and so the first id.
    schemaId: "1",
  };
}

export function aclOf({ user }: Target) {
  return { principal: `User:${user}`, operation: "read", resourceType: "topic", resourceName: "other" } as const;
}

/** A queue gets a dead letter, a locked job and a ready job. A transaction stays open. */
export async function createTarget(
  varve: Varve,
  admin: Call,
  id: string,
  fixture: Fixture | undefined,
): Promise<Target> {
  const target = namesOf(id);
  const { topic, group, queue, transactionalId } = target;
  await varve.admin.createTopic({ name: topic, partitions: 1 });
  await varve.send(topic, Array(3).fill({ value: secret }));
  if (fixture === "group" || fixture === "sink")
    await varve.admin.groups.seek(group, { offset: 1 }, { topics: [topic] });
  if (fixture === "sink") {
    const waits = varve.reportWaits({ kind: "sink", name: group, topics: [topic] });
    waits.set("stuck", { error: secret, topic, partition: 0, offset: 1, sinceMs: 0 });
    await expect
      .poll(async () => (await varve.admin.groups.describe(group)).waits, { timeout: 60_000 })
      .toHaveLength(1);
  }
  if (fixture === "schema") await varve.admin.schemas.register(`${topic}-value`, { text: '"string"' });
  if (fixture === "user") {
    await varve.admin.security.createUser(target.user, "first-password");
    await varve.admin.security.createAcls([aclOf(target)]);
    await varve.admin.security.setQuota(target.user, { connections: 5 });
  }
  if (fixture === "transaction") {
    await new Promise<void>((resolve, reject) => {
      const body = async (tx) => {
        await tx.send(topic, { value: secret });
        resolve();
        await new Promise(() => {});
      };
      varve.transaction(body, { id: transactionalId, timeoutMs: 600_000 }).catch(reject);
    });
  }
  if (fixture === "steps") {
    await varve.queue(topic, { steps: true }).ready();
    return { ...target, queue: topic };
  }
  if (fixture !== "queue") return target;
  await varve.admin.queues.configure(queue, {
    set: { "errors.deadletterqueue.topic.name": target.deadLetters, "share.record.lock.duration.ms": "1h" },
  });
  const [dead, locked] = (await admin(`POST /v1/queues/${queue}/take`, { topic, limit: 2 })).json.jobs;
  await admin(`POST /v1/queues/${queue}/acks`, { receipts: [dead.receipt], action: "reject" });
  await expect
    .poll(async () => (await admin(`GET /v1/queues/${queue}`)).json.depth, { interval: 5, timeout: 60_000 })
    .toBe(2);
  return { ...target, receipt: locked.receipt };
}

export function snapshot(
  admin: Call,
  { topic, newTopic, group, queue, transactionalId, user }: Target,
  fixture: Fixture | undefined,
) {
  const paths = {
    none: [`topics/${topic}/settings`, `topics/${newTopic}`],
    group: [`groups/${group}/lag`],
    sink: [`groups/${group}/lag`],
    schema: [`schema-versions?subject=${topic}-value`],
    queue: ["jobs", "dead-letters", "settings"].map((part) => `queues/${queue}/${part}`),
    steps: [`topics/${topic}/records?from=start`],
    user: ["users", "acls", "quotas"].map((list) => `${list}?search=${user}`),
    transaction: [`transactions/${transactionalId}`],
  }[fixture ?? "none"];
  return Promise.all([`topics/${topic}`, ...paths].map(async (path) => (await admin(`GET /v1/${path}`)).json));
}
