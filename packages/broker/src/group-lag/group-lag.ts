// Exports `varve_group_lag` and health findings for the groups that this broker coordinates. They
// are computed in the background, so a scrape never waits for another broker.

import type { GroupPositions } from "@varve/coordinators";
import { gaugeSeriesMax, type Metrics, sleep } from "@varve/runtime";
import type { HealthSources } from "../health-sources.ts";
import { BoundsCache, type BoundsCacheOptions } from "./bounds-cache.ts";
import { GroupFindings } from "./group-findings.ts";
import { type LagSeries, LagSurvey, largestFirst } from "./lag-survey.ts";
import { StallTracker } from "./stall-tracker.ts";

const refreshIntervalMs = 5_000;

export interface GroupLagOptions extends BoundsCacheOptions {
  readonly metrics: Pick<Metrics, "gauge">;
  readonly health: Pick<HealthSources, "add">;
  readonly shards: () => readonly GroupPositions[];
}

/** Registers the consumer lag gauge and its health source, and keeps them current. Resolves when `signal` aborts. */
export async function exportGroupLag(options: GroupLagOptions, signal: AbortSignal): Promise<void> {
  const cache = new BoundsCache(options);
  const stalls = new StallTracker(options.clock);
  const active = new LagSurvey(options, cache, stalls);
  const idle = new LagSurvey(options, cache, stalls);
  let series: readonly LagSeries[] = [];
  let findings: readonly GroupFindings[] = [];
  const help = "Offsets between a group's committed offsets and the high watermarks of a topic.";
  options.metrics.gauge({ name: "varve_group_lag", help, labels: ["group", "topic"] }, () => series);
  options.health.add(() => GroupFindings.merge(findings));
  for (;;) {
    await sleep(options.clock, refreshIntervalMs, signal).catch(() => {});
    if (signal.aborted) return;
    // Both lists date from one moment, so that each group is in exactly one.
    const lists = options.shards().map((shard) => ({ active: shard.active(), idle: shard.idle() }));
    await active.select(lists.map((one) => one.active));
    await idle.select(lists.map((one) => one.idle));
    await cache.refresh(new Map([...active.partitions, ...idle.partitions]), signal);
    await active.measure();
    await idle.measure();
    stalls.endPass();
    series = active.series.concat(idle.series).sort(largestFirst).slice(0, gaugeSeriesMax);
    findings = [active.findings, idle.findings];
  }
}
