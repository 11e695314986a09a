// Aggregates samples into a median and range, and compares them with their goal.

/** A ratio is the measured value divided by the baseline (`floor`) of the same pair. */
export type Goal =
  | { readonly kind: "ratio at least" | "ratio at most"; readonly ratio: number }
  | { readonly kind: "at most"; readonly value: number }
  /** Applies to every sample, not just the median. */
  | { readonly kind: "always at most"; readonly value: number }
  /** Reported without a target. */
  | { readonly kind: "shown" };

export interface Measure {
  readonly unit: string;
  readonly goal: Goal;
}

/** One pair's outcome for one measure. */
export interface Sample {
  readonly value: number;
  /** The baseline's value. */
  readonly floor?: number;
  /** The load generator was saturated and the server was not, so the value understates the server. */
  readonly isLoadLimited?: boolean;
  /** Why the baseline's value is unfit for a ratio, if it is. */
  readonly whyNoRatio?: string;
}

export interface Figure {
  readonly name: string;
  readonly unit: string;
  /** Median. */
  readonly value: number;
  /** Median of the baseline; null without one. */
  readonly floor: number | null;
  /** Median of the per-pair ratios, which cancels drift in the machine's speed. Null if most baselines were unfit. */
  readonly ratio: number | null;
  /** Range of the ratio, or of the value if there is no ratio. */
  readonly min: number;
  readonly max: number;
  readonly reps: number;
  readonly goal: string;
  /** Null if there is no target, if it was missed because of the load generator, or if most baselines were unfit. */
  readonly holds: boolean | null;
  readonly note?: string;
}

/** @param samples at least one. */
export function figureOf(name: string, { unit, goal }: Measure, samples: readonly Sample[]): Figure {
  const fit = samples.filter(({ whyNoRatio }) => whyNoRatio === undefined);
  const whyNoRatio = fit.length * 2 > samples.length ? undefined : samples.find((one) => one.whyNoRatio)?.whyNoRatio;
  const compared = whyNoRatio === undefined ? fit : [];
  const ratios = compared.flatMap(({ value, floor }) => (floor === undefined ? [] : [value / floor]));
  const floors = samples.flatMap(({ floor }) => (floor === undefined ? [] : [floor]));
  const values = samples.map(({ value }) => value);
  const ratio = ratios.length === 0 ? null : median(ratios);
  const value = median(values);
  const spread = ratio === null ? values : ratios;
  const isLoadLimited = samples.filter((sample) => sample.isLoadLimited).length * 2 > samples.length;
  const holds = isReached(goal, value, ratio, Math.max(...values));
  return {
    name,
    unit,
    value,
    floor: floors.length === 0 ? null : median(floors),
    ratio,
    min: Math.min(...spread),
    max: Math.max(...spread),
    reps: samples.length,
    goal:
      goal.kind === "shown" ? "shown" : `${goal.kind} ${"value" in goal ? goal.value : Number(goal.ratio.toFixed(2))}`,
    holds: isLoadLimited && holds === false ? null : holds,
    ...(isLoadLimited ? { note: "the load generator was the limit" } : {}),
    ...(whyNoRatio === undefined ? {} : { holds: null, note: `no claim: ${whyNoRatio}` }),
  };
}

function isReached(goal: Goal, value: number, ratio: number | null, worst: number): boolean | null {
  switch (goal.kind) {
    case "shown":
      return null;
    case "at most":
      return value <= goal.value;
    case "always at most":
      return worst <= goal.value;
    case "ratio at least":
      return ratio !== null && ratio >= goal.ratio;
    case "ratio at most":
      return ratio !== null && ratio <= goal.ratio;
  }
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((one, other) => one - other);
  const middle = sorted.length >> 1;
  return sorted.length % 2 === 1 ? sorted[middle]! : (sorted[middle - 1]! + sorted[middle]!) / 2;
}
