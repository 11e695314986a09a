// The parameters and results of a benchmark.

import type { Acks, Codec } from "@varve/client";
import type { LatencySummary } from "../latency-histogram.ts";
import type { Load } from "./load-meter.ts";

export interface Workload {
  /** `produce` times acks, `e2e` times delivery to a consumer, and `consume` rereads a backlog. */
  readonly mode: "produce" | "consume" | "e2e";
  /** The size of each record's value. At least 8, since it holds the send time. */
  readonly valueBytes: number;
  /** Records per second over all clients. Undefined sends as fast as possible. */
  readonly rate: number | undefined;
  /** The p99 latency that a run must hold. */
  readonly p99Ms: number | undefined;
  /** How many different keys the records have. Undefined sends none. */
  readonly keys: number | undefined;
  /** Whether `e2e` reads as a consumer group, which has the topic's name. */
  readonly group: boolean;
  readonly partitions: number;
  readonly replicationFactor: number | undefined;
  readonly topicConfig: Readonly<Record<string, string>>;
  readonly acks: Acks;
  readonly compression: Codec;
  readonly lingerMs: number;
  readonly batchBytes: number;
  readonly warmupMs: number;
  readonly durationMs: number;
  /** The disk space that one replica of the whole topic may use; at least `diskBytesMin`. */
  readonly diskBytes: number;
  /** The benchmark fails after this long without progress. */
  readonly timeoutMs: number;
}

export type Phase = "fill" | "join" | "warmup" | "measure" | "drain";

export interface BenchmarkProgress {
  readonly phase: Phase;
  /** The time since the current benchmark phase began. `records` counts from then too. */
  readonly seconds: number;
  readonly records: number;
  /** The latency percentiles so far. Undefined until a record has been timed. */
  readonly latencyMicros: LatencySummary | undefined;
}

export type Measurement = Omit<BenchmarkProgress, "phase">;

export interface BenchmarkResult extends Measurement {
  /** A record's size in one replica, with its key and its share of the batch header. Undefined if it is unknown. */
  readonly storedBytesPerRecord: number | undefined;
  readonly load: Load;
}

/** The smallest disk limit at which each partition's segment holds a full batch. */
export function diskBytesMin({ partitions, valueBytes, batchBytes }: Workload): number {
  return 4 * partitions * Math.max(valueBytes, batchBytes, 4_096);
}

/** The bytes that a batch header and record framing add to a value, in the worst case of one record per batch. */
const recordOverheadBytes = 80;

/**
 * The most records that a benchmark keeps in its topic. They get half the disk limit; the other half is for partly
 * deleted segments.
 */
export function retainedRecordsMax({ diskBytes, valueBytes, keys }: Workload): number {
  const keyBytes = keys === undefined ? 0 : keyOf(keys).length;
  return Math.floor(diskBytes / 2 / (keyBytes + valueBytes + recordOverheadBytes));
}

export function keyOf(index: number): string {
  return `key-${index}`;
}

export function segmentBytes({ diskBytes, partitions }: Workload): number {
  return Math.min(2 ** 30, Math.floor(diskBytes / 2 / partitions));
}
