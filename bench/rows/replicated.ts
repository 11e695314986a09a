// Throughput and latency with acks=all on three brokers that share one machine.

import type { ProduceJob } from "../load/protocol.ts";
import { runClusterLoad } from "../load/run-load.ts";
import {
  bareCell,
  commonMeasures,
  commonSamples,
  interleaved,
  type LoadOf,
  loadCell,
  type Row,
  type RunContext,
  rowOfPairs,
  shown,
  throughputGoals,
  throughputSamples,
} from "../row.ts";
import { produceLoad } from "./produce.ts";

const partitionCount = 6;
/** As in the bare loop. */
const depth = 48;

function clusterCell({ directory, warmupSeconds, seconds }: RunContext, load: LoadOf<ProduceJob>) {
  return runClusterLoad({ ...load, warmupSeconds, seconds }, directory);
}

const batches = { batchBytes: 65_536, depth, partitionCount };

/**
 * Large enough that the baseline always writes to fresh pages. So do the cluster's 18 logs, which
 * do not reach their retention limit in a short load.
 */
const unboundedBytes = 2 ** 40;

export const replicated: Row = rowOfPairs(
  {
    name: "replicated-64k",
    about: `3 brokers, acks=all, fsync, ${partitionCount} partitions, batches of 64 KiB, ${depth} in flight, against 3 bare processes`,
    measures: {
      ...throughputGoals(0.6),
      "throughput, file overwritten in place": { unit: "MB/s", goal: shown },
      "cpu, file overwritten in place": { unit: "broker CPU s/GB", goal: shown },
      "throughput, file never cut": { unit: "MB/s", goal: shown },
      "cpu, file never cut": { unit: "broker CPU s/GB", goal: shown },
      "latency p50": { unit: "ms", goal: shown },
      ...commonMeasures,
    },
  },
  async (context, at) => {
    const [ours, bare, inPlace, unbounded] = await interleaved(at, [
      () => clusterCell(context, produceLoad("fsync", batches)),
      () => bareCell(context, "replicated-64k", { extend: true }),
      () => bareCell(context, "replicated-64k"),
      () => bareCell(context, "replicated-64k", { extend: true, ringBytes: unboundedBytes }),
    ] as const);
    const againstInPlace = throughputSamples(ours, inPlace);
    const onFreshMemory = throughputSamples(ours, unbounded);
    return {
      ...throughputSamples(ours, bare),
      "throughput, file overwritten in place": againstInPlace.throughput,
      "cpu, file overwritten in place": againstInPlace.cpu,
      "throughput, file never cut": onFreshMemory.throughput,
      "cpu, file never cut": onFreshMemory.cpu,
      "latency p50": { value: ours.latencyMicros!.p50 / 1_000 },
      ...commonSamples(ours),
    };
  },
);

const perSecond = 2_000;
const recordBytes = 1_152;
/** Measures the latency of the path itself, without queueing. */
const oneInFlight = produceLoad("fsync", { batchBytes: recordBytes, depth: 1 });

export const replicatedLatency: Row = rowOfPairs(
  {
    name: "replicated-latency",
    about: `${perSecond} records of 1 KiB a second, acks=all, fsync, open loop: 3 brokers against one`,
    measures: {
      p50: { unit: "ms", goal: shown },
      p99: { unit: "ms", goal: shown },
      max: { unit: "ms", goal: shown },
      "p50, one in flight": { unit: "ms", goal: shown },
      "p50 of the bare loops": { unit: "ms", goal: shown },
      ...commonMeasures,
    },
  },
  async (context, at) => {
    const load = { ...produceLoad("fsync", { batchBytes: recordBytes, depth: 512, partitionCount }), perSecond };
    const [three, one, serialThree, serialOne, bareThree, bareOne] = await interleaved(at, [
      () => clusterCell(context, load),
      () => loadCell(context, load),
      () => clusterCell(context, oneInFlight),
      () => loadCell(context, oneInFlight),
      () => bareCell(context, "paced-1k-replicated"),
      () => bareCell(context, "paced-1k"),
    ] as const);
    const [ours, alone] = [three.latencyMicros!, one.latencyMicros!];
    return {
      p50: { value: ours.p50 / 1_000, floor: alone.p50 / 1_000 },
      p99: { value: ours.p99 / 1_000, floor: alone.p99 / 1_000 },
      max: { value: ours.max / 1_000, floor: alone.max / 1_000 },
      "p50, one in flight": {
        value: serialThree.latencyMicros!.p50 / 1_000,
        floor: serialOne.latencyMicros!.p50 / 1_000,
      },
      "p50 of the bare loops": {
        value: bareThree.latencyMicros!.p50 / 1_000,
        floor: bareOne.latencyMicros!.p50 / 1_000,
      },
      ...commonSamples(three),
    };
  },
);
