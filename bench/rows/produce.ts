// Produce throughput with pre-encoded batches, against the bare loop.

import type { ProduceJob } from "../load/protocol.ts";
import {
  bareCell,
  commonMeasures,
  commonSamples,
  interleaved,
  type LoadOf,
  loadCell,
  type Row,
  rowOfPairs,
  shown,
  throughputGoals,
  throughputSamples,
} from "../row.ts";

/**
 * Keeps the log between 64 and 128 MiB, like the baseline's file. In a VM, touching fresh memory is
 * slow, so an unbounded log would measure the hypervisor. See
 * docs/reference/bench-features.md.
 */
const boundedLog = { "segment.bytes": "67108864", "retention.bytes": "67108864" } as const;

export function produceLoad(
  durability: "replicated" | "fsync",
  {
    batchBytes = 16_384,
    depth,
    partitionCount = 1,
    isBounded = true,
  }: {
    readonly batchBytes?: number;
    readonly depth: number;
    readonly partitionCount?: number;
    readonly isBounded?: boolean;
  },
): LoadOf<ProduceJob> {
  const config = isBounded ? { durability, ...boundedLog } : { durability };
  return { kind: "produce", topic: "bench", partitionCount, config, batchBytes, depth };
}

function againstBare(name: string, cell: "produce-16k" | "produce-128k", batchBytes: number, ratio: number): Row {
  return rowOfPairs(
    {
      name,
      about: `produce, pre-encoded batches of ${batchBytes / 1_024} KiB, 8 in flight, durability=replicated, against the bare bidi loop`,
      measures: {
        ...throughputGoals(ratio),
        "throughput, file overwritten in place": { unit: "MB/s", goal: shown },
        "cpu, file overwritten in place": { unit: "broker CPU s/GB", goal: shown },
        ...commonMeasures,
      },
    },
    async (context, at) => {
      const [ours, bare, inPlace] = await interleaved(at, [
        () => loadCell(context, produceLoad("replicated", { batchBytes, depth: 8 })),
        // Appends to a growing file, as a log does.
        () => bareCell(context, cell, { extend: true }),
        () => bareCell(context, cell),
      ] as const);
      const againstInPlace = throughputSamples(ours, inPlace);
      return {
        ...throughputSamples(ours, bare),
        "throughput, file overwritten in place": againstInPlace.throughput,
        "cpu, file overwritten in place": againstInPlace.cpu,
        ...commonSamples(ours),
      };
    },
  );
}

export const produce16k: Row = againstBare("produce-16k", "produce-16k", 16_384, 0.7);
export const produce128k: Row = againstBare("produce-128k", "produce-128k", 131_072, 0.8);
