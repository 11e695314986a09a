// Measures write unavailability: sends to each partition every 10 ms and tracks the longest gap
// between acks.

import { setTimeout as delay } from "node:timers/promises";
import type { Producer } from "@varve/client";

const intervalMs = 10;
const acknowledgedMsMax = 30_000;

export class ProduceGaps {
  readonly #producer: Producer;
  readonly #topic: string;
  /** The time of each partition's last ack. */
  readonly #ackedMs: number[];
  readonly #gapsMs: number[];
  readonly #timer: NodeJS.Timeout;
  #failure: unknown;

  constructor(producer: Producer, topic: string, partitionCount: number) {
    this.#producer = producer;
    this.#topic = topic;
    this.#ackedMs = new Array<number>(partitionCount).fill(performance.now());
    this.#gapsMs = new Array<number>(partitionCount).fill(0);
    this.#timer = setInterval(() => this.#sendToEach(), intervalMs);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Clears the gaps. One that is still open will count at its full length. */
  reset(): void {
    this.#gapsMs.fill(0);
  }

  /**
   * Waits for a fresh ack on every partition.
   * @returns each partition's longest gap since `reset`.
   * @throws if a send failed, or after 30 s.
   */
  async settled(): Promise<readonly number[]> {
    const sinceMs = performance.now();
    const value = "last";
    const sent = this.#ackedMs.map((_, partition) => this.#producer.send(this.#topic, { value, partition }));
    await Promise.race([Promise.all(sent), delay(acknowledgedMsMax, undefined, { ref: false })]);
    if (this.#failure !== undefined) throw this.#failure;
    if (performance.now() - sinceMs >= acknowledgedMsMax)
      throw new Error(`no acknowledgement for ${acknowledgedMsMax} ms`);
    return [...this.#gapsMs];
  }

  #sendToEach(): void {
    for (let partition = 0; partition < this.#ackedMs.length; partition++) {
      this.#producer.send(this.#topic, { value: "record", partition }).then(
        () => this.#acked(partition),
        (error: unknown) => {
          this.#failure ??= error;
        },
      );
    }
  }

  #acked(partition: number): void {
    const nowMs = performance.now();
    this.#gapsMs[partition] = Math.max(this.#gapsMs[partition]!, nowMs - this.#ackedMs[partition]!);
    this.#ackedMs[partition] = nowMs;
  }
}
