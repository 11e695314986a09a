// Encodes a partition's state as blocks: a head, and one block per range of offsets that has
// unfinished jobs. Layout: docs/formats/queue-state.md.

import type { JobState, QueueStateBlock } from "@varve/api";
import { ByteWriter, ClusterError, type Revocation } from "@varve/model";
import type { LetterTarget } from "./dead-letter.ts";
import type { JobFailure } from "./job-index.ts";
import type { JobRules } from "./job-rules.ts";
import { blockOffsets, type Job } from "./job-table.ts";
import type { Lock } from "./locks.ts";
import { hasWaits, readRules, readWaits, writeRules, writeWaits } from "./rules-codec.ts";

/** A group's position in one partition. It is stored in the head block, the first block of the queue's state. */
export interface Head {
  /**
   * The offset below which all of the queue's jobs are finished. A job below it that is still in the
   * stored state is obsolete, and is ignored when the state is loaded.
   */
  readonly floor: number;
  /**
   * The next offset that the queue will read from the log. Only unfinished jobs are stored, so a record
   * below this offset without a stored job is finished. A stored job at or above this offset is left
   * from an incomplete write or a truncated log, and is ignored.
   */
  readonly readOffset: number;
  /**
   * An upper bound on the leader epochs of the records below `readOffset`. A new leader uses it to
   * detect that the log was truncated below that offset.
   */
  readonly readEpoch: number;
}

/**
 * The data stored beside a group's position in a partition: counters of finished jobs, some timestamps,
 * and the current range of offsets that may be delivered without stored locks. A reset of the queue
 * clears only `reservedEnd`, `reservedOwner` and `lapsed`. Format version 0 omits the fields from
 * `accepted` to `failedDeliveries`.
 */
export interface Bookkeeping {
  readonly deadLettered: number;
  /** Failed jobs that had no dead-letter topic to go to. */
  readonly dropped: number;
  /** Unfinished jobs whose records were deleted, compacted or lost. */
  readonly removed: number;
  /**
   * The Unix time at which the record of an unfinished job was last deleted or lost, as by retention; 0
   * if never. Compaction does not count.
   */
  readonly removedAtMs: number;
  /** The Unix time at which a worker last asked for jobs, if the partition is idle; 0 while it is in use. */
  readonly idleSinceMs: number;
  /**
   * The Unix time, within a second, at which the last retry backoff began. A new leader whose clock is
   * behind this time corrects the retries' due times, so that they do not wait too long.
   */
  readonly backoffAtMs: number;
  /** The number of jobs that workers have completed. */
  readonly accepted: number;
  readonly cancelled: number;
  readonly purged: number;
  readonly expired: number;
  readonly deduplicated: number;
  readonly filtered: number;
  readonly failedDeliveries: number;
  /**
   * The exclusive end of the offsets, from the read position on, whose jobs may have been delivered
   * without a stored lock. A new leader treats these jobs as locked. 0 means none; any other value needs
   * format version 2.
   */
  readonly reservedEnd: number;
  /**
   * The hash of the only member id that may have received jobs whose locks are not stored (the unread
   * jobs below `reservedEnd`); 0 if any worker may have.
   */
  readonly reservedOwner: number;
  /**
   * The offsets of the latest jobs that left the queue without succeeding while a worker may still have
   * been running them. They are stored so that the next leader, too, rejects that worker's late ack of
   * success.
   */
  readonly lapsed: readonly number[];
}

export const emptyBookkeeping: Bookkeeping = {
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
  reservedOwner: 0,
  lapsed: [],
};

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
  /** Whether the cluster's feature level allows storing a job's postponement and debounce deadline. */
  storesWaits?(): boolean;
}

export const headIndex = 0;

/**
 * The highest format versions of a queue's stored position (`head`) and of its stored jobs (`jobs`). A
 * version is written only once the cluster has reached its level in `featureLevels`:
 * - Position: version 1 needs `jobs`, and 2 `queueReservations`.
 * - Jobs: version 1 needs `jobs`, 2 `jobRules`, 3 `inheritedWaits`, and 4 `storedRuns`.
 */
const versionMax = { head: 2, jobs: 4 };
/**
 * The format version of a stored block of jobs in which consecutive jobs that differ only in their
 * offsets are encoded once, with a count. This format cannot hold `JobRules`, such as retry options.
 */
