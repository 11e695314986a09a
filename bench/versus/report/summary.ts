// Medians, ranges and number formats shared by the table and the chart.

import type { Contender } from "../contenders.ts";
import type { Metric, Row, RowResult, Series } from "../row.ts";

export type MeasuredRow = Row & RowResult;

/** Undefined if the contender did not run. */
export function seriesOf({ series }: RowResult, contender: Contender): Series | undefined {
  return series.find(({ label }) => label === contender.label);
}

export function varveFirst(contenders: readonly Contender[]): readonly Contender[] {
  return contenders.toSorted((one, other) => Number(one.system === "Kafka") - Number(other.system === "Kafka"));
}

export function summarize({ samples }: Series, metric: Metric): Record<"median" | "min" | "max", number> {
  const values = samples.map((sample) => sample[metric]!).sort((a, b) => a - b);
  const middle = (values.length - 1) / 2;
  return {
    median: (values[Math.floor(middle)]! + values[Math.ceil(middle)]!) / 2,
    min: values[0]!,
    max: values.at(-1)!,
  };
}

export const formatNumber = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 3 }).format;

export const coldNote = "† The warm-up reached its time limit, so a longer run may do better.";

export function coldMark({ isWarm }: Series): string {
  return isWarm === false ? " †" : "";
}
