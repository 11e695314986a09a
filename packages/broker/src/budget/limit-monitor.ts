// Gives each limit on accumulated state its fill ratio and its health finding.

import {
  type Clock,
  type LimitUse,
  type LimitWatcher,
  limitWarningRatio,
  type Metrics,
  type StateLimit,
  type StateLimitName,
  stateLimits,
} from "@varve/runtime";
import type { LocalFinding } from "../health-sources.ts";
import { HolderSearch } from "./largest-holders.ts";

interface Fill {
  readonly limit: StateLimitName;
  readonly ratio: number;
  readonly fullest: LimitUse | undefined;
}

export class LimitMonitor implements LimitWatcher {
  readonly #clock: Clock;
  readonly #readers = new Map<StateLimitName, (() => Iterable<LimitUse>)[]>();

  constructor(clock: Clock, metrics: Pick<Metrics, "gauge">) {
    this.#clock = clock;
    metrics.gauge(
      {
        name: "varve_limit_fill_ratio",
        help: "Use of each limit on accumulated state where it is fullest, as a fraction of the limit.",
        labels: ["limit"],
      },
      () => this.#fills().map(({ limit, ratio }) => ({ labels: { limit }, value: ratio })),
    );
  }

  watch(limit: StateLimitName, read: () => Iterable<LimitUse>): void {
    this.#readers.set(limit, [...(this.#readers.get(limit) ?? []), read]);
  }

  async findings(): Promise<LocalFinding[]> {
    const search = new HolderSearch(this.#clock);
    const findings: LocalFinding[] = [];
    for (const { limit, ratio, fullest } of this.#fills()) {
      if (fullest === undefined || ratio < limitWarningRatio) break;
      const { counts, per, effect, remedy, hasOwnFinding }: StateLimit = stateLimits[limit];
      if (hasOwnFinding) continue;
      const { place, used, max, resources = [] } = fullest;
      const what = `${place} has ${used} of at most ${max} ${counts} (${Math.floor(100 * ratio)}%); at the limit, ${effect}`;
      findings.push({ kind: "limit", severity: "warning", what, next: remedy, resources });
      const subject = { text: per === undefined ? `${counts} in ${place}` : `${counts} per ${per}`, remedy, resources };
      findings.push(...(await search.findings(subject, fullest.holders?.() ?? [], String)));
    }
    return findings;
  }

  /**
   * Returns how full each state limit is in the partition or broker where it is fullest. The fullest limit comes
   * first.
   */
  #fills(): Fill[] {
    return Array.from(this.#readers, ([limit, readers]) => {
      let fill: Fill = { limit, ratio: 0, fullest: undefined };
      for (const read of readers) {
        for (const use of read())
          if (use.used / use.max > fill.ratio) fill = { limit, ratio: use.used / use.max, fullest: use };
      }
      return fill;
    }).sort((one, other) => other.ratio - one.ratio);
  }
}
