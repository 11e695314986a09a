// Carries out the creation, change or deletion that an entry's state asks for.
//
// The intent is stored first, each step can be repeated, and the last write is conditional. So any number of
// nodes may finish one entry at once, and each node finishes those that it sees stall.

import type { CatalogApi, CatalogTable } from "@varve/api";
import { failureOf, hasCode } from "@varve/model";
import { withJitter } from "@varve/runtime";
import { Cleaner } from "../queues/storage/cleaner.ts";
import { ignoreInUse } from "../queues/storage/queue-groups.ts";
import type { Row } from "./contract.ts";
import { alterGroup, createGroup } from "./group-storage.ts";
import { type NamedHost, ownerOf } from "./host.ts";
import { CatalogJsonTable } from "./json-table.ts";
import { unfinishedChangeMs } from "./limits.ts";
import {
  claimKeysOf,
  type EntryRow,
  entryPrefix,
  liveEntryOf,
  newTopicConfigOf,
  type StoredEntry,
} from "./stored-entry.ts";
import { reap, type Tombstone, tombstonePrefix, tombstonesOf } from "./tombstones.ts";

/** How long a deleted queue's workers get to leave its share group before a node deletes the group. */
const tombstoneMs = 60_000;

/**
 * Thrown to stop work on a named queue or topic whose stored definition another caller has changed since it was
 * read.
 */
class Superseded extends Error {}

/**
 * Creates, changes and deletes the topics and share groups behind named queues and topics, to match their stored
 * definitions (entries). An entry in the state "creating" or "altering" becomes "ready", and one in "deleting" is
 * removed. Each step is conditional on the entry's version, so a stalled node cannot bring a deleted queue back.
 */
export class Reconciler<Attributes> {
  readonly table: CatalogJsonTable<StoredEntry<Attributes>>;
  readonly tombstones: CatalogJsonTable<Tombstone>;
  readonly #host: NamedHost;
  readonly #tableName: string;

  constructor(host: NamedHost, catalog: CatalogApi, table: CatalogTable) {
    const options = { clock: host.gateway.ports.clock, catalog, table, closing: host.gateway.node.signal };
    this.table = new CatalogJsonTable({ ...options, prefix: entryPrefix });
    this.tombstones = new CatalogJsonTable({ ...options, prefix: tombstonePrefix });
    this.#host = host;
    this.#tableName = table.name;
  }

