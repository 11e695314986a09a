// Turns a benchmark's measurements into the figures that `--format json` prints, and checks them against its targets.

import type { BenchmarkResult, Load, Measurement, Workload } from "../../load/index.ts";

/** Byte counts cover record values, before compression. */
export interface Figures {
  readonly seconds: number;
  readonly records: number;
  readonly recordsPerSecond: number;
  readonly bytesPerSecond: number;
  readonly latencyMs?: Readonly<Record<"p50" | "p90" | "p99" | "p999" | "max", number>>;
}

export interface Report extends Figures, Omit<Load, "clientBusy"> {
  /** Undefined without a rate. */
  readonly rateSustained: boolean | undefined;
  /** Undefined without --p99. */
  readonly p99Held: boolean | undefined;
  /** A record's size in one replica, and how fast all replicas together grow. Null if a leader did not report it. */
  readonly stored: { readonly bytesPerRecord: number; readonly bytesPerSecond?: number } | null;
  readonly client: { readonly busy: number; readonly isSaturated: boolean };
}

/** The fraction of --rate below which a benchmark has missed the rate. */
const sustainedShare = 0.95;
/** A thread that is busier than this makes records wait. */
const saturatedShare = 0.9;

export function figuresOf({ valueBytes }: Workload, { seconds, records, latencyMicros }: Measurement): Figures {
  const totals = {
    seconds: Number(seconds.toFixed(3)),
    records,
    recordsPerSecond: Math.round(records / seconds),
    bytesPerSecond: Math.round((records * valueBytes) / seconds),
  };
  if (latencyMicros === undefined) return totals;
  const { p50, p90, p99, p999, max } = latencyMicros;
  return {
    ...totals,
    latencyMs: { p50: p50 / 1_000, p90: p90 / 1_000, p99: p99 / 1_000, p999: p999 / 1_000, max: max / 1_000 },
  };
}

export function reportOf(workload: Workload, replicationFactor: number, result: BenchmarkResult): Report {
  const { mode, rate, p99Ms, lingerMs } = workload;
  const { records, seconds, storedBytesPerRecord: bytes, load } = result;
  const figures = figuresOf(workload, result);
  const growth = mode !== "consume" && { bytesPerSecond: Math.round((bytes! * replicationFactor * records) / seconds) };
  return {
    ...figures,
    rateSustained: rate === undefined ? undefined : records + 1 >= sustainedShare * rate * (seconds - lingerMs / 1_000),
    p99Held: p99Ms === undefined ? undefined : figures.latencyMs!.p99 <= p99Ms,
    stored: bytes === undefined ? null : { bytesPerRecord: Math.round(bytes), ...growth },
    brokers: load.brokers,
    brokersError: load.brokersError,
    client: { busy: load.clientBusy, isSaturated: load.clientBusy >= saturatedShare },
  };
}

export function meetsTargets({ rateSustained, p99Held }: Report): boolean {
  return rateSustained !== false && p99Held !== false;
}
