// Appends a batch of one key, if the key has no record from a position on.
//
// The index covers the uncommitted records too. The check that decides runs in the same turn as the append, on the
// entries in memory. Whatever it cannot rule out is first looked up in the log.

import type { KeyAppend, KeyAppendResult } from "@varve/api";
import { ClusterError, errorOf, type Failure, isSameList, type Offset } from "@varve/model";
import {
  attributesOf,
  baseSequenceOf,
  baseTimestampOf,
  codecOf,
  keyHashOf,
  lastOffsetDeltaOf,
  lastOffsetOf,
  producerEpochOf,
  producerIdOf,
  RecordReader,
} from "@varve/record";
import type { BrokerContext } from "../context.ts";
import { produce } from "../handlers/produce.ts";
import type { KeyCall } from "./key-call.ts";
import { KeySearch } from "./key-search.ts";

/** How long an append waits for its own commit, or for that of the record that it has lost to. */
const commitMsMax = 30_000;
const overtaken: Failure = { code: "OFFSET_NOT_AVAILABLE", message: "the key has records that are yet to be checked" };

/** @param key that of the batch. @throws {ClusterError} @throws {DiskError} */
export async function appendKey(call: KeyCall, key: Uint8Array, entry: KeyAppend): Promise<KeyAppendResult> {
  const { batch, after } = entry;
  const { context, partition, leadership, index } = call;
  const { log, id } = partition;
  const hash = keyHashOf(key);
  // A compaction may have removed a record after the position, and then its tombstone.
  const isComplete = () => call.has(after) && after.offset >= log.cleaning.targetOffset;
  let waitedFor: ClusterError | undefined;
  for (let checked: number = after.offset; ;) {
    if (!isComplete()) {
      await call.confirmLeader();
      return { next: undefined, isUncertain: true };
    }
    if (index.surelyLacks(hash, checked)) {
      const entries = [{ id, leaderEpoch: leadership.leaderEpoch, batch }];
      const holds = () => log.keys === index && isComplete() && index.surelyLacks(hash, checked);
      const request = { acks: "all", timeoutMs: commitMsMax, entries } as const;
      const result = (await produce(context, request, undefined, () => (holds() ? undefined : overtaken)))[0]!;
      if (result.kind !== "failed") {
        const offset = (result.baseOffset! + lastOffsetDeltaOf(batch, 0) + 1) as Offset;
        return { next: { offset, epoch: leadership.leaderEpoch }, isUncertain: false };
      }
      if (result.failure !== overtaken)
        throw new ClusterError(result.failure.code, result.failure.message, result.failure);
      call.checkLeader();
    }
    const { first, obstacle, reached } = await call.budget.searches.run(() => {
      // Without a limit, a busy key or a long history would keep the call going. The client retries this entry alone.
      if (call.budget.isLate && call.budget.readBytes > 0) throw waitedFor ?? errorOf(overtaken);
      return findFirst(call, key, checked, entry);
    });
    if (first !== undefined) {
      const isUncertain = !first.isOwn && !isComplete();
      // Until then the record may be lost, and the loser's next read would not see it.
      await committed(call, first.end);
      return { next: first.isOwn ? call.positionAt(first.end) : undefined, isUncertain };
    }
    if (obstacle !== undefined && !(await call.wait(obstacle.onChange))) throw obstacle.error;
    waitedFor = obstacle?.error;
    checked = reached;
  }
}

/** Looks up the first batch from `from` on that decides an append: its own, or any if it has a condition. */
async function findFirst(call: KeyCall, key: Uint8Array, from: number, { batch, isUnconditional }: KeyAppend) {
  let first: { readonly end: number; readonly isOwn: boolean } | undefined;
  const search = new KeySearch(call, {
    key,
    from,
    until: call.partition.log.logEnd,
    wants: isUnconditional ? (stored) => isSameAppend(stored, batch) : undefined,
    found(_, stored) {
      first = { end: lastOffsetOf(stored, 0) + 1, isOwn: isSameAppend(stored, batch) };
      return "end after";
    },
  });
  await search.run();
  return { first, obstacle: search.obstacle, reached: search.reached };
}

/** Returns the key of a batch's records. @throws {ClusterError} unless the batch is fit for a conditional append. */
export function keyOfBatch(context: BrokerContext, batch: Uint8Array): Uint8Array {
  const invalid = () =>
    new ClusterError("INVALID_RECORD", "an append needs an uncompressed batch of one key, without a producer id");
  const reader = new RecordReader(context.compression);
  if (batch.length > 0 && codecOf(attributesOf(batch, 0)) !== "none") throw invalid();
  reader.open(batch);
  const key = reader.next() ? reader.key : null;
  if (key === null || producerIdOf(batch, 0) !== -1) throw invalid();
  while (reader.next()) if (!reader.hasKey || !isSameList(reader.key!, key)) throw invalid();
  return key;
}

/** Compares the random ids of two batches. They are in fields that mean nothing without a producer id. */
function isSameAppend(stored: Uint8Array, batch: Uint8Array): boolean {
  const fields = [producerIdOf, producerEpochOf, baseSequenceOf, baseTimestampOf];
  return baseSequenceOf(batch, 0) > 0 && fields.every((field) => field(stored, 0) === field(batch, 0));
}

/** @throws {ClusterError} if the records below `end` are not committed in time. */
async function committed(call: KeyCall, end: number): Promise<void> {
  const { leadership, context } = call;
  const deadlineMs = context.clock.monotonicMs() + commitMsMax;
  while (leadership.highWatermark < end) {
    if (leadership.tooFewInSync !== undefined) throw errorOf(leadership.tooFewInSync);
    if (!(await call.wait(call.onCommit, deadlineMs)))
      throw new ClusterError("REQUEST_TIMED_OUT", `${call.name}: the key's last append is not committed`);
  }
}
