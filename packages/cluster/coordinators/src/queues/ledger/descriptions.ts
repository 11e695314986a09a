// Describes jobs from the ids and outcomes that the coordinator keeps. The state of an unfinished job is known only
// to its leader.

import type { JobAdmission, JobDescription, JobIdHash, JobPosition, JobResult } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { decodeUtf8, encodeUtf8, type Offset } from "@varve/model";
import type { PartitionKey } from "../coordinator/records.ts";
import type { ShardState } from "../coordinator/state.ts";
import { hashText } from "../partition/hash.ts";
import { isDeferred } from "./deferred-outcomes.ts";
import { type Entry, holdsId } from "./entries.ts";
import { admissionOf, isNeeded, nextOffsetOf } from "./entry-links.ts";
import { hashJobId, isSameId } from "./id-hash.ts";
import { entryAt, type LedgerPartition, type Located } from "./ledger-state.ts";
import { endingKeptMsMin } from "./limits.ts";
import { isUnregistered, liveJobsWithId, settingsOf, storedHead } from "./stored-queue.ts";

const noBytes = new Uint8Array(0);
/** The most links from a replaced job to its replacement that one lookup follows. The client follows the rest. */
const hopsMax = 64;

export const unknownJob: JobDescription = {
  state: "unknown",
  position: undefined,
  deliveryCount: 0,
  dueTimeMs: undefined,
  expiryTimeMs: undefined,
  priority: undefined,
  progress: noBytes,
  progressTimeMs: 0,
  endTimeMs: undefined,
  cause: "",
  keepsResult: false,
  result: undefined,
  original: undefined,
};

/** Stands for a finished job whose result or error is still being loaded. Compare it by identity. */
export const loadingJob: JobDescription = { ...unknownJob };

const deletedResult: JobResult = {
  format: "error",
  bytes: encodeUtf8("it was deleted, after share.result.retention.ms or because the coordinator was full"),
};

/**
 * Whether a queue has read the record at some offset. "unstarted" means that it has no state in that
 * partition.
 */
export type ReadState = "unstarted" | "unread" | "read";

export interface SentRecord {
  readonly position: JobPosition;
  readonly timestamp: number;
}

/** Returns the function that hashes this group's job ids. The coordinator stores only the hashes. */
export function jobIdHasher(groupId: string): (jobId: Uint8Array) => JobIdHash {
  const seed = hashText(groupId);
  return (jobId) => hashJobId(jobId, seed);
}

/**
 * Looks up the ids, outcomes and results of one group's jobs at the coordinator. It caches read
 * positions, so do not keep it across an await.
 */
export class LedgerView {
  readonly #state: ShardState;
  readonly #groupId: string;
  readonly #image: MetadataImage;
  readonly #hash: (jobId: Uint8Array) => JobIdHash;
  /**
   * The partition whose read position was last looked up. Most lookups are for the same partition, so
   * remembering it saves building its map key again.
   */
  #lastId: JobPosition["id"] | undefined;
  #lastName = "";
  readonly #nowMs: number;
  readonly #resultsSinceMs: number;
  readonly #readOffsets = new Map<string, number | undefined>();

  constructor(state: ShardState, groupId: string, image: MetadataImage, nowMs: number) {
    this.#state = state;
    this.#groupId = groupId;
    this.#image = image;
    this.#hash = jobIdHasher(groupId);
    this.#nowMs = nowMs;
    this.#resultsSinceMs = nowMs - settingsOf(state, groupId).resultRetentionMs;
  }

  get hasQueue(): boolean {
    return this.#state.groups.has(this.#groupId);
  }

  /**
   * Whether the group has stored state for the topic of this job position, and so has begun to read that
   * topic.
   */
  readsTopicOf({ id }: JobPosition): boolean {
    return this.#state.groups.get(this.#groupId)?.topics.has(id.topicId) === true;
  }

