// The definition of a row of the comparison, and its saved result.

import type { Machine } from "../machine.ts";
import type { ClientName } from "./clients/client.ts";
import type { System } from "./cluster.ts";
import type { Testbed } from "./testbed.ts";

/** Lower is better for all but `recordsPerSecond`. */
export const metricLabels = {
  recordsPerSecond: "records/s",
  cpuSecondsPerGb: "broker CPU s/GB",
  residentMb: "MB per node",
  meanMs: "mean ms",
  p50Ms: "p50 ms",
  p99Ms: "p99 ms",
  firstAckMs: "ms to first ack",
  connectionKb: "kB per idle connection",
} as const;

export type Metric = keyof typeof metricLabels;
export type Sample = Readonly<Partial<Record<Metric, number>>>;

export interface Contender {
  readonly label: string;
  readonly system: System;
  readonly client: ClientName;
}

/** One table of the report. */
export interface Section {
  readonly name: string;
  readonly title: string;
  /** Varve first. */
  readonly contenders: readonly Contender[];
}

export interface RowContext {
  readonly testbed: Testbed;
  /** The target length of one run. */
  readonly seconds: number;
  /** Uses little data and skips the warm-up. */
  readonly isQuick: boolean;
  /** Disposed after the row's last run. */
  readonly resources: AsyncDisposableStack;
}

export interface Preparation {
  /** False if the warm-up reached its time limit. */
  readonly isWarm?: boolean;
  readonly batchBytes?: number;
}

export interface Row {
  readonly name: string;
  readonly title: string;
  readonly section: Section;
  /** The chart shows the first. */
  readonly metrics: readonly Metric[];
  prepare(contender: Contender, context: RowContext): Promise<Preparation & { run(pair: number): Promise<Sample> }>;
}

export interface Series extends Preparation {
  readonly label: string;
  readonly samples: Sample[];
}

export interface RowResult {
  readonly at: string;
  readonly machine: Machine;
  readonly seconds: number;
  /** One per contender that ran, Varve first. */
  readonly series: readonly Series[];
}
