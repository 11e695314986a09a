// Repairs corrupt local logs from other replicas, each with its own backoff. The replica keeps its
// role and its place in the ISR meanwhile. Rules: docs/internals/repair.md.

import type { CorruptReplica, IntactBatchesQuery, IntactCopies } from "@varve/api";
import type { LogStore, OffsetRange } from "@varve/log";
import type { PartitionImage } from "@varve/metadata";
import { failureOf, type NodeId, type Offset, type PartitionId, partitionKey } from "@varve/model";
import type { Clock, Logger, Timer } from "@varve/runtime";
import { attempt } from "../calls/attempt.ts";
import { ReplicaSource } from "./replica-source.ts";

/** The bounds of the exponential backoff between attempts to repair one log. */
export const repairBackoffMsMin = 1_000;
export const repairBackoffMsMax = 60_000;
/**
 * The timeout of a request for intact batches. A replica that takes longer is left out for the rest of the repair
 * attempt.
 */
export const sourceTimeoutMs = 5_000;
/**
 * How many repairs of newly found log corruption run at once. As many retries may run besides them, so that
 * retries never delay a new repair.
 */
export const concurrentRepairsMax = 4;

export interface RepairsOptions {
  readonly nodeId: NodeId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logs: Pick<LogStore, "get" | "isCorrupt" | "onCorruption">;
  /** Reads intact batches from any broker, including this one. See `NodeApi.readIntactBatches`. */
  readonly readFrom: (nodeId: NodeId, query: IntactBatchesQuery, signal: AbortSignal) => Promise<IntactCopies>;
  /**
   * Asks the controller to remove this replica from the ISR, so that another leads. The replica keeps its log, and
   * rejoins.
   */
  readonly resign: (replica: CorruptReplica, signal: AbortSignal) => Promise<unknown>;
  /** Looks up a partition in the latest image. */
  readonly stateOf: (id: PartitionId) => PartitionImage | undefined;
  readonly highWatermarkOf: (id: PartitionId) => number;
  /** Aborts when the broker closes. */
  readonly closeSignal: AbortSignal;
}

/** The ranges of a log that the latest repair attempt left corrupt, and why. */
export interface FailedRepair {
  readonly ranges: readonly OffsetRange[];
  /** The errors that hindered the repair. Empty if every replica responded, and none has the ranges intact. */
  readonly problems: readonly string[];
  /** Whether an in-sync replica may have the corrupt ranges intact. */
  readonly mayBeInSyncElsewhere: boolean;
  /**
   * Whether any source may have the corrupt ranges intact, including an out-of-sync replica or a log copy that was
   * set aside (quarantined).
   */
  readonly mayBeElsewhere: boolean;
}

interface Repair {
  readonly id: PartitionId;
  /** Whether more corruption was found since the latest repair attempt began. */
  hasNewFinding: boolean;
  isRunning: boolean;
  backoffMs: number;
  timer?: Timer | undefined;
  failure?: FailedRepair;
  resignedMs: number;
}

interface Lane {
  readonly waiting: Set<Repair>;
  running: number;
}

export class Repairs {
  readonly #options: RepairsOptions;
  /** The repairs that are running or await a retry, by partition key. */
  readonly #repairs = new Map<string, Repair>();
  readonly #findings: Lane = { waiting: new Set(), running: 0 };
  readonly #retries: Lane = { waiting: new Set(), running: 0 };

  constructor(options: RepairsOptions) {
    this.#options = options;
  }

  /** Starts repairing logs that are corrupt now or become so. */
  start(): void {
    const { logs, closeSignal } = this.#options;
    logs.onCorruption((id) => {
      const repair = this.#repairs.get(partitionKey(id)) ?? {
        id,
        hasNewFinding: true,
        isRunning: false,
        backoffMs: repairBackoffMsMin,
        resignedMs: Number.NEGATIVE_INFINITY,
      };
      this.#repairs.set(partitionKey(id), repair);
      repair.hasNewFinding = true;
      if (!repair.isRunning) this.#enqueue(repair, this.#findings);
    });
    closeSignal.addEventListener("abort", () => {
      for (const { timer } of this.#repairs.values()) timer?.cancel();
    });
  }

