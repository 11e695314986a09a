// An outbox's marker topic. Each batch commits together with a marker that lists its rows, so that the next
// relay learns which rows were sent. See docs/formats/postgres.md.

import type { Receipt, TypedTransaction, Varve } from "@varve/client";

/**
 * A record's partition, offset and leader epoch. The epoch makes the place unique across restores and mirror
 * failovers.
 */
export interface Stored {
  readonly partition: number;
  readonly offset: number;
  readonly leaderEpoch: number | undefined;
}

/** A sent row: its position and id in the outbox, and where its record is. */
export type RowReceipt = readonly [
  position: string,
  id: string,
  partition: number,
  offset: number,
  epoch: number | null,
];

export interface Marker {
  /** The number of this batch of outbox rows. Each set of outbox tables counts from 1. */
  readonly batch: number;
  readonly rows: readonly RowReceipt[];
}

/**
 * The header with the id of a record's outbox row. The SDK derives `idempotencyKey` from it, so that stays the
 * same if the row is sent again.
 */
export const rowIdHeader = "varve.outbox.id";

/**
 * How long the marker topic keeps its list of sent batches before compaction. A database that is restored to
 * within this time finds every batch that it has missed.
 */
const historyMs = 7 * 86_400_000;
/**
 * The timeout of the relay's transactions. A relay that dies holds up the readers of its topics for this long, or
 * until its successor starts.
 */
const transactionTimeoutMs = 10_000;

export const markerTopicOf = (outbox: string): string => `outbox.${outbox}`;

/**
 * Writes and reads an outbox's markers: the records, committed with each batch, that list its rows. Databases
 * whose outboxes have the same name share a topic, but no markers.
 */
export class Markers {
  readonly topic: string;
  /** The transactional id that all relays of these outbox tables use, so that each fences the one before. */
  readonly relayId: string;
  readonly #varve: Varve;
  readonly #tablesId: string;

  constructor(varve: Varve, name: string, tablesId: string) {
    this.topic = markerTopicOf(name);
    this.relayId = `${this.topic}.${tablesId}`;
    this.#varve = varve;
    this.#tablesId = tablesId;
  }

  /**
   * Creates the outbox's marker topic, whose records list the rows of each sent batch, unless it exists.
   * @returns the topic's id.
   */
  async createTopic(signal: AbortSignal): Promise<string> {
    const config = { "cleanup.policy": "compact", "min.compaction.lag.ms": historyMs, "segment.bytes": 67_108_864 };
    const spec = { name: this.topic, partitions: 1, config, ifNotExists: true };
    return (await this.#varve.admin.createTopic(spec, { signal })).topicId;
  }

  /**
   * Fences the outbox's previous relay: ends its transaction, and rejects its later ones.
   * @returns a position in the marker topic (which lists the sent batches) after all that the previous relay has
   * committed.
   */
  async fence(signal: AbortSignal): Promise<Stored> {
    const options = { id: this.relayId, timeoutMs: transactionTimeoutMs, takeOver: true, signal };
    return storedAt(await this.#varve.transaction((tx) => this.#sendFence(tx), options));
  }

  /** Commits, in one transaction, the records that `send` writes and a marker record that lists their rows. */
  commit(
    batch: number,
    send: (tx: TypedTransaction) => Promise<readonly RowReceipt[]>,
    signal: AbortSignal,
  ): Promise<Marker & Stored> {
    const body = async (tx: TypedTransaction) => {
      // A transaction's first write to a partition waits for a write of the coordinator. The fence lets the
      // marker's partition share that wait with the records.
      void this.#sendFence(tx);
      const marker: Marker = { batch, rows: await send(tx) };
      const receipt = await tx.send(this.topic, { partition: 0, key: this.#tablesId, value: JSON.stringify(marker) });
      return { ...marker, ...storedAt(receipt) };
    };
    return this.#varve.transaction(body, { id: this.relayId, timeoutMs: transactionTimeoutMs, signal });
  }

  /**
   * Yields this outbox's committed markers, which list the rows of each sent batch, from after `offset` (or the
   * start) up to the position `fence`.
   */
  async *between(offset: number | undefined, fence: Stored, signal: AbortSignal): AsyncIterable<Marker & Stored> {
    const from = offset === undefined ? "earliest" : { offset: offset + 1 };
    const options = { partitions: [0], from, until: { offset: fence.offset + 1 }, signal } as const;
    for await (const record of this.#varve.consume(this.topic, { ...options, onOutOfRange: "earliest" }))
      if (record.keyText() === this.#tablesId)
        yield { ...record.json<Marker>(), partition: 0, offset: record.offset, leaderEpoch: record.leaderEpoch };
  }

  #sendFence(tx: TypedTransaction): Promise<Receipt> {
    return tx.send(this.topic, { partition: 0, key: `${this.#tablesId}.fence`, value: "" });
  }
}

/**
 * Returns where a sent record was stored.
 * @throws if a broker has recognized a resent batch but no longer knows its offset. The transaction then aborts.
 */
export function storedAt(receipt: Receipt): Stored {
  const { topic, partition, offset } = receipt;
  if (offset === undefined) throw new Error(`the broker did not return an offset in ${topic}-${partition}`);
  // A receipt has the leader epoch only in its JSON.
  return { partition, offset, leaderEpoch: (receipt as { toJSON?(): Stored }).toJSON?.().leaderEpoch };
}
