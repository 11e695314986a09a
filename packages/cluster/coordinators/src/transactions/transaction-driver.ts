// Moves active transactions forward without a client: aborts them on timeout, writes the
// markers of decided ones, and drops the reservations of idle producers.

import type { ProducerIdentity, TransactionOutcome } from "@varve/api";
import { failureOf, type PartitionId } from "@varve/model";
import { type Clock, sleep, type Timer } from "@varve/runtime";
import type { ReplicatedState } from "../shard/index.ts";
import { abortByCoordinator, complete } from "./decide/end.ts";
import { reservationMs } from "./limits.ts";
import { isCompleting, type TransactionEntry, type TransactionRecord, type Transactions } from "./state.ts";

/** The markers of one transaction. */
export interface MarkerOrder extends ProducerIdentity {
  readonly outcome: TransactionOutcome;
  readonly transactionNumber: number;
  /** See `TransactionMarker.bumpsEpoch`. */
  readonly bumpsEpoch: boolean;
  readonly partitions: readonly PartitionId[];
}

export interface DriverOptions {
  readonly clock: Clock;
  /**
   * Writes a transaction's markers, and resolves once every partition has committed its marker or is deleted.
   * Rejects only when `signal` aborts.
   */
  writeMarkers(order: MarkerOrder, signal: AbortSignal): Promise<void>;
  onCompleted(outcome: TransactionOutcome): void;
  onTimeout(transactionalId: string, timeoutMs: number): void;
}

/** Backoff before a write that the log rejected is tried again. */
const retryBackoffMs = 200;

export class TransactionDriver {
  readonly #options: DriverOptions;
  readonly #store: ReplicatedState<Transactions, TransactionRecord>;
  readonly #timeouts = new Map<string, Timer>();
  /** For each idle transactional id with a reservation of this coordinator, the timer that drops it. */
  readonly #lapses = new Map<string, Timer>();
  /** For each transaction whose markers are being written, the requests that wait for it. */
  readonly #completing = new Map<string, Set<() => void>>();

  constructor(options: DriverOptions, store: ReplicatedState<Transactions, TransactionRecord>) {
    this.#options = options;
    this.#store = store;
    store.signal.addEventListener("abort", () => {
      for (const timer of [...this.#timeouts.values(), ...this.#lapses.values()]) timer.cancel();
    });
    for (const transactionalId of store.state.active.values()) this.update(transactionalId);
  }

  /** Starts the timer or the markers that a transactional id now needs. Call after each change of its entry. */
  update(transactionalId: string): void {
    const entry = this.#store.state.entries.get(transactionalId);
    this.#lapses.get(transactionalId)?.cancel();
    this.#lapses.delete(transactionalId);
    if (entry?.phase.state === "Ongoing") {
      if (this.#timeouts.has(transactionalId)) return;
      // The wall clock only carries a deadline over to the next coordinator, and cannot extend it.
      const elapsedMs = Math.max(0, this.#options.clock.wallMs() - entry.phase.startTimeMs);
      this.#abortAfter(transactionalId, Math.max(0, entry.timeoutMs - elapsedMs));
    } else if (entry !== undefined && isCompleting(entry.phase) && !this.#completing.has(transactionalId)) {
      this.#timeouts.get(transactionalId)?.cancel();
      this.#timeouts.delete(transactionalId);
      const { state, writer, markerEpoch, partitions } = entry.phase;
      const outcome = state === "PrepareCommit" ? "commit" : "abort";
      const { transactionNumber } = entry;
      const order = {
        producerId: writer.producerId,
        producerEpoch: markerEpoch,
        outcome,
        transactionNumber,
        bumpsEpoch: markerEpoch > writer.producerEpoch,
        partitions,
      } as const;
      this.#complete(transactionalId, order).catch(failureOf);
    } else if (entry?.phase.state === "CompleteCommit" && entry.reservation?.kind === "own")
      this.#lapseLater(entry, transactionalId);
  }

  /** Waits until a transaction's markers are written, for at most `waitMs`. Undefined unless they are being written. */
  completion(transactionalId: string, waitMs: number): Promise<void> | undefined {
    const waiters = this.#completing.get(transactionalId);
    if (waiters === undefined) return undefined;
    return new Promise((resolve) => {
      const wake = () => {
        timer.cancel();
        waiters.delete(wake);
        resolve();
      };
      const timer = this.#options.clock.setTimer(waitMs, wake);
      waiters.add(wake);
    });
  }

  #abortAfter(transactionalId: string, delayMs: number): void {
    const { clock, onTimeout } = this.#options;
    const abort = () => {
      if (!this.#tryChange(transactionalId, abortByCoordinator))
        return this.#abortAfter(transactionalId, retryBackoffMs);
      onTimeout(transactionalId, this.#store.state.entries.get(transactionalId)!.timeoutMs);
      this.update(transactionalId);
    };
    if (!this.#store.signal.aborted) this.#timeouts.set(transactionalId, clock.setTimer(delayMs, abort));
  }

  /** Drops an unused reservation. Its partitions would otherwise get markers after any later failover. */
  #lapseLater(entry: TransactionEntry, transactionalId: string): void {
    const lapse = () => {
      // The id may have expired, or been evicted.
      if (this.#store.state.entries.get(transactionalId) === entry)
        this.#tryChange(transactionalId, () => ({ ...entry, reservation: undefined }));
      this.update(transactionalId);
    };
    if (!this.#store.signal.aborted)
      this.#lapses.set(transactionalId, this.#options.clock.setTimer(reservationMs, lapse));
  }

  async #complete(transactionalId: string, order: MarkerOrder): Promise<void> {
    const { clock, writeMarkers, onCompleted } = this.#options;
    const { signal } = this.#store;
    const waiters = new Set<() => void>();
    this.#completing.set(transactionalId, waiters);
    try {
      // No marker may exist for an outcome that a successor could decide differently.
      await this.#store.committed();
      await writeMarkers(order, signal);
      while (!this.#tryChange(transactionalId, complete)) await sleep(clock, retryBackoffMs, signal);
      this.update(transactionalId);
      onCompleted(order.outcome);
    } finally {
      this.#completing.delete(transactionalId);
      for (const wake of waiters) wake();
    }
  }

  /**
   * Changes a transactional id's entry.
   * @returns false if the log rejected the write.
   */
  #tryChange(transactionalId: string, change: (entry: TransactionEntry, nowMs: number) => TransactionEntry): boolean {
    try {
      const value = change(this.#store.state.entries.get(transactionalId)!, this.#options.clock.wallMs());
      this.#store.accept([{ transactionalId, value }]);
      return true;
    } catch (error) {
      failureOf(error);
      return false;
    }
  }
}
