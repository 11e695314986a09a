// A record that has no partition yet, or that has lost it because its topic was recreated.

import type { Compression, TopicId } from "@varve/model";
import { recordBytesBound } from "@varve/record";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { Settled } from "../../base/records/receipt.ts";
import { namesPartition, recordsOf } from "./batch-records.ts";
import type { PendingBatch } from "./pending-batch.ts";

/** A record that is waiting for metadata. */
export interface HeldRecord {
  /** A copy, since the caller may reuse its buffers. */
  readonly record: ProducerRecord;
  readonly timestamp: number;
  readonly settled: Settled | undefined;
  readonly generation: number;
  readonly ticket: number;
  readonly bytes: number;
  readonly sinceMs: number;
  readonly deadlineMs: number;
  /** Inherited from the record's previous batch; see `PendingBatch`. */
  readonly inDoubtTopicIds?: readonly TopicId[] | undefined;
}

/** The records of a sealed batch. Only those that named their partition keep it. */
export function* heldRecordsOf(
  batch: PendingBatch,
  partition: number,
  compression: Compression,
): Generator<HeldRecord> {
  const { generation, createdMs: sinceMs, deadlineMs, inDoubtTopicIds } = batch;
  for (const { timestamp, key, value, headers, settled, ticket } of recordsOf(batch, compression)) {
    const pairs = headers.map((header) => [header.key, header.value] as const);
    const record = { key, value, headers: pairs, partition: namesPartition(ticket) ? partition : undefined };
    const bytes = recordBytesBound(key, value, headers);
    yield { record, timestamp, settled, generation, bytes, sinceMs, deadlineMs, inDoubtTopicIds, ticket };
  }
}
