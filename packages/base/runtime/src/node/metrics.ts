// The metrics port. Instruments are plain numbers, and the Prometheus client's registry, loaded at the first
// scrape, formats them. See docs/internals/costs.md.

import { createRequire } from "node:module";
import type * as prom from "@prometheus-io/client";
import { getOrInsert, invariant } from "@varve/model";
import {
  type Counter,
  type GaugeOptions,
  type GaugeSeries,
  gaugeSeriesMax,
  type Histogram,
  type LabelValues,
  type MetricOptions,
  type Metrics,
} from "../metrics.ts";
import { TimeSlicer } from "../time-slicer.ts";
import { nodeClock } from "./clock.ts";
import { descriptorLimit, openDescriptors } from "./descriptors.ts";
import { residentBytes } from "./resident-size.ts";

export interface NodeMetrics extends Metrics {
  /** The scrape response, in the Prometheus text format. */
  expose(): Promise<{ readonly contentType: string; readonly text: string }>;
}

type Labels = Readonly<Record<string, string>>;

/** The name, help text and label names of a counter, gauge or histogram. */
interface Description {
  readonly name: string;
  readonly help: string;
  readonly labels?: readonly string[];
}

/** One line of a Prometheus scrape: a value with its labels. */
interface Sample {
  readonly labels: Labels;
  readonly value: number;
  /** Overrides the metric's name for this line, as for a histogram's `_bucket` lines. */
  readonly metricName?: string;
}

/** A counter, gauge or histogram in the form that the Prometheus client's registry reads. */
interface Collector {
  readonly name: string;
  get(): Promise<{
    readonly name: string;
    readonly help: string;
    readonly type: string;
    readonly values: readonly Sample[];
  }>;
}

function collector(
  { name, help }: Description,
  type: "counter" | "gauge" | "histogram",
  read: () => readonly Sample[],
): Collector {
  return { name, get: async () => ({ name, help, type, values: read() }) };
}

/** A metric's values, one for each combination of label values seen. */
class Series<Value> {
  readonly #labelNames: readonly string[];
  readonly #initial: () => Value;
  readonly #labelled = new Map<string, { readonly labels: Labels; value: Value }>();
  /** The metric's only value, if it has no labels. */
  unlabelled: Value;

  constructor({ labels = [] }: Description, initial: () => Value) {
    this.#labelNames = labels;
    this.#initial = initial;
    this.unlabelled = initial();
  }

  at(labels: Labels): { value: Value } {
    const names = this.#labelNames;
    // The common single label needs no new string.
    const key = names.length === 1 ? labels[names[0]!]! : joinedValues(names, labels);
    return getOrInsert(this.#labelled, key, () => ({ labels: { ...labels }, value: this.#initial() }));
  }

  entries(): readonly { readonly labels: Labels; readonly value: Value }[] {
    return this.#labelNames.length === 0 ? [{ labels: {}, value: this.unlabelled }] : [...this.#labelled.values()];
  }
}

function joinedValues(names: readonly string[], labels: Labels): string {
  return names.map((name) => labels[name]).join("\n");
}

class NodeCounter implements Counter<string> {
  readonly #series: Series<number>;

  constructor(description: Description) {
    this.#series = new Series(description, () => 0);
  }

  add(value: number, labels?: Labels): void {
    if (labels === undefined) this.#series.unlabelled += value;
    else this.#series.at(labels).value += value;
  }

  read(): readonly Sample[] {
    return this.#series.entries();
  }
}

interface Distribution {
  /** The number of observations in each histogram bucket, not cumulative. The last bucket is +Inf. */
  readonly counts: number[];
  sum: number;
}

class NodeHistogram implements Histogram<string> {
  readonly #name: string;
  readonly #bounds: readonly number[];
  readonly #series: Series<Distribution>;

  constructor(description: Description, bounds: readonly number[]) {
    this.#name = description.name;
    this.#bounds = bounds;
    this.#series = new Series(description, () => ({ counts: new Array<number>(bounds.length + 1).fill(0), sum: 0 }));
  }

