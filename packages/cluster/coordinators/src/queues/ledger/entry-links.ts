// The entries of jobs without an id. In place of a hash they hold the distance back to their flow's root,
// the distance to the job that runs in their place, and what the queue did when it read them.

import type { JobAdmission, JobEntry } from "@varve/api";
import type { Entry } from "./entries.ts";
import { entryAt, type LedgerPartition } from "./ledger-state.ts";
import { failedFlowKeptMs } from "./limits.ts";

/**
 * What deduplication can do with a newly read job, indexed by the stored code. "held" means that the job
 * waits for a running job with the same deduplication id.
 */
const admissions: readonly JobAdmission[] = ["added", "dropped", "replaced", "held"];

export function anonymousEntry(offset: number, { admission, keepsResult, rootOffset }: JobEntry, nowMs: number): Entry {
  return {
    offset,
    high: distance(rootOffset ?? offset, offset),
    middle: 0,
    low: admissions.indexOf(admission),
    sentMs: nowMs,
    ending: undefined,
    endedMs: 0,
    deliveryCount: 0,
    keepsResult,
    hasResult: false,
    isRedriven: false,
    isUndeliverable: false,
    followsUnfinished: false,
    isAnonymous: true,
    isInFlow: rootOffset !== undefined,
  };
}

export function withNext(entry: Entry, nextOffset: number): Entry {
  return entry.isAnonymous ? { ...entry, middle: distance(entry.offset, nextOffset) } : entry;
}

/**
 * The offset of the job that runs in this job's place, such as its replacement. Undefined if there is
 * none, and for a job with an id, since the link is stored in place of the id's hash.
 */
export function nextOffsetOf({ isAnonymous, offset, middle }: Entry): number | undefined {
  return isAnonymous && middle !== 0 ? offset + middle : undefined;
}

/**
 * The offset of the root job of this job's flow (a tree of parent and child jobs), or undefined if it is
 * in no flow. Only a root may have a job id, so a job with an id gets its own offset.
 */
export function rootOffsetOf({ isInFlow, isAnonymous, offset, high }: Entry): number | undefined {
  return isInFlow ? offset - (isAnonymous ? high : 0) : undefined;
}

export function admissionOf({ isAnonymous, low, ending }: Entry): JobAdmission {
  return isAnonymous ? (admissions[low] ?? "added") : ending === "deduplicated" ? "dropped" : "added";
}

/**
 * Whether the coordinator must keep a finished job's outcome: because the job that replaced it is
 * unfinished, or because a parent job may still need its result.
 * @param nowMs Unix time. Children's results are kept for a while after their top parent was
 *   dead-lettered, since it may be sent again. Pass Infinity to give these results up.
 */
export function isNeeded(partition: LedgerPartition, entry: Entry | undefined, nowMs: number): boolean {
  const subjectOffset = entry && (rootOffsetOf(entry) ?? nextOffsetOf(entry));
  if (subjectOffset === undefined) return false;
  const first = entryAt(partition, subjectOffset);
  const redriveOffset = first?.ending === "deadLettered" ? nextOffsetOf(first) : undefined;
  const subject = redriveOffset === undefined ? first : entryAt(partition, redriveOffset);
  if (subject?.ending !== "deadLettered") return subject !== undefined && subject.ending === undefined;
  return subject.isInFlow && nowMs < subject.endedMs + failedFlowKeptMs;
}

/**
 * Returns `to - from`, the form in which one job's reference to another job's offset is stored. Returns
 * 0, which means no reference, if the difference does not fit an int32.
 */
function distance(from: number, to: number): number {
  return ((to - from) | 0) === to - from ? to - from : 0;
}
