// Fetch throughput from a cached log, against a bare stream that reads and checks the same bytes.

import {
  bareCell,
  commonMeasures,
  commonSamples,
  interleaved,
  loadCell,
  type Row,
  rowOfPairs,
  throughputGoals,
  throughputSamples,
} from "../row.ts";

const logBytes = 134_217_728;

export const fetch1m: Row = rowOfPairs(
  {
    name: "fetch-1m",
    about:
      "fetch of a warm log of 128 MiB in 4 partitions, responses of 1 MiB, one request of each partition in flight, against the bare server stream",
    measures: { ...throughputGoals(0.7), ...commonMeasures },
  },
  async (context, at) => {
    const [ours, bare] = await interleaved(at, [
      () =>
        loadCell(context, {
          kind: "fetch",
          topic: "bench",
          partitionCount: 4,
          logBytes,
          batchBytes: 16_384,
          maxBytes: 1_048_576,
        }),
      () => bareCell(context, "fetch-1m"),
    ] as const);
    return { ...throughputSamples(ours, bare), ...commonSamples(ours) };
  },
);
