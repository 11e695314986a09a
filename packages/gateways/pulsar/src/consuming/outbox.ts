// Sends messages to one consumer or reader, within its permits and its user's fetch quota.

import { quotaRecheckMs } from "@varve/gateway";
import { release, type Timer } from "@varve/runtime";
import type { RateQuota } from "@varve/security";
import type { Client } from "../client.ts";
import type { LedPartition } from "../led-partition.ts";
import { batchOf, chunksOf, fitsFrame, type Message } from "../mapping/outgoing.ts";
import { type Command, commandTable } from "../wire/commands.ts";
import { type OutgoingEntry, writeEntry } from "../wire/frames.ts";
import { type Long, Writer } from "../wire/protobuf.ts";

const flushBytes = 131_072;
const permitsMax = 2 ** 31;
/** The frame writer that all consumers' `Outbox` objects share. It is empty between their calls. */
const writer = new Writer(4 * flushBytes);

export class Outbox {
  readonly client: Client;
  readonly consumerId: Long;
  /**
   * The consumer epoch to send with messages. The client drops those of an earlier epoch, and raises it when it
   * asks for all of them again.
   */
  epoch: Long | undefined;
  /** The most permits that the consumer has granted in one FLOW command. */
  largestGrant = 0;
  readonly #partition: LedPartition;
  readonly #quota: RateQuota;
  readonly #wake: () => void;
  #permits = 0;
  #throttle: Timer | undefined;
  #pending: { readonly entry: OutgoingEntry; readonly offset: number; readonly redeliveryCount: number }[] = [];
  #pendingBytes = 0;

  /**
   * Creates the sender of one consumer's messages.
   * @param wake called when the quota may allow more.
   */
  constructor(client: Client, partition: LedPartition, command: Command<"subscribe">, wake: () => void) {
    this.client = client;
    this.consumerId = command.consumerId;
    this.epoch = command.epoch;
    this.#partition = partition;
    this.#quota = client.caller.session.quotasOf("").fetchQuota;
    this.#wake = wake;
  }

  /** How many messages the consumer can receive now. */
  get credit(): number {
    return this.client.isBehind || this.#throttle !== undefined ? 0 : Math.max(0, this.#permits);
  }

  grant(permits: number): void {
    this.largestGrant = Math.max(this.largestGrant, permits);
    this.#permits = Math.min(permitsMax, this.#permits + Math.max(0, permits));
    // The user's other consumers, or earlier ones, may have used the quota up.
    this.#checkQuota();
  }

  /** Queues a message for the consumer. Call `flush` before the next wait. */
  add(message: Message, redeliveryCount: number): void {
    const { offset, bytes } = message;
    for (const entry of fitsFrame(bytes) ? [message] : chunksOf(message)) {
      this.#pending.push({ entry, offset, redeliveryCount });
      this.#permits -= 1;
    }
    this.#count(bytes);
  }

  /** Queues consecutive messages of one batch, which must fit into a frame. Call `flush` before the next wait. */
  addBatch(messages: readonly Message[], redeliveryCount: number): void {
    const first = messages[0]!;
    if (messages.length === 1) return this.add(first, redeliveryCount);
    const entry = batchOf(messages);
    this.#pending.push({ entry, offset: first.offset, redeliveryCount });
    this.#permits -= messages.length;
    this.#count(entry.metadata.uncompressedSize!);
  }

  flush(): void {
    if (this.#pending.length === 0) return;
    const { compression } = this.#partition.gateway.ports;
    const { consumerId, epoch } = this;
    const { messageIds, place } = this.#partition;
    for (const { entry, offset, redeliveryCount } of this.#pending) {
      // The C++ client compares the partition with the last message id's, to tell whether a reader is at the end.
      const messageId = messageIds.idOf(offset);
      messageId.partition = place.partition;
      const message = { consumerId, messageId, redeliveryCount, epoch };
      writeEntry(writer, { type: commandTable.message[0], message }, entry, compression);
    }
    this.#pending = [];
    this.#pendingBytes = 0;
    this.#quota.charge(writer.length);
    // A copy, so that a slow client does not keep the shared buffer alive.
    const frames = writer.takeCopy();
    this.client.send(frames);
    release(frames);
    this.#checkQuota();
  }

  close(): void {
    this.#throttle?.cancel();
    this.#permits = 0;
  }

  #count(bytes: number): void {
    this.#pendingBytes += bytes;
    if (this.#pendingBytes >= Math.min(flushBytes, this.#quota.bytesPerSecond)) this.flush();
  }

  #checkQuota(): void {
    const delayMs = Math.min(this.#quota.delayMs(), quotaRecheckMs);
    if (delayMs === 0) return;
    this.#throttle ??= this.#partition.gateway.ports.clock.setTimer(delayMs, () => {
      this.#throttle = undefined;
      this.#checkQuota();
      if (this.#throttle === undefined) this.#wake();
    });
  }
}
