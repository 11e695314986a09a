// The headers that reserve a redriven copy of a record for the queue that dead-lettered it.
//
// Applications forward headers. So the mark names the topic and the content that it was written for,
// and means nothing on any other record. copied-records.ts moves it to a copy of the topic.

import { decodeUtf8, queueHeaders, type TopicId } from "@varve/model";
import { murmur2 } from "./murmur2.ts";
import type { LogRecord } from "./read-records.ts";

type Content = Pick<LogRecord, "key" | "value">;

export interface RedriveMark {
  readonly groupId: string;
  /**
   * Whether the redrive's headers name the topic and content that they were written for. Those of release 0.2 do
   * not, and so may have been forwarded from another record.
   */
  readonly isScoped: boolean;
}

/**
 * The header that names the consumer group for which a dead letter was put back into its topic. Queues
 * and the SDK's other groups skip that record, since they have had the original.
 */
export const consumerGroupHeader = "varve.queue.consumer";

export function redriveHeaders(record: Content, topicId: TopicId, groupId: string): [string, string][] {
  return [
    [queueHeaders.onlyGroup, groupId],
    [queueHeaders.onlyGroupScope, scopeOf(record, topicId)],
  ];
}

/**
 * Reads the headers that address a redriven dead letter to the one queue in which it failed. Undefined if the
 * record has none, or they were written for another record.
 */
export function redriveMarkOf(record: Content & Pick<LogRecord, "headers">, topicId: TopicId): RedriveMark | undefined {
  const header = (name: string) => record.headers.findLast(({ key }) => key === name)?.value;
  const group = header(queueHeaders.onlyGroup);
  if (!group) return undefined;
  const scope = header(queueHeaders.onlyGroupScope);
  if (scope && decodeUtf8(scope) !== scopeOf(record, topicId)) return undefined;
  return { groupId: decodeUtf8(group), isScoped: Boolean(scope) };
}

/** Whether a redrive has put this record into this topic, for one group or queue. */
export function isRedrivenCopy(record: Content & Pick<LogRecord, "headers">, topicId: TopicId): boolean {
  return record.headers.length > 1 && redriveMarkOf(record, topicId)?.isScoped === true;
}

/** Identifies a topic and a record's key and value, so that a header can say which record it was written for. */
export function scopeOf({ key, value }: Content, topicId: string): string {
  const hash = (field: Uint8Array | null) => (field === null ? "" : (murmur2(field) >>> 0).toString(16));
  return `${topicId}:${hash(key)}:${hash(value)}`;
}
