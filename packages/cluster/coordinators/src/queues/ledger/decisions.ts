// The decisions of the ledger (the coordinator's store of job ids, outcomes and results): which records are
// duplicates, and what a leader's write says of its jobs.

import type { JobChange, JobClaim, JobClaims } from "@varve/api";
import { appendJobLog, decodeUtf8, encodeUtf8, type Offset } from "@varve/model";
import type { Decision } from "../../shard/index.ts";
import type { Note, PartitionKey, QueueRecord } from "../coordinator/records.ts";
import type { ShardState } from "../coordinator/state.ts";
import { isDeferred } from "./deferred-outcomes.ts";
import { type Entry, holdsId } from "./entries.ts";
import { anonymousEntry, withNext } from "./entry-links.ts";
import { isSameId } from "./id-hash.ts";
import { LedgerEdit } from "./ledger-edit.ts";
import type { LedgerRecord } from "./ledger-state.ts";
import { sendTimeSlackMs } from "./limits.ts";
import type { SendTimes } from "./send-times.ts";
import { liveJobsWithId, settingsOf, storedHead } from "./stored-queue.ts";

/**
 * Decides which of a leader's newly read jobs duplicate an earlier job with the same id, and registers
 * each job at the coordinator.
 * @returns the records to store, and as the response the offsets of the duplicates.
 */
export function claimJobs(
  state: ShardState,
  { groupId, id, claims }: JobClaims,
  times: SendTimes,
  nowMs: number,
): Decision<QueueRecord, Offset[]> {
  const key = { groupId, ...id };
  const { windowMs } = settingsOf(state, groupId);
  const readOffset = storedHead(state, key)?.readOffset ?? 0;
  const own = state.ledger.partition(key);
  const edit = new LedgerEdit(state.ledger, key);
  /**
   * The jobs whose ids were registered earlier in this request, to find duplicates within the request.
   * The key is the low 32 bits of the id's hash, or the next free number after a collision.
   */
  const claimed = new Map<number, Entry>();
  const entryFor = (claim: JobClaim): Entry => {
    const sentMs = times.sentMs(claim.offset, claim.timestamp, nowMs);
    times.note(sentMs);
    const sameId = liveJobsWithId(state, groupId, claim)
      .filter(({ partition, entry }) => partition !== own || entry.offset !== claim.offset)
      .map(({ entry }) => entry);
    for (let slot = claim.low; claimed.has(slot); slot += 1)
      if (isSameId(claimed.get(slot)!, claim)) sameId.push(claimed.get(slot)!);
    const original = claim.isRedriven ? undefined : findOriginal(sameId, claim.timestamp, sentMs, windowMs, nowMs);
    const entry = newEntry(claim, sentMs, original, nowMs);
    if (holdsId(entry) && !sameId.some((candidate) => candidate.ending === undefined && holdsId(candidate))) {
      let slot = claim.low;
      while (claimed.has(slot)) slot += 1;
      claimed.set(slot, entry);
    }
    return entry;
  };
  const duplicates: Offset[] = [];
  for (const claim of claims) {
    // The request was delayed, and the leader has moved on without its response.
    if (claim.offset < readOffset) continue;
    let entry = edit.stored(claim.offset);
    const isRepeat =
      entry !== undefined && isSameId(entry, claim) && (entry.ending ?? "deduplicated") === "deduplicated";
    if (!isRepeat) {
      if (entry !== undefined) edit.delete(claim.offset);
      entry = entryFor(claim);
      edit.put(entry);
    }
    if (entry?.ending === "deduplicated") duplicates.push(claim.offset);
  }
  return { records: edit.records(), response: duplicates };
}

/**
 * Finds the jobs that records of the kind "cancel this job id" refer to. Returns the offsets of the partition's
 * unfinished jobs that have such an id, and that precede the cancelling record.
 */
export function cancelledJobs(state: ShardState, { groupId, id, claims }: JobClaims): Offset[] {
  const own = state.ledger.partition({ groupId, ...id });
  return claims.flatMap((cancel) =>
    liveJobsWithId(state, groupId, cancel)
      .filter(({ partition, entry }) => partition === own && entry.ending === undefined && entry.offset < cancel.offset)
      .map(({ entry }) => entry.offset as Offset),
  );
}

/**
 * Finds the job that a new record with the same id duplicates: an unfinished job, or one sent within
 * `windowMs`.
 */
