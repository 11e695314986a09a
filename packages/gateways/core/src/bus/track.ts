// A track is one reader's subscriptions and positions in one topic. This file also has the index that finds
// subscriptions by subject.

import type { TopicId } from "@varve/client";
import { type ProtocolName, protocols, type Subject } from "@varve/model";
import type { SubjectFilter } from "../subjects/subject-filter.ts";
import { SubjectTrie } from "../subjects/subject-trie.ts";
import type { BusCaller, BusCursor, BusMessage, BusSubscriber } from "./contract.ts";

export interface TrackOwner {
  readonly caller: BusCaller;
  readonly subscriber: BusSubscriber<unknown>;
  /** The stored offsets at which a restored session continues. */
  readonly from: BusCursor | undefined;
  /**
   * Whether the reader is closed. Its subscriptions are removed in steps, so they may remain for a few event loop
   * turns.
   */
  readonly isClosed: boolean;
  /**
   * Whether the reader can receive this message. False while it is paused, over its quota, or set to stop before
   * this record. The reader must then call `BusTopic.resume` later.
   */
  isReady(message: BusMessage): boolean;
  /** Reports that a message of this size was delivered to the reader, and whether its subscriber wants more. */
  took(bytes: number, wantsMore: boolean): void;
}

export interface TrackEntry {
  readonly track: Track;
  readonly filter: SubjectFilter;
  readonly value: unknown;
  /** The offsets at which the subscription starts. No earlier record matches it. */
  start: BusCursor;
}

/**
 * A cursor that moves through a partition, and delivers each record to the readers at that position. The live scan
 * serves the readers that keep up, and catch-up scans serve the others.
 */
export interface Scan {
  /** The offset of the next record to deliver to this group of subscribers. */
  offset: number;
  readonly matcher: Matcher;
  /**
   * The lagging subscribers that share this position in the log. Empty for the position at the log's end, which
   * implicitly serves every subscriber that is neither suspended nor lagging.
   */
  readonly members: Set<Track>;
  /** Whether a log read for this group of lagging subscribers is in flight. */
  isReading: boolean;
  /** How many log reads in a row for this group of subscribers have brought no records. */
  failedReads: number;
}

/**
 * One reader's subscriptions and positions in one topic. In each partition a track is either served by a `Scan`,
 * or parked: suspended at its position while the reader cannot receive more.
 */
export class Track {
  readonly owner: TrackOwner;
  readonly entries: Set<TrackEntry> = new Set();
  /**
   * The lowest offset that may still be delivered to the subscriber, by partition. Empty until the subscriber has
   * been given start offsets.
   */
  next: number[] = [];
  /**
   * For each partition, the cursor (scan) that delivers records to this reader. Undefined while deliveries there
   * are suspended, at `next`.
   */
  scans: (Scan | undefined)[] = [];
  /** How many partitions the reader may read. It stays out of added partitions until it has read the earlier ones. */
  openPartitions: number = Number.POSITIVE_INFINITY;
  /** The values attached to those of this subscriber's subscriptions that match the record being delivered. */
  readonly matches: unknown[] = [];
  /**
   * The total size of this subscriber's filters in the topic: the number of their subject levels, plus one per
   * filter.
   */
  levels = 0;
  /** Whether the reader continues a stored session, and has had no message from this topic yet. */
  isResuming: boolean;
  #trie: SubjectTrie<TrackEntry> | undefined;

  constructor(owner: TrackOwner) {
    this.owner = owner;
    this.isResuming = owner.from !== undefined;
  }

  add(entry: TrackEntry): void {
    this.entries.add(entry);
    this.levels += 1 + entry.filter.levels.length;
    this.#trie?.add(entry.filter, entry);
  }

  /**
   * Removes a subscription.
   * @returns false if it had been removed before.
   */
  remove(entry: TrackEntry): boolean {
    if (!this.entries.delete(entry)) return false;
    this.levels -= 1 + entry.filter.levels.length;
    this.#trie?.remove(entry.filter, entry);
    return true;
  }

  /** Returns an index of only this subscriber's subscriptions in the topic. It is built on first use. */
  trie(): SubjectTrie<TrackEntry> {
    if (this.#trie === undefined) {
      this.#trie = new SubjectTrie(protocols[this.owner.caller.protocol].separator);
      for (const entry of this.entries) this.#trie.add(entry.filter, entry);
    }
    return this.#trie;
  }

