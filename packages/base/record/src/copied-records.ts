// Decides what a record's headers become in a copy under another topic id, as a replay or a restore of one
// topic makes it. A header that names a topic id, or counts offsets, would otherwise change its meaning.
// docs/reference/copies.md lists everything that a copy carries, translates or leaves behind.

import {
  ClusterError,
  type Compression,
  decodeUtf8,
  type FlowNode,
  joinBytes,
  parseFlowNode,
  queueHeaders,
  type Steps,
  type TopicId,
} from "@varve/model";
import { BatchFilter } from "./compacted-batch.ts";
import { attributesOf, batchSize, isControl } from "./header.ts";
import { surelyLacksHeaders } from "./header-search.ts";
import type { LogRecord } from "./read-records.ts";
import { type RecordHeader, RecordReader } from "./record-reader.ts";
import { isRedrivenCopy } from "./redrive-mark.ts";

type Content = Pick<LogRecord, "key" | "value" | "headers">;

interface TopicCopy {
  readonly from: TopicId;
  readonly to: TopicId;
}

/**
 * Says how each header that a queue acts on is treated when its record is copied to another topic. The type forces
 * a new header to be listed. A "carried" header means the same in every topic, at any offset. A "translated" one
 * names the topic id or counts offsets, so the copy changes the record, skips it or keeps it in its batch. A "positional"
 * one acts on earlier records of its partition, so a copy that filters, splits or adds to those records gives a
 * warning. A "with-mark" one belongs to the headers that address a redriven dead letter to one queue, and counts
 * only while those are valid.
 */
const headerRules: Readonly<Record<keyof typeof queueHeaders, "carried" | "translated" | "positional" | "with-mark">> =
  {
    deliverAt: "carried",
    expiresAt: "carried",
    priority: "carried",
    jobId: "carried",
    cancel: "positional",
    step: "positional",
    event: "positional",
    restart: "with-mark",
    keepResult: "carried",
    attempts: "carried",
    backoffMs: "carried",
    backoffMsMax: "carried",
    deduplicationId: "carried",
    deduplicationMode: "carried",
    deduplicationWaitMsMax: "carried",
    formerDeduplicationId: "carried",
    onlyGroupScope: "translated",
    flow: "translated",
    onlyGroup: "with-mark",
    origin: "with-mark",
  };

/**
 * The queue headers whose meaning depends on the record's topic or offset. A record without them means the same
 * anywhere.
 */
export const placeBoundHeaders: readonly string[] = Object.entries(queueHeaders)
  .filter(([name]) => ["translated", "positional"].includes(headerRules[name as keyof typeof queueHeaders]))
  .map(([, header]) => header);

/** A prefix that makes a job's flow header malformed on purpose, so that a queue dead-letters the job. */
const partialPrefix = "partial ";
const encoder = new TextEncoder();

/**
 * Reads from a job's headers its place in its flow (a tree of dependent jobs, which find each other by their
 * distance in offsets). Undefined for a dead letter or its redrive, which names its flow by the original offset
 * instead.
 */
export function flowNodeOf({ headers }: Pick<Content, "headers">): FlowNode | undefined {
  const header = lastHeader(headers, queueHeaders.flow);
  if (!header?.value || lastHeader(headers, queueHeaders.origin) !== undefined) return undefined;
  return parseFlowNode(decodeUtf8(header.value));
}

/**
 * Returns the headers for a parent job that is copied without all of its children. Its flow header is made
 * invalid, so that it cannot mistake other jobs for them.
 */
export function orphanedHeaders(headers: readonly RecordHeader[]): readonly RecordHeader[] {
  const flow = lastHeader(headers, queueHeaders.flow)!;
  const value = joinBytes([encoder.encode(partialPrefix), flow.value!]);
  return headers.map((header) => (header === flow ? { key: flow.key, value } : header));
}

/**
 * Whether a flow header's value marks a parent job that was copied without all of its children (see
 * `orphanedHeaders`).
 */
export function isOrphanedFlow(text: string): boolean {
  return text.startsWith(partialPrefix);
}

/** Normalizes a record's headers for comparison with its copy in another topic. */
export function comparableHeaders(headers: readonly RecordHeader[]): readonly RecordHeader[] {
  return headers.map((header) => {
    const { key, value } = header;
    if (key === queueHeaders.onlyGroupScope) return { key, value: null };
    const isOrphaned = key === queueHeaders.flow && value && isOrphanedFlow(decodeUtf8(value));
    return isOrphaned ? { key, value: value.subarray(partialPrefix.length) } : header;
  });
}

/**
 * Rewrites batches for a copy under another topic id that keeps their offsets. The headers of redriven records
 * that name the old topic id get the new one.
 * @param batches whole batches, whose checksums have been verified. Their bytes may be overwritten.
 * @returns undefined if no record needs a change.
 */
export function* translateBatches(
  batches: Uint8Array,
  copy: TopicCopy,
  compression: Compression,
): Steps<Uint8Array | undefined> {
  const reader = new RecordReader(compression);
  const filter = new BatchFilter(compression);
  const isCopy = () =>
    reader.headerCount > 1 &&
    reader.headers(placeBoundHeaders).length > 0 &&
    isRedrivenCopy({ key: reader.key, value: reader.value, headers: reader.headers() }, copy.from);
  const translate = () => {
    const headers = isCopy() ? reader.headers() : [];
    // The values are views into the records that the filter copies next, and all topic ids have one length.
    for (const value of [queueHeaders.onlyGroupScope, queueHeaders.origin].map(
      (name) => lastHeader(headers, name)?.value,
    ))
      if (value && decodeUtf8(value).startsWith(copy.from)) encoder.encodeInto(copy.to, value);
    return true;
  };
  function* hasMark(batch: Uint8Array): Steps<boolean> {
    if (isControl(attributesOf(batch, 0)) || surelyLacksHeaders(batch, [queueHeaders.onlyGroupScope])) return false;
    try {
      reader.open(batch, 0, { verify: false });
      return (yield* reader.scan(isCopy)) && (yield* reader.tryOpen(batch));
    } catch (error) {
      // A batch that does not parse is copied as it is.
      if (error instanceof ClusterError) return false;
      throw error;
    }
  }
  const translated: Uint8Array[] = [];
  let hasChanged = false;
  for (let at = 0; at < batches.length; at += batchSize(batches, at)) {
    const batch = batches.subarray(at, at + batchSize(batches, at));
    const isMarked = yield* hasMark(batch);
    translated.push(isMarked ? (yield* filter.filter(batch, reader, translate, undefined)).slice() : batch);
    hasChanged ||= isMarked;
  }
  return hasChanged ? joinBytes(translated) : undefined;
}

function lastHeader(headers: readonly RecordHeader[], name: string): RecordHeader | undefined {
  return headers.findLast(({ key }) => key === name);
}
