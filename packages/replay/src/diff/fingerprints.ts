// Reads one side of a comparison as fixed-size fingerprints, so no record is kept in memory.

import { decodeUtf8, isStepRecord } from "@varve/model";
import { baseOffsetOf, comparableHeaders, lastOffsetOf, schemaIdOf } from "@varve/record";
import type { Context } from "../context.ts";
import { Hash } from "../hash.ts";
import type { TopicRange } from "../range.ts";
import { batchesOfProducer, readRange } from "../reader.ts";
import { isSelected, type SelectionFilter, selectedOnly } from "../selector.ts";

export interface Side {
  readonly range: TopicRange;
  readonly filter?: SelectionFilter | undefined;
  /** If set, only this producer's records are compared. */
  readonly producerId?: number | undefined;
  /** If set, only the selected records that pass this test are compared. */
  readonly isCompared?: (record: Fingerprint) => boolean;
  /** Called for each step or event of a job, which is not compared. */
  readonly onStepRecord?: () => void;
  /** Whether the records were partitioned by key, and so may be in other partitions than on the other side. */
  readonly joinsKeys?: boolean | undefined;
}

export interface Fingerprint {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  /** A hash of the record's key, value, headers and, if timestamps are compared, its timestamp. */
  readonly hash: number;
  /** A hash of the record's key. Undefined for a null key. */
  readonly keyHash: number | undefined;
  /** The start of the key, for the report. */
  readonly key: string | null;
  /** Whether the record's key or value starts like one that was encoded with a registered schema. */
  readonly hasSchemaId: boolean;
}

const keyPreviewBytes = 64;
/**
 * The fetch size for a topic comparison. It is small, since the fingerprints of small records take several times
 * the size of their fetch.
 */
const fetchBytes = 256 * 1024;

/** Reads one side of a topic comparison, and yields the hashes and locations of its records, one fetch at a time. */
export async function* readFingerprints(
  context: Context,
  { range, filter, producerId, isCompared, onStepRecord }: Side,
  timestamps: boolean,
): AsyncGenerator<Fingerprint[]> {
  const reader = { ...context, filter };
  const slices = readRange(selectedOnly(reader, range), range, { partitionMaxBytes: fetchBytes });
  for await (const { partition, records, nextOffset } of slices) {
    const isWanted = producerId === undefined ? undefined : writtenBy(records.bytes, producerId);
    const fingerprints: Fingerprint[] = [];
    const readMs = context.varve.raw.ports.clock.monotonicMs();
    for (const record of records) {
      const { offset, timestamp, key, value, headers } = record;
      if (offset >= nextOffset) break;
      if (isWanted?.(offset) === false) continue;
      if (isStepRecord(headers)) onStepRecord?.();
      const selected = isSelected(reader, range, record, readMs);
      if (!(selected instanceof Promise ? await selected : selected)) continue;
      const hash = new Hash().bytes(key);
      const keyHash = key === null ? undefined : hash.value;
      hash.bytes(value);
      const compared = headers.length === 0 ? headers : comparableHeaders(headers);
      for (const header of compared) hash.text(header.key).bytes(header.value);
      if (timestamps) hash.number(timestamp);
      fingerprints.push({
        partition,
        offset,
        timestamp,
        hash: hash.value,
        keyHash,
        key: key && decodeUtf8(key.subarray(0, keyPreviewBytes)),
        hasSchemaId: (schemaIdOf(key) ?? schemaIdOf(value)) !== undefined,
      });
    }
    yield isCompared === undefined ? fingerprints : fingerprints.filter(isCompared);
  }
}

/**
 * Returns a test of whether this producer wrote the record at an offset. The test must be called with rising
 * offsets.
 */
function writtenBy(bytes: Uint8Array, producerId: number): (offset: number) => boolean {
  const batches = batchesOfProducer(bytes, producerId);
  let batch = batches.next();
  return (offset) => {
    while (!batch.done && lastOffsetOf(bytes, batch.value) < offset) batch = batches.next();
    return !batch.done && baseOffsetOf(bytes, batch.value) <= offset;
  };
}
