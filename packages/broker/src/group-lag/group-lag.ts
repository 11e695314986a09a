// Exports `varve_group_lag` and health findings for the groups that this broker coordinates. They
// are computed in the background, so a scrape never waits for another broker.

import { type PartitionId, partitionKey } from "@varve/model";
import { type GaugeSeries, type Metrics, sleep, TimeSlicer } from "@varve/runtime";
import type { HealthSources } from "../health/health-sources.ts";
import { BoundsCache, type BoundsCacheOptions } from "./bounds-cache.ts";
import { GroupFindings, type GroupPosition } from "./group-findings.ts";

const refreshIntervalMs = 5_000;

export interface GroupLagOptions extends BoundsCacheOptions {
  readonly metrics: Pick<Metrics, "gauge">;
  readonly health: Pick<HealthSources, "add">;
  readonly offsetsRetentionMs: number;
  /** Committed offsets. Iterated in steps, so the source may change during an iteration. */
  readonly offsets: () => Iterable<GroupPosition>;
}

type LagSeries = GaugeSeries<"group" | "topic">;

/** Registers the gauge and the health source, and keeps them current. Resolves when `signal` aborts. */
export async function exportGroupLag(options: GroupLagOptions, signal: AbortSignal): Promise<void> {
  const cache = new BoundsCache(options);
  let series: readonly LagSeries[] = [];
  const help = "Records between a group's committed offsets and the high watermarks of a topic.";
  options.metrics.gauge({ name: "varve_group_lag", help, labels: ["group", "topic"] }, () => series);
  const findings = new GroupFindings(options.clock, options.offsetsRetentionMs);
  options.health.add(() => findings.current);
  for (;;) {
    await sleep(options.clock, refreshIntervalMs, signal).catch(() => {});
    if (signal.aborted) return;
    const wanted = new Map<string, PartitionId>();
    await eachOffset(options, ({ id }) => wanted.set(partitionKey(id), id));
    await cache.refresh(wanted, signal);
    series = await sumLag(options, cache);
    await eachOffset(options, (position) => findings.observe(position, cache.get(position.id)));
    findings.endPass();
  }
}

/** Largest first. A series with a partition of unknown bounds is omitted: a partial sum would hide lag. */
async function sumLag(options: GroupLagOptions, cache: BoundsCache): Promise<readonly LagSeries[]> {
  const sums = new Map<string, { readonly labels: LagSeries["labels"]; value: number }>();
  await eachOffset(options, ({ groupId, topicName, id, offset }) => {
    // Topic names contain no space, so keys are unambiguous.
    const key = `${topicName} ${groupId}`;
    const sum = sums.get(key) ?? { labels: { group: groupId, topic: topicName }, value: 0 };
    const bounds = cache.get(id);
    sum.value +=
      bounds === undefined ? Number.NaN : Math.max(0, bounds.highWatermark - Math.max(offset, bounds.logStart));
    sums.set(key, sum);
  });
  return [...sums.values()].filter(({ value }) => !Number.isNaN(value)).sort((one, other) => other.value - one.value);
}

/** Skips offsets of deleted topics. */
async function eachOffset(
  { clock, image, offsets }: GroupLagOptions,
  visit: (position: GroupPosition) => void,
): Promise<void> {
  const slicer = new TimeSlicer(clock);
  for (const position of offsets()) {
    if (image().topics.has(position.id.topicId)) visit(position);
    if (slicer.shouldYield) await slicer.yieldNow();
  }
}
