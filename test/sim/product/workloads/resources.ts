// Creates, reads and deletes the topics and groups of a workload, and ties its consumers to the client's lifetime.

import type { ConsumerRecord, Queue } from "@varve/client";
import { hasCode } from "@varve/model";
import type { Client } from "../workload.ts";

export const partitions = 2;
/** A killed client holds up its successor for this long. */
export const groupOptions = { sessionTimeoutMs: 6_000 } as const;
export const pipelineOptions = { ...groupOptions, timeoutMs: 5_000 } as const;
export const queuePolicy = { lockMs: 4_000, retry: { attempts: 100, backoffMs: 200 } } as const;

export async function createTopics({ varve }: Client, names: readonly string[], config = {}): Promise<void> {
  for (const name of names) await varve.admin.createTopic({ name, partitions, config, ifNotExists: true });
}

/** Creates a topic with one replica, so that a cluster of three nodes loses one of its partitions with each node. */
export async function createUnreplicatedTopic({ varve }: Client, name: string, config = {}): Promise<void> {
  await varve.admin.createTopic({ name, partitions: 3, replicationFactor: 1, config, ifNotExists: true });
}

/** Deletes the groups, queues and topics that have the workload's name, or start with it and a dot. */
export async function removeAll({ varve: { admin } }: Pick<Client, "varve">, workload: string): Promise<void> {
  const isOwn = (name: string) => [workload, `dlq.${workload}`].some((own) => `${name}.`.startsWith(`${own}.`));
  const queues = await admin.queues.list();
  for (const { groupId } of queues) if (isOwn(groupId)) await admin.queues.delete(groupId);
  const groups = await admin.groups.list();
  for (const { groupId } of groups) if (isOwn(groupId)) await admin.groups.delete(groupId);
  for (const { name } of await admin.listTopics()) if (isOwn(name)) await admin.deleteTopic(name);
}

/** A client that is stopped just after creating a queue's topic has not marked it as the queue's own. */
export async function deleteQueue(
  { varve }: Pick<Client, "varve">,
  queue: Pick<Queue, "name" | "delete">,
): Promise<void> {
  try {
    await queue.delete();
  } catch (error) {
    if (!hasCode(error, "INVALID_CONFIG")) throw error;
    // The manual's remedy.
    const { topicId } = await varve.admin.describeTopic(queue.name);
    await varve.admin.queues.configure(queue.name, { set: { "share.own.topic.id": topicId } });
    await queue.delete();
  }
}

/** The committed records, by partition and then by offset. */
export async function read({ varve }: Client, topic: string): Promise<ConsumerRecord[]> {
  const records = await Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" }));
  return records.sort((one, other) => one.partition - other.partition || one.offset - other.offset);
}

export async function readValues(client: Client, topic: string): Promise<string[]> {
  return (await read(client, topic)).map((record) => record.text());
}

/** Closes `running` when the client shuts down. @param ended settles when `running` has ended. */
export async function closeAtShutdown(
  { signal }: Client,
  running: { close(): unknown },
  ended: PromiseLike<unknown>,
): Promise<void> {
  signal.addEventListener("abort", () => void running.close(), { once: true });
  try {
    await ended;
  } catch (error) {
    // A fault can make the last commit fail.
    if (!signal.aborted) throw error;
  }
}

/** Closes `running` once `work` has ended. @param ended settles when `running` has ended. @throws if either fails. */
export async function runFor(
  running: { close(): unknown },
  ended: PromiseLike<unknown>,
  work: () => Promise<unknown>,
): Promise<void> {
  const results = await Promise.allSettled([ended, work().finally(() => running.close())]);
  for (const result of results) if (result.status === "rejected") throw result.reason;
}
