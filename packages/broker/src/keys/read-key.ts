// Reads a page of one key's committed records, or its last one.

import type { KeyPage, KeyPosition, KeyRead, KeyRecord } from "@varve/api";
import { ClusterError, errorOf, topicConfigTable } from "@varve/model";
import { keyHashOf } from "@varve/record";
import { unknownEndFailure } from "../local-logs/unknown-end.ts";
import type { KeyCall, Subscribe } from "./key-call.ts";
import { KeySearch, type Obstacle, readBytesMax } from "./key-search.ts";

const pageBytesTarget = 1_048_576;
/** What a record takes in a response and in memory, besides its content. */
const recordOverheadBytes = 64;
/** Only a compressed batch can hold a larger record, which no response can carry. */
const recordBytesMax: number = topicConfigTable["max.message.bytes"].max;

/** @throws {ClusterError} @throws {DiskError} */
export async function readKey(call: KeyCall, read: KeyRead): Promise<KeyPage> {
  const { partition, leadership, index } = call;
  const hash = keyHashOf(read.key);
  for (let { after } = read; ;) {
    const unknownEnd = unknownEndFailure(partition, leadership);
    if (unknownEnd !== undefined) {
      if (await call.wait(call.onCommit)) continue;
      throw errorOf(unknownEnd);
    }
    const end = Math.max(leadership.highWatermark, after?.offset ?? 0);
    if (after !== undefined && !call.has(after)) await failAsLost(call, after.offset);
    const start = after ?? call.positionAt(Math.min(end, partition.log.logStart));
    const { page, obstacle } = await call.budget.searches.run(() => readPage(call, read, start, end));
    if (after !== undefined && !call.has(after)) await failAsLost(call, after.offset);
    // Retention may have deleted records from the middle of what was read.
    if (start.offset < Math.min(end, partition.log.logStart)) continue;
    // A compaction may have removed a record in favour of one beyond the end that was searched.
    if (partition.log.cleaning.targetOffset > end && leadership.highWatermark > end) continue;
    if (page.records.length > 0) return page;
    if (obstacle !== undefined) {
      if (await call.wait(obstacle.onChange)) continue;
      throw obstacle.error;
    }
    if (page.more || !read.follows) return page;
    after = page.next;
    if (index.surelyLacks(hash, end)) {
      let lacksUntil: number | undefined;
      const onKey: Subscribe = (wake) =>
        index.watch(hash, () => {
          lacksUntil ??= index.indexedEnd;
          wake();
        });
      if (!(await call.wait(onKey))) return page;
      // The follower has missed nothing if other keys' records were deleted meanwhile.
      const passed = Math.min(lacksUntil ?? index.indexedEnd, leadership.highWatermark);
      if (passed > after.offset) after = call.positionAt(passed);
    } else if (leadership.highWatermark <= end) {
      const onEither: Subscribe = (wake) => {
        const stops = [call.onCommit(wake), index.watch(hash, wake)];
        return () => stops.forEach((stop) => void stop());
      };
      if (!(await call.wait(onEither))) return page;
    }
  }
}

async function readPage(
  call: KeyCall,
  { key, limit, isLatest }: KeyRead,
  start: KeyPosition,
  until: number,
): Promise<{ readonly page: KeyPage; readonly obstacle?: Obstacle | undefined }> {
  const records: KeyRecord[] = [];
  if (limit === 0) return { page: { records, next: call.positionAt(until), more: false } };
  // A call's other keys have read enough, so this one has to ask again.
  if (call.budget.readBytes >= readBytesMax) return { page: { records, next: start, more: true } };
  let bytes = 0;
  let isFull = false;
  const search = new KeySearch(call, {
    key,
    from: start.offset,
    until,
    isBackward: isLatest,
    found(record) {
      const { offset, content } = record;
      if (content.length > recordBytesMax) {
        const problem = `the record at offset ${offset} decompresses to ${content.length} bytes`;
        throw new ClusterError(
          "MESSAGE_TOO_LARGE",
          `${call.name}: ${problem}; a read of a key takes ${recordBytesMax}`,
        );
      }
      isFull = !call.budget.reserve(content.length + recordOverheadBytes);
      if (isFull) return "end before";
      records.push({ ...record, content: content.slice() });
      bytes += content.length + recordOverheadBytes;
      return isLatest || records.length === limit || bytes >= pageBytesTarget ? "end after" : "go on";
    },
  });
  await search.run();
  const { obstacle, reached } = search;
  const page = {
    records,
    next: call.positionAt(isLatest ? until : reached),
    more: isLatest ? isFull : reached < until,
  };
  return { page, obstacle };
}

async function failAsLost(call: KeyCall, offset: number): Promise<never> {
  await call.confirmLeader();
  const isDeleted = offset < call.partition.log.logStart;
  const problem = isDeleted
    ? "records after it have been deleted, perhaps only those of other keys"
    : "a failover or a restore has lost records before it";
  const message = `${call.name}: the version is at offset ${offset}, and ${problem}; read the key from its start`;
  throw new ClusterError("OFFSET_OUT_OF_RANGE", message);
}