  observe(value: number, labels?: Labels): void {
    const distribution = labels === undefined ? this.#series.unlabelled : this.#series.at(labels).value;
    let at = 0;
    while (at < this.#bounds.length && value > this.#bounds[at]!) at += 1;
    distribution.counts[at]! += 1;
    distribution.sum += value;
  }

  read(): readonly Sample[] {
    return this.#series.entries().flatMap(({ labels, value: { counts, sum } }) => {
      let cumulative = 0;
      const lines: Sample[] = counts.map((count, at) => {
        cumulative += count;
        return {
          metricName: `${this.#name}_bucket`,
          labels: { le: String(this.#bounds[at] ?? "+Inf"), ...labels },
          value: cumulative,
        };
      });
      lines.push(
        { metricName: `${this.#name}_sum`, labels, value: sum },
        { metricName: `${this.#name}_count`, labels, value: cumulative },
      );
      return lines;
    });
  }
}

class PromMetrics implements NodeMetrics {
  readonly #instruments: Collector[] = [];
  #registry: prom.Registry | undefined;

  constructor() {
    this.#addProcess();
  }

  counter<Label extends string = never>(options: MetricOptions<Label>): Counter<Label> {
    const sum = new NodeCounter(options);
    this.#add(collector(options, "counter", () => sum.read()));
    return sum as Counter<Label>;
  }

  gauge<Label extends string = never>(
    options: GaugeOptions<Label>,
    read: () => number | readonly GaugeSeries<Label>[],
  ): void {
    this.#gauge(options, read);
  }

  histogram<Label extends string = never>(
    options: MetricOptions<Label> & { readonly buckets: readonly number[] },
  ): Histogram<Label> {
    const buckets = new NodeHistogram(options, options.buckets);
    this.#add(collector(options, "histogram", () => buckets.read()));
    return { observe: (value: number, of?: LabelValues<Label>) => buckets.observe(value, of) };
  }

  async expose(): Promise<{ readonly contentType: string; readonly text: string }> {
    this.#registry ??= this.#load();
    // Each instrument can have thousands of series, so the event loop gets a turn between them.
    const slicer = new TimeSlicer(nodeClock);
    const texts: string[] = [];
    for (const { name } of this.#instruments) {
      texts.push(await this.#registry.getSingleMetricAsString(name));
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    return { contentType: this.#registry.contentType, text: `${texts.join("\n\n")}\n` };
  }

  #load(): prom.Registry {
    const Registry = createRequire(import.meta.url)("@prometheus-io/client/lib/registry.js") as typeof prom.Registry;
    const registry = new Registry();
    for (const instrument of this.#instruments) register(registry, instrument);
    return registry;
  }

  #add(instrument: Collector): void {
    invariant(
      !this.#instruments.some(({ name }) => name === instrument.name),
      `two instruments are called ${instrument.name}`,
    );
    this.#instruments.push(instrument);
    if (this.#registry !== undefined) register(this.#registry, instrument);
  }

  #gauge(description: Description & Pick<GaugeOptions<string>, "type">, read: () => number | readonly Sample[]): void {
    const samples = () => {
      const value = read();
      return typeof value === "number" ? [{ labels: {}, value }] : value.slice(0, gaugeSeriesMax);
    };
    this.#add(collector(description, description.type ?? "gauge", samples));
  }

  /** Registers the standard Prometheus process metrics. */
  #addProcess(): void {
    const startSeconds = performance.timeOrigin / 1_000;
    const start = { name: "process_start_time_seconds", help: "Start of the process, seconds since the Unix epoch." };
    this.#gauge(start, () => startSeconds);
    this.#gauge(
      { name: "process_resident_memory_bytes", help: "Resident memory of the process." },
      () => residentBytes() ?? [],
    );
    const limit = descriptorLimit();
    this.#gauge({ name: "process_max_fds", help: "Limit on open file descriptors." }, () => limit ?? []);
    this.#gauge({ name: "process_open_fds", help: "Open file descriptors." }, () => openDescriptors(limit) ?? []);
    const cpu = { name: "process_cpu_seconds_total", help: "CPU time of the process, user and system." };
    const cpuSeconds = () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000_000;
    };
    this.#add(collector(cpu, "counter", () => [{ labels: {}, value: cpuSeconds() }]));
  }
}

function register(registry: prom.Registry, instrument: Collector): void {
  // The registry uses only `name` and `get`, though its type demands the library's classes.
  registry.registerMetric(instrument as unknown as prom.Counter);
}

export function nodeMetrics(): NodeMetrics {
  return new PromMetrics();
}
