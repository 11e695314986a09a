// Encodes a partition's state as blocks: a head, and one block per range of offsets that has
// unfinished jobs. Layout: docs/formats/queue-state.md.

import type { JobState, QueueStateBlock } from "@varve/api";
import { ClusterError, deadLetterCauseLengthMax, type Revocation } from "@varve/model";
import type { LetterTarget } from "./dead-letter.ts";
import type { JobFailure } from "./job-index.ts";
import { blockOffsets, type Job } from "./job-table.ts";
import type { Lock } from "./locks.ts";

export interface Head {
  /** Jobs below it are finished even if a block still lists them. */
  readonly floor: number;
  /** Records below it are finished unless a block lists them. Entries at or above it are void. */
  readonly readOffset: number;
  /** No record below `readOffset` has a higher leader epoch. It reveals a truncated log. */
  readonly readEpoch: number;
}

/** A group's past. A reset keeps all but the last two. */
export interface History {
  readonly deadLettered: number;
  /** Failed jobs that had no dead-letter topic to go to. */
  readonly dropped: number;
  /** Unfinished jobs whose records were deleted, compacted or lost. */
  readonly removed: number;
  /** When a job was last removed, other than by compaction; 0 if never. */
  readonly removedAtMs: number;
  /** When a worker last asked for jobs; 0 while the partition is in use. */
  readonly idleSinceMs: number;
  /** About when the last backoff began. */
  readonly backoffAtMs: number;
  /** This and the next six are as in `QueuePartitionStatus`, and are stored only in version 1. */
  readonly accepted: number;
  readonly cancelled: number;
  readonly purged: number;
  readonly expired: number;
  readonly deduplicated: number;
  readonly filtered: number;
  readonly failedDeliveries: number;
  /** Jobs from the read position up to here may have been delivered. Unless it is 0, the head has version 2. */
  readonly reservedEnd: number;
  /** The offsets of the latest jobs that ended without an accept while a worker may have been running them. */
  readonly lapsed: readonly number[];
}

export const noHistory: History = {
  deadLettered: 0,
  dropped: 0,
  removed: 0,
  removedAtMs: 0,
  idleSinceMs: 0,
  backoffAtMs: 0,
  accepted: 0,
  cancelled: 0,
  purged: 0,
  expired: 0,
  deduplicated: 0,
  filtered: 0,
  failedDeliveries: 0,
  reservedEnd: 0,
  lapsed: [],
};

export interface StoredJob {
  readonly job: Job;
  /** Of a locked job: the hash of the member id. */
  readonly owner: number;
  /** Of a lock whose duration the worker chose. */
  readonly chosenLock: { readonly durationMs: number; readonly wallDeadlineMs: number } | undefined;
  /** Of a dead job. */
  readonly cause: string;
  readonly target: LetterTarget | undefined;
  /** Set if the job is finished, and only its lock remains. */
  readonly revocation: Revocation | undefined;
  /** As in `Lock`. */
  readonly isAccepted: boolean;
}

/** What an entry holds besides its `Job`, by offset. */
export interface JobDetails {
  lockOf(offset: number): Lock;
  failureOf(offset: number): JobFailure;
  revocationOf(offset: number): Revocation | undefined;
}

export const headIndex = 0;

/** Version 1 needs `featureLevels.jobs`. Only a head has version 2, which needs `featureLevels.queueReservations`. */
const jobsVersionMax = 1;
const headVersionMax = 2;
/** Release 0.2 writes no history, and ignores one. */
const historyAt = 21;
const firstFields = ["deadLettered", "dropped", "removed", "removedAtMs", "idleSinceMs", "backoffAtMs"] as const;
const counters = [
  "accepted",
  "cancelled",
  "purged",
  "expired",
  "deduplicated",
  "filtered",
  "failedDeliveries",
] as const;
/** By version. */
const historyFields = [
  firstFields,
  [...firstFields, ...counters],
  [...firstFields, ...counters, "reservedEnd"],
] as const;
const states: readonly JobState[] = ["ready", "locked", "delayed", "dead"];
const stateMask = 3;
const hasCount = 4;
const hasDueTime = 8;
const hasKey = 16;
const excusedShift = 5;
/** The second byte of flags, in version 1. */
const hasPriority = 1;
const hasExpiry = 2;
const tracked = 4;
const hasChosenLock = 8;
const inRun = 16;
/** The last three bits need `featureLevels.jobHandovers`, and their meaning depends on the state. */
const markMask = 224;
const revocationMarks: Readonly<Record<Revocation, number>> = { cancelled: 32, purged: 64 };
const acceptedMark = 96;
const targetMark = 32;
const entryBytesMax = 45 + 3 * deadLetterCauseLengthMax;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
let scratch: Uint8Array | undefined;

