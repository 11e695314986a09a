// Tracks in-flight log changes, and applies each to the model when it completes.

import { ClusterError } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import { isTransient } from "../../src/io/disk-errors.ts";
import type { PartitionModel, Pending } from "./model.ts";

/** Backoff before retrying a failed change. */
const retryMs = 7;
/** Failed changes cycle through these treatments. */
const outcomes = ["again", "again", "left", "incarnation-ends"] as const;

export interface ChangesOptions {
  readonly clock: Clock;
  /** Whether to ignore results, after a crash or a disk failure. */
  readonly isOver: () => boolean;
  /** Whether a change may fail without a cause. */
  readonly mayBeRejected: () => boolean;
  /** Ends the process, leaving a failed change to recovery. */
  readonly endIncarnation: () => void;
  /** Counts failed changes across restarts. */
  readonly nextRejection: () => number;
}

/** A completed change's effect on the model. */
export type Change = () => Promise<() => void>;

export class Changes {
  readonly #options: ChangesOptions;
  readonly #running = new Set<Promise<void>>();
  #failure: { readonly error: unknown } | undefined;

  constructor(options: ChangesOptions) {
    this.#options = options;
  }

  /** Starts a change without waiting for it. */
  begin(model: PartitionModel, pending: Pending, change: Change): void {
    model.pending = pending;
    const settled = this.#untilMade(model, change).catch((error: unknown) => {
      this.#failure ??= { error };
    });
    this.#running.add(settled);
    void settled.then(() => this.#running.delete(settled));
  }

  get areRunning(): boolean {
    return this.#running.size > 0;
  }

  /** Resolves when all that are under way now have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#running);
  }

  /** @throws any unexpected error from a change. */
  check(): void {
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /**
   * A failed change has an unknown outcome. It is retried, checked once the faults stop, or left to
   * recovery.
   */
  async #untilMade(model: PartitionModel, change: Change): Promise<void> {
    const { clock, isOver, mayBeRejected, nextRejection, endIncarnation } = this.#options;
    for (;;) {
      try {
        const acknowledged = await change();
        if (isOver()) return;
        model.pending = undefined;
        return acknowledged();
      } catch (error) {
        if (isOver()) return;
        if (!(error instanceof ClusterError) || error.code !== "KAFKA_STORAGE_ERROR") throw error;
        if (!mayBeRejected() && !isTransient(error.cause)) throw error;
      }
      const outcome = outcomes[nextRejection() % outcomes.length]!;
      if (outcome === "incarnation-ends") endIncarnation();
      if (outcome !== "again") return;
      await sleep(clock, retryMs);
    }
  }
}
