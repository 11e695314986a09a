// Finds the original of a redriven copy: a dead letter that was put back into its topic for one group or queue. A
// replay that selects the original already carries the record. In any other, the copy stands in for it.

import { ConsumerRecord, type TopicId } from "@varve/client";
import { type Offset, queueHeaders } from "@varve/model";
import { consumerGroupHeader, type RecordHeader, redriveMarkOf, redrivenFrom } from "@varve/record";

const markHeaders: readonly string[] = [queueHeaders.onlyGroup, queueHeaders.onlyGroupScope, consumerGroupHeader];

/** Reconstructs the original of a redriven copy. Undefined for any other record. */
export function originalOf(record: ConsumerRecord, topicId: TopicId): ConsumerRecord | undefined {
  if (record.headers.length < 2 || redriveMarkOf(record, topicId)?.isScoped !== true) return undefined;
  // A copy from an early release or from another topic names no origin. Only a whole partition surely includes it.
  const { partition, offset, timestamp } = redrivenFrom(record, topicId) ?? { ...record, offset: 0, timestamp: 0 };
  const headers = record.headers.filter(({ key }) => !markHeaders.includes(key));
  return new ConsumerRecord(record.topic, partition, offset as Offset, timestamp, record.key, record.value, headers);
}

/** Returns the record with other headers. */
export function withHeaders(record: ConsumerRecord, headers: readonly RecordHeader[]): ConsumerRecord {
  const { topic, partition, offset, timestamp, key, value, topicId } = record;
  return new ConsumerRecord(topic, partition, offset, timestamp, key, value, headers, undefined, topicId);
}
