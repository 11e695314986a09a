// The cost of fsync with 100 partitions, against one partition.

import {
  commonMeasures,
  commonSamples,
  interleaved,
  loadCell,
  type Row,
  rowOfPairs,
  throughputGoals,
  throughputSamples,
} from "../row.ts";
import { produceLoad } from "./produce.ts";

const partitionCount = 100;

export const partitions100: Row = rowOfPairs(
  {
    name: "partitions-100",
    about: `${partitionCount} partitions against 1, fsync before ack, batches of 16 KiB, 64 in flight in all`,
    measures: {
      records: { unit: "per second", goal: { kind: "ratio at least", ratio: 0.7 } },
      cpu: throughputGoals(0.7).cpu,
      ...commonMeasures,
    },
  },
  async (context, at) => {
    const [many, one] = await interleaved(at, [
      // No size limit: split over 100 logs, it would make segment rolls dominate.
      () => loadCell(context, produceLoad("fsync", { depth: 64, partitionCount, isBounded: false })),
      () => loadCell(context, produceLoad("fsync", { depth: 64, isBounded: false })),
    ] as const);
    const { throughput, cpu } = throughputSamples(many, one);
    return {
      records: { ...throughput, value: many.recordsPerSecond, floor: one.recordsPerSecond },
      cpu,
      ...commonSamples(many),
    };
  },
);