  readState({ id, offset }: JobPosition): ReadState {
    const last = this.#lastId;
    if (last?.topicId !== id.topicId || last.partition !== id.partition)
      this.#lastName = `${id.topicId} ${id.partition}`;
    this.#lastId = id;
    const name = this.#lastName;
    if (!this.#readOffsets.has(name))
      this.#readOffsets.set(name, storedHead(this.#state, { groupId: this.#groupId, ...id })?.readOffset);
    const readOffset = this.#readOffsets.get(name);
    return readOffset === undefined ? "unstarted" : offset < readOffset ? "read" : "unread";
  }

  /**
   * Describes the job at a position. A job whose outcome the coordinator does not keep is "unknown", though it may
   * have progress. If the dead letter of a job without an id was redriven, the new job is described instead. The
   * caller must handle `loadingJob`.
   * @param jobId unless empty, a job with another id is ignored, since a truncated log has reused the offset.
   */
  at(position: JobPosition, jobId: string): JobDescription {
    const key = { groupId: this.#groupId, ...position.id };
    // Whether a record is a duplicate is final only once the leader has stored that it read the record.
    const partition = this.readState(position) === "read" ? this.#state.ledger.partition(key) : undefined;
    const entry = entryAt(partition, position.offset);
    const redrive = entry?.ending === "deadLettered" ? this.#next(partition!, entry) : undefined;
    if (redrive !== undefined && jobId === "" && redrive.offset > position.offset)
      return this.at({ ...position, offset: redrive.offset as Offset }, "");
    const isOtherJob = jobId !== "" && (entry === undefined || !isSameId(entry, this.#hash(encodeUtf8(jobId))));
    const progress = isOtherJob ? undefined : partition?.progress.get(position.offset);
    const known = {
      ...unknownJob,
      position: this.#positionOf(key, position.offset),
      progress: progress?.bytes ?? noBytes,
      progressTimeMs: progress?.timeMs ?? 0,
    };
    if (entry === undefined && jobId === "" && this.#isUnregistered(position))
      return { ...known, state: "unfinished", keepsResult: true };
    if (entry === undefined || isOtherJob) return known;
    const { ending, keepsResult } = entry;
    if (ending === undefined) return { ...known, state: "unfinished", keepsResult };
    if (isDeferred(this.#state.ledger, partition, entry)) return loadingJob;
    const stored = partition?.outcome.get(position.offset);
    const isKept = stored !== undefined && (stored.timeMs > this.#resultsSinceMs || isNeeded(partition!, entry, 0));
    const outcome = isKept ? stored : undefined;
    const isDuplicate = ending === "deduplicated";
    const original = isDuplicate
      ? entry.isAnonymous
        ? this.#last(partition!, entry)
        : this.#originalOf(entry)
      : undefined;
    return {
      ...known,
      state: ending,
      deliveryCount: entry.deliveryCount,
      endTimeMs: entry.endedMs,
      cause: ending === "accepted" || outcome === undefined ? "" : decodeUtf8(outcome.bytes),
      keepsResult,
      result: !entry.hasResult ? undefined : outcome ? { format: outcome.format, bytes: outcome.bytes } : deletedResult,
      original: original && this.#positionOf(original.partition.key, original.entry.offset),
    };
  }

  /**
   * What deduplication did with the job at a position: added it, dropped it as a duplicate, let it
   * replace another job, or made it wait behind a running one. Undefined until the queue has read the
   * job, and if the coordinator keeps no record of the job.
   */
  admissionAt(position: JobPosition): JobAdmission | undefined {
    const entry =
      this.readState(position) === "read" ? entryAt(this.#partitionOf(position), position.offset) : undefined;
    if (entry === undefined && this.#isUnregistered(position)) return "added";
    return entry && admissionOf(entry);
  }

  logAt(position: JobPosition): string | undefined {
    const note = this.#partitionOf(position)?.log.get(position.offset);
    return note && decodeUtf8(note.bytes);
  }

  /**
   * Finds the latest job that has this id and was not dropped as a duplicate.
   * @param sent a record that was sent with this id. If given, the search is limited to the job that
   *   this record duplicates, and to that job's resent dead letters.
   */
  owner(
    jobId: string,
    sent?: SentRecord,
  ): { readonly position: JobPosition; readonly isRedriven: boolean } | undefined {
    const sameId = liveJobsWithId(this.#state, this.#groupId, this.#hash(encodeUtf8(jobId)));
    const candidate = latest(sent === undefined ? sameId : this.#standIns(sameId, sent));
    return (
      candidate && {
        position: this.#positionOf(candidate.partition.key, candidate.entry.offset),
        isRedriven: candidate.entry.isRedriven,
      }
    );
  }

  /**
   * Given the position of a job that was dropped as a duplicate, whether a lookup that has not found
   * the original job should try again. A lookup can miss the original for a short time, until the
   * leader of its partition has stored that it has read the original's record.
   */
  awaitsOriginal({ id, offset }: JobPosition): boolean {
    const entry = entryAt(this.#state.ledger.partition({ groupId: this.#groupId, ...id }), offset);
    if (entry === undefined) return false;
    const nextOffset = nextOffsetOf(entry);
    if (nextOffset === undefined) return this.#mustHaveOriginal(entry);
    return this.readState({ id, offset: nextOffset as Offset, topicName: "" }) === "unread";
  }

  #isUnregistered(position: JobPosition): boolean {
    if (this.readState(position) !== "read") return false;
    return isUnregistered(this.#state, { groupId: this.#groupId, ...position.id }, position.offset);
  }

  #partitionOf({ id }: JobPosition): LedgerPartition | undefined {
    return this.#state.ledger.partition({ groupId: this.#groupId, ...id });
  }

  /**
   * Looks up the job that runs in place of the job in `entry`, such as its replacement or its resent dead
   * letter. Undefined if there is none, or the queue's stored read position has not passed that job yet.
   */
  #next(partition: LedgerPartition, entry: Entry): Entry | undefined {
    const offset = nextOffsetOf(entry);
    const isRead = offset !== undefined && this.readState(this.#positionOf(partition.key, offset)) === "read";
    return isRead ? entryAt(partition, offset) : undefined;
  }

  #last(partition: LedgerPartition, duplicate: Entry): Located | undefined {
    let entry = duplicate;
    for (let hops = 0; hops < hopsMax && entry.ending === "deduplicated"; hops += 1)
      entry = this.#next(partition, entry) ?? entry;
    return entry === duplicate ? undefined : { partition, entry };
  }

  #standIns(sameId: readonly Located[], { position, timestamp }: SentRecord): Located[] {
    const { windowMs } = settingsOf(this.#state, this.#groupId);
    const own = this.#state.ledger.partition({ groupId: this.#groupId, ...position.id });
    const others = sameId.filter(({ partition, entry }) => partition !== own || entry.offset !== position.offset);
    // A redrive may then be that of the later job.
    const isReused = others.some(({ entry }) => !entry.isRedriven && entry.sentMs > timestamp);
    const heldId = (entry: Entry) =>
      entry.ending === undefined ||
      entry.endedMs > timestamp ||
      (holdsId(entry) && timestamp - entry.sentMs < windowMs);
    return others.filter(({ entry }) => (entry.sentMs > timestamp ? entry.isRedriven && !isReused : heldId(entry)));
  }

  /**
   * Given a job that was dropped as a duplicate, whether the coordinator is certain to still know the
   * original job. True if the original was unfinished at the drop, and the drop is too recent for the
   * original's outcome to have expired.
   */
  #mustHaveOriginal({ followsUnfinished, endedMs }: Entry): boolean {
    return followsUnfinished && this.#nowMs < endedMs + endingKeptMsMin;
  }

  #originalOf(duplicate: Entry): Located | undefined {
    const sameId = liveJobsWithId(this.#state, this.#groupId, duplicate);
    const original = latest(sameId.filter(({ entry }) => entry.sentMs === duplicate.sentMs));
    if (original !== undefined || !this.#mustHaveOriginal(duplicate)) return original;
    // The original's registration was dropped, and another job has taken the id since.
    const successors = sameId.filter(({ entry }) => entry.ending === undefined || entry.endedMs >= duplicate.endedMs);
    return successors.sort((one, other) => one.entry.sentMs - other.entry.sentMs)[0];
  }

  #positionOf({ topicId, partition }: PartitionKey, offset: number): JobPosition {
    const topicName = this.#image.topics.get(topicId)?.name ?? "";
    return { id: { topicId, partition }, offset: offset as Offset, topicName };
  }
}

/** Picks the current job among jobs with the same id: an unfinished one if any, and otherwise the last to end. */
function latest(sameId: readonly Located[]): Located | undefined {
  const rank = ({ entry }: Located) =>
    entry.ending !== undefined ? 0 : !holdsId(entry) ? 1 : entry.isRedriven ? 3 : 2;
  const compare = (one: Located, other: Located) =>
    rank(one) - rank(other) || one.entry.endedMs - other.entry.endedMs || one.entry.sentMs - other.entry.sentMs;
  return sameId.toSorted(compare).at(-1);
}
