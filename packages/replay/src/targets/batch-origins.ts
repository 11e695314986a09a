// Decides which batches a checkpoint reduces to their first record, because a resumed run can build them again from
// the source. See docs/decisions/0017-replay.md.

import { invariant } from "@varve/model";
import {
  BatchBuilder,
  baseSequenceOf,
  crcOf,
  encodedContentAt,
  producerEpochOf,
  producerIdOf,
  RecordReader,
  recordCountOf,
} from "@varve/record";
import type { Context } from "../context.ts";
import type { Step } from "./target.ts";
import type { BatchOrigin, TopicState } from "./topic-state.ts";

/** How long the source must still keep the records that a checkpoint omits, so that a resume can wait for a weekend. */
const resumeWindowMs = 3 * 86_400_000;

/**
 * Returns the age up to which a checkpoint may omit the records of a source with these settings, or undefined if the
 * source may change or delete a record at any age.
 */
export function omittedAgeMsMaxOf(config: Readonly<Record<string, string>>): number | undefined {
  const deletesOnlyByAge =
    config["cleanup.policy"] === "delete" &&
    config["retention.bytes"] === "-1" &&
    config["unclean.leader.election.enable"] === "false" &&
    config.durability === "fsync" &&
    !config["mirror.name"];
  if (!deletesOnlyByAge) return undefined;
  const retentionMs = Number(config["retention.ms"]);
  if (retentionMs === -1) return Number.POSITIVE_INFINITY;
  return retentionMs > resumeWindowMs ? retentionMs - resumeWindowMs : undefined;
}

/** Tracks where in the source the records of one partition's batches come from, for one checkpoint. */
export class OriginTracker {
  /** The origin of each finished batch. Undefined once a batch cannot be built again from its offsets alone. */
  #origins: BatchOrigin[] | undefined = [];
  /** The timestamp of the first record. Retention deletes no later offset before it deletes that one. */
  #firstTimestamp: number | undefined;
  #from = 0;
  #until = 0;
  #count = 0;
  #bytes = 0;

  /** Returns the origin of each finished batch, unless the first record is older than `timestampMin`. */
  originsSince(timestampMin: number): readonly BatchOrigin[] | undefined {
    return (this.#firstTimestamp ?? timestampMin) < timestampMin ? undefined : this.#origins;
  }

  /** Notes a record that the open batch has taken unchanged. */
  noteRecord({ offset, timestamp, keyLength, valueLength }: RecordReader): void {
    this.#firstTimestamp ??= timestamp;
    if (this.#count === 0) this.#from = offset;
    this.#until = offset + 1;
    this.#count += 1;
    this.#bytes += Math.max(0, keyLength) + Math.max(0, valueLength);
  }

  noteFinished(batch: Uint8Array): void {
    const [from, until, count, bytes] = [this.#from, this.#until, this.#count, this.#bytes];
    if (count !== recordCountOf(batch, 0)) this.#origins = undefined;
    this.#origins?.push({ from, until, count, bytes, crc: crcOf(batch, 0) });
    this.#count = 0;
    this.#bytes = 0;
  }
}

/**
 * Returns the form of a step in which each batch with an origin has only its first record, or undefined if that
 * would omit no record.
 * @param origins for each of the step's batches, the source offsets of its records, or null if the checkpoint must
 * keep the whole batch.
 */
export function reduceStep(
  context: Context,
  { state, chunks, checksums }: Step<TopicState>,
  origins: readonly (BatchOrigin | null)[],
): Step<TopicState> | undefined {
  invariant(origins.length === chunks.length, "a batch would be checkpointed with the origin of another");
  const reduces = origins.map((origin) => origin !== null && origin.count > 1);
  if (!reduces.includes(true)) return undefined;
  const { compression } = context.varve.raw.ports;
  const reduced = chunks.map((chunk, at) => (reduces[at] ? firstRecordOf(context, chunk) : chunk));
  return {
    state: { ...state, origins },
    chunks: reduced,
    checksums: checksums?.map((checksum, at) => (reduces[at] ? compression.crc32c(reduced[at]!) : checksum)),
    needsSource: true,
  };
}

/** Whether a checkpoint's chunk holds only the first record of its batch. */
export function isReduced(chunk: Uint8Array, origin: BatchOrigin | null | undefined): origin is BatchOrigin {
  return recordCountOf(chunk, 0) < (origin?.count ?? 0);
}

/** Returns a reader at the first record of a batch that the replay has built. */
export function readFirstRecord({ varve }: Context, batch: Uint8Array): RecordReader {
  const reader = new RecordReader(varve.raw.ports.compression);
  reader.open(batch, 0, { verify: false });
  const hasRecord = reader.next();
  invariant(hasRecord, "a replay has built an empty batch");
  return reader;
}

/** Builds a batch of only the first record of `batch`, with the same producer and base sequence. */
function firstRecordOf(context: Context, batch: Uint8Array): Uint8Array {
  const { timestamp, window, recordAt } = readFirstRecord(context, batch);
  const limits = { bytesTarget: batch.length, bytesMax: Number.MAX_SAFE_INTEGER };
  const builder = new BatchBuilder(limits, context.varve.raw.ports.compression);
  builder.appendEncoded(timestamp, encodedContentAt(window, recordAt));
  return builder.finish({
    producer: { id: producerIdOf(batch, 0), epoch: producerEpochOf(batch, 0), baseSequence: baseSequenceOf(batch, 0) },
  });
}