  /** The offset in a partition at which this subscriber's earliest subscription starts. */
  startIn(topicId: TopicId, partition: number): number {
    let first = Number.POSITIVE_INFINITY;
    for (const { start } of this.entries) first = Math.min(first, offsetIn(start, topicId, partition));
    return first;
  }

  /** Whether the reader's deliveries from a partition are suspended, although it may read that partition. */
  isParked(partition: number): boolean {
    return partition < this.openPartitions && this.scans[partition] === undefined;
  }

  /** The first offset in a partition that may not have been offered to the reader. */
  position(partition: number): number {
    return Math.max(this.next[partition]!, this.scans[partition]?.offset ?? 0);
  }
}

/** A cursor's offset in a partition, or 0 if the cursor is older than the topic or the partition. */
export function offsetIn(cursor: BusCursor | undefined, topicId: TopicId, partition: number): number {
  for (const topic of cursor ?? []) if (topic.topicId === topicId) return topic.offsets[partition] ?? 0;
  return 0;
}

/**
 * The most filter levels that are copied at once into the shared subscription index of a group of lagging
 * subscribers, when a subscriber joins it. A subscriber with more is matched in its own trie at first.
 */
const copiedLevelsMax = 64;
/**
 * The most subscribers whose filters are copied into the shared subscription index of a lagging group while one
 * record is matched.
 */
const copiesPerRecordMax = 16;

/** The index of one protocol's subscriptions, within a `Matcher`. */
export class ProtocolMatcher {
  readonly trie: SubjectTrie<TrackEntry>;
  /**
   * The subscribers whose filters are too many to copy into `trie` at once, since a subscriber may pause and
   * resume at each message. Each is matched in its own trie for the mapped number of further records. Its filters
   * are then copied, since matching has by then cost as much as the copy.
   */
  guests: Map<Track, number> | undefined;

  constructor(protocol: ProtocolName) {
    this.trie = new SubjectTrie(protocols[protocol].separator);
  }

  match(subject: Subject): readonly TrackEntry[] {
    const found = this.trie.match(subject);
    if (this.guests === undefined) return found;
    let copies = 0;
    for (const [track, recordsLeft] of this.guests) {
      track.trie().match(subject, found);
      if (recordsLeft > 0 || ++copies > copiesPerRecordMax) this.guests.set(track, recordsLeft - 1);
      else {
        this.guests.delete(track);
        for (const entry of track.entries) this.trie.add(entry.filter, entry);
      }
    }
    return found;
  }
}

export class Matcher {
  /** The subscription index of each protocol that has a subscription. */
  readonly protocols: Map<ProtocolName, ProtocolMatcher> = new Map();

  /** Adds all of a reader's subscriptions in the topic to this index. Call `add` and `remove` for later changes. */
  enter(track: Track): void {
    const part = this.#partOf(track);
    if (track.levels > copiedLevelsMax) part.guests = (part.guests ?? new Map()).set(track, track.levels);
    else for (const entry of track.entries) part.trie.add(entry.filter, entry);
  }

  leave(track: Track): void {
    const part = this.#partOf(track);
    if (!part.guests?.delete(track)) for (const entry of track.entries) part.trie.remove(entry.filter, entry);
    this.#dropIfEmpty(track, part);
  }

  add(entry: TrackEntry): void {
    const part = this.#partOf(entry.track);
    if (!part.guests?.has(entry.track)) part.trie.add(entry.filter, entry);
  }

  remove(entry: TrackEntry): void {
    const part = this.#partOf(entry.track);
    part.trie.remove(entry.filter, entry);
    this.#dropIfEmpty(entry.track, part);
  }

  #partOf({ owner }: Track): ProtocolMatcher {
    const { protocol } = owner.caller;
    if (!this.protocols.has(protocol)) this.protocols.set(protocol, new ProtocolMatcher(protocol));
    return this.protocols.get(protocol)!;
  }

  #dropIfEmpty({ owner }: Track, { trie, guests }: ProtocolMatcher): void {
    if (trie.isEmpty && !guests?.size) this.protocols.delete(owner.caller.protocol);
  }
}
