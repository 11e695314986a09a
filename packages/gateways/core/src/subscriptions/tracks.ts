// The topics that one subscription follows, kept in line with the metadata and the subscriber's ACLs.

import { ClusterError, type Failure } from "@varve/model";
import type { Permissions } from "@varve/security";
import type { KnownTopic } from "../options.ts";
import { topicTagLength } from "../reading/cursor.ts";
import { indexedPartitionOf } from "../reading/key-partition.ts";
import type { TopicEvent } from "./contract.ts";
import type { Feed } from "./feed.ts";
import type { Feeds } from "./feeds.ts";
import type { TopicSelector } from "./selector.ts";
import { checkCursorSize, type TopicPosition } from "./stream-cursor.ts";

export interface Track extends TopicPosition {
  /**
   * The shared reader of the topic. Undefined while the subscriber may not read it; the position is kept in case
   * it may again.
   */
  feed: Feed | undefined;
  /** The lease that keeps the topic's shared reader (`feed`) open. */
  lease?: Disposable | undefined;
  /** Whether the subscriber has been told that it may not read the topic. */
  isDenied: boolean;
  /** Whether the offsets have been checked against the log for truncation. Until then, the topic is not read. */
  isAligned: boolean;
}

export class Tracks {
  readonly selector: TopicSelector;
  readonly holder: string;
  readonly all: Track[] = [];
  readonly #feeds: Feeds;
  readonly #permissions: Permissions;
  readonly #key: Uint8Array | undefined;

  /** @param key is given if the subscription reads only that key. */
  constructor(selector: TopicSelector, feeds: Feeds, permissions: Permissions, holder: string, key?: Uint8Array) {
    this.#key = key;
    this.holder = holder;
    this.selector = selector;
    this.#feeds = feeds;
    this.#permissions = permissions;
  }

  allows(name: string): boolean {
    return this.#permissions.allows("read", { type: "topic", name });
  }

  /** Whether the subscription reads one key, and the topic has a key index. */
  usesKeyIndex({ name }: Track): boolean {
    return this.#key !== undefined && this.#feeds.topicOf(name)?.config["key.index"] === true;
  }

  /** Whether the subscriber may read the topic, and it has not been deleted. */
  isReadable({ name, feed }: Track): boolean {
    return this.allows(name) && this.#feeds.topicOf(name)?.topicId === feed?.reader.topicId;
  }

  /**
   * Returns and audits the denial if the subscriber may not read a topic.
   * @throws {ClusterError} instead, if the subscription names the topic.
   */
  check(name: string): Failure | undefined {
    const denial = this.#permissions.check("read", { type: "topic", name });
    if (denial !== undefined && this.selector.names.includes(name)) throw new ClusterError(denial.code, denial.message);
    return denial;
  }

  /** Yields the readable topics that match one of the subscription's patterns and are not part of it yet. */
  *unfollowed(): Generator<readonly [name: string, topic: KnownTopic]> {
    const followed = new Set(this.all.map(({ name }) => name));
    for (const pattern of this.selector.patterns) {
      for (const name of this.#feeds.namesMatching(pattern)) {
        const topic = followed.has(name) || !this.allows(name) ? undefined : this.#feeds.topicOf(name);
        if (topic === undefined) continue;
        followed.add(name);
        yield [name, topic];
      }
    }
  }

  /**
   * Adds a topic to the subscription.
   * @param topic is given if the subscriber may read it.
   * @throws {ClusterError} if that exceeds a limit.
   */
  add(position: TopicPosition, topic: KnownTopic | undefined): Track {
    const track = { ...position, feed: undefined, isDenied: false, isAligned: false };
    this.all.push(track);
    if (topic === undefined) checkCursorSize(this.all);
    else this.#attach(track, topic);
    return track;
  }

