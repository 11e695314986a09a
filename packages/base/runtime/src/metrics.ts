// The metrics port. Names start with `varve_` and use base units. Label cardinality must be
// bounded.

export interface MetricOptions<Label extends string> {
  readonly name: `varve_${string}`;
  readonly help: string;
  readonly labels?: readonly Label[];
}

export type LabelValues<Label extends string> = Readonly<Record<Label, string>>;

export interface Counter<Label extends string = never> {
  add(value: number, labels?: LabelValues<Label>): void;
}
export interface Histogram<Label extends string = never> {
  observe(value: number, labels?: LabelValues<Label>): void;
}

/** One series of a labelled gauge. Label values may be any text. */
export interface GaugeSeries<Label extends string> {
  readonly labels: LabelValues<Label>;
  readonly value: number;
}

export interface GaugeOptions<Label extends string> extends MetricOptions<Label> {
  /**
   * Exports the values as a counter, for totals that the caller keeps. Unlike those of `Metrics.counter`, their
   * series can go away.
   */
  readonly type?: "counter";
}

/** The most series that one gauge exports; further ones are dropped. */
export const gaugeSeriesMax = 10_000;

export interface Metrics {
  counter<Label extends string = never>(options: MetricOptions<Label>): Counter<Label>;
  /** Registers a gauge. `read` runs at each scrape. A labelled gauge returns its series, most important first. */
  gauge<Label extends string = never>(
    options: GaugeOptions<Label>,
    read: () => number | readonly GaugeSeries<Label>[],
  ): void;
  /** Registers a histogram. `buckets` holds ascending upper bounds. */
  histogram<Label extends string = never>(
    options: MetricOptions<Label> & { readonly buckets: readonly number[] },
  ): Histogram<Label>;
}
