// The recorded duration of each test file and program. The runner starts the longest work first.

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Duration } from "./cpu-time.ts";

/** Each run writes the recorded times, updated with its own, to this file. Copying it to times.tsv records them. */
export const measuredTimesFile = "node_modules/.cache/varve-test/times.tsv";

const heading = "# Seconds, CPU seconds, and the test file or program. See times.ts.";
/** The duration of a test file or program without a line of its own. Shorter ones get none. */
const shortDuration: Duration = { seconds: 1, cpuSeconds: 1 };

export const recordedTimes: ReadonlyMap<string, Duration> = new Map(
  readFileSync(join(import.meta.dirname, "times.tsv"), "utf8")
    .split("\n")
    .filter((line) => line !== "" && !line.startsWith("#"))
    .map((line) => line.split("\t"))
    .map(([seconds, cpuSeconds, name]) => [name!, { seconds: Number(seconds), cpuSeconds: Number(cpuSeconds) }]),
);

export function recordedDuration(name: string): Duration {
  return recordedTimes.get(name) ?? shortDuration;
}

/** @param names every test file and program. The times of those that no longer exist are dropped. */
export function writeMeasuredTimes(names: readonly string[], measured: ReadonlyMap<string, Duration>): void {
  const lines = names.toSorted().flatMap((name) => {
    const duration = measured.get(name) ?? recordedDuration(name);
    const [seconds, cpuSeconds] = [Math.round(duration.seconds), Math.round(duration.cpuSeconds)];
    return seconds > shortDuration.seconds ? [`${seconds}\t${cpuSeconds}\t${name}`] : [];
  });
  mkdirSync(dirname(measuredTimesFile), { recursive: true });
  writeFileSync(measuredTimesFile, `${[heading, ...lines].join("\n")}\n`);
}
