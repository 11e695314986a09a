// Makes delayed messages ready at once for an Exclusive or Failover subscription, which ignores delays, while its
// dispatcher waits for jobs. The queue yields no delayed job, so the last message of a partition would otherwise
// wait for a successor.

import { sleep, type Timer } from "@varve/runtime";
import type { LedPartition } from "../led-partition.ts";
import type { QueuePartition } from "./queue-partition.ts";

/**
 * How long an acquire request waits before delayed messages are looked for. One that finds jobs returns sooner, so
 * a busy subscription makes no further call.
 */
const graceMs = 50;
const pollMs = 30_000;

export class DelayWatch {
  /**
   * Whether a delayed message was made ready early, which the acquire request in flight may have missed. Final
   * once `stop` has resolved.
   */
  hasPromoted = false;
  readonly #timer: Timer;
  #stopping: AbortController | undefined;
  #watching: Promise<void> | undefined;

  /**
   * Starts making an Exclusive or Failover subscription's delayed messages ready at once, since those types ignore
   * delays.
   * @param from the offset of the first message that the dispatcher has not acquired.
   * @param fail is told of an error.
   */
  constructor(partition: LedPartition, queue: QueuePartition, from: number, fail: (error: unknown) => void) {
    this.#timer = partition.gateway.ports.clock.setTimer(graceMs, () => {
      this.#stopping = new AbortController();
      const { signal } = this.#stopping;
      this.#watching = this.#watch(partition, queue, from, signal).catch((error) => {
        if (!signal.aborted) fail(error);
      });
    });
  }

  async stop(): Promise<void> {
    this.#timer.cancel();
    this.#stopping?.abort();
    await this.#watching;
  }

  async #watch(partition: LedPartition, queue: QueuePartition, from: number, signal: AbortSignal): Promise<void> {
    const { ports, node } = partition.gateway;
    for (let end = await partition.end(signal); ; await sleep(ports.clock, graceMs, signal)) {
      // `stop` does not abort this call, since it must know the result.
      if (from < end && (await queue.promote(from, end, node.signal))) this.hasPromoted = true;
      else end = (await partition.read(end, { maxBytes: 1, waitMs: pollMs }, signal)).nextOffset;
    }
  }
}
