// Turns a running total into a rate.

import { useMemo, useRef } from "preact/hooks";

/** The default time over which a rate is averaged, long enough for a queue that finishes a few jobs per minute. */
const windowMs = 60_000;

type Sample = readonly [timeMs: number, total: number];

/**
 * Computes a counter's rate per second over the last `spanMs`. Null until there are two samples.
 * @param sampleKey a sample is taken whenever this changes.
 */
export function useRate(total: number | null, sampleKey: unknown, spanMs = windowMs): number | null {
  const samples = useRef<readonly Sample[]>([]);
  return useMemo(() => {
    if (total === null) return null;
    const nowMs = performance.now();
    // A total falls if a topic of the queue was deleted.
    const valid = samples.current.filter(([, earlier]) => earlier <= total);
    const kept = valid.filter(([timeMs], at) => timeMs >= nowMs - spanMs || at === valid.length - 1);
    samples.current = [...kept, [nowMs, total]];
    const [first] = kept;
    return first === undefined || nowMs - first[0] < 500 ? null : ((total - first[1]) * 1_000) / (nowMs - first[0]);
  }, [sampleKey]);
}
