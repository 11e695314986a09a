// The transactions that have pending offsets in one group shard.

import type { Outcome, ProducerIdentity, TransactionMarker } from "@varve/api";
import { ClusterError } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { ReplicatedState } from "../shard/index.ts";
import type { CommitDecision } from "./decide/commit-offsets.ts";
import { asPending, endPending } from "./decide/pending-offsets.ts";
import type { GroupRecord } from "./records/record.ts";
import type { Groups } from "./state.ts";

export interface OffsetTransaction extends ProducerIdentity {
  readonly transactionNumber: number;
}

/** The transaction that an offset commit belongs to. */
export interface CommitTransaction extends ProducerIdentity {
  /**
   * Asks the transaction coordinator whether the transaction is open.
   * @returns the transaction's number.
   * @throws {ClusterError}
   */
  verify(): Promise<number>;
}

/** A group record that changes nothing: a tombstone for the empty group id, which no group has. */
const noChange: GroupRecord = {
  kind: "pending",
  groupId: "",
  producerId: -1,
  topicName: "",
  partition: -1,
  value: undefined,
};

export class OffsetTransactions {
  readonly #clock: Clock;
  readonly #store: ReplicatedState<Groups, GroupRecord>;
  /** By producer id, the groups in which it may have pending offsets. */
  readonly #groupIds = new Map<number, Set<string>>();
  /**
   * The pending checks with the transaction coordinator that a transaction is open, each with the number of the
   * last transaction whose marker arrived meanwhile.
   */
  readonly #verifying = new Set<{ readonly producerId: number; endedNumber: number }>();
  readonly #waiters = new Set<() => void>();

  constructor(clock: Clock, store: ReplicatedState<Groups, GroupRecord>) {
    this.#clock = clock;
    this.#store = store;
    for (const { groupId, pending } of store.state.values()) {
      for (const { producerId } of pending.values()) this.#index(producerId, groupId);
    }
  }

  /**
   * Stores offsets as pending in a transaction.
   * @param decide decides a plain commit, whose offsets become pending.
   */
  async commit(
    groupId: string,
    transaction: CommitTransaction,
    decide: (groups: Groups) => CommitDecision,
  ): Promise<Outcome<void>[]> {
    const verification = { producerId: transaction.producerId, endedNumber: -1 };
    this.#verifying.add(verification);
    let transactionNumber: number;
    try {
      transactionNumber = await transaction.verify();
    } finally {
      this.#verifying.delete(verification);
    }
    if (transactionNumber <= verification.endedNumber) {
      throw new ClusterError(
        "COORDINATOR_NOT_AVAILABLE",
        "the transaction ended while its offsets were being verified",
      );
    }
    return this.#store.execute((groups) => {
      const { records, response } = decide(groups);
      this.#index(transaction.producerId, groupId);
      return { records: asPending(groups.get(groupId), records, transaction, transactionNumber), response };
    });
  }

  /**
   * Commits or drops a transaction's pending offsets on its marker, and resolves once that is committed. A
   * repeated marker changes nothing.
   */
  async end(
    marker: Pick<TransactionMarker, "producerId" | "transactionNumber" | "outcome" | "topicIds">,
  ): Promise<void> {
    const { producerId, transactionNumber } = marker;
    for (const verification of this.#verifying) {
      if (verification.producerId === producerId)
        verification.endedNumber = Math.max(verification.endedNumber, transactionNumber);
    }
    const groups = [...(this.#groupIds.get(producerId) ?? [])].flatMap(
      (groupId) => this.#store.state.get(groupId) ?? [],
    );
    const records = groups.flatMap((group) => endPending(group, marker));
    // Always write: a deposed coordinator may lack offsets that its successor has, and must not ack.
    this.#store.accept(records.length > 0 ? records : [noChange], true);
    this.#groupIds.delete(producerId);
    for (const { groupId, pending } of groups) {
      if ([...pending.values()].some((offset) => offset.producerId === producerId)) this.#index(producerId, groupId);
    }
    for (const wake of this.#waiters) wake();
    await this.#store.committed();
  }

  /** The oldest transaction of each producer that has pending offsets. */
  open(): OffsetTransaction[] {
    const oldest = new Map<number, OffsetTransaction>();
    for (const groupId of new Set([...this.#groupIds.values()].flatMap((groupIds) => [...groupIds]))) {
      for (const { producerId, value } of this.#store.state.get(groupId)?.pending.values() ?? []) {
        const { producerEpoch, transactionNumber } = value;
        const isOldest = transactionNumber < (oldest.get(producerId)?.transactionNumber ?? Infinity);
        if (isOldest) oldest.set(producerId, { producerId, producerEpoch, transactionNumber });
      }
    }
    return [...oldest.values()];
  }

  /** Resolves once `isDone` returns true after a transaction marker has arrived, or after `waitMs`. */
  until(isDone: () => boolean, waitMs: number): Promise<void> {
    return new Promise((resolve) => {
      const finish = () => {
        timer.cancel();
        this.#waiters.delete(wake);
        resolve();
      };
      const wake = () => {
        if (isDone()) finish();
      };
      const timer = this.#clock.setTimer(waitMs, finish);
      this.#waiters.add(wake);
    });
  }

  #index(producerId: number, groupId: string): void {
    this.#groupIds.set(producerId, (this.#groupIds.get(producerId) ?? new Set<string>()).add(groupId));
  }
}
