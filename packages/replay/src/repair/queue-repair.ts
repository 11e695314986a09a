// The part of a repair that is particular to a queue, whose partition leaders reopen the jobs.

import type { QueuePartition } from "@varve/client";
import { OffsetSet } from "@varve/client/tooling";
import { ClusterError, changedJobsMax, errorOf, featureLevels, hasCode, ignoring, type Offset } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Context } from "../context.ts";
import { eraOf } from "../era.ts";
import { ReplayError } from "../error.ts";
import { logBounds, type TopicRange } from "../range.ts";
import { rejectOvertaking } from "./delayed-jobs.ts";
import type { RepairCounts, RepairScan } from "./scan.ts";

const retryMs = 200;
const attemptsMax = 300;

/** How far a repair has got in giving its records to a queue. It is part of the checkpoint. */
export interface HandOver {
  /** By partition, the offset below which the queue has been given all records. */
  readonly ends: Record<number, number>;
  /** How many records the queue has been given. */
  given: number;
  /** How many of them the queue has passed over, as cancelled or as none of its jobs. */
  skipped: number;
}

export class QueueRepair {
  readonly #context: Context;
  readonly #name: string;
  readonly #topic: string;
  readonly #knownFrom = new Map<number, number>();
  readonly isOrdered: boolean;

  private constructor(context: Context, name: string, topic: string, isOrdered: boolean) {
    this.#context = context;
    this.#name = name;
    this.#topic = topic;
    this.isOrdered = isOrdered;
  }

  /** Returns undefined unless a queue of this name reads the topic, and no consumer group of that name does. */
  static async find(context: Context, name: string, topic: string): Promise<QueueRepair | undefined> {
    const { varve, signal } = context;
    if ((await varve.admin.groups.offsets(name, { topics: [topic], signal })).length > 0) return undefined;
    const queue = await varve.raw.jobs.describe(name, signal).catch(ignoring("GROUP_ID_NOT_FOUND"));
    if (!queue?.partitions.some((one) => one.topic === topic)) return undefined;
    return new QueueRepair(context, name, topic, queue.config["share.order"] === "key");
  }

