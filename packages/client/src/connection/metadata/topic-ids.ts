// Tracks the ids of deleted topics, to recognize stale metadata after a topic is recreated. Ids are
// unordered, so their order is inferred from one broker's responses, which only get newer.

import type { TopicId } from "@varve/model";

/** The size limit of each map. The oldest entries are evicted. */
export const topicIdsMax = 10_000;
/** Retirement expires, so that the client recovers if it retired the newer id by mistake. */
export const retiredMsMax = 600_000;

interface Retirement {
  readonly atMs: number;
  /** The broker that reported the replacement id, or that took the deletion. */
  readonly address: string;
}

export class TopicIds {
  readonly #last = new Map<string, TopicId>();
  readonly #retired = new Map<TopicId, Retirement>();

  /** Records the id that `address` reported for the topic, and retires the previous one. */
  found(name: string, topicId: TopicId, address: string, nowMs: number): void {
    const before = this.#last.get(name);
    if (before === topicId) return;
    if (before !== undefined) this.#retire(before, { atMs: nowMs, address });
    this.#last.delete(name);
    this.#last.set(name, topicId);
    dropOldest(this.#last);
  }

  /** This client has deleted the topic through `address`. The id can still return, since a mirror's new copy keeps it. */
  deleted(topicId: TopicId, address: string, nowMs: number): void {
    this.#retire(topicId, { atMs: nowMs, address });
  }

  /** Whether `address` is reporting a retired id. */
  isStale(address: string, topicId: TopicId, nowMs: number): boolean {
    const retirement = this.#retired.get(topicId);
    if (retirement === undefined) return false;
    if (retirement.address !== address && nowMs - retirement.atMs < retiredMsMax) return true;
    // The retirement expired, or this broker had seen the end of the id before, so its report is newer.
    this.#retired.delete(topicId);
    return false;
  }

  #retire(topicId: TopicId, retirement: Retirement): void {
    this.#retired.delete(topicId);
    this.#retired.set(topicId, retirement);
    dropOldest(this.#retired);
  }
}

function dropOldest(map: Map<unknown, unknown>): void {
  for (const oldest of map.keys()) {
    if (map.size <= topicIdsMax) return;
    map.delete(oldest);
  }
}
