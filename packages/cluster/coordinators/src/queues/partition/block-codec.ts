// Encodes a partition's unfinished jobs, as one block per range of offsets that has any.
// Layout: docs/formats/queue-state.md.

import type { JobState, QueueStateBlock } from "@varve/api";
import { decodeUtf8, encodeUtf8, type Revocation } from "@varve/model";
import { decoding, writer } from "./block-bytes.ts";
import type { LetterTarget } from "./dead-letter.ts";
import type { JobFailure } from "./job-failures.ts";
import { blockOffsets, type Job } from "./job-rows.ts";
import type { JobRules } from "./job-rules.ts";
import type { Lock } from "./locks.ts";
import { hasPackedJob, PackedBlock, packedVersion } from "./packed-block.ts";
import { hasWaits, readRules, readWaits, writeRules, writeWaits } from "./rules-codec.ts";

export interface StoredJob {
  readonly job: Job;
  /** The hash of the member id that holds the job's lock; 0 if the job is not locked or its holder is unknown. */
  readonly owner: number;
  /** The duration and Unix deadline of the job's lock, if the worker chose the duration itself. */
  readonly chosenLock: { readonly durationMs: number; readonly wallDeadlineMs: number } | undefined;
  /** The Unix time at which the job's lock ends under any leader. It is set if the lock's holder may be gone. */
  readonly orphanedUntilMs?: number | undefined;
  /** Why the job failed, if it waits for its dead letter; otherwise empty. */
  readonly cause: string;
  readonly target: LetterTarget | undefined;
  /**
   * Set if the job was cancelled or purged while a worker ran it. The job is finished, and only its lock
   * remains.
   */
  readonly revocation: Revocation | undefined;
  /** Whether the worker has completed the job, which stays locked until the earlier jobs of its key finish. */
  readonly isAccepted: boolean;
  /** Whether the job's lock was to last as long as its consumer stayed connected, rather than until a deadline. */
  readonly isHeld: boolean;
  readonly rules: JobRules | undefined;
}

/**
 * Looks up what the encoder stores for a job beside the fields of `Job`: its lock, its error, and
 * options such as its retry limit.
 */
export interface JobDetails {
  lockOf(offset: number): Lock;
  /**
   * Whether to store the locks of this member (`owner` is the hash of its id) with the flag that says
   * they last as long as the member's connection, rather than until a deadline.
   */
  isHolder(owner: number): boolean;
  failureOf(offset: number): JobFailure;
  revocationOf(offset: number): Revocation | undefined;
  rulesOf(offset: number): JobRules | undefined;
}

/**
 * The highest format version of a stored block of jobs, apart from the compact one (`packedVersion`). Version 1
 * adds the second flag byte, 2 `JobRules`, 3 postponements and debounce deadlines, and 4 runs.
 */
const versionMax = 4;
/**
 * The format version of a stored block of jobs in which consecutive jobs that differ only in their
 * offsets are encoded once, with a count. This format cannot hold `JobRules`, such as retry options.
 */
const runsVersion = 4;
const states: readonly JobState[] = ["ready", "locked", "delayed", "dead"];
const stateMask = 3;
const hasCount = 4;
const hasDueTime = 8;
const hasKey = 16;
const excusedShift = 5;
/** The bit that says a priority follows, in a stored job's second flag byte (version 1 and later). */
const hasPriority = 1;
const hasExpiry = 2;
const tracked = 4;
const hasLockTimes = 8;
/**
 * The value stored in place of a lock's duration when the lock's worker may be gone. It tells the decoder
 * that the next field is a deadline that every later leader keeps (`orphanedUntilMs`), and not one that
 * the worker chose.
 */
const orphanedDuration = 0xffff_ffff;
const keyPlaceKept = 16;
/**
 * Selects the top three bits of a stored job's second flag byte. For a locked job they give the kind of
 * lock, such as that of a cancelled job. For a failed job they say whether its dead letter's partition is
 * stored.
 */
const markMask = 224;
const revocationMarks: Readonly<Record<Revocation, number>> = { cancelled: 32, purged: 64 };
const acceptedMark = 96;
/**
 * The flag value of a stored lock that lasts as long as its consumer stays connected, rather than until a
 * deadline.
 */
const heldMark = 128;
const targetMark = 32;

const noBytes = new Uint8Array(0);

