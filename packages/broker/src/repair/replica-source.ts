// One broker's log, or its quarantined copies, as a source for one repair attempt.

import type { IntactBatchesQuery, IntactCopies } from "@varve/api";
import type { IntactBatches, OffsetRange, RepairSource } from "@varve/log";
import { failureOf, type NodeId, type PartitionId } from "@varve/model";

export interface ReplicaSourceOptions {
  readonly id: PartitionId;
  readonly nodeId: NodeId;
  readonly isQuarantined: boolean;
  /** Asks the replica for intact batches. Rejects after a timeout. */
  readonly call: (query: IntactBatchesQuery) => Promise<IntactCopies>;
  readonly isCommitted: RepairSource["isCommitted"];
  /**
   * The brokers whose call has failed in this repair attempt, and which are not asked again. The attempt's sources
   * share the set.
   */
  readonly failed: Set<NodeId>;
}

export class ReplicaSource implements RepairSource {
  readonly nodeId: NodeId;
  readonly isQuarantined: boolean;
  readonly isCommitted: RepairSource["isCommitted"];
  /** Why this replica could not supply batches for the repair, unless it merely lacks the range. */
  problem: string | undefined;
  /** Whether this replica may have intact batches that it could not supply. */
  mayHaveMore = false;
  /** Whether this replica has responded with any batches. */
  hasBatches = false;
  readonly #options: ReplicaSourceOptions;
  /**
   * Which of a broker's set-aside (quarantined) copies of the log to offer for the repair. It advances when the
   * log rejects one.
   */
  #copy = 0;

  constructor(options: ReplicaSourceOptions) {
    this.#options = options;
    this.nodeId = options.nodeId;
    this.isQuarantined = options.isQuarantined;
    this.isCommitted = options.isCommitted;
  }

  async read({ from, below }: OffsetRange): Promise<IntactBatches | undefined> {
    const { id, nodeId, isQuarantined, call, failed } = this.#options;
    if (failed.has(nodeId)) return undefined;
    try {
      const { copies, ...cleaning } = await call({ id, fromOffset: from, belowOffset: below, isQuarantined });
      const batches = copies[this.#copy % copies.length];
      this.hasBatches ||= batches !== undefined;
      return batches && { ...cleaning, batches };
    } catch (error) {
      const { code, message } = failureOf(error);
      // One bad sector says nothing about the broker's other ranges.
      if (code !== "KAFKA_STORAGE_ERROR") failed.add(nodeId);
      this.mayHaveMore = true;
      this.problem = `broker ${nodeId} could not be read: ${message}`;
      return undefined;
    }
  }

  onRejected(problem: string, isTemporary: boolean): void {
    this.#copy += 1;
    this.mayHaveMore ||= isTemporary;
    this.problem = `the ${this.isQuarantined ? "quarantined " : ""}copy on broker ${this.nodeId} is not used, since ${problem}`;
  }
}
