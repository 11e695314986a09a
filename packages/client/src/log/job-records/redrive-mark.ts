// Marks the copies that a redrive writes, so that only the queue or group whose dead letter it was gets them.

import { decodeUtf8, type TopicId } from "@varve/model";
import { consumerGroupHeader, type LogRecord, redriveHeaders, redriveMarkOf } from "@varve/record";

/** Identifies a topic, and the consumer group that reads it, if any. */
export interface GroupReader {
  readonly groupId: string | undefined;
  readonly topicId: TopicId;
}

type Content = Pick<LogRecord, "key" | "value" | "headers">;

export function markFor(
  { kind, groupId }: { readonly kind: "queue" | "group"; readonly groupId: string },
  record: Pick<LogRecord, "key" | "value">,
  topicId: TopicId,
): [string, string][] {
  if (kind === "queue") return redriveHeaders(record, topicId, groupId);
  return [...redriveHeaders(record, topicId, ""), [consumerGroupHeader, groupId]];
}

/**
 * Whether a record is a dead letter that was put back into its topic for a queue or another group. This
 * reader has already had the original, and should skip it.
 */
export function isForeignCopy(record: Content, reader: GroupReader): boolean {
  const owner = ownerOf(record, reader.topicId);
  return owner !== undefined && owner !== reader.groupId;
}

/** Whether a record is a dead letter that was put back into its topic for this group. */
export function isCopyForGroup(record: Content, reader: GroupReader): boolean {
  return ownerOf(record, reader.topicId) === reader.groupId;
}

/**
 * For a dead letter that was put back into its topic, returns the consumer group that should process it, or null
 * if it is for a queue. Undefined for an ordinary record.
 */
function ownerOf(record: Content, topicId: TopicId): string | null | undefined {
  const mark = record.headers.length > 1 ? redriveMarkOf(record, topicId) : undefined;
  if (mark?.isScoped !== true) return undefined;
  const group = record.headers.findLast(({ key }) => key === consumerGroupHeader)?.value;
  return mark.groupId !== "" || !group ? null : decodeUtf8(group);
}
