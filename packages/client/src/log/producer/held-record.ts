// A record that has no partition yet, or that has lost it because its topic was recreated.

import type { Compression, TopicId } from "@varve/model";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Settled } from "../../base/records/receipt.ts";
import { namesPartition, unitsOf } from "./batch-records.ts";
import type { PendingBatch } from "./pending-batch.ts";
import type { WholeBatch } from "./whole-batch.ts";
import { bytesBoundOf } from "./whole-batch.ts";

/**
 * A record that the producer cannot add to a batch yet, because it is waiting for its topic's or partition's
 * metadata.
 */
export interface HeldRecord {
  /** A copy of the record, since the caller may reuse its buffers. */
  readonly record: ProducerRecord;
  /**
   * A group of records that must share a batch, if this entry waits for metadata on behalf of such a group.
   * `record` then only carries their partition number.
   */
  readonly whole?: WholeBatch | undefined;
  readonly timestamp: number;
  readonly settled: Settled | undefined;
  readonly generation: number;
  readonly ticket: number;
  readonly bytes: number;
  readonly sinceMs: number;
  readonly deadlineMs: number;
  /**
   * Earlier ids of this topic, from before it was recreated, under which a send of the record had an unknown
   * outcome. The record may be stored there.
   */
  readonly inDoubtTopicIds?: readonly TopicId[] | undefined;
}

/**
 * Decodes a batch back into records that wait for a partition, after their topic was recreated. Only records whose
 * sender chose the partition keep it.
 */
export function* heldRecordsOf(
  batch: PendingBatch,
  partition: number,
  compression: Compression,
): Generator<HeldRecord> {
  const { generation, createdMs: sinceMs, deadlineMs, inDoubtTopicIds } = batch;
  for (const unit of unitsOf(batch, compression)) {
    const { timestamp, key, value, headers, settled, ticket } = unit[0]!;
    const pairs = headers.map((header) => [header.key, header.value] as const);
    const record = { key, value, headers: pairs, partition: namesPartition(ticket) ? partition : undefined };
    const bytes = bytesBoundOf(unit);
    const whole = unit.length > 1 ? { records: unit, bytes } : undefined;
    yield { record, whole, timestamp, settled, generation, bytes, sinceMs, deadlineMs, inDoubtTopicIds, ticket };
  }
}
