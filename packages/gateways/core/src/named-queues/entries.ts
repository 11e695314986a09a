// Looks up, creates, changes and deletes one registry's named queues or topics (its entries) for callers.

import type { CatalogApi, CatalogQuery, CatalogTable } from "@varve/api";
import { ClusterError, hasCode, parseQueueConfig, toHex } from "@varve/model";
import type { BusCaller } from "../bus/contract.ts";
import type { QueueTopics } from "../queues/storage/queue-topics.ts";
import { claimTopic, requireClaim, topicClaimKey } from "../topic-names.ts";
import { hasAccess, requireAccess, requireCopy, requireCreation } from "./access.ts";
import { audited } from "./audit.ts";
import type { Listing, NamedChange, NamedSpec, NewGroup, NewTopic } from "./contract.ts";
import type { EntryNames } from "./entry-names.ts";
import { foreignGroupError, groupSettingsOf, restoreGroup } from "./group-storage.ts";
import type { NamedHost } from "./host.ts";
import type { CatalogJsonTable } from "./json-table.ts";
import { namedLengthMax, unfinishedChangeMs } from "./limits.ts";
import type { Named } from "./named-entity.ts";
import { Reconciler } from "./reconciler.ts";
import {
  claimKeysOf,
  deadLetterTopicOf,
  type EntryRow,
  entryPrefix,
  groupClaimKey,
  isEntryName,
  isVisible,
  liveEntryOf,
  type StoredEntry,
  type StoredGroup,
} from "./stored-entry.ts";
import { tombstoneKey } from "./tombstones.ts";

type Entry<Attributes> = Named<Attributes> | undefined;

const idBytes = 8;
const noValue = new Uint8Array(0);

/**
 * Looks up, creates, changes and deletes the named queues or topics of one registry. A change is validated and
 * stored as an intent before any topic or group is touched, so that another node can finish it after a crash.
 */
export class Entries<Attributes> {
  readonly topics: QueueTopics;
  readonly #host: NamedHost;
  readonly #names: EntryNames;
  readonly #table: CatalogJsonTable<StoredEntry<Attributes>>;
  readonly #reconciler: Reconciler<Attributes>;
  readonly #isClaimed: (key: string, signal: AbortSignal) => Promise<boolean>;
  #isObserving = false;