export function encodeHead(
  { floor, readOffset, readEpoch }: Head,
  history: History,
  versionMin: 0 | 1,
): QueueStateBlock {
  const version = history.reservedEnd > 0 ? 2 : versionMin;
  const fields = historyFields[version];
  const lapsedAt = historyAt + 8 * fields.length;
  const view = new DataView(new ArrayBuffer(lapsedAt + 8 * history.lapsed.length));
  view.setUint8(0, version);
  view.setFloat64(1, floor);
  view.setFloat64(9, readOffset);
  view.setInt32(17, readEpoch);
  for (const [at, field] of fields.entries()) view.setFloat64(historyAt + 8 * at, history[field]);
  for (const [at, offset] of history.lapsed.entries()) view.setFloat64(lapsedAt + 8 * at, offset);
  return { index: headIndex, bytes: new Uint8Array(view.buffer) };
}

/** @throws {ClusterError} INVALID_RECORD */
export function decodeHead(block: QueueStateBlock): { readonly head: Head; readonly history: History } {
  return decoding(block, (view) => {
    const head = { floor: view.getFloat64(1), readOffset: view.getFloat64(9), readEpoch: view.getInt32(17) };
    const fields = historyFields[view.getUint8(0)]!;
    const lapsed: number[] = [];
    for (let at = historyAt + 8 * fields.length; at < view.byteLength; at += 8) lapsed.push(view.getFloat64(at));
    const history = { ...noHistory, lapsed };
    if (view.byteLength > historyAt)
      for (const [at, field] of fields.entries()) history[field] = view.getFloat64(historyAt + 8 * at);
    return { head, history };
  });
}

/** Empty bytes if there are no jobs, which deletes the block. The version is 0 unless a job needs 1. */
export function encodeJobs(block: number, jobs: readonly Job[], details: JobDetails): QueueStateBlock {
  const { lockOf, failureOf } = details;
  scratch ??= new Uint8Array(1 + blockOffsets * entryBytesMax);
  const view = new DataView(scratch.buffer);
  const traitsOf = ({ offset, state, priority, expiresMs, isTracked, isInRun }: Job) =>
    (priority !== 0 ? hasPriority : 0) |
    (expiresMs > 0 ? hasExpiry : 0) |
    (isTracked ? tracked : 0) |
    (isInRun ? inRun : 0) |
    (state === "locked" ? lockTraitsOf(offset, details) : 0) |
    (state === "dead" && failureOf(offset).target !== undefined ? targetMark : 0);
  const version = Number(jobs.some((job) => traitsOf(job) !== 0));
  view.setUint8(0, version);
  let at = 1;
  let previousDueMs = 0;
  for (const job of jobs) {
    const { offset, state, deliveryCount, excused, dueMs, keyHash } = job;
    const fields =
      (deliveryCount > 0 ? hasCount : 0) | (dueMs !== previousDueMs ? hasDueTime : 0) | (keyHash !== 0 ? hasKey : 0);
    view.setUint8(at, offset % blockOffsets);
    view.setUint8(at + 1, (excused << excusedShift) | fields | states.indexOf(state === "blocked" ? "ready" : state));
    at += 2;
    if (version > 0) at = encodeTraits(view, at, traitsOf(job), job, lockOf);
    if (fields & hasCount) {
      view.setUint16(at, deliveryCount);
      at += 2;
    }
    if (fields & hasDueTime) {
      view.setFloat64(at, dueMs);
      at += 8;
    }
    if (fields & hasKey) {
      view.setInt32(at, keyHash);
      at += 4;
    }
    if (state === "locked") {
      view.setInt32(at, lockOf(offset).owner);
      at += 4;
    } else if (state === "dead") {
      const { cause, target } = failureOf(offset);
      if (target !== undefined) at = encodeTarget(view, at, target);
      const { written } = encoder.encodeInto(cause, scratch.subarray(at + 2));
      view.setUint16(at, written);
      at += 2 + written;
    }
    previousDueMs = dueMs;
  }
  return { index: block + 1, bytes: scratch.slice(0, jobs.length === 0 ? 0 : at) };
}

