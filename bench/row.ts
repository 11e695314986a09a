// The benchmark's structure. A row is one benchmark with its goals (see rows/). A cell is one timed
// run. A pair is one repetition: Varve's cell and its baseline, back to back.

import { type BareCell, type BareOptions, type BareResult, runCell } from "./bare/protocol.ts";
import type { Goal, Measure, Sample } from "./figures.ts";
import type { LoadJob, LoadResult } from "./load/protocol.ts";
import { type Load, runLoad } from "./load/run-load.ts";

export interface RunContext {
  /** On the disk under test; empty for the system's temporary directory. */
  readonly directory: string;
  /** Applies to every cell, including baselines. */
  readonly warmupSeconds: number;
  readonly seconds: number;
  /** `--partitions`, for the rows that take it. */
  readonly partitions?: number | undefined;
  /** `--megabytes`, for the rows that take it. */
  readonly megabytes?: number | undefined;
  /** Shrinks the workloads for a smoke test. */
  readonly isQuick: boolean;
}

export type Samples = Readonly<Record<string, Sample>>;

export interface OpenRow {
  /** @param at the pair's index, used to alternate which cell runs first. */
  pair(at: number): Promise<Samples>;
  close(): Promise<void>;
}

export interface Row {
  readonly name: string;
  /** Describes the workload and its baseline. */
  readonly about: string;
  readonly measures: Readonly<Record<string, Measure>>;
  /** Overrides the default number of pairs, unless --pairs is given. */
  readonly pairs?: number;
  /** Marks a long row and sets its default length. It runs only when named, and noise does not repeat it. */
  readonly longSeconds?: number;
  /** Prepares what the pairs share. */
  open(context: RunContext): Promise<OpenRow>;
}

/** A row whose pairs share nothing. */
export function rowOfPairs(row: Omit<Row, "open">, pair: (context: RunContext, at: number) => Promise<Samples>): Row {
  return { ...row, open: async (context) => ({ pair: (at) => pair(context, at), close: async () => {} }) };
}

/** Runs the cells sequentially, in reverse order for odd pairs. */
export async function interleaved<T extends readonly unknown[]>(
  at: number,
  cells: { readonly [Key in keyof T]: () => Promise<T[Key]> },
): Promise<T> {
  const results: unknown[] = new Array(cells.length);
  const order = cells.map((_, index) => index);
  for (const index of at % 2 === 0 ? order : order.reverse()) results[index] = await cells[index]!();
  return results as unknown as T;
}

export function bareCell(
  { directory, warmupSeconds, seconds }: RunContext,
  cell: BareCell,
  options: Partial<BareOptions> = {},
): Promise<BareResult> {
  return runCell(cell, { warmupSeconds, seconds, ...(directory === "" ? {} : { directory }), ...options });
}

/** A job without the fields that the run context supplies. */
export type LoadOf<Job extends LoadJob> = Job extends LoadJob
  ? Omit<Job, "servers" | "warmupSeconds" | "seconds">
  : never;

export function loadCell(
  { directory, warmupSeconds, seconds }: RunContext,
  load: LoadOf<LoadJob>,
): Promise<LoadResult> {
  return runLoad({ ...load, warmupSeconds, seconds } as Load, directory);
}

export const shown: Goal = { kind: "shown" };

/** Goals for both throughput and broker CPU time per byte. */
export function throughputGoals(ratio: number): Readonly<Record<"throughput" | "cpu", Measure>> {
  return {
    throughput: { unit: "MB/s", goal: { kind: "ratio at least", ratio } },
    cpu: { unit: "broker CPU s/GB", goal: { kind: "ratio at most", ratio: 1 / ratio } },
  };
}

interface Figures {
  readonly seconds: number;
  readonly bytesPerSecond: number;
  readonly serverCpuSeconds: number;
  readonly serverCpuSecondsPerGb: number;
  readonly clientCpuSeconds: number;
}

/** Fractions of a core above which a process is saturated, and below which it has headroom. */
const busyShare = 0.9;
const idleShare = 0.8;

export function throughputSamples(ours: Figures, floor: Figures): Readonly<Record<"throughput" | "cpu", Sample>> {
  const isLoadLimited =
    ours.clientCpuSeconds / ours.seconds >= busyShare && ours.serverCpuSeconds / ours.seconds <= idleShare;
  return {
    throughput: { value: ours.bytesPerSecond / 1e6, floor: floor.bytesPerSecond / 1e6, isLoadLimited },
    cpu: { value: ours.serverCpuSecondsPerGb, floor: floor.serverCpuSecondsPerGb },
  };
}

/** Reported for every load, without a target. */
export const commonMeasures = {
  "CPU per million records": { unit: "broker CPU s", goal: shown },
  "loop delay": { unit: "ms, p99", goal: shown },
} as const satisfies Readonly<Record<string, Measure>>;

export function commonSamples(ours: LoadResult): Samples {
  return {
    "CPU per million records": { value: ours.serverCpuSecondsPerMillionRecords },
    ...(ours.loopDelayMs === undefined ? {} : { "loop delay": { value: ours.loopDelayMs } }),
  };
}
