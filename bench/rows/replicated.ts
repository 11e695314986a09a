// Three brokers on one machine, every record on all of them before it is answered: throughput against three bare processes that do the same
// and against a promise of memory alone, and the latency at a rate that nobody finds hard.

import type { ProduceJob } from "../load/protocol.ts";
import { runClusterLoad } from "../load/run-load.ts";
import {
  bareCell,
  halves,
  halvesOf,
  interleaved,
  type LoadOf,
  loadCell,
  type Row,
  type RunContext,
  rowOfPairs,
  shown,
  vitals,
  vitalsOf,
} from "../row.ts";
import { produceLoad } from "./produce.ts";

const partitionCount = 6;
/** As in the bare loop. */
const depth = 48;

function clusterCell({ folder, warmupSeconds, seconds }: RunContext, load: LoadOf<ProduceJob>) {
  return runClusterLoad({ ...load, warmupSeconds, seconds }, folder);
}

const batches = { batchBytes: 65_536, depth, partitionCount };

/**
 * Longer than any load: the file only grows, so that every page of it is one that nobody has touched since the last load. Those of the cluster's
 * eighteen logs are, too, until each has been cut once, which no load of a few seconds comes to.
 */
const neverCutBytes = 2 ** 40;

export const replicated: Row = rowOfPairs(
  {
    name: "replicated-64k",
    about: `3 brokers, acks=all, fsync, ${partitionCount} partitions, batches of 64 KiB, ${depth} in flight, against 3 bare processes`,
    measures: {
      ...halves(0.6),
      "throughput, file overwritten in place": { unit: "MB/s", goal: shown },
      "cpu, file overwritten in place": { unit: "broker CPU s/GB", goal: shown },
      "throughput, file never cut": { unit: "MB/s", goal: shown },
      "cpu, file never cut": { unit: "broker CPU s/GB", goal: shown },
      "latency p50": { unit: "ms", goal: shown },
      ...vitals,
    },
  },
  async (context, at) => {
    const [ours, bare, inPlace, neverCut] = await interleaved(at, [
      () => clusterCell(context, produceLoad("fsync", batches)),
      () => bareCell(context, "replicated-64k", { extend: true }),
      () => bareCell(context, "replicated-64k"),
      () => bareCell(context, "replicated-64k", { extend: true, ringBytes: neverCutBytes }),
    ] as const);
    const beside = halvesOf(ours, inPlace);
    const onFreshMemory = halvesOf(ours, neverCut);
    return {
      ...halvesOf(ours, bare),
      "throughput, file overwritten in place": beside.throughput,
      "cpu, file overwritten in place": beside.cpu,
      "throughput, file never cut": onFreshMemory.throughput,
      "cpu, file never cut": onFreshMemory.cpu,
      "latency p50": { value: ours.latencyMicros!.p50 / 1_000 },
      ...vitalsOf(ours),
    };
  },
);

export const replicatedFsync: Row = rowOfPairs(
  {
    name: "replicated-fsync",
    about: "the load of replicated-64k against the same with durability=replicated",
    measures: { ...halves(0.6), ...vitals },
  },
  async (context, at) => {
    const [fsync, memory] = await interleaved(at, [
      () => clusterCell(context, produceLoad("fsync", batches)),
      () => clusterCell(context, produceLoad("replicated", batches)),
    ] as const);
    return { ...halvesOf(fsync, memory), ...vitalsOf(fsync) };
  },
);

const perSecond = 2_000;
const recordBytes = 1_152;
/** Without any other work on the machine: what is left is the way itself. */
const oneInFlight = produceLoad("fsync", { batchBytes: recordBytes, depth: 1 });

export const replicatedLatency: Row = rowOfPairs(
  {
    name: "replicated-latency",
    about: `${perSecond} records of 1 KiB a second, acks=all, fsync, whatever the answers do: 3 brokers against one`,
    measures: {
      p50: { unit: "ms", goal: shown },
      p99: { unit: "ms", goal: shown },
      max: { unit: "ms", goal: shown },
      "p50, one in flight": { unit: "ms", goal: shown },
      "p50 of the bare loops": { unit: "ms", goal: shown },
      ...vitals,
    },
  },
  async (context, at) => {
    const load = { ...produceLoad("fsync", { batchBytes: recordBytes, depth: 512, partitionCount }), perSecond };
    const [three, one, calmThree, calmOne, bareThree, bareOne] = await interleaved(at, [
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
      "p50, one in flight": { value: calmThree.latencyMicros!.p50 / 1_000, floor: calmOne.latencyMicros!.p50 / 1_000 },
      "p50 of the bare loops": {
        value: bareThree.latencyMicros!.p50 / 1_000,
        floor: bareOne.latencyMicros!.p50 / 1_000,
      },
      ...vitalsOf(three),
    };
  },
);