  /**
   * Brings the retry of a partition's repair forward. Call when its replicas, leader or ISR may have changed,
   * since a replica with intact data may be back.
   */
  retrySoon(id: PartitionId): void {
    const repair = this.#repairs.size === 0 ? undefined : this.#repairs.get(partitionKey(id));
    if (repair === undefined || repair.backoffMs <= 2 * repairBackoffMsMin) return;
    repair.backoffMs = repairBackoffMsMin;
    if (repair.timer !== undefined) this.#retryLater(repair);
  }

  /** What the latest attempt to repair the partition left corrupt. Undefined until an attempt has failed. */
  failureOf(id: PartitionId): FailedRepair | undefined {
    return this.#repairs.get(partitionKey(id))?.failure;
  }

  /**
   * Whether a repair may still restore the corrupt record at `offset`, so that a reader should wait instead of
   * skipping it.
   */
  isExpected(id: PartitionId, offset: Offset): boolean {
    const { stateOf, logs } = this.#options;
    // A corrupt remote segment is not repaired here.
    const isLocal = logs.get(id)?.corruptOffsets.some((range) => holds(range, offset)) === true;
    const { replicas = [], inSyncReplicas = [] } = stateOf(id) ?? {};
    if (!isLocal) return inSyncReplicas.length > 1;
    const failure = this.failureOf(id);
    if (failure?.ranges.some((range) => holds(range, offset)) !== true) return replicas.length > 1;
    return failure.mayBeInSyncElsewhere && inSyncReplicas.length > 1;
  }

  /** Whether every replica has responded, and none has the record at `offset` intact. */
  isLost(id: PartitionId, offset: Offset): boolean {
    const failure = this.failureOf(id);
    if (failure === undefined || failure.problems.length > 0 || failure.mayBeElsewhere) return false;
    return failure.ranges.some((range) => holds(range, offset));
  }

