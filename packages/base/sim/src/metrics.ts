// In-memory metrics of one process, which tests read by name and labels.

import {
  type Counter,
  type GaugeSeries,
  gaugeSeriesMax,
  type Histogram,
  type LabelValues,
  type MetricOptions,
  type Metrics,
} from "@varve/runtime";
import type { Incarnation } from "./incarnation.ts";

interface Observed {
  count: number;
  sum: number;
}

/** Ignores updates after a crash. */
export class SimMetrics implements Metrics {
  readonly #incarnation: Incarnation;
  readonly #counters = new Map<string, number>();
  readonly #gauges = new Map<string, () => number | readonly GaugeSeries<string>[]>();
  readonly #histograms = new Map<string, Observed>();

  constructor(incarnation: Incarnation) {
    this.#incarnation = incarnation;
  }

  counter<Label extends string = never>(options: MetricOptions<Label>): Counter<Label> {
    return {
      add: (value, labels) => {
        if (!this.#incarnation.alive) return;
        const series = seriesName(options.name, labels);
        this.#counters.set(series, (this.#counters.get(series) ?? 0) + value);
      },
    };
  }

  gauge<Label extends string = never>(
    options: MetricOptions<Label>,
    read: () => number | readonly GaugeSeries<Label>[],
  ): void {
    this.#gauges.set(options.name, read);
  }

  histogram<Label extends string = never>(
    options: MetricOptions<Label> & { readonly buckets: readonly number[] },
  ): Histogram<Label> {
    return {
      observe: (value, labels) => {
        if (!this.#incarnation.alive) return;
        const series = seriesName(options.name, labels);
        const observed = this.#histograms.get(series) ?? { count: 0, sum: 0 };
        observed.count++;
        observed.sum += value;
        this.#histograms.set(series, observed);
      },
    };
  }

  /** A counter's or gauge's value, or a histogram's count. 0 for an unknown series. */
  value(name: `varve_${string}`, labels?: Readonly<Record<string, string>>): number {
    const series = seriesName(name, labels);
    return this.#counters.get(series) ?? this.#gaugeValue(name, series) ?? this.#histograms.get(series)?.count ?? 0;
  }

  /** The names of all series, with their labels. */
  *series(): Iterable<string> {
    yield* this.#counters.keys();
    yield* this.#histograms.keys();
    for (const [name, read] of this.#gauges) {
      const value = read();
      yield* typeof value === "number" ? [name] : value.map(({ labels }) => seriesName(name, labels));
    }
  }

  /** Sum of a histogram's observations. */
  sum(name: `varve_${string}`, labels?: Readonly<Record<string, string>>): number {
    return this.#histograms.get(seriesName(name, labels))?.sum ?? 0;
  }

  #gaugeValue(name: string, series: string): number | undefined {
    const value = this.#gauges.get(name)?.();
    if (typeof value !== "object") return value;
    return value.slice(0, gaugeSeriesMax).find(({ labels }) => seriesName(name, labels) === series)?.value;
  }
}

function seriesName<Label extends string>(name: string, labels?: LabelValues<Label>): string {
  if (labels === undefined) return name;
  const pairs = Object.entries<string>(labels).sort(([one], [other]) => (one < other ? -1 : 1));
  return `${name}{${pairs.map(([label, value]) => `${label}=${value}`).join(",")}}`;
}
