// Finds the records of a repair: the selected ones, and the later ones of their keys, as far as their reader has got.

import type { ConsumerRecord, GroupOffset } from "@varve/client";
import { finishedOffsetsOf, OffsetSet, type RepairCommit } from "@varve/client/tooling";
import type { Growth } from "@varve/model";
import { flowNodeOf, isRedrivenCopy } from "@varve/record";
import type { Context, ReplayOptions } from "../context.ts";
import { ReplayError } from "../error.ts";
import { Hash } from "../hash.ts";
import { type TopicRange, withoutExpired } from "../range.ts";
import { readRange } from "../reader.ts";

/** The most keys and runs of offsets together, which take about 100 bytes each. */
const defaultSizeMax = 2_000_000;
const flowProblem = "a repaired parent job would get its children's old results; leave flows out, and add them again";

/** The records that a group has finished, and gets again. */
export interface RepairCounts {
  readonly selected: number;
  /** The records that follow a selected one with the same key. Without them, the key would end on an old value. */
  readonly later: number;
}

type ScanContext = Context & Pick<ReplayOptions, "repairSizeMax">;
export type IsSelected = (record: ConsumerRecord, readMs: number) => boolean | Promise<boolean>;

/** What the scan has found in one partition. */
class Found {
  readonly all: OffsetSet = new OffsetSet();
  readonly selected: OffsetSet = new OffsetSet();
  readonly firsts: OffsetSet = new OffsetSet();
  /** The offset up to which the partition is scanned. */
  next: number;
  leaderEpoch = 0;

  constructor(from: number) {
    this.next = from;
  }
}

export class RepairScan {
  /** The hashes of the keys that have a selected record. */
  readonly keys: Set<number> = new Set();
  /** By partition, the records that a queue has ended without running them. The scan passes over these. */
  readonly skipped: Map<number, OffsetSet> = new Map();
  /** The topic's growths, as of the last `advance`. */
  growths: readonly Growth[] = [];
  readonly #context: ScanContext;
  readonly #range: TopicRange;
  readonly #isSelected: IsSelected;
  readonly #found = new Map<number, Found>();
  readonly #queue: { isOrdered: boolean } | undefined;

  /**
   * @param isSelected is called for the records in `range`.
   * @param queue the target, unless that is a group. If it is not ordered, no record has later ones.
   */
  constructor(context: ScanContext, range: TopicRange, isSelected: IsSelected, queue?: { isOrdered: boolean }) {
    this.#queue = queue;
    this.#context = context;
    this.#range = range;
    this.#isSelected = isSelected;
  }

  foundIn(partition: number): Readonly<Found> {
    return this.#found.get(partition) ?? new Found(0);
  }

