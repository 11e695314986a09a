// Carries out the creation, change or deletion that an entry's state asks for.
//
// The intent is stored first, each step can be repeated, and the last write is conditional. So any number of
// nodes may finish one entry at once, and each node finishes those that it sees stall.

import { featureLevels } from "@varve/model";
import { hasCode } from "../error-codes.ts";
import type { GroupStorage } from "./group-storage.ts";
import type { NamedHost } from "./host.ts";
import type { CatalogJsonTable } from "./json-table.ts";
import { unfinishedChangeMs } from "./limits.ts";
import { RowTimers } from "./row-timers.ts";
import { claimKeysOf, type EntryRow, nameOf, newTopicConfigOf, type StoredEntry } from "./stored-entry.ts";
import { tombstonesOf } from "./tombstones.ts";

export interface ReconcilerOptions<Attributes> {
  readonly host: NamedHost;
  readonly table: CatalogJsonTable<StoredEntry<Attributes>>;
  readonly tableName: string;
  readonly groups: GroupStorage;
}

/** The entry has changed since it was read. */
class Superseded extends Error {}

export class Reconciler<Attributes> {
  readonly #options: ReconcilerOptions<Attributes>;
  /** For the entries that are not ready. */
  readonly #stalled: RowTimers<StoredEntry<Attributes>>;

  constructor(options: ReconcilerOptions<Attributes>) {
    const { host, table } = options;
    this.#options = options;
    this.#stalled = new RowTimers({
      host,
      table,
      delayMs: unfinishedChangeMs,
      run: (row, signal) => this.finish(row, signal),
      warn(row, cause) {
        const fields = { protocol: host.protocol, name: nameOf(row), state: row.value.state, cause };
        host.gateway.ports.logger.warn("cannot finish a change of a queue or topic", fields);
      },
    });
  }

  /** @returns the ready entry; undefined once it is deleted, or if another node has changed it. */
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

  /** Stores the intent to delete the entry. @returns undefined if another node has changed it. */
  async markDeleted(row: EntryRow<Attributes>, signal: AbortSignal): Promise<EntryRow<Attributes> | undefined> {
    if (row.value.state === "deleting") return row;
    return this.#options.table.put(row.key, { ...row.value, state: "deleting" }, row.version, signal);
  }

  /** @returns false if another node changed the entry before it was marked. */
  async remove(row: EntryRow<Attributes>, signal: AbortSignal): Promise<boolean> {
    const marked = await this.markDeleted(row, signal);
    if (marked !== undefined) await this.finish(marked, signal);
    return marked !== undefined;
  }

  /** Gives the entry its group again, if an operator has deleted that. @returns false if the entry is gone. */
  async restoreGroup(key: string, entry: StoredEntry, signal: AbortSignal): Promise<boolean> {
    const { table, groups } = this.#options;
    const confirm = async () => {
      const current = (await table.get(key, signal))?.value;
      if (current?.id !== entry.id || current.state === "deleting") throw new Superseded();
    };
    try {
      await groups.restore(entry, confirm, signal);
    } catch (error) {
      if (error instanceof Superseded) return false;
      // Another node has restored it first.
      if (!hasCode(error, "GROUP_ID_NOT_FOUND")) throw error;
    }
    return true;
  }

  /** Call it for each change of this node's copy. */
  observe(key: string, row: EntryRow<Attributes> | undefined): void {
    this.#stalled.set(key, row?.value.state === "ready" ? undefined : row);
  }

  async #create(row: EntryRow<Attributes>, signal: AbortSignal): Promise<EntryRow<Attributes> | undefined> {
    const { table, groups } = this.#options;
    let entry = row.value;
    try {
      const joined = await this.#joinTopic(entry, signal);
      // The topic was deleted before the entry could adopt it. The caller chooses again.
      if (joined === undefined) return void (await this.remove(row, signal));
      entry = joined.entry;
      const group = entry.group && (joined.isInherited ? { ...entry.group, from: "latest" as const } : entry.group);
      if (group !== undefined) await groups.create({ ...entry, group }, () => this.#confirm(row, signal), signal);
    } catch (error) {
      if (!isFinal(error)) throw error;
      if (!(await this.remove({ ...row, value: entry }, signal))) return undefined;
      throw error;
    }
    return table.put(row.key, { ...entry, state: "ready" }, row.version, signal);
  }

  /** @returns the entry with its topic's id, and with the origin that turned out to be true. */
  async #joinTopic(entry: StoredEntry<Attributes>, signal: AbortSignal) {
    const { topics } = this.#options.host;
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
    const { host, table, groups } = this.#options;
    const { pendingConfig, ...entry } = row.value;
    const ref = { topic: entry.topic, topicId: entry.topicId! };
    if (pendingConfig !== undefined) await host.topics.alter(ref, pendingConfig, signal);
    if (entry.group !== undefined) await groups.alter(entry, () => this.#confirm(row, signal), signal);
    const ready = await table.put(row.key, { ...entry, state: "ready" }, row.version, signal);
    if (ready !== undefined) return ready;
    // These settings may have overwritten those of a later change.
    const current = await table.get(row.key, signal);
    if (current?.value.id !== entry.id || current.value.state === "deleting") return undefined;
    if (pendingConfig !== undefined) await host.topics.alter(ref, current.value.newTopic!.config, signal);
    if (entry.group !== undefined) await groups.alter(current.value, () => this.#confirm(current, signal), signal);
    return undefined;
  }

  async #delete(row: EntryRow<Attributes>, signal: AbortSignal): Promise<undefined> {
    const { host, table, groups } = this.#options;
    const isGroupGone = row.value.group === undefined || (await groups.delete(row.value, signal));
    if (row.value.origin !== "borrowed") await this.#releaseTopic(row, signal);
    const staysGone = isGroupGone && host.cluster.featureLevel() >= featureLevels.queueOwners;
    const claims = claimKeysOf(row.value).map((key) => ({ kind: "delete", key }) as const);
    await table.delete(row.key, row.version, signal, [...claims, ...(staysGone ? [] : tombstonesOf(row))]);
    return undefined;
  }

  async #releaseTopic(row: EntryRow<Attributes>, signal: AbortSignal): Promise<void> {
    const { host, tableName: table } = this.#options;
    const { topic, origin, group } = row.value;
    const topicId = row.value.topicId ?? (await host.topics.leftoverOf(topic, newTopicConfigOf(row.value), signal));
    if (topicId === undefined) return;
    const confirm = () => this.#confirm(row, signal);
    const departure = { topic, topicId, table, groupId: group?.id, isCreator: origin === "created", confirm };
    await host.topics.release(departure, signal);
  }

  async #confirm({ key, version }: EntryRow<Attributes>, signal: AbortSignal): Promise<void> {
    if ((await this.#options.table.get(key, signal))?.version !== version) throw new Superseded();
  }
}

/** Whether a repeat of the creation would fail alike. */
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