/**
 * Encodes the unfinished jobs of one block of offsets, in the lowest format version that can hold them.
 * Without jobs the bytes are empty, which deletes the stored block.
 * @param runLengths if given, each of `jobs` stands for this many equal, consecutive jobs. None may have
 *   `JobRules`, such as retry options.
 */
export function encodeJobs(
  block: number,
  jobs: readonly Job[],
  details: JobDetails,
  runLengths?: readonly number[],
): QueueStateBlock {
  if (jobs.length === 0) return { index: block + 1, bytes: noBytes };
  let hasRules = false;
  let hasTraits = false;
  for (let at = 0; at < jobs.length && !hasRules; at += 1) {
    hasRules = details.rulesOf(jobs[at]!.offset) !== undefined;
    hasTraits ||= traitsOf(jobs[at]!, details) !== 0;
  }
  const isWithWaits = hasRules && jobs.some(({ offset }) => hasWaits(details.rulesOf(offset)));
  const hasRuns = runLengths?.some((length) => length > 1) ?? false;
  const version = hasRuns ? runsVersion : isWithWaits ? 3 : hasRules ? 2 : Number(hasTraits);
  writer.restart();
  writer.int8(version);
  let previousDueMs = 0;
  for (let at = 0; at < jobs.length; at += 1) {
    const job = jobs[at]!;
    const { offset, state, deliveryCount, excused, dueMs, keyHash } = job;
    const fields =
      (deliveryCount > 0 ? hasCount : 0) | (dueMs !== previousDueMs ? hasDueTime : 0) | (keyHash !== 0 ? hasKey : 0);
    writer.int8(offset % blockOffsets);
    writer.int8((excused << excusedShift) | fields | stateCodeOf(state));
    if (version > 0) writeTraits(job, details);
    if (hasRules) writeRules(writer, offset, details.rulesOf(offset));
    if (isWithWaits) writeWaits(writer, details.rulesOf(offset));
    if (fields & hasCount) writer.int16(deliveryCount);
    if (fields & hasDueTime) writer.float64(dueMs);
    if (fields & hasKey) writer.int32(keyHash);
    if (state === "locked") writer.int32(details.lockOf(offset).owner);
    else if (state === "dead") writeFailure(details.failureOf(offset));
    if (hasRuns) writer.int8(runLengths![at]! - 1);
    previousDueMs = dueMs;
  }
  return { index: block + 1, bytes: writer.view() };
}

/**
 * The stored code of a job's state. A blocked job is stored as ready, since the leader that loads it
 * works out again what blocks it.
 */
function stateCodeOf(state: JobState): number {
  return state === "ready" || state === "blocked" ? 0 : state === "locked" ? 1 : states.indexOf(state);
}

function writeFailure({ cause, target }: JobFailure): void {
  if (target !== undefined) {
    writer.int32(target.topicHash);
    writer.int32(target.partition);
    writer.float64(target.searchFrom);
  }
  const bytes = encodeUtf8(cause);
  writer.int16(bytes.length);
  writer.raw(bytes);
}

function traitsOf({ offset, state, priority, expiresMs, isTracked, keepsKeyPlace }: Job, details: JobDetails): number {
  return (
    (priority !== 0 ? hasPriority : 0) |
    (expiresMs > 0 ? hasExpiry : 0) |
    (isTracked ? tracked : 0) |
    (keepsKeyPlace ? keyPlaceKept : 0) |
    (state === "locked" ? lockTraitsOf(offset, details) : 0) |
    (state === "dead" && details.failureOf(offset).target !== undefined ? targetMark : 0)
  );
}

function lockTraitsOf(offset: number, { lockOf, isHolder, revocationOf }: JobDetails): number {
  const { owner, wallDeadlineMs, orphanedUntilMs, isAccepted } = lockOf(offset);
  if (isAccepted) return acceptedMark;
  const revocation = revocationOf(offset);
  const ownerMark = isHolder(owner) ? heldMark : 0;
  const mark = revocation === undefined ? ownerMark : revocationMarks[revocation];
  return mark | ((wallDeadlineMs ?? orphanedUntilMs) === undefined ? 0 : hasLockTimes);
}

function writeTraits(job: Job, details: JobDetails): void {
  const traits = traitsOf(job, details);
  writer.int8(traits);
  if (traits & hasPriority) writer.int16(job.priority);
  if (traits & hasExpiry) writer.float64(job.expiresMs);
  if (traits & hasLockTimes) {
    const { durationMs, wallDeadlineMs, orphanedUntilMs } = details.lockOf(job.offset);
    writer.int32(orphanedUntilMs === undefined ? durationMs : orphanedDuration | 0);
    writer.float64(orphanedUntilMs ?? wallDeadlineMs!);
  }
}

