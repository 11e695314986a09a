// Looks up a topic's batch size limit where no rejection would reveal it: with acks "none", and for
// a batch that may exceed the broker's request size.

import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { Brokers } from "../../connection/brokers/brokers.ts";
import type { BatchQueue } from "./batch-queue.ts";
import { type SizeLimit, sizeKeys } from "./rejections.ts";

/**
 * The largest batch that may share a produce request with other batches. Together with `requestBytes` of others,
 * it still fits the request size limit of every broker version.
 */
export const sharedBatchBytesMax = 5_242_880;
const refreshMs = 10_000;
/**
 * How long a producer waits before asking for a topic's batch size limit again, after an ACL has denied that.
 * Producing does not need the describe-configs permission, and every denial is audited.
 */
const deniedRefreshMs = 600_000;

export class TopicLimits {
  readonly #clock: Clock;
  readonly #brokers: Brokers;
  readonly #onLookUp: () => void;
  readonly #known = new Map<
    string,
    { readonly limit: SizeLimit | undefined; readonly asOfMs: number; readonly isDenied: boolean }
  >();
  readonly #pending = new Set<string>();

  constructor(clock: Clock, brokers: Brokers, onLookUp: () => void) {
    this.#clock = clock;
    this.#brokers = brokers;
    this.#onLookUp = onLookUp;
  }

  /**
   * Passes the topic's batch size limit to a partition's queue, if the broker would not report an oversized batch
   * itself: with acks "none", or for a very large batch.
   * @returns false while the partition must wait for a lookup of that limit.
   */
  prepare(queue: BatchQueue): boolean {
    const batch = queue.firstWaiting;
    if (batch === undefined || (batch.format.acks !== "none" && batch.sizeBytes <= sharedBatchBytesMax)) return true;
    const known = this.#known.get(queue.topic);
    if (known?.isDenied && batch.createdMs - known.asOfMs <= deniedRefreshMs) return true;
    const isOver = batch.sizeBytes > (known?.limit?.bytes ?? sharedBatchBytesMax);
    if (known === undefined || batch.createdMs - known.asOfMs > (isOver ? 0 : refreshMs)) {
      if (!this.#pending.has(queue.topic)) void this.#lookUp(queue.topic);
      if (known === undefined || isOver) return false;
    }
    queue.splitter.setLimit(known.limit, known.asOfMs);
    return true;
  }

  forget(topic: string): void {
    this.#known.delete(topic);
  }

  /** Looks up and caches a topic's batch size limit. */
  async #lookUp(topic: string): Promise<void> {
    const asOfMs = this.#clock.monotonicMs();
    let limit: SizeLimit | undefined;
    let isDenied = false;
    this.#pending.add(topic);
    try {
      const config = await this.#brokers.lookUp(`describing ${topic}`, ({ admin }, signal) =>
        admin.describeConfigs(topic, signal),
      );
      const limits = config
        .filter(({ key }) => sizeKeys.includes(key))
        .map(({ key, value }) => ({ key, bytes: Number(value) }));
      limit = limits.sort((one, other) => one.bytes - other.bytes)[0];
    } catch (error) {
      // Without a limit the batch is sent as it is, and the broker decides.
      if (!(error instanceof ClusterError)) throw error;
      isDenied = error.code === "TOPIC_AUTHORIZATION_FAILED";
    }
    this.#pending.delete(topic);
    this.#known.set(topic, { limit, asOfMs, isDenied });
    this.#onLookUp();
  }
}
