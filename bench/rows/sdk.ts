// The latency of the SDK's `send`, against a bare round trip.

import { bareCell, interleaved, loadCell, type Row, rowOfPairs, shown } from "../row.ts";

export const oneInFlight: Row = rowOfPairs(
  {
    name: "one-in-flight",
    about:
      "the SDK's send of one record of 1 KiB after the other, acks=all, fsync: p50 against a bare bidi round trip with one fdatasync",
    measures: {
      p50: { unit: "µs", goal: { kind: "ratio at most", ratio: 2 } },
      p99: { unit: "µs", goal: shown },
      "p50 of a pre-encoded batch": { unit: "µs", goal: shown },
    },
  },
  async (context, at) => {
    const [send, bare, raw] = await interleaved(at, [
      () =>
        loadCell(context, {
          kind: "send",
          topic: "bench",
          config: { durability: "fsync" },
          valueBytes: 1_024,
          depth: 1,
        }),
      () => bareCell(context, "round-trip-durable"),
      () =>
        loadCell(context, {
          kind: "produce",
          topic: "bench",
          partitionCount: 1,
          config: { durability: "fsync" },
          batchBytes: 1_152,
          depth: 1,
        }),
    ] as const);
    const floor = bare.latencyMicros!;
    return {
      p50: { value: send.latencyMicros!.p50, floor: floor.p50 },
      p99: { value: send.latencyMicros!.p99, floor: floor.p99 },
      "p50 of a pre-encoded batch": { value: raw.latencyMicros!.p50, floor: floor.p50 },
    };
  },
);