  constructor(host: NamedHost, catalog: CatalogApi, table: CatalogTable, names: EntryNames) {
    const { ports, node } = host.gateway;
    this.#host = host;
    this.#names = names;
    this.topics = host.topics;
    this.#reconciler = new Reconciler(host, catalog, table);
    this.#table = this.#reconciler.table;
    this.#isClaimed = async (key, signal) => (await catalog.get(table, key, signal)) !== undefined;
    // What an earlier incarnation left unfinished must not wait for a client.
    const timer = ports.clock.setTimer(unfinishedChangeMs, () => this.#observe());
    node.signal.addEventListener("abort", () => timer.cancel());
  }

  async get(name: string, signal: AbortSignal): Promise<Entry<Attributes>> {
    const entry = liveEntryOf(await this.#read(name, signal));
    // So that this node knows the topic of an entry that another has just created.
    if (entry !== undefined) await this.topics.find(entry, signal);
    return entry;
  }

  async cached(name: string, signal: AbortSignal): Promise<Entry<Attributes>> {
    const entry = liveEntryOf(this.#table.copied(entryPrefix + name));
    return entry !== undefined && this.topics.known(entry) !== undefined ? entry : this.get(name, signal);
  }

  watch(listener: (name: string, entry: Entry<Attributes>) => void): Disposable {
    this.#observe();
    return this.#table.watch((key, row) => listener(key.slice(entryPrefix.length), liveEntryOf(row)));
  }

  async list(caller: BusCaller, query: CatalogQuery, signal: AbortSignal): Promise<Listing<Named<Attributes>>> {
    const { prefix = "", limit = Number.POSITIVE_INFINITY } = query;
    if (![prefix, query.after ?? ""].every((text) => text === "" || isEntryName(text)))
      return { items: [], more: false };
    const items: Named<Attributes>[] = [];
    let after = query.after === undefined ? undefined : entryPrefix + query.after;
    for (;;) {
      const page = await this.#table.list({ prefix: entryPrefix + prefix, after }, signal);
      for (const row of page.items) {
        if (!isVisible(row.value) || !hasAccess(caller, "describe", row.value)) continue;
        if (items.length >= limit) return { items, more: true };
        items.push(liveEntryOf(row)!);
      }
      if (!page.more || (query.limit === undefined && items.length > 0)) return { items, more: page.more };
      after = page.items.at(-1)!.key;
    }
  }

  async create(
    caller: BusCaller,
    name: string,
    spec: NamedSpec<Attributes>,
    signal: AbortSignal,
  ): Promise<{ readonly entry: Named<Attributes>; readonly isNew: boolean }> {
    if (!isEntryName(name))
      throw new ClusterError("INVALID_REQUEST", `a name is 1 to ${namedLengthMax} characters of text without NUL`);
    let ownId: string | undefined;
    for (;;) {
      let row = await this.#read(name, signal);
      if (row === undefined || !hasAccess(caller, "describe", row.value))
        this.#names.authorizeCreation(caller, name, spec);
      if (row === undefined) {
        row = await this.#begin(caller, name, spec, signal);
        ownId = row?.value.id;
      } else if (row.value.state !== "deleting") requireAccess(caller, "describe", row.value);
      if (row !== undefined && !isVisible(row.value)) {
        const finished = this.#reconciler.finish(row, signal);
        const change = { verb: "create", name, entry: row.value } as const;
        row = await (row.value.id === ownId ? audited(this.#host, caller, change, finished) : finished);
      }
      const entry = liveEntryOf(row);
      if (entry === undefined) continue;
      const isNew = entry.id === ownId;
      if (isNew || entry.stored.origin === "borrowed" || (await this.topics.find(entry, signal)))
        return { entry, isNew };
      if ("name" in spec.topic) requireClaim(caller, this.#names.clientName(name, spec.topic.name), entry.topic);
      requireCreation(caller, { ...entry.stored, origin: "created" });
      await this.#reconciler.remove(row!, signal);
    }
  }

  async update(
    caller: BusCaller,
    name: string,
    change: (current: Named<Attributes>) => NamedChange<Attributes>,
    signal: AbortSignal,
  ): Promise<Entry<Attributes>> {
    for (;;) {
      const row = await this.#read(name, signal);
      const current = liveEntryOf(row);
      this.#names.authorize(caller, "alter", name, current?.stored);
      if (current === undefined) return undefined;
      const changed = await this.#changed(caller, current.stored, change(current), signal);
      const stored = await this.#table.put(row!.key, changed, row!.version, signal);
      if (stored === undefined) continue;
      const finished = this.#reconciler.finish(stored, signal);
      return liveEntryOf(
        (await audited(this.#host, caller, { verb: "alter", name, entry: changed }, finished)) ?? stored,
      );
    }
  }

  async delete(caller: BusCaller, name: string, signal: AbortSignal, ifId?: string): Promise<boolean> {
    for (;;) {
      const row = await this.#read(name, signal);
      if (ifId !== undefined && row?.value.id !== ifId) return false;
      this.#names.authorize(caller, "delete", name, row?.value.state === "creating" ? undefined : row?.value);
      // A creation's topic could appear after the deletion, and its successor would adopt that and never delete it.
      if (row === undefined || row.value.state === "creating") return false;
      const marked = await this.#reconciler.markDeleted(row, signal);
      if (marked === undefined) continue;
      await audited(
        this.#host,
        caller,
        { verb: "delete", name, entry: row.value },
        this.#reconciler.finish(marked, signal),
      );
      return true;
    }
  }

  async repair(name: string, signal: AbortSignal): Promise<boolean> {
    const row = await this.#read(name, signal);
    const entry = liveEntryOf(row);
    if (entry === undefined) return false;
    if (await this.topics.find(entry, signal)) return this.restoreGroup(name, entry.stored, signal);
    await this.#reconciler.remove(row!, signal);
    return false;
  }

  /**
   * Recreates a named queue's share group if an operator has deleted it.
   * @returns false if the queue itself is gone.
   */
  restoreGroup(name: string, entry: StoredEntry, signal: AbortSignal): Promise<boolean> {
    const exists = async () => {
      const current = (await this.#table.get(entryPrefix + name, signal))?.value;
      return current?.id === entry.id && current.state !== "deleting";
    };
    // Another node may have restored it first.
    const restored = (error: unknown) => hasCode(error, "GROUP_ID_NOT_FOUND") || Promise.reject(error);
    return restoreGroup(this.#host, entry, exists, signal).catch(restored);
  }

  async #read(name: string, signal: AbortSignal): Promise<EntryRow<Attributes> | undefined> {
    this.#observe();
    return isEntryName(name) ? this.#table.get(entryPrefix + name, signal) : undefined;
  }

  #observe(): void {
    if (this.#isObserving) return;
    this.#isObserving = true;
    this.#reconciler.start();
  }

  /**
   * Chooses the topic and share group for a new named queue or topic, and stores its definition in the state
   * "creating".
   * @returns undefined after a conflicting write.
   */
  async #begin(
    caller: BusCaller,
    name: string,
    { topic, group, attributes }: NamedSpec<Attributes>,
    signal: AbortSignal,
  ): Promise<EntryRow<Attributes> | undefined> {
    const { clock, entropy } = this.#host.gateway.ports;
    const [place, groupId] = await Promise.all([
      "topicId" in topic
        ? ({ topic: topic.topic, topicId: topic.topicId, origin: "borrowed" } as const)
        : this.#placeTopic(caller, name, topic, signal),
      group && this.#placeGroup(name, group, signal),
    ]);
    // The topic or group may only look taken because another node is creating this very name.
    if ((await this.#read(name, signal)) !== undefined) return undefined;
    if (place === undefined || (group !== undefined && groupId === undefined))
      throw new ClusterError("POLICY_VIOLATION", "another queue or topic has the Varve name that this one would get");
    const entry: StoredEntry<Attributes> = {
      id: toHex(entropy.bytes(idBytes)),
      state: "creating",
      createdAtMs: clock.wallMs(),
      updatedAtMs: clock.wallMs(),
      ...place,
      group: group && { id: groupId!, from: group.from, settings: group.settings },
      attributes,
    };
    requireCreation(caller, entry);
    if (group !== undefined) {
      parseQueueConfig(groupSettingsOf(this.#host, entry));
      await this.#checkTakeover(caller, entry.group!, signal);
    }
    const claims = claimKeysOf(entry).map((key) => ({ kind: "put", key, value: noValue, ifVersion: 0 }) as const);
    return this.#table.put(entryPrefix + name, entry, 0, signal, claims);
  }

  /**
   * Checks that a new queue may take over the existing share group that has its group id. Throws if
   * the group seems to be a Kafka application's. If the queue has a dead-letter topic, brokers would
   * copy the group's records there, so the caller must also be allowed to read the group's topics and
   * write that one.
   */
  async #checkTakeover(caller: BusCaller, { id, settings }: StoredGroup, signal: AbortSignal): Promise<void> {
    const { hasSettings, topics } = await this.#useOf(id, signal);
    // Kafka's share consumers store no settings either. A tombstone shows that the group is a deleted entry's.
    for (const read of hasSettings ? [] : topics) {
      if (
        this.topics.known(read) !== undefined &&
        !(await this.#reconciler.tombstones.get(tombstoneKey(id, read.topicId), signal))
      )
        throw foreignGroupError(id);
    }
    const target = deadLetterTopicOf(settings);
    if (target !== undefined) requireCopy(caller, topics, target);
  }

  /** Looks up whether a share group has stored settings, and which topics it has read. */
  async #useOf(groupId: string, signal: AbortSignal) {
    const { hasSettings, partitions = [] } = (await this.#host.gateway.queueGroups.describe(groupId, signal)) ?? {};
    return { hasSettings, topics: [...new Map(partitions.map((read) => [read.topicId, read])).values()] };
  }

  async #placeTopic(
    caller: BusCaller,
    name: string,
    { name: wanted, ...newTopic }: NewTopic,
    signal: AbortSignal,
  ): Promise<Pick<StoredEntry, "topic" | "topicId" | "origin" | "newTopic"> | undefined> {
    const { gateway, cluster } = this.#host;
    await cluster.catchUp(signal);
    for (const topic of claimTopic(caller, this.#names.clientName(name, wanted))) {
      if (!this.topics.isUsable(topic) || (await this.#isClaimed(topicClaimKey(topic), signal))) continue;
      // By id, so that the entry adopts no namesake if this topic is deleted meanwhile.
      const topicId = gateway.topicOf(topic)?.topicId;
      return { topic, topicId, origin: topicId === undefined ? "created" : "adopted", newTopic };
    }
    return undefined;
  }

  async #placeGroup(name: string, group: NewGroup, signal: AbortSignal): Promise<string | undefined> {
    for (const id of this.#names.groupIds(name, group.name))
      if (!(await this.#isClaimed(groupClaimKey(id), signal))) return id;
    return undefined;
  }

  /**
   * Returns the stored definition of a named queue or topic with the change applied. An invalid change could never
   * be finished once stored, so it is rejected here.
   */
  async #changed(
    caller: BusCaller,
    before: StoredEntry<Attributes>,
    { attributes, settings, config }: NamedChange<Attributes>,
    signal: AbortSignal,
  ): Promise<StoredEntry<Attributes>> {
    let entry = { ...before, attributes, updatedAtMs: this.#host.gateway.ports.clock.wallMs() };
    if (before.group !== undefined && settings !== undefined) {
      const target = deadLetterTopicOf(settings);
      // Workers of the SDK can make the group read further topics.
      if (target !== undefined && target !== deadLetterTopicOf(before.group.settings))
        requireCopy(caller, [before, ...(await this.#useOf(before.group.id, signal)).topics], target);
      entry = { ...entry, state: "altering", group: { ...before.group, settings } };
      parseQueueConfig(groupSettingsOf(this.#host, entry));
    }
    if (before.origin !== "created" || config === undefined) return entry;
    const newTopic = { ...before.newTopic, config: { ...before.newTopic!.config, ...config } };
    entry = { ...entry, state: "altering", newTopic, pendingConfig: { ...before.pendingConfig, ...config } };
    await this.topics.alter({ topic: entry.topic, topicId: entry.topicId! }, entry.pendingConfig!, signal, true);
    return entry;
  }
}
