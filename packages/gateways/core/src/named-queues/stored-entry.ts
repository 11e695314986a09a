// The entries of a registry's table. This is a stored format: docs/formats/named-queues.md.

import type { TopicId } from "@varve/client";
import { topicClaimKey } from "../topic-names.ts";
import type { GroupSettings, Named, NewTopic, Row } from "./contract.ts";
import { namedLengthMax } from "./limits.ts";

export interface StoredGroup {
  readonly id: string;
  readonly from: "earliest" | "latest";
  readonly settings: GroupSettings;
}

export interface StoredEntry<Attributes = unknown> {
  readonly id: string;
  /** Callers see an entry while it is "ready" or "altering". Any node may finish the other states. */
  readonly state: "creating" | "ready" | "altering" | "deleting";
  readonly createdAtMs: number;
  readonly updatedAtMs: number;
  readonly topic: string;
  /** Unknown until a topic that it creates exists. */
  readonly topicId?: TopicId | undefined;
  /** While the topic's id is unknown, "created" means that the topic was missing. Only such a topic is changed. */
  readonly origin: "created" | "adopted" | "borrowed";
  /** Absent for a borrowed topic. */
  readonly newTopic?: Omit<NewTopic, "name"> | undefined;
  /** The topic settings that an "altering" entry is yet to apply. */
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

/** Whatever the cluster's defaults are, a new topic takes records without a key. */
export function newTopicConfigOf({ newTopic }: StoredEntry): NewTopic["config"] {
  return { "cleanup.policy": "delete", ...newTopic!.config };
}

export function deadLetterTopicOf(settings: GroupSettings): string | undefined {
  return settings["errors.deadletterqueue.topic.name"] || undefined;
}

export function groupClaimKey(groupId: string): string {
  return `group\0${groupId}`;
}

/** The keys that exist exactly as long as the entry, so that no other entry gets its topic or its group. */
export function claimKeysOf({ origin, topic, group }: StoredEntry): string[] {
  return [...(origin === "borrowed" ? [] : [topicClaimKey(topic)]), ...(group ? [groupClaimKey(group.id)] : [])];
}

export function isVisible({ state }: StoredEntry): boolean {
  return state === "ready" || state === "altering";
}

/** What the core adds to the entries that it hands to a protocol. */
export interface LiveEntry<Attributes = unknown> extends Named<Attributes> {
  readonly stored: StoredEntry<Attributes>;
}

const liveEntries = new WeakMap<EntryRow, LiveEntry>();

/** The same object for the same row. Undefined unless it is visible. */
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
