// Counts a group's outstanding dead letters. Offsets alone would also count other groups' letters and
// transaction markers, so a client reads each record once, and remembers which offsets are the group's.

import { ClusterError } from "@varve/model";
import { OffsetSet } from "../../base/records/offset-set.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { DeadLetterOwner } from "./dead-letter-owner.ts";
import { batchesOf, isLetterOf, type LetterPartition, unsettledPartitions } from "./dead-letters.ts";

export interface DeadLetterCount {
  /** How many dead letters have been neither requeued nor discarded. */
  readonly count: number;
  /** False if `count` is an upper bound: not all of the topic has been read yet, or the caller may not read it. */
  readonly isExact: boolean;
}

/**
 * Which offsets of one dead-letter partition hold a group's dead letters (`own`), within the range that
 * has been read: from `from` to below `to`.
 */
interface LetterIndex {
  readonly from: number;
  to: number;
  readonly own: OffsetSet;
}

/** How many more bytes may be read to count dead letters. The counts for a list of queues share one budget. */
export interface ReadBudget {
  bytes: number;
}

/** About how many bytes one count reads from a dead-letter topic. The next count continues where it stopped. */
const readBytesMax = 4_194_304;
/**
 * The size at which the cache for counting dead letters is cleared. The cache has one entry per group
 * and dead-letter partition, which lists the offset ranges of that group's records. Its size is the
 * number of entries plus the number of ranges.
 */
const rangesMax = 200_000;
/**
 * How long counting skips a dead-letter topic after a read was denied, since each denial adds to the
 * audit log. The count is an upper bound meanwhile.
 */
const deniedMs = 600_000;
const noOffsets = new OffsetSet();

/**
 * Counts a group's dead letters that have been neither requeued nor discarded. Several groups may
 * share a dead-letter topic, so this class reads the records and caches which offsets belong to the
 * group. In each partition it has read one unbroken range. It assumes that offsets outside that range
 * belong to the group, so a count is never too low.
 */
export class DeadLetterCounts {
  readonly #context: ClientContext;
  readonly #indexes = new Map<string, LetterIndex>();
  /** By dead-letter topic whose read was denied, when it may be tried again, on the monotonic clock. */
  readonly #denials = new Map<string, number>();
  /**
   * An upper bound on the size of the cache of dead-letter offsets: its entries (one per group and partition) plus
   * their offset ranges.
   */
  #size = 0;

  constructor(context: ClientContext) {
    this.#context = context;
  }

  async count(owner: DeadLetterOwner, signal: AbortSignal | undefined, shared?: ReadBudget): Promise<DeadLetterCount> {
    const budgets = [{ bytes: readBytesMax }, ...(shared ? [shared] : [])];
    let [known, unread] = [0, 0];
    for (const part of await unsettledPartitions(this.#context, owner, signal)) {
      const index = this.#indexOf(owner.groupId, part);
      await this.#extend(index, owner.groupId, part, budgets, signal);
      for (const [from, to] of index.own.ranges) known += part.settled.countAbsent(from, to);
      unread += part.settled.countAbsent(index.to, part.end);
    }
    return { count: known + unread, isExact: unread === 0 };
  }

  #indexOf(groupId: string, { topicId, partition, settled: { floor } }: LetterPartition): LetterIndex {
    if (this.#size >= rangesMax) {
      this.#indexes.clear();
      this.#denials.clear();
      this.#size = 0;
    }
    const key = `${topicId} ${partition} ${groupId}`;
    const known = this.#indexes.get(key);
    if (known !== undefined && known.from <= floor && floor <= known.to) return known;
    const index = { from: floor, to: floor, own: new OffsetSet() };
    this.#indexes.set(key, index);
    this.#size += 1;
    return index;
  }

  async #extend(
    index: LetterIndex,
    groupId: string,
    part: LetterPartition,
    budgets: readonly ReadBudget[],
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { clock } = this.#context.ports;
    const isSpent = () => budgets.some(({ bytes }) => bytes <= 0);
    if (isSpent() || clock.monotonicMs() < (this.#denials.get(part.topic) ?? Number.NEGATIVE_INFINITY)) return;
    try {
      for await (const batch of batchesOf(this.#context, part, index.to, noOffsets, signal)) {
        const before = index.own.ranges.length;
        for (const letter of batch) if (isLetterOf(letter, groupId)) index.own.add(letter.offset, letter.offset + 1);
        index.to = Math.max(index.to, batch.nextOffset);
        this.#size += index.own.ranges.length - before;
        for (const budget of budgets) budget.bytes -= batch.byteLength;
        if (isSpent()) return;
      }
    } catch (error) {
      if (!(error instanceof ClusterError && error.code === "TOPIC_AUTHORIZATION_FAILED")) throw error;
      this.#denials.set(part.topic, clock.monotonicMs() + deniedMs);
    }
  }
}