  #enqueue(repair: Repair, lane: Lane): void {
    repair.timer?.cancel();
    repair.timer = undefined;
    this.#retries.waiting.delete(repair);
    lane.waiting.add(repair);
    if (lane.running < concurrentRepairsMax) void this.#work(lane);
  }

  async #work(lane: Lane): Promise<void> {
    const { logs, closeSignal } = this.#options;
    lane.running += 1;
    for (const repair of lane.waiting) {
      if (closeSignal.aborted) break;
      lane.waiting.delete(repair);
      repair.isRunning = true;
      const mayRepeat = repair.failure === undefined || lane === this.#retries;
      repair.hasNewFinding = false;
      await this.#attempt(repair);
      repair.isRunning = false;
      if (!logs.isCorrupt(repair.id)) this.#repairs.delete(partitionKey(repair.id));
      // An attempt can itself report corruption, so it is repeated without a backoff only once.
      else if (repair.hasNewFinding && mayRepeat) this.#enqueue(repair, this.#findings);
      else this.#retryLater(repair);
    }
    lane.running -= 1;
  }

  #retryLater(repair: Repair): void {
    const { clock, closeSignal } = this.#options;
    repair.timer?.cancel();
    if (closeSignal.aborted) return;
    if (repair.hasNewFinding) repair.backoffMs = repairBackoffMsMin;
    repair.timer = clock.setTimer(repair.backoffMs, () => this.#enqueue(repair, this.#retries));
    repair.backoffMs = Math.min(2 * repair.backoffMs, repairBackoffMsMax);
  }

  async #attempt(repair: Repair): Promise<void> {
    const { logs, stateOf, logger, closeSignal } = this.#options;
    const { id } = repair;
    const log = logs.get(id);
    const state = stateOf(id);
    if (log === undefined || state === undefined) return;
    const sources = this.#sourcesOf(id, state);
    const before = log.corruptOffsets;
    const error = await log.repair(sources).then(() => undefined, failureOf);
    if (!logs.isCorrupt(id) || closeSignal.aborted) return;
    // A range that was found meanwhile has not been tried yet.
    const ranges = log.corruptOffsets.filter((range) => before.some(({ from }) => from === range.from));
    const problems = [...sources.flatMap(({ problem }) => problem ?? []), ...(error ? [error.message] : [])];
    const inSync = sources.filter((source) => this.#isInSyncPeer(source, state));
    const isBlockedHere = error !== undefined && inSync.some(({ hasBatches }) => hasBatches);
    // Without an error, batches that were accepted but not installed met a concurrent change.
    const mayHelp = ({ mayHaveMore, hasBatches, problem }: ReplicaSource) =>
      mayHaveMore || (hasBatches && problem === undefined);
    if (problems.join() !== repair.failure?.problems.join())
      logger.warn("could not repair a corrupt log; retrying", {
        partition: partitionKey(id),
        reason: problems.join("; ") || "no replica has the range intact",
      });
    repair.failure = {
      ranges,
      problems,
      mayBeInSyncElsewhere: inSync.some(mayHelp),
      mayBeElsewhere: sources.some(mayHelp),
    };
    if (isBlockedHere) await this.#resign(repair);
  }

  #isInSyncPeer({ nodeId, isQuarantined }: ReplicaSource, { inSyncReplicas }: PartitionImage): boolean {
    return !isQuarantined && nodeId !== this.#options.nodeId && inSyncReplicas.includes(nodeId);
  }

  /**
   * Lists the sources from which a corrupt log may get intact batches, in the order to try them: live logs before
   * copies that were set aside (quarantined), and in-sync replicas before others.
   */
  #sourcesOf(id: PartitionId, { replicas, inSyncReplicas, leaderEpoch }: PartitionImage): readonly ReplicaSource[] {
    const { nodeId: localId, clock, readFrom, highWatermarkOf, closeSignal } = this.#options;
    const peers = [...new Set([...inSyncReplicas, ...replicas])].filter((nodeId) => nodeId !== localId);
    const committedEnd = inSyncReplicas.includes(localId) ? highWatermarkOf(id) : 0;
    const failed = new Set<NodeId>();
    const sourceOf = (nodeId: NodeId, isQuarantined: boolean) =>
      new ReplicaSource({
        id,
        nodeId,
        isQuarantined,
        failed,
        call: (query) => attempt(clock, sourceTimeoutMs, closeSignal, (signal) => readFrom(nodeId, query, signal)),
        isCommitted: (lastOffset, epoch) =>
          !isQuarantined && inSyncReplicas.includes(nodeId) && lastOffset < committedEnd && epoch <= leaderEpoch,
      });
    return [
      ...peers.map((nodeId) => sourceOf(nodeId, false)),
      ...[localId, ...peers].map((nodeId) => sourceOf(nodeId, true)),
    ];
  }

  /**
   * Gives up the leadership of a log that cannot be repaired yet, so that clients can read from a replica whose
   * batches this leader cannot get or store.
   */
  async #resign(repair: Repair): Promise<void> {
    const { nodeId, clock, logger, stateOf, resign, closeSignal } = this.#options;
    const { id } = repair;
    const state = stateOf(id);
    // The next leader may resign too, for a range of its own.
    if (state?.leader !== nodeId || clock.monotonicMs() - repair.resignedMs < repairBackoffMsMax) return;
    logger.warn("handing over the leadership of a log that cannot be repaired yet", { partition: partitionKey(id) });
    await resign({ id, leaderEpoch: state.leaderEpoch }, closeSignal).then(() => {
      repair.resignedMs = clock.monotonicMs();
    }, failureOf);
  }
}

function holds({ from, below }: OffsetRange, offset: Offset): boolean {
  return from <= offset && offset < below;
}
