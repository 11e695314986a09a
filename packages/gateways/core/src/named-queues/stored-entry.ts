// The entries of a registry's table. This is a stored format: docs/formats/named-queues.md.

import type { TopicId } from "@varve/client";
import { topicClaimKey } from "../topic-names.ts";
import type { NewTopic, Row } from "./contract.ts";
import { namedLengthMax } from "./limits.ts";
import type { GroupSettings, Named } from "./named-entity.ts";

export interface StoredGroup {
  readonly id: string;
  readonly from: "earliest" | "latest";
  readonly settings: GroupSettings;
}

export interface StoredEntry<Attributes = unknown> {
  readonly id: string;
  /**
   * The lifecycle state of the named queue or topic. Clients see it only while it is "ready" or
   * "altering". Any node may finish a pending change.
   */
  readonly state: "creating" | "ready" | "altering" | "deleting";
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  readonly topic: string;
  /** The id of the topic behind this named queue or topic. Undefined while that topic has yet to be created. */
  readonly topicId?: TopicId | undefined;
  /**
   * How this named queue or topic got its underlying topic: it "created" the topic (or is about to),
   * "adopted" an existing topic, or "borrowed" that of another named resource, as a subscription does. It
   * changes the settings only of a topic that it created.
   */
  readonly origin: "created" | "adopted" | "borrowed";
  /**
   * The partitions and settings with which to create the topic. Absent if the topic belongs to another
   * named resource, as a subscription's topic does.
   */
  readonly newTopic?: Omit<NewTopic, "name"> | undefined;
  /**
   * The topic settings that a change of this named queue or topic has yet to apply, while `state` is
   * "altering".
   */
  readonly pendingConfig?: NewTopic["config"] | undefined;
  readonly group?: StoredGroup | undefined;
  readonly attributes: Attributes;
}

export type EntryRow<Attributes = unknown> = Row<StoredEntry<Attributes>>;

export const entryPrefix = "entry\0";

export function isEntryName(name: string): boolean {
  return name !== "" && name.length <= namedLengthMax && !/[\0\p{Surrogate}]/u.test(name);
}

export function nameOf({ key }: EntryRow): string {
  return key.slice(entryPrefix.length);
}

/**
 * The settings of the topic that is created for a named queue or topic. Compaction is off by default,
 * since it would reject records without a key.
 */
export function newTopicConfigOf({ newTopic }: StoredEntry): NewTopic["config"] {
  return { "cleanup.policy": "delete", ...newTopic!.config };
}

export function deadLetterTopicOf(settings: GroupSettings): string | undefined {
  return settings["errors.deadletterqueue.topic.name"] || undefined;
}

export function groupClaimKey(groupId: string): string {
  return `group\0${groupId}`;
}

/**
 * Returns the keys that reserve a topic and a share group for this named queue or topic, so that no
 * other resource of its kind gets them. They are written to and deleted from the cluster's key-value
 * store together with the resource's definition.
 */
export function claimKeysOf({ origin, topic, group }: StoredEntry): string[] {
  return [...(origin === "borrowed" ? [] : [topicClaimKey(topic)]), ...(group ? [groupClaimKey(group.id)] : [])];
}

export function isVisible({ state }: StoredEntry): boolean {
  return state === "ready" || state === "altering";
}

/** A named queue or topic as it is handed to a protocol, together with its stored form for the registry's own use. */
export interface LiveEntry<Attributes = unknown> extends Named<Attributes> {
  readonly stored: StoredEntry<Attributes>;
}

const liveEntries = new WeakMap<EntryRow, LiveEntry>();

/**
 * Converts a stored definition to the named queue or topic that protocols see, always the same object per row.
 * Undefined while the queue or topic is being created or deleted.
 */
export function liveEntryOf<Attributes>(row: EntryRow<Attributes> | undefined): LiveEntry<Attributes> | undefined {
  if (row === undefined || !isVisible(row.value)) return undefined;
  return (liveEntries.get(row) as LiveEntry<Attributes> | undefined) ?? addLiveEntry(row);
}

function addLiveEntry<Attributes>(row: EntryRow<Attributes>): LiveEntry<Attributes> {
  const stored = row.value;
  const { id, createdAtMs, updatedAtMs, topic, attributes } = stored;
  const place = { topic, topicId: stored.topicId!, groupId: stored.group?.id };
  const entry = { name: nameOf(row), id, createdAtMs, updatedAtMs, ...place, attributes, stored };
  liveEntries.set(row, entry);
  return entry;
}

export function storedOf(entry: Named<unknown>): StoredEntry {
  return (entry as LiveEntry).stored;
}
