// Message ids. The entry is an offset: that of a message, or of the first of its batch. The ledger stands for
// the topic's id, so that an id from a deleted topic names no message of its successor.

import type { TopicId } from "@varve/model";
import { murmur2 } from "@varve/record";
import type { MessageId } from "../wire/metadata.ts";

/** What a duplicate gets in its receipt, and what precedes every message. */
export const noMessageId: MessageId = { ledgerId: -1, entryId: -1 };

const ledgerMax = 2 ** 31 - 1;

export class MessageIds {
  readonly #ledgerId: number;

  constructor(topicId: TopicId) {
    this.#ledgerId = murmur2(new TextEncoder().encode(topicId)) & ledgerMax;
  }

  idOf(offset: number): MessageId {
    return { ledgerId: this.#ledgerId, entryId: offset };
  }

  /** The offset of the id's entry. Clients name the end of a topic with the highest ledger, which gives Infinity. */
  entryOffsetOf({ ledgerId, entryId }: MessageId): number {
    if (ledgerId === this.#ledgerId) return Math.max(0, entryId);
    return ledgerId > ledgerMax ? Number.POSITIVE_INFINITY : 0;
  }

  /** The offset of the message that a reader starts at, or that a consumer seeks. */
  offsetOf(id: MessageId): number {
    const { ledgerId, batchIndex = -1, ackSet = [] } = id;
    const entry = this.entryOffsetOf(id);
    if (ledgerId !== this.#ledgerId) return entry;
    const word = ackSet.findIndex((bits) => bits !== 0);
    if (word < 0) return entry + Math.max(0, batchIndex);
    const bits = BigInt.asUintN(64, BigInt(ackSet[word]!));
    return entry + 64 * word + (bits & -bits).toString(2).length - 1;
  }

  /** Leaves out the ids that name no entry of this topic. */
  own(ids: readonly MessageId[]): MessageId[] {
    return ids.filter(
      ({ ledgerId, entryId }) => ledgerId === this.#ledgerId && entryId >= 0 && Number.isSafeInteger(entryId),
    );
  }

  /** The offsets of the entries that these ids name as a whole. */
  deliveredOffsetsOf(ids: readonly MessageId[]): number[] {
    return this.own(ids).flatMap(({ entryId, ackSet }) => (ackSet === undefined ? entryId : []));
  }
}
