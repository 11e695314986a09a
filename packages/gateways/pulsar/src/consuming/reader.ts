// A reader, or any consumer that is not durable: reads the log in order, and stores nothing.

import { ClusterError, countWhile } from "@varve/model";
import { type Timer, TimeSlicer } from "@varve/runtime";
import type { Client, Disconnect } from "../client.ts";
import type { LedPartition } from "../led-partition.ts";
import { pulsarConsumerUnackedMax } from "../limits.ts";
import { groupByBatch } from "../mapping/outgoing.ts";
import { requireAccess } from "../topics.ts";
import type { Command } from "../wire/commands.ts";
import { Outbox } from "./outbox.ts";
import type { Receiver } from "./receiver.ts";

export interface ReaderStart {
  /**
   * The offset of the entry (a message or a whole batch) at which the reader starts. The client drops the messages
   * of a batch that precede its start.
   */
  readonly entry: number;
  /** The offset of the first message that is wanted, in case the batch is no longer whole. */
  readonly message: number;
}

export interface ReaderOptions {
  readonly client: Client;
  readonly partition: LedPartition;
  readonly command: Command<"subscribe">;
  readonly start: ReaderStart;
  readonly disconnect: Disconnect;
  /** Reports the offset of a seek, at which the reader that replaces this one must start. */
  readonly sought: (offset: number) => void;
}

const readOptions = { maxBytes: 1_048_576, waitMs: 30_000 };
/** How long a reader without permits keeps the records that it has read ahead. */
const keepMs = 1_000;

export class Reader implements Receiver {
  readonly outbox: Outbox;
  readonly readerStart: number;
  readonly #options: ReaderOptions;
  /** The offsets of the unacknowledged entries, ascending. The oldest are forgotten beyond a limit. */
  #unacked: number[] = [];
  #next: number;
  /** Aborts the current read of the log, to close the reader or to move it to another offset. */
  #reading = new AbortController();
  #wakeUp: (() => void) | undefined;

  constructor(options: ReaderOptions) {
    const { client, partition, command, start } = options;
    this.#options = options;
    this.outbox = new Outbox(client, partition, command, () => this.wake());
    this.readerStart = start.entry;
    this.#next = start.entry;
    void this.#run(this.#reading.signal);
  }

  wake(): void {
    this.#wakeUp?.();
  }

  async acknowledge({ isCumulative, messageIds = [] }: Command<"ack">): Promise<void> {
    const unacked = this.#unacked;
    for (const offset of this.#options.partition.messageIds.deliveredOffsetsOf(messageIds)) {
      const count = countWhile(unacked, (entry) => entry <= offset);
      if (isCumulative) unacked.splice(0, count);
      else if (unacked[count - 1] === offset) unacked.splice(count - 1, 1);
    }
  }

  /** Reads again from the first entry that is not acknowledged. */
  redeliver(): void {
    if (this.#reading.signal.aborted) return;
    this.#stop();
    this.#next = this.#unacked[0] ?? this.#next;
    this.#unacked = [];
    this.#reading = new AbortController();
    void this.#run(this.#reading.signal);
  }

  async seek(offset: number): Promise<void> {
    this.#options.sought(offset);
    this.#options.disconnect("the reader has sought");
  }

  unsubscribe(): Promise<void> {
    return this.close();
  }

  async close(): Promise<void> {
    this.outbox.close();
    this.#stop();
  }

  #stop(): void {
    this.#reading.abort(new ClusterError("NETWORK_EXCEPTION", "the reader has stopped"));
    this.wake();
  }

  async #run(signal: AbortSignal): Promise<void> {
    try {
      while (!signal.aborted) await (this.outbox.credit === 0 ? this.#sleep(undefined) : this.#readOnce(signal));
    } catch (error) {
      if (!(error instanceof ClusterError)) throw error;
      this.outbox.flush();
      if (!signal.aborted) this.#options.disconnect(error.message);
    }
  }

  async #readOnce(signal: AbortSignal): Promise<void> {
    const { client, partition, start } = this.#options;
    const { outbox } = this;
    const { records, nextOffset } = await partition.read(this.#next, readOptions, signal);
    const slicer = new TimeSlicer(partition.gateway.ports.clock);
    let isAllowed = false;
    for (const messages of groupByBatch(records)) {
      if (outbox.credit === 0 || slicer.shouldYield) {
        outbox.flush();
        await (outbox.credit === 0 ? this.#sleep(keepMs) : slicer.yieldNow());
        isAllowed = false;
      }
      if (signal.aborted || outbox.credit === 0) return;
      if (!isAllowed) requireAccess(client.caller, "read", partition.place);
      isAllowed = true;
      const { offset } = messages[0]!;
      this.#next = offset + messages.length;
      if (this.#next <= start.message) continue;
      outbox.addBatch(messages, 0);
      if (this.#unacked.push(offset) > pulsarConsumerUnackedMax) this.#unacked.splice(0, pulsarConsumerUnackedMax / 10);
    }
    outbox.flush();
    if (!signal.aborted) this.#next = Math.max(this.#next, nextOffset);
  }

  #sleep(timeoutMs: number | undefined): Promise<void> {
    return new Promise((resolve) => {
      let timer: Timer | undefined;
      const wakeUp = () => {
        timer?.cancel();
        if (this.#wakeUp === wakeUp) this.#wakeUp = undefined;
        resolve();
      };
      this.#wakeUp = wakeUp;
      if (timeoutMs !== undefined) timer = this.#options.partition.gateway.ports.clock.setTimer(timeoutMs, wakeUp);
    });
  }
}
