// Decodes the jobs of an acquire response.

import type { AcquiredJobs } from "@varve/api";
import type { Codec, Compression, Offset, PartitionId } from "@varve/model";
import { batchSize, leaderEpochOf, RecordReader, RepeatedHeaders } from "@varve/record";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientPorts } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";

const codecsByPort = new WeakMap<Compression, readonly Codec[]>();

/**
 * The compression codecs in which a worker accepts batches; the broker decompresses any other. Snappy
 * and LZ4 are left out because they need optional packages, and zstd needs a recent Node.
 */
export function storedCodecsOf(compression: Compression): readonly Codec[] {
  let codecs = codecsByPort.get(compression);
  if (codecs === undefined) {
    try {
      compression.compress("zstd", new Uint8Array(1));
      codecs = ["none", "gzip", "zstd"];
    } catch {
      codecs = ["none", "gzip"];
    }
    codecsByPort.set(compression, codecs);
  }
  return codecs;
}

/**
 * Calls `visit` for each job in one partition's acquire response. The response holds whole batches, so
 * records that are not locked for this caller are skipped.
 * @param sharesHeaders lets records with equal headers share one list. Unsafe if an application may
 * change them.
 * @returns the uncompressed bytes of all batches, which the jobs keep in memory.
 * @throws {ClusterError} CORRUPT_MESSAGE
 */
export function forEachJob(
  { compression, heap }: Pick<ClientPorts, "compression" | "heap">,
  { topic, partition, id }: TopicPartition & { readonly id?: PartitionId },
  { ranges, chunks, isVerified }: AcquiredJobs,
  visit: (record: ConsumerRecord, deliveryCount: number) => void,
  sharesHeaders = false,
): number {
  const repeated = sharesHeaders ? new RepeatedHeaders() : undefined;
  const reader = new RecordReader(compression, heap?.preventTransfer);
  const options = { verify: !isVerified };
  let next = 0;
  let bytes = 0;
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      reader.open(chunk, at, options);
      const leaderEpoch = leaderEpochOf(chunk, at);
      while (reader.next()) {
        const offset = reader.offset as Offset;
        while (next < ranges.length && ranges[next]!.lastOffset < offset) next += 1;
        const range = ranges[next];
        if (range === undefined || offset < range.firstOffset) continue;
        const { timestamp, key, value } = reader;
        const headers = repeated?.read(reader, value) ?? reader.headers();
        visit(
          new ConsumerRecord(topic, partition, offset, timestamp, key, value, headers, leaderEpoch, id?.topicId),
          range.deliveryCount,
        );
      }
      bytes += reader.decompressedBytes;
    }
  }
  return bytes;
}
