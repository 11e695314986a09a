// Formats the progress and the result of a benchmark.

import type { BrokerLoad, Workload } from "../../load/index.ts";
import { counted, grouped, printable, sized } from "../../terminal/table.ts";
import type { Figures, Report } from "./figures.ts";

export function progressLine(phase: string, figures: Figures): string {
  const { seconds, latencyMs } = figures;
  const latency = latencyMs === undefined ? "" : `, p50 ${duration(latencyMs.p50)}, p99 ${duration(latencyMs.p99)}`;
  return `${phase} ${seconds.toFixed(0)} s: ${throughput(figures)}${latency}`;
}

export function resultText({ mode, rate, acks, p99Ms }: Workload, report: Report): string {
  const { records, seconds, latencyMs, stored, brokers, brokersError, client } = report;
  const lines = [`Throughput: ${throughput(report)} (${counted(records, "record")} in ${seconds.toFixed(1)} s)`];
  if (latencyMs !== undefined) {
    const label = mode === "e2e" ? "End-to-end" : acks === "none" ? "Send" : "Ack";
    const percentiles = Object.entries(latencyMs).map(
      ([name, ms]) => `${name === "p999" ? "p99.9" : name} ${duration(ms)}`,
    );
    lines.push(`${label} latency: ${percentiles.join(", ")}`);
  }
  const growth = stored?.bytesPerSecond === undefined ? "" : `; all replicas grow by ${sized(stored.bytesPerSecond)}/s`;
  lines.push(
    `Stored: ${stored ? `${grouped(stored.bytesPerRecord)} B per record and replica${growth}` : "unknown"}`,
    ...brokers.map(brokerLine),
    `This client: ${percent(client.busy)} busy`,
  );
  if (brokersError !== undefined)
    lines.push(`Could not read the load of ${brokers.length > 0 ? "all" : "the"} brokers: ${printable(brokersError)}`);
  if (latencyMs !== undefined && rate === undefined)
    lines.push("At full speed, latency is mostly queueing. Use --rate to measure it at a fixed load.");
  if (report.rateSustained === false) lines.push(`--rate ${rate} was not sustained; latency includes the backlog.`);
  if (report.p99Held === false) lines.push(`p99 was above ${p99Ms} ms.`);
  if (client.isSaturated) lines.push(clientLimitLine);
  return lines.join("\n");
}

const clientLimitLine =
  "This client was the limit, so the cluster may take more. Run the command several times at once, on other cores.";

export function searchText(p99Ms: number, rate: number, isClientLimit: boolean): string {
  if (rate === 0) return `No rate held a p99 of ${p99Ms} ms.`;
  const found = `Highest rate with a p99 of at most ${p99Ms} ms: ${grouped(rate)} records/s`;
  return isClientLimit ? `${found}\n${clientLimitLine}` : found;
}

function brokerLine({ id, busy, cpuCores }: BrokerLoad): string {
  return `Broker ${id}: ${busy === undefined ? "did not report its load" : `${percent(busy)} busy, ${cpuCores} cores`}`;
}

function percent(share: number): string {
  return `${Math.round(100 * share)}%`;
}

function throughput({ recordsPerSecond, bytesPerSecond }: Figures): string {
  return `${grouped(recordsPerSecond)} records/s, ${sized(bytesPerSecond)}/s`;
}

function duration(ms: number): string {
  return `${ms >= 100 ? grouped(ms) : ms.toPrecision(3)} ms`;
}
