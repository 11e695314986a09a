// Loads the samples that the node remembers, in the form that a chart takes.

import type { BacklogHistory, QueueHistory } from "@varve/rest-api";
import { useMemo } from "preact/hooks";
import { useResource } from "./use-resource.ts";

interface History<Sample> {
  readonly nowMs: number;
  readonly samples: readonly Sample[];
}

/** Shifts the times to the browser's clock, which a chart's live samples use. */
export function useChartHistory<Sample extends { readonly timeMs: number }>(
  history: History<Sample> | undefined,
  valuesOf: (sample: Sample) => readonly (number | null)[],
) {
  return useMemo(() => {
    const shiftMs = Date.now() - (history?.nowMs ?? 0);
    return history?.samples.map((sample) => [sample.timeMs + shiftMs, ...valuesOf(sample)] as const);
  }, [history]);
}

/** @param path of a group. A failure only leaves the chart without its past. */
export function useBacklogHistory(path: string) {
  return useChartHistory(useResource<BacklogHistory>(`${path}/history`).data, ({ size }) => [size]);
}

/** As `useBacklogHistory`, for the two charts of a queue. */
export function useQueueHistory(path: string) {
  const { data } = useResource<QueueHistory>(`${path}/history`);
  return {
    depth: useChartHistory(data, ({ size }) => [size]),
    deliveries: useChartHistory(data, ({ acceptedJobs, failedJobs }) => [acceptedJobs, failedJobs]),
  };
}
