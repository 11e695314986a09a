// Counts a group's outstanding dead letters. Offsets alone would also count other groups' letters and
// transaction markers, so a client reads each record once, and remembers which offsets are the group's.

import { ClusterError } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import type { DeadLetterOwner } from "./dead-letter-owner.ts";
import { batchesOf, isLetterOf, type LetterPartition, unsettledPartitions } from "./dead-letters.ts";
import { OffsetSet } from "./offset-set.ts";

export interface DeadLetterCount {
  /** Neither redriven nor discarded. */
  readonly count: number;
  /** False if `count` is an upper bound: not all of the topic has been read yet, or the caller may not read it. */
  readonly isExact: boolean;
}

/** The group's letters among the offsets from `from` to below `to`. */
interface Index {
  readonly from: number;
  to: number;
  readonly own: OffsetSet;
}

/** The bytes that several counts may still read between them. */
export interface ReadBudget {
  bytes: number;
}

/** What one count reads. The next one continues there. */
const readBytesMax = 4_194_304;
/** Bounds the memory of all indexes. Each counts as one range more than it has. */
const rangesMax = 200_000;
/** Counting does not need the read permission, and every denial is audited. */
const deniedMs = 600_000;
const noOffsets = new OffsetSet();

export class DeadLetterCounts {
  readonly #context: ClientContext;
  readonly #indexes = new Map<string, Index>();
  /** By topic, until when it is not read (monotonic). */
  readonly #denials = new Map<string, number>();
  /** At least the size of `#indexes` and `#denials`, in ranges. */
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

  #indexOf(groupId: string, { topicId, partition, settled: { floor } }: LetterPartition): Index {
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
    index: Index,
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
