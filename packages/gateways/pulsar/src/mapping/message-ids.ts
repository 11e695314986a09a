// Message ids. The entry is an offset: that of a message, or of the first of its batch. The ledger stands for
// the topic's id, so that an id from a deleted topic names no message of its successor.
//
// A promoted or restored topic gives new messages the offsets of lost ones. From then on, each leader epoch has its own ledger.

import type { LocalBroker } from "@varve/gateway";
import { encodeUtf8, successorEpochMin, type TopicId } from "@varve/model";
import { murmur2 } from "@varve/record";
import type { MessageId } from "../wire/metadata.ts";

/** The message id that a duplicate gets in its receipt. It also precedes every real message. */
export const noMessageId: MessageId = { ledgerId: -1, entryId: -1 };

const firstLedgerMax = 2 ** 31 - 1;
/** The ledger id above which a client's message id stands for the end of the topic. */
export const ledgerMax: number = 2 ** 32;
/**
 * The highest leader epoch whose messages have the topic's first ledger id. Each later epoch, as after a mirror's
 * promotion or a restore, has its own ledger id.
 */
const firstLedgerEpochMax = successorEpochMin - 1;

interface Ledger {
  readonly id: number;
  /** The first offset that the ledger is known to hold. `end` is the exclusive end of that range. */
  readonly start: number;
  readonly end: number;
}

type EndOfEpoch = (epoch: number) => ReturnType<LocalBroker["endOfEpoch"]>;

export class MessageIds {
  readonly #firstLedgerId: number;
  /** The leader epoch that the highest valid ledger id stands for. */
  readonly #epochMax: number;
  readonly #endOfEpoch: EndOfEpoch;
  /**
   * The ledger id and offset range of the last message id that was built. The next one usually falls into the same
   * range.
   */
  #recent: Ledger;

  constructor(topicId: TopicId, leaderEpoch: number, endOfEpoch: EndOfEpoch) {
    this.#firstLedgerId = murmur2(encodeUtf8(topicId)) & firstLedgerMax;
    this.#epochMax = Math.max(leaderEpoch, firstLedgerEpochMax);
    this.#endOfEpoch = endOfEpoch;
    const end = leaderEpoch < successorEpochMin ? Number.POSITIVE_INFINITY : 0;
    this.#recent = { id: this.#firstLedgerId, start: -1, end };
  }

  idOf(offset: number): MessageId {
    if (offset < this.#recent.start || offset >= this.#recent.end) this.#recent = this.#ledgerAt(offset);
    return { ledgerId: this.#recent.id, entryId: offset };
  }

  /**
   * Converts a message id to the offset of its entry (a message or batch). For an entry that the log has lost, it
   * returns the first lost offset. The id of the topic's end gives Infinity.
   */
  entryOffsetOf({ ledgerId, entryId }: MessageId): number {
    const end = this.#endOf(ledgerId);
    if (end !== undefined) return Math.min(Math.max(0, entryId), end);
    return ledgerId > ledgerMax ? Number.POSITIVE_INFINITY : 0;
  }

  /** Converts the message id that a reader starts at, or that a consumer seeks, to that message's offset. */
  offsetOf(id: MessageId): number {
    const { batchIndex = -1, ackSet = [] } = id;
    const entry = this.entryOffsetOf(id);
    if (!this.#isInLog(id)) return entry;
    const word = ackSet.findIndex((bits) => bits !== 0);
    if (word < 0) return entry + Math.max(0, batchIndex);
    const bits = BigInt.asUintN(64, BigInt(ackSet[word]!));
    return entry + 64 * word + (bits & -bits).toString(2).length - 1;
  }

  /** Filters message ids, keeping those that name an entry of this topic. */
  own(ids: readonly MessageId[]): MessageId[] {
    return ids.filter((id) => this.#isInLog(id) && id.entryId >= 0 && Number.isSafeInteger(id.entryId));
  }

  /**
   * Returns the offsets of the entries (messages or batches) that these ids name as a whole. Ids that name only
   * part of a batch are left out.
   */
  deliveredOffsetsOf(ids: readonly MessageId[]): number[] {
    return this.own(ids).flatMap(({ entryId, ackSet }) => (ackSet === undefined ? entryId : []));
  }

  #isInLog({ ledgerId, entryId }: MessageId): boolean {
    return entryId < (this.#endOf(ledgerId) ?? Number.NEGATIVE_INFINITY);
  }

  /** Returns the exclusive end of the offsets that have this ledger id. Undefined for a ledger id of another topic. */
  #endOf(ledgerId: number): number | undefined {
    const epoch = ledgerId - this.#firstLedgerId + firstLedgerEpochMax;
    if (epoch < firstLedgerEpochMax || epoch > this.#epochMax) return undefined;
    return epoch === this.#epochMax ? Number.POSITIVE_INFINITY : this.#endOfEpoch(epoch).endOffset;
  }

  #ledgerAt(offset: number): Ledger {
    for (let { epoch, endOffset } = this.#endOfEpoch(this.#epochMax); ;) {
      if (epoch <= firstLedgerEpochMax) return { id: this.#firstLedgerId, start: -1, end: endOffset };
      const before = this.#endOfEpoch(epoch - 1);
      if (before.endOffset <= offset)
        return { id: this.#firstLedgerId + epoch - firstLedgerEpochMax, start: before.endOffset, end: endOffset };
      ({ epoch, endOffset } = before);
    }
  }
}
