// What one half-working node of three costs the clients, against Apache Kafka. librdkafka drives both systems.
// Varve also carries the SDK's producer, group and queues, whose figures have the goals.

import { join } from "node:path";
import { fetchKafkaJars, whyNoKafka } from "../../test/peers/kafka/jvm.ts";
import { Subprocess } from "../../test/peers/subprocess.ts";
import { whyNoLibrdkafka } from "../../test/system/cycles/librdkafka.ts";
import { whyNoNamespaces } from "../../test/system/cycles/network.ts";
import type { Phase, TrialResult } from "../../test/system/gray-failures/trial.ts";
import type { Measure, Sample } from "../figures.ts";
import type { Cell } from "../gray-failures/cell.ts";
import { interleaved, type Row, type RunContext, rowOfPairs, shown } from "../row.ts";

const faultSecondsMin = 20;

interface Reading {
  readonly name: string;
  readonly unit: string;
  readonly atMost?: number;
  /** Marks a figure that is the same for both clients. */
  readonly isShared?: boolean;
  read(result: TrialResult, client: "SDK" | "librdkafka", faultMs: number): number;
}

/** The longest wait of any of the client's flows. The fault's end cuts a wait short, so its length is the limit. */
function longestWait(name: string, phases: readonly Phase[], atMost: number): Reading {
  const read: Reading["read"] = ({ waits }, client, faultMs) => {
    const flows = Object.entries(waits).filter(([flow]) => flow.startsWith(client));
    return Math.min(faultMs, Math.max(...flows.flatMap(([, flow]) => phases.map((phase) => flow[phase].longestMs))));
  };
  return { name, unit: "ms", atMost, read };
}

const gap = [longestWait("gap", ["onset", "lasting"], 10_000)];
const relapses = [longestWait("first gap", ["onset"], 5_000), longestWait("later gaps", ["lasting"], 1_000)];
const medianAck = (result: TrialResult, client: string, phase: Phase) =>
  result.waits[`${client} acks`]![phase].medianMs;
const slowdown: readonly Reading[] = [
  { name: "median ack", unit: "ms", read: (result, client) => medianAck(result, client, "lasting") },
  {
    name: "slowdown",
    unit: "× normal",
    atMost: 2,
    read: (result, client) => medianAck(result, client, "lasting") / medianAck(result, client, "before"),
  },
];
const losses: readonly Reading[] = [
  { name: "lost or failed", unit: "records", atMost: 0, isShared: true, read: ({ lost, failed }) => lost + failed },
];

const plan: readonly (Partial<Cell> & { readonly fault: string; readonly readings: readonly Reading[] })[] = [
  { fault: "one-way", readings: gap },
  { fault: "large-packets", readings: gap },
  { fault: "slow-disk", warmUpMs: 20_000, readings: slowdown },
  { fault: "starved-cpu", warmUpMs: 20_000, readings: slowdown },
  { fault: "stalling-disk", readings: relapses },
  { fault: "flapping-link", readings: relapses },
  { fault: "cut-link", readings: gap },
  { fault: "no-dns", role: "controller", readings: gap },
  { fault: "cut-off", restoreMs: 120_000, readings: [longestWait("gap at the return", ["healed"], 1_000)] },
  { fault: "clock-ahead", faultMs: 15_000, readings: losses },
  { fault: "clock-behind", faultMs: 15_000, readings: losses },
];

function measuresOf(fault: string, { name, unit, atMost, isShared }: Reading): [string, Measure][] {
  const goal: Measure["goal"] = atMost === undefined ? shown : { kind: "at most", value: atMost };
  if (isShared) return [[`${fault}: ${name}`, { unit, goal }]];
  return [
    [`${fault}: ${name}`, { unit, goal: shown }],
    [`${fault}: ${name}, SDK`, { unit, goal }],
  ];
}

async function runCell(cell: Cell, { directory }: RunContext): Promise<TrialResult> {
  process.stderr.write(`gray-failures: ${cell.fault} on ${cell.system}\n`);
  const program = [process.execPath, join(import.meta.dirname, "../gray-failures/cell.ts"), JSON.stringify(cell)];
  const env = directory === "" ? process.env : { ...process.env, TMPDIR: directory };
  return JSON.parse(await new Subprocess("setpriv", ["--pdeathsig", "TERM", ...program], env).output());
}

export const grayFailures: Row = rowOfPairs(
  {
    name: "gray-failures",
    about: "one of 3 nodes half works for --seconds, against Kafka with librdkafka; a gap of that length has not ended",
    measures: Object.fromEntries(
      plan.flatMap(({ fault, readings }) => readings.flatMap((one) => measuresOf(fault, one))),
    ),
    pairs: 1,
    longSeconds: faultSecondsMin,
  },
  async (context, at) => {
    const obstacle = whyNoNamespaces() ?? whyNoLibrdkafka() ?? whyNoKafka();
    if (obstacle !== undefined) throw new Error(`gray-failures cannot run: ${obstacle}`);
    if (!context.isQuick && context.seconds < faultSecondsMin)
      throw new Error(`gray-failures needs --seconds ${faultSecondsMin} or more`);
    // A cell cannot download anything from its namespace.
    await fetchKafkaJars();
    const faultMs = Math.max(faultSecondsMin, context.seconds) * 1_000;
    const samples: Record<string, Sample> = {};
    for (const { readings, ...own } of context.isQuick ? plan.slice(0, 1) : plan) {
      const on = (system: Cell["system"]) => () =>
        runCell({ system, role: "leader", faultMs, restoreMs: 0, ...own }, context);
      const [ours, kafkas] = await interleaved(at, [on("Varve"), on("Kafka")] as const);
      for (const { name, read, isShared } of readings) {
        const label = `${own.fault}: ${name}`;
        samples[label] = { value: read(ours, "librdkafka", faultMs), floor: read(kafkas, "librdkafka", faultMs) };
        if (!isShared) samples[`${label}, SDK`] = { value: read(ours, "SDK", faultMs) };
        const figures = [samples[label].value, samples[label].floor, samples[`${label}, SDK`]?.value];
        const [varve, kafka, sdk] = figures.map((figure) => figure?.toFixed(1) ?? "the same");
        process.stderr.write(`gray-failures: ${label} is ${varve}, on Kafka ${kafka}, with the SDK ${sdk}\n`);
      }
    }
    return samples;
  },
);
