// A record that has no partition yet, or that has lost it because its topic was recreated.

import type { Compression, TopicId } from "@varve/model";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Settled } from "../../base/records/receipt.ts";
import { namesPartition, unitsOf } from "./batch-records.ts";
import type { PendingBatch } from "./pending-batch.ts";
import type { WholeBatch } from "./whole-batch.ts";
import { bytesBoundOf } from "./whole-batch.ts";

/** A record that is waiting for metadata. */
export interface HeldRecord {
  /** A copy of the record, since the caller may reuse its buffers. */
  readonly record: ProducerRecord;
  /** Several records that must share a batch, and wait in place of `record`, which then only names their partition. */
  readonly whole?: WholeBatch | undefined;
  readonly timestamp: number;
  readonly settled: Settled | undefined;
  readonly generation: number;
  readonly ticket: number;
  readonly bytes: number;
  readonly sinceMs: number;
  readonly deadlineMs: number;
  /** Earlier ids of the topic under which the record may already be stored. Taken from its previous batch. */
  readonly inDoubtTopicIds?: readonly TopicId[] | undefined;
}

/** Turns a sealed batch back into held records. Only those that named their partition keep it. */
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
