// Reads the queue headers of a partition's records, without turning the records into jobs.

import { ruleHeaders } from "@varve/coordinators";
import { ClusterError, failureOf, type JobTag, type Offset, type Steps } from "@varve/model";
import { batchSize, CommittedFilter, lastOffsetOf, type RecordHeader, RecordReader } from "@varve/record";
import { releaseAll, runInSteps } from "@varve/runtime";
import { unreadable } from "../../local-logs/unreadable.ts";
import { jobHeadersMax } from "../limits.ts";
import type { QueueContext, QueuePlace } from "../queue-context.ts";

const readBytes = 1_048_576;

/** A callback for each record with a header that queues act on, such as a delay or a priority (`ruleHeaders`). */
type HeaderVisitor = (offset: number, headers: readonly RecordHeader[]) => void;

/**
 * Makes one log read between the offsets `from` and `below`, and calls `visit` for each committed record with a header
 * that queues act on, such as a delay. It may also visit some records before `from`.
 * @param tag the header value that the group's filter selects, if any. Such groups share their reads.
 * @returns the offset at which to continue.
 * @throws {ClusterError} if the object store is unavailable.
 */
export async function scanHeaders(
  context: QueueContext,
  place: QueuePlace,
  { from, below }: { readonly from: number; readonly below: Offset },
  tag: JobTag | undefined,
  visit: HeaderVisitor,
): Promise<number> {
  const tagged = tag && (await context.taggedReads.read(place, from, tag).catch((error) => void failureOf(error)));
  if (tagged !== undefined && tagged.nextOffset > from) {
    for (const run of tagged.runs) if (run.rules.length > 0) visit(run.offset, run.rules);
    return tagged.nextOffset;
  }
  const { partition } = place;
  const reading = partition.history.readCommitted(from as Offset, readBytes, below, "pooled");
  const read = await Promise.resolve(reading).catch(unreadable);
  // An outage of the object store must not make the scan skip the backlog.
  if ("code" in read && read.code === "KAFKA_STORAGE_ERROR" && from < partition.log.logStart)
    throw new ClusterError(read.code, read.message);
  // The queue itself reports what cannot be read, when it gets there.
  if ("kind" in read && read.kind === "damaged") return read.resumeAt;
  if (!("chunks" in read) || read.chunks.length === 0) return below;
  const reader = new RecordReader(context.broker.compression);
  return runInSteps(context.broker.clock, search(reader, read.chunks, new CommittedFilter(read.aborted), visit));
}

/**
 * Visits the records of these batches, and gives their buffers back to the pool.
 * @returns the offset after the last batch.
 */
function* search(
  reader: RecordReader,
  chunks: readonly Uint8Array[],
  filter: CommittedFilter,
  visit: HeaderVisitor,
): Steps<number> {
  const visitRecord = () => {
    if (reader.headerCount === 0 || reader.headerCount > jobHeadersMax) return;
    const headers = reader.headers(ruleHeaders);
    if (headers.length > 0) visit(reader.offset, headers);
  };
  let next = 0;
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += batchSize(chunk, at)) {
      next = lastOffsetOf(chunk, at) + 1;
      if (filter.drops(chunk, at)) continue;
      try {
        reader.open(chunk, at, { verify: false });
        yield* reader.scan(visitRecord);
      } catch (error) {
        failureOf(error);
      }
    }
  }
  reader.close();
  releaseAll(chunks);
  return next;
}
