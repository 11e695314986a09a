// The entries of jobs without an id. In place of a hash they hold the distance back to their flow's root,
// the distance to the job that runs in their place, and what the queue did when it read them.

import type { JobAdmission, JobEntry } from "@varve/api";
import type { Entry } from "./entries.ts";
import { entryAt, type LedgerPartition } from "./ledger-state.ts";
import { failedFlowKeptMs } from "./limits.ts";

/** What a queue can do with a newly read job, indexed by the code that its ledger entry stores. */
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
 * The offset of the job that runs in this job's place, such as its replacement. Only jobs without an id
 * have one.
 */
export function nextOffsetOf({ isAnonymous, offset, middle }: Entry): number | undefined {
  return isAnonymous && middle !== 0 ? offset + middle : undefined;
}

/**
 * The offset of the top parent of the job's flow, if it is in one. A flow's job with an id is always that
 * parent.
 */
export function rootOffsetOf({ isInFlow, isAnonymous, offset, high }: Entry): number | undefined {
  return isInFlow ? offset - (isAnonymous ? high : 0) : undefined;
}

export function admissionOf({ isAnonymous, low, ending }: Entry): JobAdmission {
  return isAnonymous ? (admissions[low] ?? "added") : ending === "deduplicated" ? "dropped" : "added";
}

/**
 * Whether a finished job's ledger entry must be kept: it links to an unfinished job, or a parent may need
 * its result.
 * @param nowMs Unix time. Pass Infinity to stop keeping flows whose top parent was dead-lettered.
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
 * The difference between two offsets, to store as a link. It is 0, meaning no link, if it does not fit an
 * int32.
 */
function distance(from: number, to: number): number {
  return ((to - from) | 0) === to - from ? to - from : 0;
}
