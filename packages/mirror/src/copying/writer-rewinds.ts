// Moves back the groups whose output in one partition a former primary is about to discard or abort.

import type { LogCopy } from "@varve/broker";
import { failureOf, featureLevels, type Offset, offsetZero } from "@varve/model";
import { type MirrorContext, slices } from "../context.ts";
import { askCoordinators } from "./rewind-groups.ts";
import { findTailWriters, type TailWriters } from "./tail-writers.ts";

/** The most transactions that one request names. */
const requestItemsMax = 1_000;
/** How long a forced promotion waits for coordinators and inputs that are offline. A broker's failover takes less. */
const abortWaitMsMax = 15_000;

/**
 * Rewinds the offsets of groups whose output in one partition a mirror is about to discard or abort. Each method
 * is safe to repeat, and throws `ClusterError` if it must be. Call them before the log changes, since after a
 * crash only the log tells that a group must go back.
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

  /** Moves back the groups whose transactions or redrives have written the log's records from `from` on. */
  async beforeDiscard(from: Offset): Promise<void> {
    if (!this.#isSupported) return;
    const context = this.#context;
    if (this.#tail?.from !== from) this.#tail = { from, writers: await findTailWriters(context, this.#copy, from) };
    const { lastTransactions, hasTransactions } = this.#tail.writers;
    for (const some of slices(lastTransactions, requestItemsMax)) await context.host.endTransactions(some);
    await askCoordinators(context, this.#copy, { discardsTransactions: hasTransactions, discardedOffset: from });
    this.#copy.check();
  }

  /**
   * Rewinds the progress of every redrive of dead letters into this partition. It is used when nothing tells which
   * of its offsets the source has had.
   */
  async takeBackRedrives(): Promise<void> {
    await askCoordinators(this.#context, this.#copy, { discardedOffset: offsetZero });
    this.#copy.check();
  }

  /**
   * Moves back the groups that have committed a transaction which is still open in the log, since a mirrored
   * log takes no marker from this cluster.
   * @param patience "limited" lets the groups that cannot be reached within `abortWaitMsMax` keep their offsets, since
   * a forced promotion must succeed with only the mirror's own partitions online.
   */
  async beforeAbort(patience: "limited" | "unlimited"): Promise<void> {
    const { id, topicName, log } = this.#copy.partition;
    const { host, ports } = this.#context;
    const open = Array.from(log.openTransactions(), (one) => ({ id, producerId: one.id, producerEpoch: one.epoch }));
    if (!this.#isSupported || open.length === 0) return;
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

  get #isSupported(): boolean {
    return this.#context.host.metadata.image.featureLevel >= featureLevels.rewoundGroups;
  }
}