  /** Fails unless the cluster can reopen jobs, and the caller may. */
  async check(): Promise<void> {
    const { varve, signal } = this.#context;
    const request = { groupId: this.#name, action: "reopen", offsets: [] } as const;
    for (const place of (await this.#partitions()).slice(0, 1))
      await varve.raw.jobs.change(place, request, signal).catch((cause: unknown) => {
        // A leader of 0.5.0 does not know the action.
        if (!hasCode(cause, "INVALID_REQUEST", "UNSUPPORTED_VERSION")) throw cause;
        const message = `a repair needs feature level ${featureLevels.repairs}; finish the upgrade`;
        throw new ClusterError("UNSUPPORTED_VERSION", message, { cause });
      });
  }

  /** The number of reopened jobs that are unfinished. */
  async remaining(): Promise<number> {
    return sumOf(await this.#partitions(), "reopened");
  }

  /** A text that changes when the queue may have lost reopened jobs: by a cancel, a purge, a promotion or a restore. */
  async mark(): Promise<string> {
    const { varve, signal } = this.#context;
    const { partitions } = await varve.admin.describeTopic(this.#topic, { signal });
    return `${sumOf(await this.#partitions(), "purged")} ${eraOf(partitions[0]!.leaderEpoch)}`;
  }

  /** Drops the reopened jobs of the keys that are not begun. @returns their number. */
  async cancel(): Promise<number> {
    const { varve, signal } = this.#context;
    const before = await this.#partitions();
    for (const one of before) await varve.raw.jobs.purgeBefore(this.#name, one, undefined, signal, ["reopened"]);
    return sumOf(await this.#partitions(), "purged") - sumOf(before, "purged");
  }

  /** Finds the repair's records, and counts those that are finished. */
  async count(scan: RepairScan, range: TopicRange): Promise<RepairCounts> {
    await this.#advance(scan, range);
    const finished = new Map<number, OffsetSet>();
    for (const place of await this.#partitions()) {
      const { all } = scan.foundIn(place.partition);
      const unfinished = new OffsetSet();
      for await (const { jobs } of this.#pages(place, all.ranges[0]?.[0] ?? 0, all.end))
        for (const { offset } of jobs) unfinished.add(offset, offset + 1);
      finished.set(place.partition, all.without(unfinished));
      const knownFrom = this.#knownFrom.get(place.partition) ?? 0;
      if ((finished.get(place.partition)!.ranges[0]?.[0] ?? knownFrom) >= knownFrom) continue;
      const problem = `queue ${this.#name} cannot tell which jobs before offset ${knownFrom} of partition ${place.partition} have run`;
      throw new ReplayError("invalid", `${problem}; begin the range there or later, and add earlier jobs again`);
    }
    if (scan.keys.size > 0) await rejectOvertaking(this.#context, range, scan, await this.#ends());
    return scan.counts(finished);
  }

  /**
   * Has the queue reopen the records, in each partition's order. Yields after each round of calls, once `state` has
   * changed: true if the caller must first wait until no reopened job is left. That is so at each growth of the topic,
   * since a moved key's later records are in another partition.
   * @param mark the result of `mark` before the first call. Once that changes, no further key is begun.
   */
  async *handOver(scan: RepairScan, range: TopicRange, state: HandOver, mark: string): AsyncGenerator<boolean> {
    const { varve, signal } = this.#context;
    const done = new Set<number>();
    for (let era = 0; ;) {
      // This finds the later records that the queue has finished since the last round.
      await this.#advance(scan, range);
      const points = this.isOrdered ? scan.growths[era]?.points : undefined;
      const places = (await this.#partitions()).filter(({ partition }) => !done.has(partition));
      if (places.length === 0) {
        if (points === undefined) return;
        yield true;
        done.clear();
        era += 1;
        continue;
      }
      const isCancelled = (await this.mark()) !== mark;
      let isStalled = true;
      for (const place of places) {
        const { partition } = place;
        const { all, firsts, next, leaderEpoch } = scan.foundIn(partition);
        const end = points === undefined ? next : (points[partition] ?? 0);
        const offsets = offsetsIn(isCancelled ? all.without(firsts) : all, state.ends[partition] ?? 0, end);
        const isLast = offsets.length < changedJobsMax;
        const firstOffsets = offsets.filter((offset) => firsts.has(offset));
        const scannedEnd = this.isOrdered && isLast && points === undefined ? (next as Offset) : undefined;
        const request = { groupId: this.#name, offsets, firstOffsets, scannedEnd, leaderEpoch };
        const results =
          offsets.length === 0 ? [] : await varve.raw.jobs.change(place, { ...request, action: "reopen" }, signal);
        const taken = results.filter((result) => result !== "unread").length;
        if (taken > 0) state.ends[partition] = offsets[taken - 1]! + 1;
        if (taken === offsets.length && isLast) done.add(partition);
        state.given += taken;
        state.skipped += results.filter((result) => result === "finished").length;
        isStalled &&= taken === 0 && offsets.length > 0;
      }
      yield false;
      if (isStalled) await sleep(varve.raw.ports.clock, retryMs, signal);
    }
  }

  /** Scans the range, and for an ordered queue the rest of the topic. */
  async #advance(scan: RepairScan, range: TopicRange): Promise<void> {
    for (const place of scan.skipped.size === 0 ? await this.#partitions() : []) {
      const offsets = new OffsetSet();
      for await (const { skipped } of this.#pages(place, 0, Number.POSITIVE_INFINITY, true)) {
        for (const offset of skipped!.offsets) offsets.add(offset, offset + 1);
        this.#knownFrom.set(place.partition, skipped!.knownFrom);
      }
      scan.skipped.set(place.partition, offsets);
    }
    if (this.isOrdered) return scan.advance(new Map((await this.#ends()).entries()));
    return scan.advance(new Map(range.partitions.map((one) => [one.partition, one.until])));
  }

  async *#pages(place: QueuePartition, start: number, end: number, skipped = false) {
    const { varve, signal } = this.#context;
    for (let from = start; from < end;) {
      const query = { groupId: this.#name, fromOffset: from as Offset, limit: changedJobsMax, states: [], skipped };
      const page = await varve.raw.jobs.summaries(place, query, signal);
      if (page !== undefined) yield page;
      from = page?.nextOffset ?? end;
    }
  }

  #ends(): Promise<number[]> {
    return logBounds(this.#context, this.#topic, "latest", undefined, "read-committed");
  }

  /** The topic's partitions that the queue has begun to read. Waits a minute for those that have no leader. */
  async #partitions(): Promise<readonly QueuePartition[]> {
    const { varve, signal } = this.#context;
    for (let attempt = 1; ; attempt++) {
      const all = (await varve.raw.jobs.describe(this.#name, signal)).partitions.filter(
        (one) => one.topic === this.#topic,
      );
      const error = all.find((one) => one.error)?.error;
      if (error === undefined) return all.filter(({ status }) => status !== undefined);
      if (attempt === attemptsMax) throw errorOf(error);
      await sleep(varve.raw.ports.clock, retryMs, signal);
    }
  }
}

function sumOf(partitions: readonly QueuePartition[], field: "reopened" | "purged"): number {
  return partitions.reduce((sum, { status }) => sum + (status?.[field] ?? 0), 0);
}

/** Lists as many of a set's offsets in [from, until) as one call takes. */
function offsetsIn({ ranges }: OffsetSet, from: number, until: number): Offset[] {
  const offsets: Offset[] = [];
  for (const [start, end] of ranges)
    for (let at = Math.max(start, from); at < Math.min(end, until) && offsets.length < changedJobsMax; at++)
      offsets.push(at as Offset);
  return offsets;
}
