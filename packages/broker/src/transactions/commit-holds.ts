// Delays this broker's decisions to commit while a backup chooses its end offsets. A transaction then has its
// commit markers in all partitions of the backup, or in none.

import { type BackupApi, commitHoldMsMax } from "@varve/api";
import type { TransactionShard } from "@varve/coordinators";
import { ClusterError, type PartitionId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import type { ShardHost } from "../coordinators/shard-host.ts";
import { readBarrier } from "../metadata/read-barrier.ts";

interface Hold {
  readonly ended: Promise<void>;
  end(): void;
  /**
   * The transaction coordinators, by partition of the transaction topic, whose commits a backup is holding back.
   * Set once their earlier commits are complete.
   */
  shards: ReadonlyMap<number, TransactionShard> | undefined;
}

const holdsMax = 16;
const drainCheckMs = 2;

export class CommitHolds implements Pick<BackupApi, "holdCommits" | "releaseCommits"> {
  readonly #context: BrokerContext;
  readonly #coordinator: ShardHost<TransactionShard>;
  readonly #holds = new Map<string, Hold>();

  constructor(context: BrokerContext, coordinator: ShardHost<TransactionShard>) {
    this.#context = context;
    this.#coordinator = coordinator;
  }

  /**
   * A promise that resolves when a backup stops delaying transaction commits, or undefined if none is delaying
   * them.
   */
  get pending(): Promise<void> | undefined {
    return this.#holds.size === 0 ? undefined : this.#holds.values().next().value?.ended;
  }

  async holdCommits(holdId: string, ids: readonly PartitionId[], signal: AbortSignal): Promise<void> {
    const coordinator = this.#coordinator;
    if (ids.some(({ topicId }) => topicId !== coordinator.topic?.topicId))
      throw new ClusterError("NOT_COORDINATOR", "this broker knows another transaction topic");
    const shards = new Map(ids.map(({ partition }) => [partition, coordinator.shard(partition)]));
    // A commit that is stuck is found before any other waits for it.
    await this.#awaitCommits(shards.values(), signal);
    if (holdId === "") {
      if (await this.#areStillLed(shards, signal)) return;
      throw new ClusterError("NOT_COORDINATOR", "another broker has taken over these transactions");
    }
    const hold = this.#holds.get(holdId) ?? this.#begin(holdId);
    await this.#awaitCommits(shards.values(), signal);
    hold.shards = shards;
  }

  async releaseCommits(holdId: string, signal: AbortSignal): Promise<boolean> {
    const hold = this.#holds.get(holdId);
    hold?.end();
    return hold?.shards !== undefined && this.#areStillLed(hold.shards, signal);
  }

  /**
   * Whether this broker still coordinates all these partitions of the transaction topic. A successor on another
   * broker would have decided commits that this one does not know.
   */
  async #areStillLed(shards: ReadonlyMap<number, TransactionShard>, signal: AbortSignal): Promise<boolean> {
    await readBarrier(this.#context, signal);
    return [...shards].every(([partition, shard]) => this.#coordinator.loadedShard(partition) === shard);
  }

  /** Waits until the transaction commits that are already decided have completed. */
  async #awaitCommits(shards: Iterable<TransactionShard>, signal: AbortSignal): Promise<void> {
    const { clock } = this.#context;
    const untilMs = clock.monotonicMs() + commitHoldMsMax;
    for (const [shard, decided] of Array.from(shards, (one) => [one, one.committingIds()] as const)) {
      for (let left = decided; ; await sleep(clock, drainCheckMs, signal)) {
        const committing = new Set(shard.committingIds());
        left = left.filter((id) => committing.has(id));
        const [transactionalId] = left;
        if (transactionalId === undefined) break;
        if (clock.monotonicMs() > untilMs)
          throw new ClusterError(
            "REQUEST_TIMED_OUT",
            `the commit of ${transactionalId} has not reached all its partitions`,
          );
      }
    }
  }

  #begin(holdId: string): Hold {
    if (this.#holds.size >= holdsMax)
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", `${holdsMax} backups are taking their cuts`);
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    const end = () => {
      timer.cancel();
      this.#holds.delete(holdId);
      resolve();
    };
    const timer = this.#context.clock.setTimer(commitHoldMsMax, end);
    const hold: Hold = { ended, end, shards: undefined };
    this.#holds.set(holdId, hold);
    return hold;
  }
}
