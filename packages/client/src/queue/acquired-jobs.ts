// Decodes the jobs of an acquire response.

import type { AcquiredJobs } from "@varve/api";
import type { Compression, Offset } from "@varve/model";
import { batchSize, leaderEpochOf, RecordReader } from "@varve/record";
import { ConsumerRecord } from "../consumer/consumer-record.ts";
import type { TopicPartition } from "../routing/leader-calls.ts";

/** @throws {ClusterError} CORRUPT_MESSAGE */
export function forEachJob(
  compression: Compression,
  { topic, partition }: TopicPartition,
  { ranges, batches }: AcquiredJobs,
  visit: (record: ConsumerRecord, deliveryCount: number) => void,
): void {
  const reader = new RecordReader(compression);
  let next = 0;
  for (let at = 0; at < batches.length; at += batchSize(batches, at)) {
    reader.open(batches, at);
    const leaderEpoch = leaderEpochOf(batches, at);
    while (reader.next()) {
      const { timestamp, key, value } = reader;
      const offset = reader.offset as Offset;
      while (next < ranges.length && ranges[next]!.lastOffset < offset) next += 1;
      const range = ranges[next];
      if (range === undefined || offset < range.firstOffset) continue;
      visit(
        new ConsumerRecord(topic, partition, offset, timestamp, key, value, reader.headers(), leaderEpoch),
        range.deliveryCount,
      );
    }
  }
}
