// `varve.run`: moves fetched batches into a queue per partition, and hands their records to a
// bounded number of workers, taking the partitions in turn.

import { ClusterError } from "@varve/model";
import { runBounds, type Values, withDefaults } from "../../base/options/options.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { checkChoice, type GroupConsumerOptions, type Subscription } from "../group/group-options.ts";
import { Member } from "../group/member.ts";
import type { OwnedPartition } from "../group/owned-partition.ts";
import { FailurePolicy } from "./failure-policy.ts";
import { toGroupRun } from "./group-run.ts";
import { PartitionQueue, type Task } from "./partition-queue.ts";
import type { GroupRun, RecordHandler, RunOptions } from "./run-options.ts";
import { Worker, type WorkerOptions } from "./worker.ts";

/**
 * Joins the group, and starts handing its records to `handler`.
 * @throws {ClusterError} For invalid options.
 */
export function startRun(
  context: ClientContext,
  topics: Subscription,
  options: RunOptions,
  handler: RecordHandler,
  members: Set<Member>,
): GroupRun {
  if (typeof handler !== "function")
    throw new ClusterError("INVALID_CONFIG", "run takes topics, options and a handler function");
  checkChoice("orderBy", options.orderBy, ["partition", "key"]);
  checkChoice("commit", (options as GroupConsumerOptions).commit, ["after"]);
  const limits = withDefaults(runBounds, options);
  const policy = new FailurePolicy(context, options.group, topics, options);
  const member = new Member(context, topics, options, members, {
    prepare: async (signal) => policy.deadLetters?.createIfMissing(signal),
    deadLetterTopic: policy.deadLetters?.name,
  });
  return toGroupRun(member, new Dispatcher({ member, options, handler, policy }, limits).run());
}

class Dispatcher {
  readonly #shared: WorkerOptions;
  readonly #member: Member;
  readonly #limits: Values<typeof runBounds>;
  readonly #queues = new Map<OwnedPartition, PartitionQueue>();
  /** Partitions that may have a record to start, the longest waiting first. */
  readonly #candidates = new Set<OwnedPartition>();
  readonly #workers: Worker[] = [];
  readonly #idleWorkers: Worker[] = [];
  readonly #recordBudget: { freeBytes: number };
  #batchBytes = 0;
  #batchFreed: (() => void) | undefined;

  constructor(shared: WorkerOptions, limits: Values<typeof runBounds>) {
    this.#shared = shared;
    this.#member = shared.member;
    this.#limits = limits;
    this.#recordBudget = { freeBytes: limits.bufferBytes };
  }

  async run(): Promise<void> {
    try {
      await this.#fillQueues();
      await this.#member.closed;
    } finally {
      for (const worker of this.#workers) worker.dispose();
      await this.#shared.policy.deadLetters?.close();
    }
  }

  async #fillQueues(): Promise<void> {
    for (let taken = await this.#member.take(); taken !== undefined; taken = await this.#member.take()) {
      const { batch, partition } = taken;
      if (partition.state !== "active") continue;
      // The copy frees the fetch stream's window, so a slow partition holds up only its own fetches.
      (this.#queues.get(partition) ?? this.#newQueue(partition)).push(batch.copy());
      this.#addBuffered(partition, batch.byteLength);
      this.#candidates.add(partition);
      this.#dispatch();
      while (this.#batchBytes > this.#limits.bufferBytes) {
        await new Promise<void>((resolve) => {
          this.#batchFreed = resolve;
        });
      }
    }
  }

  #addBuffered(partition: OwnedPartition, bytes: number): void {
    this.#batchBytes += bytes;
    this.#member.reader.addBuffered(partition.position!, bytes);
  }

  #newQueue(partition: OwnedPartition): PartitionQueue {
    const queue: PartitionQueue = new PartitionQueue({
      start: { offset: partition.next!, leaderEpoch: partition.leaderEpoch, metadata: partition.startMetadata },
      isByKey: this.#shared.options.orderBy === "key",
      budget: this.#recordBudget,
      batchEnded: ({ byteLength }) => {
        this.#addBuffered(partition, -byteLength);
        this.#batchFreed?.();
        partition.storeLazily(queue.checkpoint);
      },
    });
    this.#queues.set(partition, queue);
    partition.finishedBelow = () => queue.finishedBelow;
    partition.signal.addEventListener("abort", () => {
      this.#queues.delete(partition);
      queue.dispose();
      for (const worker of this.#workers) worker.abort(partition);
    });
    return queue;
  }

  #dispatch(): void {
    try {
      // A partition that is added again during the iteration is visited again, after the others.
      for (const partition of this.#candidates) {
        if (this.#idleWorkers.length === 0 && this.#workers.length === this.#limits.concurrency) return;
        this.#candidates.delete(partition);
        if (partition.state !== "active") continue;
        const queue = this.#queues.get(partition)!;
        const task = queue.take();
        if (task === undefined) continue;
        this.#candidates.add(partition);
        void this.#work(partition, queue, task);
      }
    } catch (error) {
      this.#member.fail(error);
    }
  }

  async #work(partition: OwnedPartition, queue: PartitionQueue, task: Task): Promise<void> {
    const worker = this.#idleWorkers.pop() ?? this.#newWorker();
    partition.beginWork();
    try {
      if (await worker.handle(task.record, partition)) {
        queue.finish(task);
        partition.storeLazily(queue.checkpoint);
      }
    } catch (error) {
      this.#member.fail(error);
    }
    worker.endWait();
    partition.endWork();
    this.#idleWorkers.push(worker);
    this.#candidates.add(partition);
    this.#dispatch();
  }

  #newWorker(): Worker {
    const worker = new Worker(this.#shared);
    this.#workers.push(worker);
    return worker;
  }
}
