// Describes how a call has ended, in the terms that a program can depend on. Messages are left out.

import type { TestCluster } from "@varve/testing";

/** By probe. Each is one line, such as `DeliveryError REQUEST_TIMED_OUT refused, after deliveryTimeoutMs`. */
export type Observations = Record<string, string>;

/** The time limits that a call can run into. They lie far enough apart to tell which one has applied. */
export const limits = { requestTimeoutMs: 3_000, deliveryTimeoutMs: 20_000, "the default deliveryTimeoutMs": 120_000 };
const waitMsMax = 150_000;

/** Starts the calls together, and describes how and when each ends on the cluster's virtual clock. A string is its own description. */
export async function outcomesOf(cluster: TestCluster, calls: Record<string, () => unknown>): Promise<Observations> {
  const outcomes: Observations = {};
  const startMs = cluster.now();
  for (const [name, call] of Object.entries(calls)) {
    void Promise.try(call)
      .then((value) => (typeof value === "string" ? value : `returns ${JSON.stringify(value)}`), describeError)
      .then((text) => (outcomes[name] = `${text}, ${describeDuration(cluster.now() - startMs)}`));
  }
  const names = Object.keys(calls);
  while (names.some((name) => !(name in outcomes)) && cluster.now() - startMs < waitMsMax) await cluster.pass(1_000);
  return Object.fromEntries(names.map((name) => [name, outcomes[name] ?? "keeps waiting"]));
}

export function describeError(error: unknown): string {
  const { name, code, outcome } = error as { name: string; code?: string; outcome?: string };
  return [name, code, outcome].filter((part) => part !== undefined).join(" ");
}

function describeDuration(durationMs: number): string {
  if (durationMs < limits.requestTimeoutMs / 2) return "at once";
  const limit = Object.entries(limits).find(([, ms]) => durationMs > 0.8 * ms && durationMs < 1.3 * ms);
  return `after ${limit?.[0] ?? `${Math.round(durationMs / 1_000)} s`}`;
}
