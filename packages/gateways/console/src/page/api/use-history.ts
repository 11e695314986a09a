// Loads the samples that the node remembers, in the form that a chart takes.

import type { BacklogHistory, QueueHistory } from "@varve/rest-api";
import { useMemo } from "preact/hooks";
import { useResource } from "./use-resource.ts";

interface History<Sample> {
  readonly nowMs: number;
  readonly samples: readonly Sample[];
}

/** Converts a node's stored samples for a chart. Shifts their times to the browser's clock, which live samples use. */
export function useChartHistory<Sample extends { readonly timeMs: number }>(
  history: History<Sample> | undefined,
  valuesOf: (sample: Sample) => readonly (number | null)[],
) {
  return useMemo(() => {
    const shiftMs = Date.now() - (history?.nowMs ?? 0);
    return history?.samples.map((sample) => [sample.timeMs + shiftMs, ...valuesOf(sample)] as const);
  }, [history]);
}

/**
 * Loads a group's backlog history for a chart. If that fails, the chart only lacks its past.
 * @param path the group's API path.
 */
export function useBacklogHistory(path: string) {
  return useChartHistory(useResource<BacklogHistory>(`${path}/history`).data, ({ size }) => [size]);
}

/** Loads the history for a queue's depth and delivery charts. If that fails, the charts only lack their past. */
export function useQueueHistory(path: string) {
  const { data } = useResource<QueueHistory>(`${path}/history`);
  return {
    depth: useChartHistory(data, ({ size }) => [size]),
    deliveries: useChartHistory(data, ({ acceptedJobs, failedJobs }) => [acceptedJobs, failedJobs]),
  };
}
