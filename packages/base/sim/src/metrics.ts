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

/** A tree of label names and values. It finds a series without building the series' name for every update. */
interface LabelNode {
  readonly children: Map<string, LabelNode>;
  observed: Observed | undefined;
}

/** The metrics of one simulated process, which tests can read. Updates after its crash are ignored. */
export class SimMetrics implements Metrics {
  readonly #incarnation: Incarnation;
  readonly #counters = new Map<string, Observed>();
  readonly #gauges = new Map<string, () => number | readonly GaugeSeries<string>[]>();
  readonly #histograms = new Map<string, Observed>();

  constructor(incarnation: Incarnation) {
    this.#incarnation = incarnation;
  }

  counter<Label extends string = never>(options: MetricOptions<Label>): Counter<Label> {
    return { add: this.#recorder(this.#counters, options.name) };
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
    return { observe: this.#recorder(this.#histograms, options.name) };
  }

  /** A counter's or gauge's value, or a histogram's count. 0 for an unknown series. */
  value(name: `varve_${string}`, labels?: Readonly<Record<string, string>>): number {
    const series = seriesName(name, labels);
    return (
      this.#counters.get(series)?.sum ?? this.#gaugeValue(name, series) ?? this.#histograms.get(series)?.count ?? 0
    );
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

  #recorder(all: Map<string, Observed>, name: string): (value: number, labels?: LabelValues<string>) => void {
    const root = newLabelNode();
    return (value, labels) => {
      if (!this.#incarnation.alive) return;
      let node = root;
      for (const label in labels) node = childOf(childOf(node, label), labels[label]!);
      if (node.observed === undefined) {
        const series = seriesName(name, labels);
        node.observed = all.get(series) ?? { count: 0, sum: 0 };
        all.set(series, node.observed);
      }
      node.observed.count++;
      node.observed.sum += value;
    };
  }

  #gaugeValue(name: string, series: string): number | undefined {
    const value = this.#gauges.get(name)?.();
    if (typeof value !== "object") return value;
    return value.slice(0, gaugeSeriesMax).find(({ labels }) => seriesName(name, labels) === series)?.value;
  }
}

function newLabelNode(): LabelNode {
  return { children: new Map(), observed: undefined };
}

function childOf({ children }: LabelNode, key: string): LabelNode {
  if (!children.has(key)) children.set(key, newLabelNode());
  return children.get(key)!;
}

function seriesName<Label extends string>(name: string, labels?: LabelValues<Label>): string {
  if (labels === undefined) return name;
  const pairs = Object.entries<string>(labels).sort(([one], [other]) => (one < other ? -1 : 1));
  return `${name}{${pairs.map(([label, value]) => `${label}=${value}`).join(",")}}`;
}
