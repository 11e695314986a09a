// Moves back the groups whose output in one partition a former primary is about to discard or abort.

import type { LogCopy } from "@varve/broker";
import { failureOf, type Offset, offsetZero } from "@varve/model";
import { type MirrorContext, slices } from "../context.ts";
import { askCoordinators } from "./rewind-groups.ts";
import { findTailWriters, type TailWriters } from "./tail-writers.ts";

/** The most transactions in one request to end transactions, or to rewind the groups that committed offsets in them. */
const requestItemsMax = 1_000;
/**
 * How long a forced failover waits for offline coordinators and input partitions, before it aborts open
 * transactions without rewinding their groups. A leader election takes less.
 */
const abortWaitMsMax = 15_000;

/**
 * Rewinds the offsets of consumer groups whose output in one partition a mirror is about to discard or abort, so
 * that they produce it again. Each method is safe to repeat, and throws `ClusterError` if it must be repeated.
 * Call the methods before the log changes, since after a crash only the log shows which groups must be rewound.
 */
export class WriterRewinds {
  readonly #context: MirrorContext;
  readonly #copy: LogCopy;
  /** The transactions that wrote the records about to be discarded, kept so that a retry need not read them again. */
  #tail: { readonly from: Offset; readonly writers: TailWriters } | undefined;
  /** The monotonic time from which `beforeAbort` stops waiting for groups that it cannot rewind. */
  #abortDeadlineMs: number | undefined;

  constructor(context: MirrorContext, copy: LogCopy) {
    this.#context = context;
    this.#copy = copy;
  }

  /**
   * Rewinds the groups that wrote the log's records from offset `from` on, either in transactions or by sending
   * dead letters back to their queue. Call it before those records are discarded.
   */
  async beforeDiscard(from: Offset): Promise<void> {
    const context = this.#context;
    if (this.#tail?.from !== from) this.#tail = { from, writers: await findTailWriters(context, this.#copy, from) };
    const { lastTransactions, hasTransactions } = this.#tail.writers;
    for (const some of slices(lastTransactions, requestItemsMax)) await context.host.endTransactions(some);
    await askCoordinators(context, this.#copy, { discardsTransactions: hasTransactions, discardedOffset: from });
    this.#copy.check();
  }

  /**
   * Rewinds every group that sends dead letters back into this partition, so that they can be sent again. Used
   * when it is unknown which of the partition's offsets the source ever had.
   */
  async takeBackRedrives(): Promise<void> {
    await askCoordinators(this.#context, this.#copy, { discardedOffset: offsetZero });
    this.#copy.check();
  }

  /**
   * Rewinds the groups that have committed offsets in a transaction that is still open in this log. A mirrored log
   * accepts no commit marker from this cluster, so the transaction's records will be aborted.
   * @param patience "limited" lets the groups that cannot be reached within `abortWaitMsMax` keep their offsets,
   * since a forced failover must succeed with only the mirror's own partitions online.
   */
  async beforeAbort(patience: "limited" | "unlimited"): Promise<void> {
    const { id, topicName, log } = this.#copy.partition;
    const { host, ports } = this.#context;
    const open = Array.from(log.openTransactions(), (one) => ({ id, producerId: one.id, producerEpoch: one.epoch }));
    if (open.length === 0) return;
    if (patience === "limited") this.#abortDeadlineMs ??= ports.clock.monotonicMs() + abortWaitMsMax;
    const isOverdue = patience === "limited" && ports.clock.monotonicMs() >= this.#abortDeadlineMs!;
    const tolerate = (error: unknown) => {
      if (!isOverdue) throw error;
      this.#copy.check();
      ports.logger.error("a mirror aborts a transaction whose offsets may be committed; seek its group back", {
        partition: `${topicName}-${id.partition}`,
        producerIds: open.map(({ producerId }) => producerId).join(","),
        cause: failureOf(error).message,
      });
    };
    for (const abortedWriters of slices(open, requestItemsMax)) {
      await host.endTransactions(abortedWriters).catch(tolerate);
      await askCoordinators(this.#context, this.#copy, { abortedWriters }).catch(tolerate);
    }
    this.#copy.check();
  }
}
