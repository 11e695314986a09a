// Decides which batches a checkpoint omits, because a resumed run can build them again from the source.
// See docs/decisions/0017-replay.md.

import { invariant } from "@varve/model";
import { baseSequenceOf, baseTimestampOf, crcOf, type RecordReader, recordCountOf } from "@varve/record";
import type { Step } from "./target.ts";
import type { BatchOrigin, TopicState } from "./topic-state.ts";

/** A checkpoint omits a batch only if the source's retention keeps its records for at least this long. */
const resumeMsMin = 86_400_000;
export const omittedChunk: Uint8Array = new Uint8Array();

/**
 * Returns how long after its timestamp a record stays unchanged in a topic with these settings. It is -Infinity if
 * compaction, a size limit, a mirror or a failover may remove the record at any time.
 */
export function recordLifetimeMs(config: Readonly<Record<string, string>>): number {
  const isStable =
    config["cleanup.policy"] === "delete" &&
    config["retention.bytes"] === "-1" &&
    config["unclean.leader.election.enable"] === "false" &&
    config.durability === "fsync" &&
    !config["mirror.name"];
  if (!isStable) return Number.NEGATIVE_INFINITY;
  return config["retention.ms"] === "-1" ? Number.POSITIVE_INFINITY : Number(config["retention.ms"]);
}

/** Tracks where in the source the records of one partition's batches come from, for one checkpoint. */
export class OriginTracker {
  /** The origin of each finished batch. Undefined once a batch cannot be built again from its offsets alone. */
  #origins: BatchOrigin[] | undefined = [];
  readonly #timestampMin: number;
  #from = 0;
  #until = 0;
  #count = 0;
  #bytes = 0;

  /** @param lifetimeMs the source's `recordLifetimeMs`. */
  constructor(lifetimeMs: number, nowMs: number) {
    this.#timestampMin = nowMs + resumeMsMin - lifetimeMs;
  }

  get origins(): readonly BatchOrigin[] | undefined {
    return this.#origins;
  }

  /** Notes a record that the open batch has taken unchanged. */
  noteRecord({ offset, keyLength, valueLength }: RecordReader): void {
    if (this.#count === 0) this.#from = offset;
    this.#until = offset + 1;
    this.#count += 1;
    this.#bytes += Math.max(0, keyLength) + Math.max(0, valueLength);
  }

  noteFinished(batch: Uint8Array): void {
    const [from, until, count, bytes] = [this.#from, this.#until, this.#count, this.#bytes];
    // Retention deletes from the log's start, so the first record protects the others.
    if (count !== recordCountOf(batch, 0) || baseTimestampOf(batch, 0) < this.#timestampMin) this.#origins = undefined;
    this.#origins?.push({ from, until, count, bytes, sequence: baseSequenceOf(batch, 0), crc: crcOf(batch, 0) });
    this.#count = 0;
    this.#bytes = 0;
  }
}

/**
 * Returns the form of a step that has origins in place of batches, or undefined if it would omit none. A batch of
 * one record stays, since a leader could not tell it from its substitute (see ../removed-batches.ts).
 * @param origins for each of the step's batches, the source offsets of its records, or null if the checkpoint must
 * keep the batch.
 */
export function reduceStep(
  { state, chunks, checksums }: Step<TopicState>,
  origins: readonly (BatchOrigin | null)[],
): Step<TopicState> | undefined {
  invariant(origins.length === chunks.length, "a batch would be checkpointed with the origin of another");
  const isOmitted = origins.map((origin) => origin !== null && origin.count > 1);
  if (!isOmitted.includes(true)) return undefined;
  return {
    state: { ...state, origins },
    chunks: chunks.map((chunk, at) => (isOmitted[at] ? omittedChunk : chunk)),
    // The CRC-32C of no bytes is 0.
    checksums: checksums?.map((checksum, at) => (isOmitted[at] ? 0 : checksum)),
    needsSource: true,
  };
}
