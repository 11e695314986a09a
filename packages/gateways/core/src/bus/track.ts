// One reader's subscriptions and positions in one topic, and the index that finds them by subject.

import type { TopicId } from "@varve/client";
import { type ProtocolName, protocols, type Subject } from "@varve/model";
import type { BusCaller, BusCursor, BusMessage, BusSubscriber } from "./contract.ts";
import type { SubjectFilter } from "./subject-filter.ts";
import { SubjectTrie } from "./subject-trie.ts";

export interface TrackOwner {
  readonly caller: BusCaller;
  readonly subscriber: BusSubscriber<unknown>;
  /** Where a restored session continues. */
  readonly from: BusCursor | undefined;
  /** A closed reader's tracks may remain for a few turns, while their subscriptions are removed. */
  readonly isClosed: boolean;
  /** False while it is paused, over its quota, or stops before this record. It must then call `BusTopic.resume` later. */
  isReady(message: BusMessage): boolean;
  /** It has taken a message of this size. */
  took(bytes: number, wantsMore: boolean): void;
}

export interface TrackEntry {
  readonly track: Track;
  readonly filter: SubjectFilter;
  readonly value: unknown;
  /** No earlier record matches. */
  start: BusCursor;
}

/** A position in a partition at which some tracks are served together. */
export interface Scan {
  /** The next record to offer. */
  offset: number;
  readonly matcher: Matcher;
  /** Empty for the live scan, which has every track that is neither parked nor catching up. */
  readonly members: Set<Track>;
  /** It is waiting for a catch-up read. */
  isReading: boolean;
  /** Since the last one that brought records. */
  failedReads: number;
}

export class Track {
  readonly owner: TrackOwner;
  readonly entries: Set<TrackEntry> = new Set();
  /** By partition: no earlier record is delivered. Empty until the track is placed. */
  next: number[] = [];
  /** By partition. Undefined while the track is parked there, at `next`. */
  scans: (Scan | undefined)[] = [];
  /** It stays out of the partitions from this one on, until it has read the earlier ones. */
  openPartitions: number = Number.POSITIVE_INFINITY;
  /** The values that match the record being offered. */
  readonly matches: unknown[] = [];
  /** Of all its filters, and one more for each. */
  levels = 0;
  /** It continues a stored session, and has had no message yet. */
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

  /** @returns false if it had been removed before. */
  remove(entry: TrackEntry): boolean {
    if (!this.entries.delete(entry)) return false;
    this.levels -= 1 + entry.filter.levels.length;
    this.#trie?.remove(entry.filter, entry);
    return true;
  }

  /** Holds only this track's subscriptions. Built on first use. */
  trie(): SubjectTrie<TrackEntry> {
    if (this.#trie === undefined) {
      this.#trie = new SubjectTrie(protocols[this.owner.caller.protocol].separator);
      for (const entry of this.entries) this.#trie.add(entry.filter, entry);
    }
    return this.#trie;
  }

  /** Where its earliest subscription starts. */
  startIn(topicId: TopicId, partition: number): number {
    let first = Number.POSITIVE_INFINITY;
    for (const { start } of this.entries) first = Math.min(first, offsetIn(start, topicId, partition));
    return first;
  }

  /** Whether it is in no scan of a partition that it may read. */
  isParked(partition: number): boolean {
    return partition < this.openPartitions && this.scans[partition] === undefined;
  }

  /** The first offset that it may not have been offered. */
  position(partition: number): number {
    return Math.max(this.next[partition]!, this.scans[partition]?.offset ?? 0);
  }
}

/** 0 if the cursor is older than the topic or the partition. */
export function offsetIn(cursor: BusCursor | undefined, topicId: TopicId, partition: number): number {
  for (const topic of cursor ?? []) if (topic.topicId === topicId) return topic.offsets[partition] ?? 0;
  return 0;
}

/** A track whose filters have more levels than this brings its own trie to a scan. */
const copiedLevelsMax = 64;
/** Tracks whose filters are copied after one record. */
const copiesPerRecordMax = 16;

/** One protocol's part of a `Matcher`. */
export class ProtocolMatcher {
  readonly trie: SubjectTrie<TrackEntry>;
  /**
   * Tracks that are matched in their own tries, since a subscriber may pause and resume at each message.
   * Their filters are copied after this many more records, which by then have cost as much as the copy.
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
  /** Only those that have a subscription. */
  readonly protocols: Map<ProtocolName, ProtocolMatcher> = new Map();

  /** Adds all the track's subscriptions. Call `add` and `remove` for later changes. */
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
