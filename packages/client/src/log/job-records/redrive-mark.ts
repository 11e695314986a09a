// Marks the copies that a redrive writes, so that only the queue or group whose dead letter it was gets them.

import type { TopicId } from "@varve/model";
import { type LogRecord, redriveHeaders, redriveMarkOf } from "@varve/record";

/** Names the consumer group that gets a copy. The mark then names no queue, so that all of them skip it. */
export const consumerGroupHeader = "varve.queue.consumer";

/** A consumer group's view of one topic. */
export interface GroupReader {
  readonly groupId: string;
  readonly topicId: TopicId;
}

const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

export function markFor(
  { kind, groupId }: { readonly kind: "queue" | "group"; readonly groupId: string },
  record: Pick<LogRecord, "key" | "value">,
  topicId: TopicId,
): [string, string][] {
  if (kind === "queue") return redriveHeaders(record, topicId, groupId);
  return [...redriveHeaders(record, topicId, ""), [consumerGroupHeader, groupId]];
}

/** Whether the record repeats an earlier one of its topic for the sake of a queue or another group. */
export function isForeignCopy(record: Pick<LogRecord, "key" | "value" | "headers">, reader: GroupReader): boolean {
  const mark = record.headers.length > 1 ? redriveMarkOf(record, reader.topicId) : undefined;
  if (mark?.isScoped !== true) return false;
  const group = record.headers.findLast(({ key }) => key === consumerGroupHeader)?.value;
  return mark.groupId !== "" || !group || decoder.decode(group) !== reader.groupId;
}
