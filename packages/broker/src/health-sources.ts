// The registry of what this broker can find wrong locally. Sources run only when health is requested.

import type { HealthFinding } from "@varve/api";
import { type Failure, failureOf, type NodeId } from "@varve/model";
import { anySignal, type Clock } from "@varve/runtime";
import { attempt } from "./calls/attempt.ts";

/** A health finding that this broker has made. `brokerId` is set only if the finding is about another broker. */
export type LocalFinding = Omit<HealthFinding, "brokerId"> & { readonly brokerId?: NodeId };

/** A health check, which yields its most urgent findings first. A generator is not run past `findingsPerSourceMax`. */
export type HealthSource = (signal: AbortSignal) => Iterable<LocalFinding> | Promise<Iterable<LocalFinding>>;

export const findingsPerSourceMax = 20;
/** The most health findings that are reported, both per broker and for the whole cluster. */
export const findingsMax = 100;
/** The time limit of one health source. A source that takes longer, or throws `ClusterError`, contributes nothing. */
export const sourceMsMax = 500;

export class HealthSources {
  readonly #nodeId: NodeId;
  readonly #clock: Clock;
  readonly #sources: HealthSource[] = [];

  constructor(nodeId: NodeId, clock: Clock) {
    this.#nodeId = nodeId;
    this.#clock = clock;
  }

  add(source: HealthSource): void {
    this.#sources.push(source);
  }

  async findings(signal: AbortSignal): Promise<readonly HealthFinding[]> {
    const run = async (source: HealthSource, within: AbortSignal) => {
      const first: LocalFinding[] = [];
      for (const finding of await source(within)) if (first.push(finding) === findingsPerSourceMax) break;
      return first;
    };
    const found = await gather(this.#clock, sourceMsMax, signal, this.#sources, run);
    return mostSevere(found.map((finding) => ({ ...finding, brokerId: finding.brokerId ?? this.#nodeId })));
  }
}

/**
 * Collects health findings from all `origins` in parallel. An origin that fails or takes longer than `timeoutMs`
 * contributes the result of `onFailure`.
 */
export async function gather<Origin, Finding>(
  clock: Clock,
  timeoutMs: number,
  signal: AbortSignal,
  origins: readonly Origin[],
  ask: (origin: Origin, signal: AbortSignal) => Promise<readonly Finding[]>,
  onFailure: (origin: Origin, failure: Failure) => readonly Finding[] = () => [],
): Promise<readonly Finding[]> {
  const lists = origins.map((origin) =>
    // A derived signal keeps one listener per broker off the request's own.
    attempt(clock, timeoutMs, anySignal([signal]), (within) => ask(origin, within)).catch((error: unknown) => {
      signal.throwIfAborted();
      return onFailure(origin, failureOf(error));
    }),
  );
  return (await Promise.all(lists)).flat();
}

/** Returns at most `findingsMax` health findings, with problems before warnings. */
export function mostSevere(findings: readonly HealthFinding[]): readonly HealthFinding[] {
  const { problem = [], warning = [] } = Object.groupBy(findings, ({ severity }) => severity);
  return [...problem, ...warning].slice(0, findingsMax);
}
