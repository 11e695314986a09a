// Reads a queue's ready messages in log order, and then the later ones, without locking any.

import type { RawJobs } from "@varve/client";
import { type Offset, offsetZero } from "@varve/model";
import { anySignal, sleep } from "@varve/runtime";
import type { Consumer, Delivery } from "../../contract.ts";
import { ExchangeError } from "../../errors.ts";
import type { Message } from "../../message/message.ts";
import { deletedError, retrying } from "./failures.ts";
import { placeOf } from "./layout.ts";
import { readyStates } from "./sizes.ts";
import { type LinkOptions, SubscriberLink } from "./subscriber-link.ts";

export interface BrowserOptions extends LinkOptions {
  readonly jobs: RawJobs;
  readonly matches: ((message: Message) => boolean) | undefined;
  /** Aborts when the node shuts down. */
  readonly signal: AbortSignal;
  partitionCount(): number;
}

const pageJobs = 500;
const pollMs = 500;

/**
 * Shows a subscriber a queue's ready messages without locking them. It polls while the subscriber has credit,
 * and is otherwise idle or ended. Only one read loop runs at a time, since two would show a message twice.
 */
export class Browser extends SubscriberLink implements Consumer {
  readonly #options: BrowserOptions;
  readonly #leaving = new AbortController();
  readonly #signal: AbortSignal;
  /** The next offset to browse in each partition. */
  readonly #positions: Offset[] = [];
  readonly #drains: (() => void)[] = [];
  /** Aborting this controller ends the browser's sleep between two polls of the queue. */
  #polling: AbortController | undefined;
  #isRunning = false;

  constructor(options: BrowserOptions) {
    super(options);
    this.#options = options;
    this.#signal = anySignal([options.signal, this.#leaving.signal]);
  }

  wake(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#options.ports.clock.defer(() => void this.#run());
  }

  drain(): Promise<void> {
    return new Promise((resolve) => {
      this.#drains.push(resolve);
      this.#polling?.abort();
      this.wake();
    });
  }

  protected async leave(): Promise<void> {
    this.#leaving.abort();
    this.#polling?.abort();
  }

  async #run(): Promise<void> {
    const { ports, topology, queue } = this.#options;
    try {
      while (this.credit() > 0) {
        const drains = this.#drains.length;
        await retrying(ports.clock, this.#signal, async () => {
          if (topology.queueById(queue.id) === undefined) throw deletedError(queue);
          for (let partition = 0; partition < this.#options.partitionCount(); partition += 1)
            await this.#readToEnd(partition);
        });
        for (const resolve of this.#drains.splice(0, drains)) resolve();
        if (this.#drains.length > 0 || this.credit() === 0) continue;
        this.#polling = new AbortController();
        await sleep(ports.clock, pollMs, this.#polling.signal).catch(() => {});
      }
    } catch (error) {
      if (error instanceof ExchangeError) this.abort(error);
      else if (!this.#signal.aborted) throw error;
    }
    this.#isRunning = false;
    for (const resolve of this.#drains.splice(0)) resolve();
  }

  /**
   * Sends the subscriber one partition's ready messages, until the partition's end or until its credit is used
   * up.
   */
  async #readToEnd(index: number): Promise<void> {
    const { jobs, queue, matches } = this.#options;
    const { topic, groupId, isShared } = placeOf(queue);
    const partition = { topic, partition: index };
    pages: while (this.credit() > 0) {
      const fromOffset = this.#positions[index] ?? offsetZero;
      // Otherwise each poll would read the other queues' records again.
      const query = { groupId, fromOffset, limit: pageJobs, states: readyStates, readsAhead: isShared };
      const page = await jobs.summaries(partition, query, this.#signal);
      if (page === undefined) return;
      for await (const { record, deliveryCount } of jobs.records(partition, page, this.#signal)) {
        const message = this.credit() > 0 ? this.read(record) : undefined;
        if (message === undefined) continue pages;
        this.#positions[index] = (record.offset + 1) as Offset;
        if (matches?.(message) ?? true) this.send(record, message, this.#deliveryOf(deliveryCount));
      }
      if (page.nextOffset === undefined) return;
      this.#positions[index] = page.nextOffset;
    }
  }

  #deliveryOf(earlierDeliveries: number): Delivery {
    const { clock } = this.#options.ports;
    return {
      count: earlierDeliveries + 1,
      isRedelivered: earlierDeliveries > 0,
      settle: (_, stored) => stored && clock.defer(() => stored(undefined)),
    };
  }
}
