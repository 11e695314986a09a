// Decides which records between a range's offsets are selected. Every reader of a selection asks `isSelected`.

import { ConsumerRecord, type DecodedRecord, InvalidRecordError, type Topic } from "@varve/client";
import { encodeUtf8, isInTimeRange, isSameList, isStepRecord, type Offset, queueHeaders } from "@varve/model";
import { consumerGroupHeader, isRedrivenCopy, redrivenFrom } from "@varve/record";
import type { Context, ReplayOptions } from "./context.ts";
import { ReplayError } from "./error.ts";
import { compileFilter, type RecordFilter } from "./filter.ts";
import type { TopicRange } from "./range.ts";
import type { ReadContext } from "./reader.ts";
import type { Selection } from "./selection.ts";

export interface SelectionFilter extends RecordFilter {
  /** The typed topic whose values the filter tests, if the selection names one. */
  readonly typedTopic?: Topic | undefined;
  /** The only key that passes. `matches` does not test it. */
  readonly key?: Uint8Array | undefined;
}

/** Compiles a selection's `key` and `where`, if it has either. */
export async function filterOf(
  { key, where, typedTopic }: Selection,
  options: Pick<ReplayOptions, "compileFilter">,
): Promise<SelectionFilter | undefined> {
  if (key !== undefined && typeof key !== "string") throw new ReplayError("invalid", "key must be a string");
  if (where === undefined) return key === undefined ? undefined : withKey(everyRecord, key);
  const compiled = await (options.compileFilter ?? compileFilter)(where);
  const filter =
    typedTopic === undefined || compiled.needs?.value === undefined ? compiled : { ...compiled, typedTopic };
  return key === undefined ? filter : withKey(filter, key);
}

const everyRecord: RecordFilter = {
  matches: () => true,
  failures: { notJson: 0, missingField: 0, otherError: 0 },
  warning: () => undefined,
};

function withKey(filter: SelectionFilter, key: string): SelectionFilter {
  return { ...filter, key: encodeUtf8(key) };
}

/** Returns the context for a read that needs only the selected records, so that a key index can skip the others. */
export function selectedOnly(reader: Reader, { hasKeyIndex }: TopicRange): ReadContext {
  return hasKeyIndex ? { ...reader, onlyKey: reader.filter?.key } : reader;
}

/** Warns if the filter has skipped records that it could not evaluate. */
export function filterWarnings({ filter }: { readonly filter?: RecordFilter | undefined }): string[] {
  const warning = filter?.warning();
  return warning === undefined ? [] : [warning];
}

type Reader = Context & { readonly filter?: SelectionFilter | undefined };
const markHeaders: readonly string[] = [queueHeaders.onlyGroup, queueHeaders.onlyGroupScope, consumerGroupHeader];

/**
 * Whether a record is in the range's time range and passes the filter. The caller checks its offset. A redriven copy
 * repeats an old record, so it is selected only as a stand-in for an original that is not. A job's steps and events
 * are never selected: they name its offset, so they would mean nothing to its copy.
 * @param readMs when the record was fetched (monotonic).
 * @returns a promise only if the record has to wait for a schema or a typed topic.
 */
export function isSelected(
  reader: Reader,
  range: TopicRange,
  record: ConsumerRecord,
  readMs: number,
): boolean | Promise<boolean> {
  if (isStepRecord(record.headers)) return false;
  if (!isRedrivenCopy(record, range.topicId)) return passes(reader, range, record, readMs);
  return !range.skipsCopies && standsIn(reader, range, record, readMs);
}

async function standsIn(reader: Reader, range: TopicRange, copy: ConsumerRecord, readMs: number): Promise<boolean> {
  if (!(await passes(reader, range, copy, readMs))) return false;
  // A copy from an early release or from another topic names no origin. Only a whole partition surely includes it.
  const { partition, offset, timestamp } = redrivenFrom(copy, range.topicId) ?? { ...copy, offset: 0, timestamp: 0 };
  const headers = copy.headers.filter(({ key }) => !markHeaders.includes(key));
  const original = new ConsumerRecord(
    copy.topic,
    partition,
    offset as Offset,
    timestamp,
    copy.key,
    copy.value,
    headers,
  );
  const isInRange = (range.originals ?? range.partitions).some(
    (one) => one.partition === partition && one.from <= offset && offset < one.until,
  );
  return !isInRange || !(await passes(reader, range, original, readMs));
}

function passes(
  { varve, signal, filter }: Reader,
  { timeRange }: TopicRange,
  record: ConsumerRecord,
  readMs: number,
): boolean | Promise<boolean> {
  if (!isInTimeRange(timeRange, record.timestamp)) return false;
  if (filter === undefined) return true;
  const { partition, offset, timestamp, key, value } = record;
  if (filter.key !== undefined && (key === null || !isSameList(key, filter.key))) return false;
  const matches = (decoded?: DecodedRecord) =>
    filter.matches(partition, { offset, timestamp, key, value, headers: () => record.headers }, decoded);
  const decoding = filter.needs && varve.admin.schemas.decoder.decode(record, filter.needs, readMs, signal);
  if (filter.typedTopic !== undefined && value !== null)
    return withTypedValue(filter.typedTopic, record, decoding).then(matches);
  return decoding instanceof Promise ? decoding.then(matches) : matches(decoding);
}

/** Replaces the stored value by the one that the topic's readers get. An invalid record is tested as it is stored. */
async function withTypedValue(
  topic: Topic,
  record: ConsumerRecord,
  decoding: DecodedRecord | Promise<DecodedRecord> | undefined,
): Promise<DecodedRecord | undefined> {
  const stored = await decoding;
  try {
    const { value } = await topic.decode(record);
    const json = () => JSON.stringify(value);
    return { ...stored, value: { schemaId: 0, size: record.value!.length, format: "JSON", value, json } };
  } catch (error) {
    if (error instanceof InvalidRecordError) return stored;
    throw error;
  }
}
