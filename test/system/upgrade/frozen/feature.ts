// The contract of one feature's part in the frozen data.

import { deepStrictEqual } from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Varve } from "@varve/client";
import type { FrozenCluster } from "./frozen-cluster.ts";

/** A running cluster with the programs of one version: the release's when it is frozen, and later the checkout's. */
export interface Site {
  readonly cluster: FrozenCluster;
  readonly varve: Varve;
  /** The feature level of the release that stores, or has stored, the data. */
  readonly level: number;
  /** The version's source tree. */
  readonly tree: string;
  /** Connects a further client of this version. */
  connect(...options: Parameters<typeof import("@varve/client").connect>): Promise<Varve>;
}

export interface Feature {
  /** The key of its state in the stored JSON. */
  readonly name: string;
  /** The feature level of the first release whose data has it. A feature that is added later starts at that release. */
  readonly since: number;
  /** Whether a restore of the release's backup brings back what `read` returns. */
  readonly isInBackup?: boolean;
  /** Stores the data, with the release. All features do so at the same time. */
  fill?(site: Site): Promise<unknown>;
  /** Runs after every `fill`, one feature at a time. */
  fillLast?(site: Site): Promise<unknown>;
  /** Returns the state as JSON, and changes nothing. The release and the checkout must return the same. */
  read?(site: Site): Promise<unknown>;
  /** Goes on with the stored data, with the checkout. @throws if it does not behave as the release left it. */
  use?(site: Site): Promise<unknown>;
}

/** Repeats `attempt` until it succeeds. @throws its last error after a minute. */
export async function eventually<Result>(attempt: () => Promise<Result> | Result): Promise<Result> {
  for (const untilMs = performance.now() + 60_000; ; await sleep(200)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > untilMs) throw error;
    }
  }
}

/** Waits until `read` returns `expected`. */
export function becomes(read: () => unknown, expected: unknown): Promise<void> {
  return eventually(async () => deepStrictEqual(await read(), expected));
}

/** The committed values of a topic. */
export function valuesOf(varve: Varve, topic: string): Promise<(string | null)[]> {
  return Array.fromAsync(varve.consume(topic, { from: "earliest", until: "end" }), (record) => record.text());
}

/** Runs one step of all features at once. @throws with every failure, by the feature's name. */
export async function eachFeature<Result>(
  features: readonly Feature[],
  step: (feature: Feature) => Promise<Result> | undefined,
): Promise<Record<string, Result | undefined>> {
  const failures: string[] = [];
  const entries = features.map(async (feature) => {
    const result = await step(feature)?.catch((error: Error) => void failures.push(`${feature.name}: ${error.stack}`));
    return [feature.name, result] as const;
  });
  const results = Object.fromEntries(await Promise.all(entries));
  if (failures.length > 0) throw new Error(failures.join("\n\n"));
  return results;
}

/** What every feature reads, as it comes back from a JSON file. */
export async function stateOf(features: readonly Feature[], site: Site): Promise<Record<string, unknown>> {
  return JSON.parse(JSON.stringify(await eachFeature(features, (feature) => feature.read?.(site))));
}