/** @returns the position after it. */
function encodeTarget(view: DataView, at: number, { topicHash, partition, searchFrom }: LetterTarget): number {
  view.setInt32(at, topicHash);
  view.setInt32(at + 4, partition);
  view.setFloat64(at + 8, searchFrom);
  return at + 16;
}

function lockTraitsOf(offset: number, { lockOf, revocationOf }: JobDetails): number {
  if (lockOf(offset).isAccepted) return acceptedMark;
  const revocation = revocationOf(offset);
  const mark = revocation === undefined ? 0 : revocationMarks[revocation];
  return mark | (lockOf(offset).wallDeadlineMs === undefined ? 0 : hasChosenLock);
}

/** @returns the position after them. */
function encodeTraits(
  view: DataView,
  start: number,
  traits: number,
  job: Job,
  lockOf: (offset: number) => Lock,
): number {
  view.setUint8(start, traits);
  let at = start + 1;
  if (traits & hasPriority) {
    view.setInt16(at, job.priority);
    at += 2;
  }
  if (traits & hasExpiry) {
    view.setFloat64(at, job.expiresMs);
    at += 8;
  }
  if (traits & hasChosenLock) {
    view.setUint32(at, lockOf(job.offset).durationMs);
    view.setFloat64(at + 4, lockOf(job.offset).wallDeadlineMs!);
    at += 12;
  }
  return at;
}

/** @throws {ClusterError} INVALID_RECORD */
export function decodeJobs(block: QueueStateBlock): StoredJob[] {
  return decoding(block, (view) => {
    const jobs: StoredJob[] = [];
    let at = 1;
    let dueMs = 0;
    const advance = (bytes: number) => {
      at += bytes;
      if (at > view.byteLength) throw new RangeError("it ends inside an entry");
      return at - bytes;
    };
    while (at < view.byteLength) {
      const offset = (block.index - 1) * blockOffsets + view.getUint8(advance(1));
      if (offset <= (jobs.at(-1)?.job.offset ?? -1)) throw new RangeError("its offsets do not ascend");
      const flags = view.getUint8(advance(1));
      const state = states[flags & stateMask]!;
      const traits = view.getUint8(0) > 0 ? view.getUint8(advance(1)) : 0;
      const priority = traits & hasPriority ? view.getInt16(advance(2)) : 0;
      const expiresMs = traits & hasExpiry ? view.getFloat64(advance(8)) : 0;
      const marks = { isTracked: (traits & tracked) !== 0, isInRun: (traits & inRun) !== 0 };
      const chosenLock =
        traits & hasChosenLock
          ? { durationMs: view.getUint32(advance(4)), wallDeadlineMs: view.getFloat64(advance(8)) }
          : undefined;
      const deliveryCount = flags & hasCount ? view.getUint16(advance(2)) : 0;
      if (flags & hasDueTime) dueMs = view.getFloat64(advance(8));
      const keyHash = flags & hasKey ? view.getInt32(advance(4)) : 0;
      const owner = state === "locked" ? view.getInt32(advance(4)) : 0;
      const target =
        state === "dead" && (traits & markMask) === targetMark
          ? {
              topicHash: view.getInt32(advance(4)),
              partition: view.getInt32(advance(4)),
              searchFrom: view.getFloat64(advance(8)),
            }
          : undefined;
      const cause =
        state === "dead" ? decoder.decode(block.bytes.subarray(advance(view.getUint16(advance(2))), at)) : "";
      jobs.push({
        job: {
          offset,
          state,
          deliveryCount,
          excused: flags >> excusedShift,
          dueMs,
          keyHash,
          priority,
          expiresMs,
          ...marks,
        },
        owner,
        chosenLock,
        cause,
        target,
        revocation: state === "locked" ? revocationOfMark(traits & markMask) : undefined,
        isAccepted: state === "locked" && (traits & markMask) === acceptedMark,
      });
    }
    return jobs;
  });
}

function revocationOfMark(mark: number): Revocation | undefined {
  if (mark === revocationMarks.cancelled) return "cancelled";
  return mark === revocationMarks.purged ? "purged" : undefined;
}

function decoding<T>({ index, bytes }: QueueStateBlock, decode: (view: DataView) => T): T {
  try {
    if (!(bytes[0]! <= (index === headIndex ? headVersionMax : jobsVersionMax)))
      throw new RangeError(`its version is ${bytes[0]}; was it written by a newer release?`);
    return decode(new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new ClusterError("INVALID_RECORD", `block ${index} of the queue's state is malformed: ${error.message}`);
  }
}