  /**
   * Updates the subscription's topics after a change of metadata or ACLs. Makes one change per event, so that the
   * cursor always matches what the subscriber was told.
   * @throws {ClusterError} if a named topic is gone or denied, or a limit is exceeded.
   */
  *reconcile(): Generator<TopicEvent> {
    for (const track of [...this.all]) {
      const change = this.#reconcile(track);
      if (change !== undefined) yield { kind: "topic", topic: track.name, change };
    }
    for (const [name, topic] of this.unfollowed()) {
      this.add(wholeTopic(name, topic), topic);
      yield { kind: "topic", topic: name, change: "added" };
    }
  }

  /**
   * Moves a subscriber's offsets in one topic back to where the log was truncated, if it was, and updates the
   * leader epochs in its cursor.
   * @returns the last stable offsets.
   * @throws {ClusterError}
   */
  async align(track: Track): Promise<readonly number[]> {
    const { logs } = this.#feeds;
    const { offsets, epochs } = track;
    const feed = track.feed!;
    if (epochs !== undefined) await this.#feeds.awaitPartitions(feed, offsets.length);
    const ends = await feed.checkedEnds();
    const passed = new Map(offsets.flatMap((offset = 0, partition) => [[partition, offset] as const]));
    const divergences = await logs.divergences({ offsets: passed, epochs }, ends, feed.signal);
    if (track.feed === feed) {
      for (const [partition, offset] of divergences) offsets[partition] = offset;
      // A partition that was lost with the tail starts empty if it is added again.
      for (const partition of passed.keys())
        if (epochs !== undefined && partition >= ends.length) offsets[partition] = 0;
      adoptHistory(track);
    }
    return ends.map(({ offset }) => offset!);
  }

  close(): void {
    for (const track of this.all) detach(track);
  }

  #reconcile(track: Track): TopicEvent["change"] | undefined {
    const { name } = track;
    // Permissions come first, so that a forged cursor does not reveal whether a topic exists.
    if (!this.allows(name)) {
      if (track.isDenied) return undefined;
      this.check(name);
      detach(track);
      track.isDenied = true;
      return "denied";
    }
    const topic = this.#feeds.topicOf(name);
    if (!topic?.topicId.startsWith(track.topicTag)) {
      if (this.selector.names.includes(name)) throw goneError(name, topic);
      detach(track);
      this.all.splice(this.all.indexOf(track), 1);
      return "deleted";
    }
    const wasDenied = track.isDenied;
    this.#attach(track, topic);
    return wasDenied ? "added" : undefined;
  }

  #attach(track: Track, topic: KnownTopic): void {
    const { offsets, isWholeTopic } = track;
    // If a key index is turned off, the other partitions join at offset 0. They have no earlier record of the key.
    const keyPartition = this.#key && indexedPartitionOf(topic, this.#key);
    if (isWholeTopic && keyPartition !== undefined) offsets[keyPartition] ??= 0;
    else if (isWholeTopic)
      for (let partition = 0; partition < topic.partitionCount; partition += 1) offsets[partition] ??= 0;
    if (track.feed === undefined || isWholeTopic) checkCursorSize(this.all);
    if (track.feed === undefined) {
      const lease = this.#feeds.use(this.holder, track.name, topic);
      [track.feed, track.lease] = [lease.feed, lease];
      // The start of a log belongs to every history.
      if (offsets.every((offset) => offset === 0)) adoptHistory(track);
    }
    track.isDenied = false;
  }
}

/** A position before the first record of every partition. */
export function wholeTopic(name: string, { topicId }: KnownTopic): TopicPosition {
  return { name, topicTag: topicId.slice(0, topicTagLength), isWholeTopic: true, offsets: [] };
}

export function goneError(name: string, successor: KnownTopic | undefined): ClusterError {
  return successor === undefined
    ? new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${name} was deleted`)
    : new ClusterError(
        "INCONSISTENT_TOPIC_ID",
        `the cursor is for another topic, or ${name} was deleted and created again`,
      );
}

function adoptHistory(track: Track): void {
  track.epochs = track.feed!.history.epochs;
  track.isAligned = true;
}

function detach(track: Track): void {
  track.epochs = track.epochs?.slice();
  track.isAligned = false;
  track.lease?.[Symbol.dispose]();
  [track.feed, track.lease] = [undefined, undefined];
}
