// Computes the lag and the health findings of a set of consumer groups. Their offsets are read again only if the
// result can differ.

import type { LogBounds } from "@varve/api";
import type { GroupList, TopicPositions } from "@varve/coordinators";
import type { MetadataImage } from "@varve/metadata";
import { getOrInsert, type PartitionId, partitionKey, type TopicId } from "@varve/model";
import { forEachInSlices, type GaugeSeries, gaugeSeriesMax, TimeSlicer, TopList } from "@varve/runtime";
import type { BoundsCache, BoundsCacheOptions } from "./bounds-cache.ts";
import { GroupFindings } from "./group-findings.ts";
import type { StallTracker } from "./stall-tracker.ts";

export type LagSeries = GaugeSeries<"group" | "topic">;

export function largestFirst(one: LagSeries, other: LagSeries): number {
  return other.value - one.value;
}

export class LagSurvey {
  /** The partitions in which the surveyed consumer groups have committed offsets, by `partitionKey`. */
  readonly partitions: Map<string, PartitionId> = new Map();
  /**
   * The lag of each group in each topic, largest first. A topic with a partition of unknown bounds is omitted,
   * since a partial sum would hide lag.
   */
  series: readonly LagSeries[] = [];
  findings: GroupFindings;
  readonly #options: Pick<BoundsCacheOptions, "clock" | "image">;
  readonly #cache: BoundsCache;
  readonly #stalls: StallTracker;
  /** The log start and end offsets of `partitions`, by topic and partition number. Null stands for unknown ones. */
  readonly #bounds = new Map<TopicId, (LogBounds | null)[]>();
  #lists: readonly GroupList[] = [];
  #topics: WeakSet<MetadataImage["topics"]> | undefined;
  #isStale = false;

  constructor(options: Pick<BoundsCacheOptions, "clock" | "image">, cache: BoundsCache, stalls: StallTracker) {
    this.#options = options;
    this.#cache = cache;
    this.#stalls = stalls;
    this.findings = new GroupFindings(options.clock, stalls);
  }

  /**
   * Sets the groups whose lag is measured, and updates `partitions`. A list that is the same object as before
   * counts as unchanged.
   */
  async select(lists: readonly GroupList[]): Promise<void> {
    const { topics } = this.#options.image();
    const hasSameGroups = lists.length === this.#lists.length && lists.every((list, at) => list === this.#lists[at]);
    if (hasSameGroups && this.#topics?.has(topics)) return;
    this.#lists = lists;
    this.#topics = new WeakSet([topics]);
    this.#isStale = true;
    this.partitions.clear();
    this.#bounds.clear();
    await this.#forEach((positions) => {
      const { topicId } = positions;
      const bounds = getOrInsert(this.#bounds, topicId, () => []);
      positions.forEach((partition) => {
        if (bounds[partition] !== undefined) return;
        bounds[partition] = null;
        const id = { topicId, partition };
        this.partitions.set(partitionKey(id), id);
      });
    });
  }

  /** Computes the groups' lag (`series`) and health `findings`. Call once the cache has polled `partitions`. */
  async measure(): Promise<void> {
    const { clock } = this.#options;
    await forEachInSlices(clock, this.partitions.values(), (id) => {
      const bounds = this.#bounds.get(id.topicId)!;
      const [last, next] = [bounds[id.partition], this.#cache.get(id)];
      this.#isStale ||= last?.highWatermark !== next?.highWatermark || last?.logStart !== next?.logStart;
      bounds[id.partition] = next ?? null;
    });
    if (!this.#isStale && !this.findings.isOutdated) return;
    const series = new TopList(gaugeSeriesMax, largestFirst);
    const findings = new GroupFindings(clock, this.#stalls);
    await this.#forEach((positions) => {
      const bounds = this.#bounds.get(positions.topicId) ?? [];
      const value = lagOf(positions, bounds);
      if (!Number.isNaN(value)) series.add({ labels: { group: positions.groupId, topic: positions.topicName }, value });
      findings.observe(positions, bounds);
    });
    this.series = series.sorted();
    this.findings = findings;
    this.#isStale = false;
  }

  async #forEach(visit: (positions: TopicPositions) => void): Promise<void> {
    const slicer = new TimeSlicer(this.#options.clock);
    for (const list of this.#lists) {
      for (const group of list) {
        for (const positions of group) visit(positions);
        if (slicer.shouldYield) await slicer.yieldNow();
      }
    }
  }
}

/**
 * A group's total lag in one topic. NaN if the group has no offset in the topic, or if a partition's bounds are
 * unknown.
 */
function lagOf(positions: TopicPositions, byPartition: readonly (LogBounds | null)[]): number {
  const sum = { offsets: 0, lag: 0 };
  positions.forEach((partition, offset) => {
    const bounds = byPartition[partition];
    sum.offsets += 1;
    sum.lag += bounds ? Math.max(0, bounds.highWatermark - Math.max(offset, bounds.logStart)) : Number.NaN;
  });
  return sum.offsets === 0 ? Number.NaN : sum.lag;
}
