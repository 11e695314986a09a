// Partitions keyed records by murmur2, like Kafka's Java client. Keyless records stick to one
// partition for a batch's worth of bytes, then switch to another available one.

import { batchHeaderBytes, partitionForKey } from "@varve/record";
import type { Entropy } from "@varve/runtime";

/** What a keyless record usually takes besides its value: attributes and varints. */
const recordOverheadBytes = 12;
const encoder = new TextEncoder();
const utf8BytesPerUnitMax = 3;
/** Keys up to this size are encoded without allocating. */
const scratchBytes = 256;
const scratch = new Uint8Array(scratchBytes);
/**
 * Preallocated views of the first N bytes of the buffer in which short keys are encoded, indexed by N. They save
 * an allocation per key.
 */
const prefixes: Uint8Array[] = Array.from({ length: scratchBytes + 1 }, (_, length) => scratch.subarray(0, length));

/**
 * The partition for a key, as Kafka's BuiltInPartitioner computes it.
 * @param partitionCount at least 1.
 */
export function partitionOfKey(key: Uint8Array | string, partitionCount: number): number {
  if (partitionCount === 1) return 0;
  return partitionForKey(typeof key === "string" ? utf8(key) : key, partitionCount);
}

/** Encodes text as UTF-8. The result may be a shared buffer, which is valid until the next call. */
function utf8(text: string): Uint8Array {
  const { length } = text;
  if (length * utf8BytesPerUnitMax > scratchBytes) return encoder.encode(text);
  for (let at = 0; at < length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit > 0x7f) return prefixes[encoder.encodeInto(text, scratch).written]!;
    scratch[at] = unit;
  }
  return prefixes[length]!;
}

/** Chooses the partition for records without a key. */
export class StickyPartition {
  readonly #entropy: Entropy;
  readonly #switchBytes: number;
  #partition: number | undefined;
  #bytes = 0;

  /**
   * Starts without a partition.
   * @param switchBytes bytes to send to a partition before switching.
   */
  constructor(entropy: Entropy, switchBytes: number) {
    this.#entropy = entropy;
    this.#switchBytes = switchBytes;
  }

  /**
   * Picks the partition for the next record without a key.
   * @param valueBytes an estimate of the record's size.
   * @param partitionCount at least 1.
   */
  choose(valueBytes: number, partitionCount: number, isAvailable: (partition: number) => boolean): number {
    const current = this.#partition;
    const recordBytes = valueBytes + recordOverheadBytes;
    this.#bytes += recordBytes;
    // Switches before the batch overflows, or each full batch would be followed by a tiny one.
    if (current !== undefined && current < partitionCount && this.#bytes <= this.#switchBytes) return current;
    this.#bytes = batchHeaderBytes + recordBytes;
    this.#partition = this.#pickNext(partitionCount, isAvailable);
    return this.#partition;
  }

  /** Switches away from `partition` at the next record, if another is available. */
  leave(partition: number): void {
    if (this.#partition === partition) this.#bytes = this.#switchBytes;
  }

  #pickNext(partitionCount: number, isAvailable: (partition: number) => boolean): number {
    const all = Array.from({ length: partitionCount }, (_, partition) => partition);
    const available = all.filter((partition) => partition !== this.#partition && isAvailable(partition));
    if (available.length > 0) return available[this.#entropy.u32() % available.length]!;
    return this.#partition !== undefined && this.#partition < partitionCount
      ? this.#partition
      : this.#entropy.u32() % partitionCount;
  }
}