/** Joins the two parts of a stored block: its packed jobs, if any, and then the result of `encodeJobs`. */
export function withPacked(packed: Uint8Array | undefined, rest: QueueStateBlock): QueueStateBlock {
  if (packed === undefined) return rest;
  if (rest.bytes.length === 0) return { index: rest.index, bytes: packed };
  writer.restart();
  writer.raw(packed);
  writer.raw(rest.bytes);
  return { index: rest.index, bytes: writer.view() };
}

/**
 * Decodes a stored block into its packed jobs and its other unfinished jobs.
 * @throws {ClusterError} INVALID_RECORD if it is malformed.
 */
export function decodeBlock(block: QueueStateBlock): { packed: PackedBlock | undefined; jobs: StoredJob[] } {
  if (block.bytes[0] !== packedVersion) return { packed: undefined, jobs: decodeJobs(block) };
  return decoding(block, packedVersion, () => {
    const packed = new PackedBlock(block.index - 1, block.bytes);
    const bytes = block.bytes.subarray(packed.byteLength);
    const jobs = bytes.length === 0 ? [] : decodeJobs({ index: block.index, bytes });
    if (jobs.some(({ job }) => hasPackedJob(block.bytes, job.offset))) throw new RangeError("it has a job twice");
    return { packed, jobs };
  });
}

/**
 * The offsets of all jobs in one stored block of a queue's state, in no particular order.
 * @throws {ClusterError} INVALID_RECORD if it is malformed.
 */
export function offsetsIn(block: QueueStateBlock): number[] {
  const { packed, jobs } = decodeBlock(block);
  return jobs.map(({ job }) => job.offset).concat(packed?.offsets ?? []);
}

/**
 * Decodes the unfinished jobs of one block of offsets, as `encodeJobs` has written them.
 * @throws {ClusterError} INVALID_RECORD if the block is malformed.
 */
export function decodeJobs(block: QueueStateBlock): StoredJob[] {
  return decoding(block, versionMax, (view) => {
    const jobs: StoredJob[] = [];
    const version = view.getUint8(0);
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
      const traits = version > 0 ? view.getUint8(advance(1)) : 0;
      const priority = traits & hasPriority ? view.getInt16(advance(2)) : 0;
      const expiresMs = traits & hasExpiry ? view.getFloat64(advance(8)) : 0;
      const marks = { isTracked: (traits & tracked) !== 0, keepsKeyPlace: (traits & keyPlaceKept) !== 0 };
      const lockTimes =
        traits & hasLockTimes
          ? { durationMs: view.getUint32(advance(4)), wallDeadlineMs: view.getFloat64(advance(8)) }
          : undefined;
      const isOrphaned = lockTimes?.durationMs === orphanedDuration;
      const rules = version === 2 || version === 3 ? readRules(view, advance, offset) : undefined;
      const waits = version === 3 ? readWaits(view, advance) : undefined;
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
      const cause = state === "dead" ? decodeUtf8(block.bytes.subarray(advance(view.getUint16(advance(2))), at)) : "";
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
        chosenLock: isOrphaned ? undefined : lockTimes,
        orphanedUntilMs: isOrphaned ? lockTimes.wallDeadlineMs : undefined,
        cause,
        target,
        revocation: state === "locked" ? revocationOfMark(traits & markMask) : undefined,
        isAccepted: state === "locked" && (traits & markMask) === acceptedMark,
        isHeld: state === "locked" && (traits & markMask) === heldMark,
        rules: waits === undefined ? rules : { ...rules, ...waits },
      });
      const first = jobs.at(-1)!;
      const lastOffset = offset + (version === runsVersion ? view.getUint8(advance(1)) : 0);
      if (lastOffset >= block.index * blockOffsets) throw new RangeError("a run of jobs extends beyond it");
      for (let next = offset + 1; next <= lastOffset; next += 1)
        jobs.push({ ...first, job: { ...first.job, offset: next } });
    }
    return jobs;
  });
}

function revocationOfMark(mark: number): Revocation | undefined {
  if (mark === revocationMarks.cancelled) return "cancelled";
  return mark === revocationMarks.purged ? "purged" : undefined;
}
