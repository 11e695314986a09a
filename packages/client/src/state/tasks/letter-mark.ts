// Marks a pipeline's dead letters, so that a redriven one counts once, and at its own time.

import { decodeUtf8, encodeUtf8 } from "@varve/model";
import { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { StateTopics } from "./topics.ts";

const markHeader = "varve-state-letter";

export interface Redriven {
  /**
   * A record that was put back from the dead-letter topic, with its original timestamp restored and
   * the pipeline's marker header removed.
   */
  readonly record: ConsumerRecord;
  /**
   * Whether the record was dead-lettered before the pipeline's state was rebuilt. It is then skipped,
   * since replaying the input may already have counted it.
   */
  readonly isOutdated: boolean;
}

/**
 * Adds a header to a failed record, by which this pipeline recognizes it if it is put back from the
 * dead-letter topic. A record that already has the header is returned unchanged.
 */
export function withLetterMark(record: ConsumerRecord, topics: StateTopics): ConsumerRecord {
  if (redrivenOf(record, topics) !== undefined) return record;
  const value = encodeUtf8(`${topics.changelog.topicId} ${record.timestamp} ${topics.id}`);
  return changed(record, record.timestamp, [...record.headers, { key: markHeader, value }]);
}

/**
 * Recognizes a record that this pipeline once dead-lettered and that has been put back into its input,
 * and restores its original timestamp.
 * @returns undefined for any other record.
 */
export function redrivenOf(record: ConsumerRecord, { id, changelog }: StateTopics): Redriven | undefined {
  const at = record.headers.findLastIndex(({ key }) => key === markHeader);
  if (at < 0) return undefined;
  const text = decodeUtf8(record.headers[at]!.value ?? new Uint8Array());
  const [, changelogId, timestamp, owner] = /^(\S+) (-?\d{1,16}) (.*)$/s.exec(text) ?? [];
  if (owner !== id) return undefined;
  const isOutdated = changelogId !== changelog.topicId;
  return { record: changed(record, Number(timestamp), record.headers.toSpliced(at, 1)), isOutdated };
}

function changed(record: ConsumerRecord, timestamp: number, headers: ConsumerRecord["headers"]): ConsumerRecord {
  return new ConsumerRecord(
    record.topic,
    record.partition,
    record.offset,
    timestamp,
    record.key,
    record.value,
    headers,
    undefined,
    record.topicId,
  );
}
