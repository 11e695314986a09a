// Passes a broker's metrics through, and keeps those readable that the console's history samples.

import type { Counter, GaugeOptions, GaugeSeries, Histogram, MetricOptions, Metrics } from "@varve/runtime";

type BacklogGauge = (typeof backlogGauges)[number];
const backlogGauges = ["varve_group_lag", "varve_queue_depth"] as const;
const jobCounter = "varve_queue_jobs_total";

export class MetricTap implements Metrics {
  readonly #metrics: Metrics;
  readonly #backlogs = new Map<string, () => unknown>();
  /** The totals of job events, by the metric's label `event`. */
  readonly #jobs = new Map<string, number>();

  constructor(metrics: Metrics) {
    this.#metrics = metrics;
  }

  /** Returns a backlog gauge's current values per group and topic, largest first. */
  backlogs(name: BacklogGauge): readonly GaugeSeries<"group" | "topic">[] {
    return (this.#backlogs.get(name)?.() ?? []) as readonly GaugeSeries<"group" | "topic">[];
  }

  /** Returns the total count of these job events since the broker started. */
  jobs(...events: readonly string[]): number {
    return events.reduce((sum, event) => sum + (this.#jobs.get(event) ?? 0), 0);
  }

  counter<Label extends string = never>(options: MetricOptions<Label>): Counter<Label> {
    const counter = this.#metrics.counter(options);
    if (options.name !== jobCounter) return counter;
    return {
      add: (value, labels) => {
        const { event } = labels as { readonly event: string };
        this.#jobs.set(event, (this.#jobs.get(event) ?? 0) + value);
        counter.add(value, labels);
      },
    };
  }

  gauge<Label extends string = never>(
    options: GaugeOptions<Label>,
    read: () => number | readonly GaugeSeries<Label>[],
  ): void {
    if (backlogGauges.some((name) => name === options.name)) this.#backlogs.set(options.name, read);
    this.#metrics.gauge(options, read);
  }

  histogram<Label extends string = never>(
    options: MetricOptions<Label> & { readonly buckets: readonly number[] },
  ): Histogram<Label> {
    return this.#metrics.histogram(options);
  }
}