  /** Reads each of these partitions on to its end offset. */
  async advance(ends: ReadonlyMap<number, number>): Promise<void> {
    const { varve, signal } = this.#context;
    const range = this.#range;
    this.growths = (await varve.admin.describeTopic(range.topic, { signal })).growths ?? [];
    const partitions = [...ends].flatMap(([partition, end]) => {
      const from = this.#found.get(partition)?.next ?? firstNeeded(range, this.growths, partition);
      if (from === undefined) return [];
      if (!this.#found.has(partition)) this.#found.set(partition, new Found(from));
      return { partition, from, until: Math.max(from, end) };
    });
    const selections = new Map(range.partitions.map((one) => [one.partition, one]));
    const readable = await withoutExpired(this.#context, { ...range, partitions }, true);
    const slices = readRange(this.#context, readable, { reusesBuffers: true });
    for await (const { partition, records, nextOffset } of slices) {
      const found = this.#found.get(partition)!;
      const { from = 0, until = 0 } = selections.get(partition) ?? {};
      const skipped = this.skipped.get(partition);
      const readMs = varve.raw.ports.clock.monotonicMs();
      for (const record of records) {
        if (record.offset >= nextOffset) break;
        if (skipped?.has(record.offset)) continue;
        const isSelected = record.offset >= from && record.offset < until && this.#isSelected(record, readMs);
        this.#note(found, record, isSelected instanceof Promise ? await isSelected : isSelected);
      }
      found.leaderEpoch = Math.max(found.leaderEpoch, records.leaderEpoch ?? 0);
      found.next = nextOffset;
      this.#checkSize();
    }
  }

  #checkSize(): void {
    let size = this.keys.size;
    for (const { all, selected, firsts } of this.#found.values())
      size += all.ranges.length + selected.ranges.length + firsts.ranges.length;
    if (size <= (this.#context.repairSizeMax ?? defaultSizeMax)) return;
    throw new ReplayError("invalid", "the repair has too many keys or scattered records; repair a shorter range");
  }

  /** Counts the found records that are among each partition's finished ones. */
  counts(finishedOffsets: ReadonlyMap<number, OffsetSet>): RepairCounts {
    let [selected, all] = [0, 0];
    for (const [partition, finished] of finishedOffsets) {
      const found = this.foundIn(partition);
      selected += found.selected.size - found.selected.without(finished).size;
      all += found.all.size - found.all.without(finished).size;
    }
    return { selected, later: all - selected };
  }

  /**
   * Builds the commits that start the repair from these offsets. The scan must have advanced to them.
   * @param hasNewKeys whether the selected records get new idempotency keys.
   */
  commits(offsets: readonly GroupOffset[], id: string, hasNewKeys: boolean): RepairCommit[] {
    return offsets.flatMap((offset) => {
      const found = this.foundIn(offset.partition);
      const before = finishedOffsetsOf(offset);
      const finished = before.without(found.all);
      if (finished.size === before.size) return [];
      // A record that the group has yet to finish is no repeat, and keeps its key.
      const renewed = hasNewKeys ? found.selected.without(found.selected.without(before)) : "";
      const sets = { firsts: String(found.firsts), renewed: String(renewed) };
      // A record of a later epoch than the group has read may have replaced one that it has finished.
      const leaderEpoch = Math.min(found.leaderEpoch, offset.leaderEpoch ?? found.leaderEpoch);
      return commitOf(offset, finished, { id, until: before.end, leaderEpoch, ...sets });
    });
  }

  #note(found: Found, record: ConsumerRecord, isSelected: boolean): void {
    const { key, offset, leaderEpoch = 0 } = record;
    found.leaderEpoch = Math.max(found.leaderEpoch, leaderEpoch);
    const hash = key === null || this.#queue?.isOrdered === false ? undefined : hashOfKey(key);
    const isFollowing = hash !== undefined && this.keys.has(hash);
    // A redriven copy is no later record, since it has an old value.
    if (!isSelected && (!isFollowing || isRedrivenCopy(record, this.#range.topicId))) return;
    const node = isSelected && this.#queue ? flowNodeOf(record) : undefined;
    if (node?.parent !== undefined && found.all.has(offset - node.index + node.parent))
      throw new ReplayError("invalid", flowProblem);
    found.all.add(offset, offset + 1);
    if (isSelected) found.selected.add(offset, offset + 1);
    if (isFollowing) return;
    found.firsts.add(offset, offset + 1);
    if (hash !== undefined) this.keys.add(hash);
  }
}

export function hashOfKey(key: Uint8Array): number {
  return new Hash().bytes(key).value;
}

/** Builds the commit that replaces `stored`, after which the group has finished exactly these offsets. */
export function commitOf(
  stored: GroupOffset,
  finished: OffsetSet,
  repair: Omit<RepairCommit["repair"], "position" | "finished">,
): RepairCommit {
  // An application's own metadata stays. That of `run` is now part of `finished`.
  const metadata = finishedOffsetsOf({ ...stored, repair: undefined }).end > stored.offset ? "" : stored.metadata;
  const whole = {
    ...repair,
    until: Math.max(repair.until, finished.end),
    position: stored.offset,
    finished: String(finished),
  };
  return { partition: stored.partition, offset: finished.floor, metadata, repair: whole };
}

/** The first offset that may have a selected record, or one of a selected key that a growth has moved here. */
function firstNeeded(range: TopicRange, growths: readonly Growth[], partition: number): number | undefined {
  const selected = range.partitions.filter(({ from, until }) => from < until);
  const growth = growths.find(({ points }) => selected.some((one) => one.from < (points[one.partition] ?? 0)));
  const starts = selected.filter((one) => one.partition === partition).map(({ from }) => from);
  if (growth !== undefined) starts.push(growth.points[partition] ?? 0);
  return starts.length === 0 ? undefined : Math.min(...starts);
}
