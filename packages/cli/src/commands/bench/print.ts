// Formats the progress and the result of a benchmark.

import type { BenchmarkResult, Workload } from "../../load/index.ts";
import { counted, grouped, sized } from "../../terminal/table.ts";

/** A benchmark's results as `--format json` prints them. Byte counts cover record values, before compression. */
export interface Figures {
  readonly seconds: number;
  readonly records: number;
  readonly recordsPerSecond: number;
  readonly bytesPerSecond: number;
  readonly latencyMs?: Readonly<Record<"p50" | "p90" | "p99" | "p999" | "max", number>>;
}

/** The fraction of --rate below which a benchmark reports that it missed the rate. */
const sustainedShare = 0.95;

export function figuresOf({ valueBytes }: Workload, { seconds, records, latencyMicros }: BenchmarkResult): Figures {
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

export function progressLine(phase: string, figures: Figures): string {
  const { seconds, latencyMs } = figures;
  const latency = latencyMs === undefined ? "" : `, p50 ${duration(latencyMs.p50)}, p99 ${duration(latencyMs.p99)}`;
  return `${phase} ${seconds.toFixed(0)} s: ${throughput(figures)}${latency}`;
}

export function resultText({ mode, rate, acks }: Workload, figures: Figures): string {
  const { records, seconds, latencyMs } = figures;
  const lines = [`Throughput: ${throughput(figures)} (${counted(records, "record")} in ${seconds.toFixed(1)} s)`];
  if (latencyMs !== undefined) {
    const label = mode === "e2e" ? "End-to-end" : acks === "none" ? "Send" : "Ack";
    const percentiles = Object.entries(latencyMs).map(
      ([name, ms]) => `${name === "p999" ? "p99.9" : name} ${duration(ms)}`,
    );
    lines.push(`${label} latency: ${percentiles.join(", ")}`);
    if (rate === undefined)
      lines.push("At full speed, latency is mostly queueing. Use --rate to measure it at a fixed load.");
    else if (records + 1 < sustainedShare * rate * seconds)
      lines.push(`--rate ${rate} was not sustained; latency includes the backlog.`);
  }
  return lines.join("\n");
}

function throughput({ recordsPerSecond, bytesPerSecond }: Figures): string {
  return `${grouped(recordsPerSecond)} records/s, ${sized(bytesPerSecond)}/s`;
}

function duration(ms: number): string {
  return `${ms >= 100 ? grouped(ms) : ms.toPrecision(3)} ms`;
}
