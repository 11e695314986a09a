// The metrics and health findings of the mirrors that this broker supervises.

import type { MirrorStatus } from "@varve/api";
import type { LocalFinding } from "@varve/broker";
import { supportedFeatureLevels } from "@varve/model";
import type { Metrics } from "@varve/runtime";
import type { Supervisor } from "./supervising/supervisor.ts";

/**
 * How far a mirror may fall behind before health checks warn. A failover in either cluster takes
 * less.
 */
const warnAfterMs = 30_000;

export function exportMirrors(metrics: Metrics, supervisors: () => readonly Supervisor[]): void {
  const gauge = (
    name: `varve_${string}`,
    help: string,
    read: (status: MirrorStatus, supervisor: Supervisor) => number,
  ) =>
    metrics.gauge({ name, help, labels: ["mirror"] }, () =>
      supervisors().map((supervisor) => {
        const { status } = supervisor;
        return { labels: { mirror: status.name }, value: read(status, supervisor) };
      }),
    );
  gauge("varve_mirror_lag_records", "Offsets that a mirror's source has, and this cluster lacks.", ({ lag }) => lag);
  gauge(
    "varve_mirror_behind_seconds",
    "Age of the newest state of a mirror's source that is completely here.",
    (_, { seen }) => seen.behindMs / 1_000,
  );
  gauge(
    "varve_mirror_stopped_topics",
    "Topics of a mirror that are paused or failing, up to 200.",
    ({ topics }) => topics.filter(({ state }) => state === "paused" || state === "failing").length,
  );
}

export function* mirrorFindings(supervisors: readonly Supervisor[]): Iterable<LocalFinding> {
  for (const { status, seen } of supervisors) {
    const next = `\`varve mirror status ${status.name}\` has the details`;
    for (const state of ["paused", "failing"]) {
      const [first, ...others] = status.topics.filter((topic) => topic.state === state);
      // A topic that has no local copy does not add to the mirror's lag.
      if (first === undefined || (state === "failing" && seen.behindMs < warnAfterMs && !seen.isUnfollowed(first.name)))
        continue;
      const which = others.length === 0 ? first.name : `${first.name} and ${others.length} more`;
      yield {
        kind: `mirror-${state}`,
        severity: state === "paused" ? "problem" : "warning",
        what: `mirror ${status.name} does not copy ${which}: ${first.problem}`,
        next,
        resources: [{ type: "topic", name: first.name }],
      };
    }
    const [stale] = seen.staleTopics;
    if (stale !== undefined) {
      const what = `mirror ${status.name} may hold keys of ${stale} that its source has deleted`;
      yield { kind: "mirror-stale", severity: "problem", what, next, resources: [{ type: "topic", name: stale }] };
    }
    const sourceLevel = seen.cluster?.featureLevel ?? 0;
    if (status.isStandby && sourceLevel > supportedFeatureLevels.max) {
      yield {
        kind: "mirror-feature-level",
        severity: "problem",
        what: `the source of standby ${status.name} is at feature level ${sourceLevel}, but this release reads only up to level ${supportedFeatureLevels.max}`,
        next: "upgrade this cluster before a promotion, or it may fail to load the copied queues and catalog",
        resources: [],
      };
    }
    if (seen.behindMs < warnAfterMs && !seen.hasLastingProblem) continue;
    const what = status.isPaused
      ? `mirror ${status.name} is paused, and falls behind ${status.from}`
      : `mirror ${status.name} is ${Math.round(seen.behindMs / 1_000)} s behind ${status.from}, or fails to copy a part of it`;
    yield { kind: "mirror-behind", severity: "warning", what, next, resources: [] };
  }
}
