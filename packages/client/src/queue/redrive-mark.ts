// Recognizes the copies that a redrive wrote, which consumer groups and pipelines skip.

import type { TopicId } from "@varve/model";
import { type LogRecord, redriveMarkOf } from "@varve/record";

/** Whether the record repeats an earlier one of its topic for the sake of one queue. */
export function isRedrivenCopy(record: Pick<LogRecord, "key" | "value" | "headers">, topicId: TopicId): boolean {
  return record.headers.length > 1 && redriveMarkOf(record, topicId)?.isScoped === true;
}