  /**
   * Starts the background work that finishes stalled changes, and deletes the groups that deleted queues have
   * left. Call it once.
   */
  start(): void {
    const { signal } = this.#host.gateway.node;
    this.#watch(
      this.table,
      unfinishedChangeMs,
      (row) => row.value.state !== "ready" && (() => this.finish(row, signal)),
    );
    this.#watch(this.tombstones, tombstoneMs, ({ key, value, version }) => async () => {
      await reap(this.#host, value, liveEntryOf(await this.table.get(entryPrefix + value.name, signal))?.stored);
      await this.tombstones.delete(key, version, signal);
    });
  }

  /**
   * Carries out the pending creation, change or deletion that the catalog entry of a named queue or topic
   * records.
   * @returns the ready entry; undefined once it is deleted, or if another node has changed it.
   */
  async finish(row: EntryRow<Attributes>, signal: AbortSignal): Promise<EntryRow<Attributes> | undefined> {
    try {
      switch (row.value.state) {
        case "creating":
          return await this.#create(row, signal);
        case "altering":
          return await this.#alter(row, signal);
        case "deleting":
          return await this.#delete(row, signal);
        case "ready":
          return row;
      }
    } catch (error) {
      if (error instanceof Superseded) return undefined;
      throw error;
    }
  }

  /**
   * Marks the catalog entry of a named queue or topic as "deleting", so that any node can finish the
   * deletion.
   * @returns the marked entry, or undefined if another node has changed the entry first.
   */
  async markDeleted(row: EntryRow<Attributes>, signal: AbortSignal): Promise<EntryRow<Attributes> | undefined> {
    if (row.value.state === "deleting") return row;
    return this.table.put(row.key, { ...row.value, state: "deleting" }, row.version, signal);
  }

  /**
   * Deletes a named queue or topic: its catalog entry, and the share group and topic that only it uses.
   * @returns false if another node has changed the entry first, and nothing was deleted.
   */
  async remove(row: EntryRow<Attributes>, signal: AbortSignal): Promise<boolean> {
    const marked = await this.markDeleted(row, signal);
    if (marked !== undefined) await this.finish(marked, signal);
    return marked !== undefined;
  }

  /**
   * Watches a catalog table for work that a failed node may have left unfinished. Once a row has been
   * unchanged for about `delayMs`, runs the task that `taskOf` returns for it, if any. The delay has
   * jitter, so that the nodes do not all run the task at once.
   */
  #watch<Value>(
    table: CatalogJsonTable<Value>,
    delayMs: number,
    taskOf: (row: Row<Value>) => false | (() => Promise<unknown>),
  ): void {
    const { protocol, gateway } = this.#host;
    const { clock, entropy, logger } = gateway.ports;
    const { signal } = gateway.node;
    const failed = (error: unknown, _: number, key: string) => {
      const fields = { protocol, name: key.split("\0")[1]!, cause: failureOf(error).message };
      logger.warn("cannot finish a change of a queue or topic", fields);
      return withJitter(entropy, delayMs);
    };
    const cleaner = new Cleaner({ clock, signal, failed });
    table.watch((key, row) => {
      const task = row && taskOf(row);
      if (!task) return cleaner.cancel(key);
      const run = async () => (await table.get(key, signal))?.version === row.version && task();
      cleaner.schedule(key, run, withJitter(entropy, delayMs));
    });
  }

  async #create(row: EntryRow<Attributes>, signal: AbortSignal): Promise<EntryRow<Attributes> | undefined> {
    let entry = row.value;
    try {
      const joined = await this.#joinTopic(entry, signal);
      // The topic was deleted before the entry could adopt it. The caller chooses again.
      if (joined === undefined) return void (await this.remove(row, signal));
      entry = joined.entry;
      const group = entry.group && (joined.isInherited ? { ...entry.group, from: "latest" as const } : entry.group);
      if (group && !(await createGroup(this.#host, { ...entry, group }, () => this.#exists(row, signal), signal)))
        return undefined;
    } catch (error) {
      if (!isFinal(error)) throw error;
      if (!(await this.remove({ ...row, value: entry }, signal))) return undefined;
      throw error;
    }
    return this.table.put(row.key, { ...entry, state: "ready" }, row.version, signal);
  }

  /**
   * Creates the topic behind a new named queue or topic, or registers the use of an existing topic.
   * @returns `entry` with the topic's id and origin filled in; undefined if the existing topic was
   *   deleted.
   */
  async #joinTopic(entry: StoredEntry<Attributes>, signal: AbortSignal) {
    const { topics } = this.#host;
    const { topic, topicId, origin } = entry;
    if (origin === "borrowed") {
      await topics.require({ topic, topicId: topicId! }, signal);
      return { entry, isInherited: false };
    }
    const config = newTopicConfigOf(entry);
    const joined = await (topicId === undefined
      ? topics.ensure(topic, config, signal, entry.newTopic!.partitions)
      : topics.adopt({ topic, topicId }, signal));
    if (joined === undefined) return undefined;
    const isOwn =
      joined.isNew || (origin === "created" && (await topics.leftoverOf(topic, config, signal)) === joined.topicId);
    const placed = { ...entry, topicId: joined.topicId, origin: isOwn ? "created" : "adopted" } as const;
    return { entry: placed, isInherited: joined.isInherited };
  }

  async #alter(row: EntryRow<Attributes>, signal: AbortSignal): Promise<EntryRow<Attributes> | undefined> {
    const { pendingConfig, ...entry } = row.value;
    const ref = { topic: entry.topic, topicId: entry.topicId! };
    if (pendingConfig !== undefined) await this.#host.topics.alter(ref, pendingConfig, signal);
    if (entry.group && !(await alterGroup(this.#host, entry, () => this.#exists(row, signal), signal)))
      return undefined;
    const ready = await this.table.put(row.key, { ...entry, state: "ready" }, row.version, signal);
    if (ready !== undefined) return ready;
    // These settings may have overwritten those of a later change.
    const current = await this.table.get(row.key, signal);
    if (current?.value.id !== entry.id || current.value.state === "deleting") return undefined;
    if (pendingConfig !== undefined) await this.#host.topics.alter(ref, current.value.newTopic!.config, signal);
    if (entry.group) await alterGroup(this.#host, current.value, () => this.#exists(current, signal), signal);
    return undefined;
  }

  async #delete(row: EntryRow<Attributes>, signal: AbortSignal): Promise<undefined> {
    const groups = this.#host.gateway.queueGroups;
    const { group } = row.value;
    const owner = ownerOf(this.#host, row.value);
    const hasWorkers = group && (await groups.delete(group.id, owner, signal).catch(ignoreInUse)) === "in use";
    // The name must not wait for the group's workers to leave, nor the topic's retention for its jobs.
    if (hasWorkers) await groups.retire(group.id, owner, signal);
    if (row.value.origin !== "borrowed") await this.#releaseTopic(row, signal);
    const claims = claimKeysOf(row.value).map((key) => ({ kind: "delete", key }) as const);
    await this.table.delete(row.key, row.version, signal, [...claims, ...(hasWorkers ? tombstonesOf(row) : [])]);
    return undefined;
  }

  async #releaseTopic(row: EntryRow<Attributes>, signal: AbortSignal): Promise<void> {
    const table = this.#tableName;
    const { topic, origin, group } = row.value;
    const topicId =
      row.value.topicId ?? (await this.#host.topics.leftoverOf(topic, newTopicConfigOf(row.value), signal));
    if (topicId === undefined) return;
    const confirm = async () => {
      if (!(await this.#exists(row, signal))) throw new Superseded();
    };
    const departure = { topic, topicId, table, groupId: group?.id, isCreator: origin === "created", confirm };
    await this.#host.topics.release(departure, signal);
  }

  async #exists({ key, version }: EntryRow<Attributes>, signal: AbortSignal): Promise<boolean> {
    return (await this.table.get(key, signal))?.version === version;
  }
}

/** Whether an error in creating a queue or topic is permanent, so that a retry would fail in the same way. */
function isFinal(error: unknown): boolean {
  return hasCode(
    error,
    "INVALID_CONFIG",
    "INVALID_PARTITIONS",
    "INVALID_REQUEST",
    "INVALID_TOPIC_EXCEPTION",
    "NON_EMPTY_GROUP",
    "POLICY_VIOLATION",
    "UNKNOWN_TOPIC_OR_PARTITION",
  );
}
