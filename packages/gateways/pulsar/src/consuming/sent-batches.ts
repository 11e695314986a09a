// The batches that one consumer has received and not finished, which give the ids in its acks their meaning.
//
// An id without an ack set names a whole entry, so it looks the same for a batch and for the batch's first message.
// Only a batch that is listed here counts as whole. Any other ack finishes no message that it does not name.

import { notAllowed } from "../errors.ts";
import { pulsarUnackedMax } from "../limits.ts";
import type { MessageId } from "../wire/metadata.ts";
import type { Long } from "../wire/protobuf.ts";

export class SentBatches {
  /** The number of messages in each batch that was sent, by the offset of its first message. */
  readonly #sizes = new Map<number, number>();
  readonly #isHeld: (offset: number) => boolean;

  /**
   * Creates the record of the batches sent to one consumer.
   * @param isHeld whether the consumer has yet to acknowledge a message.
   */
  constructor(isHeld: (offset: number) => boolean) {
    this.#isHeld = isHeld;
  }

  /** Records an entry that is sent to the consumer. Call it for single messages too. */
  sent(entry: number, size: number): void {
    if (size > 1) this.#sizes.set(entry, size);
    else if (this.#sizes.size > 0) this.#sizes.delete(entry);
  }

  /**
   * Returns the offsets of the messages that these message ids acknowledge.
   * @throws {PulsarError} NotAllowedError if they are too many.
   */
  acknowledged(ids: readonly MessageId[]): number[] {
    const offsets: number[] = [];
    const finished: number[] = [];
    const named = new Set<number>();
    let covered = 0;
    for (const { entryId: entry, ackSet } of ids) {
      const size = this.#sizes.get(entry);
      // The first mention of a listed batch is free, since the consumer was sent that many messages.
      if (size === undefined) covered += 64 * (ackSet?.length ?? 0);
      else if (named.has(entry)) covered += size;
      else named.add(entry);
      if (covered > pulsarUnackedMax) throw notAllowed(`an ack may cover at most ${pulsarUnackedMax} batched messages`);
      const open = wordsOf(ackSet?.slice(0, size === undefined ? undefined : Math.ceil(size / 64)) ?? []);
      // Clients leave out the zeros at the end, so an ack set does not tell the size of its batch.
      const end = size ?? (ackSet === undefined ? 1 : bitLength(open));
      let isFinished = size !== undefined;
      for (let index = 0; index < end; index += 1) {
        if (size !== undefined && !this.#isHeld(entry + index)) continue;
        if (((open[index >> 5] ?? 0) >>> (index & 31)) & 1) isFinished = false;
        else offsets.push(entry + index);
      }
      if (isFinished) finished.push(entry);
    }
    for (const entry of finished) this.#sizes.delete(entry);
    return offsets;
  }

  /**
   * Forgets the sent messages or batches that start at the given offsets.
   * @returns the offsets of all their messages.
   */
  take(entries: readonly number[]): number[] {
    return entries.flatMap((entry) => {
      const length = this.#sizes.get(entry) ?? 1;
      this.#sizes.delete(entry);
      return Array.from({ length }, (_, index) => entry + index);
    });
  }

  clear(): void {
    this.#sizes.clear();
  }
}

/** Splits a batch's ack set into words of 32 bits, lowest first. A message's bit is set while it is unacknowledged. */
function wordsOf(ackSet: readonly Long[]): number[] {
  return ackSet.flatMap((long) => [0n, 32n].map((shift) => Number(BigInt.asUintN(32, BigInt(long) >> shift))));
}

function bitLength(words: readonly number[]): number {
  const last = words.findLastIndex((word) => word !== 0);
  return last < 0 ? 0 : 32 * (last + 1) - Math.clz32(words[last]!);
}
