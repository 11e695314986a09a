// Makes a job's delay and expiry count on the client's clock, which in a test cluster is not the process's.
// `QueueDefinition.encode` has no client, so it turns them into times by the process's clock.

import type { AddOptions, Varve } from "@varve/client";
import type { Attributes, JobTimes } from "./tables.ts";

/** How far a client's clock is ahead of the process's. Outside tests it is 0. */
export function clockOffsetMs(varve: Varve): number {
  const processMs = Date.now();
  return Math.round(varve.now() - processMs);
}

/** Names the times of a job that derive from a duration. */
export function processTimesOf(options: AddOptions | undefined): Attributes["processTimes"] {
  const durations = { deliverAt: options?.delayMs, expiresAt: options?.expiresInMs };
  const names = (["deliverAt", "expiresAt"] as const).filter((name) => typeof durations[name] === "number");
  return names.length === 0 ? undefined : names;
}

/** Returns a row's job options, with its times on a client's clock. */
export function onClientClock(
  { jobOptions, processTimes = [] }: Pick<Attributes, "jobOptions" | "processTimes">,
  offsetMs: number,
): JobTimes | undefined {
  const moved = processTimes.map((name) => [name, jobOptions![name]! + offsetMs]);
  return jobOptions && { ...jobOptions, ...Object.fromEntries(moved) };
}