function findOriginal(
  sameId: readonly Entry[],
  timestamp: number,
  sentMs: number,
  windowMs: number,
  nowMs: number,
): Entry | undefined {
  const holders = sameId.filter(holdsId);
  // A timestamp that looks wrong may come from the same clock as that of a recent job, or from a long retry.
  const isNear = (candidate: Entry) =>
    Math.abs(candidate.sentMs - sentMs) < windowMs ||
    (Math.abs(candidate.sentMs - timestamp) < windowMs && nowMs < candidate.endedMs + windowMs + sendTimeSlackMs);
  return holders.find(({ ending }) => ending === undefined) ?? holders.find(isNear);
}

/**
 * Creates what the coordinator keeps about a newly read job with an id, for deduplication and lookups.
 * @param original the earlier job with that id, if the new job is its duplicate.
 */
function newEntry(claim: JobClaim, sentMs: number, original: Entry | undefined, nowMs: number): Entry {
  const { offset, high, middle, low, keepsResult, isRedriven, isUndeliverable } = claim;
  return {
    offset,
    high,
    middle,
    low,
    sentMs: original?.sentMs ?? sentMs,
    ending: original && "deduplicated",
    endedMs: original === undefined ? 0 : nowMs,
    deliveryCount: 0,
    keepsResult,
    hasResult: false,
    isRedriven,
    isUndeliverable,
    followsUnfinished: original !== undefined && original.ending === undefined,
    isAnonymous: false,
    isInFlow: claim.isFlow === true,
  };
}

/**
 * Turns the outcomes, results, progress and logs in a leader's state write into records for the
 * coordinator's log. It never rejects a change, since a failed write would make a finished job run
 * again.
 * @param hasCapacity whether there is memory or disk space for results, errors, progress and logs. If not, they are
 *   dropped.
 */
export function changeJobs(
  { ledger }: ShardState,
  key: PartitionKey,
  changes: readonly JobChange[],
  hasCapacity: boolean,
  nowMs: number,
): LedgerRecord[] {
  const edit = new LedgerEdit(ledger, key);
  for (const change of changes) {
    const { offset, ending, deliveryCount, cause, result, progress, log } = change;
    if (log !== undefined && hasCapacity) {
      const stored = edit.storedNote("log", offset);
      const text = appendJobLog(stored === undefined ? "" : decodeUtf8(stored.bytes), log);
      edit.putNote("log", offset, { format: "bytes", timeMs: nowMs, bytes: encodeUtf8(text) });
    }
    // The copies keep a note from pinning the buffer of a whole request.
    if (progress.length > 0 && hasCapacity) {
      const timeMs = Math.max(nowMs, (edit.storedNote("progress", offset)?.timeMs ?? 0) + 1);
      edit.putNote("progress", offset, { format: "json", timeMs, bytes: new Uint8Array(progress) });
    }
    const entry = linkedEntry(edit, change, nowMs);
    if (entry === undefined) continue;
    if (ending === undefined) {
      if ((change.entry ?? change.nextOffset) !== undefined) edit.put(entry);
      continue;
    }
    // The leader repeats a write that the previous coordinator has stored.
    if (ledger.deferred.size > 0 && isDeferred(ledger, ledger.partition(key), edit.stored(offset))) continue;
    const kept = ending === "accepted" && entry.keepsResult ? result : undefined;
    edit.put({ ...entry, ending, endedMs: nowMs, deliveryCount, hasResult: kept !== undefined });
    const note: Note | undefined = kept
      ? { format: kept.format, timeMs: nowMs, bytes: new Uint8Array(kept.bytes) }
      : cause === ""
        ? undefined
        : { format: "error", timeMs: nowMs, bytes: encodeUtf8(cause) };
    if (note !== undefined && hasCapacity) edit.putNote("outcome", offset, note);
    else edit.deleteNote("outcome", offset);
  }
  return edit.records();
}

/**
 * Returns the coordinator's record of the job that a leader's `JobChange` is about: a new record if the
 * change registers the job, and otherwise the stored one. If the change names a job that runs in this
 * job's place (`nextOffset`), the result links to that job.
 */
function linkedEntry(edit: LedgerEdit, { offset, entry, nextOffset }: JobChange, nowMs: number): Entry | undefined {
  const current = entry === undefined ? edit.stored(offset) : anonymousEntry(offset, entry, nowMs);
  if (nextOffset === undefined) return current;
  if (current !== undefined) return withNext(current, nextOffset);
  // A dead letter can be redriven long after its entry has expired.
  const revived = anonymousEntry(offset, { admission: "added", keepsResult: true, rootOffset: undefined }, nowMs);
  return withNext({ ...revived, ending: "deadLettered", endedMs: nowMs }, nextOffset);
}