const runsVersion = 4;
/**
 * The byte at which a queue's counters and other `Bookkeeping` fields start, right after its encoded read
 * position. State written by release 0.2 ends here, and that release ignores any further bytes.
 */
const bookkeepingAt = 21;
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
/**
 * The `Bookkeeping` fields that are stored in the block with a queue's position, in order, indexed by the
 * block's version.
 */
const bookkeepingFields = [
  firstFields,
  [...firstFields, ...counters],
  [...firstFields, ...counters, "reservedEnd", "reservedOwner"],
] as const;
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
 * the worker chose. Needs `featureLevels.orphanedLocks`.
 */
const orphanedDuration = 0xffff_ffff;
const keyPlaceKept = 16;
/**
 * Selects the top three bits of a stored job's second flag byte. For a locked job they give the kind of
 * lock, such as that of a cancelled job. For a failed job they say whether its dead letter's partition is
 * stored. Needs `featureLevels.jobHandovers`.
 */
const markMask = 224;
const revocationMarks: Readonly<Record<Revocation, number>> = { cancelled: 32, purged: 64 };
const acceptedMark = 96;
/**
 * The flag value of a stored lock that lasts as long as its consumer stays connected, rather than until a
 * deadline. Needs `featureLevels.orphanedLocks`.
 */
const heldMark = 128;
const targetMark = 32;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
/**
 * The writer that all encoders of queue state share. The bytes that they return are views into its
 * buffers, not copies.
 */
const writer = new ByteWriter(16_384);
const noBytes = new Uint8Array(0);

export function encodeHead(
  { floor, readOffset, readEpoch }: Head,
  bookkeeping: Bookkeeping,
  versionMin: 0 | 1,
): QueueStateBlock {
  const version = bookkeeping.reservedEnd > 0 ? 2 : versionMin;
  const fields = bookkeepingFields[version];
  writer.restart();
  writer.int8(version);
  writer.float64(floor);
  writer.float64(readOffset);
  writer.int32(readEpoch);
  for (let at = 0; at < fields.length; at++) writer.float64(bookkeeping[fields[at]!]);
  for (const offset of bookkeeping.lapsed) writer.float64(offset);
  return { index: headIndex, bytes: writer.view() };
}

/**
 * Decodes the block with a queue's position and counters.
 * @throws {ClusterError} INVALID_RECORD if it is malformed.
 */
export function decodeHead(block: QueueStateBlock): { readonly head: Head; readonly bookkeeping: Bookkeeping } {
  return decoding(block, (view) => {
    const head = { floor: view.getFloat64(1), readOffset: view.getFloat64(9), readEpoch: view.getInt32(17) };
    const fields = bookkeepingFields[view.getUint8(0)]!;
    const lapsed: number[] = [];
    for (let at = bookkeepingAt + 8 * fields.length; at < view.byteLength; at += 8) lapsed.push(view.getFloat64(at));
    const bookkeeping = { ...emptyBookkeeping, lapsed };
    if (view.byteLength > bookkeepingAt)
      for (const [at, field] of fields.entries()) bookkeeping[field] = view.getFloat64(bookkeepingAt + 8 * at);
    return { head, bookkeeping };
  });
}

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
  const isWithWaits =
    hasRules && details.storesWaits?.() && jobs.some(({ offset }) => hasWaits(details.rulesOf(offset)));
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
  const bytes = encoder.encode(cause);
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

/**
 * Decodes a stored block of unfinished jobs.
 * @throws {ClusterError} INVALID_RECORD if it is malformed.
 */
export function decodeJobs(block: QueueStateBlock): StoredJob[] {
  return decoding(block, (view) => {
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

function decoding<T>({ index, bytes }: QueueStateBlock, decode: (view: DataView) => T): T {
  try {
    if (!(bytes[0]! <= versionMax[index === headIndex ? "head" : "jobs"]))
      throw new RangeError(`its version is ${bytes[0]}; was it written by a newer release?`);
    return decode(new DataView(bytes.buffer, bytes.byteOffset, bytes.length));
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new ClusterError("INVALID_RECORD", `block ${index} of the queue's state is malformed: ${error.message}`);
  }
}
