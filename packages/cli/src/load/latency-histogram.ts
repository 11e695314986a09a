// A fixed-size HdrHistogram of latencies in microseconds, with three significant digits.

import { build, type Histogram } from "hdr-histogram-js";

/** A sample count and latency percentiles, in microseconds. */
export interface LatencySummary {
  readonly count: number;
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

/** The longest latency that the histogram records. Longer ones are clamped to it. */
const microsMax = 600_000_000;

export class LatencyHistogram {
  readonly #histogram: Histogram = build({
    lowestDiscernibleValue: 1,
    highestTrackableValue: microsMax,
    numberOfSignificantValueDigits: 3,
    useWebAssembly: false,
  });

  get count(): number {
    return this.#histogram.totalCount;
  }

  record(micros: number, count = 1): void {
    this.#histogram.recordValueWithCount(Math.min(microsMax, Math.max(1, Math.round(micros))), count);
  }

  clear(): void {
    this.#histogram.reset();
  }

  /** Returns the latency percentiles. The histogram must have at least one sample. */
  summary(): LatencySummary {
    const max = this.#histogram.maxValue;
    // A percentile is the upper end of its bucket, which may be above every sample.
    const at = (percentile: number) => Math.min(max, this.#histogram.getValueAtPercentile(percentile));
    return { count: this.count, p50: at(50), p90: at(90), p99: at(99), p999: at(99.9), max };
  }
}
