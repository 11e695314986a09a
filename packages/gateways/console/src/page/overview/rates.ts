// Turns two readings of the brokers' counters into the cluster's rates.

import type { Counters, Traffic } from "@varve/rest-api";

/**
 * The shortest interval over which a rate is computed. Readings are a second apart, so much less means that a
 * broker's clock was set back, which would inflate the rate.
 */
const intervalMsMin = 500;

/**
 * Computes a traffic counter's rate per second over all brokers. Null if a broker has stopped, started or not
 * responded, since a partial sum would look like a drop.
 */
export function rateOf(counter: Exclude<keyof Counters, "timeMs">, before: Traffic, after: Traffic): number | null {
  if (before.nodes.length !== after.nodes.length) return null;
  let total: number | null = null;
  for (const { nodeId, counters } of after.nodes) {
    const earlier = before.nodes.find((node) => node.nodeId === nodeId)?.counters;
    if (!earlier || !counters) return null;
    if (counters.timeMs - earlier.timeMs < intervalMsMin || counters[counter] < earlier[counter]) return null;
    total = (total ?? 0) + ((counters[counter] - earlier[counter]) * 1_000) / (counters.timeMs - earlier.timeMs);
  }
  return total;
}
