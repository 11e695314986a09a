// Bounds the delayed jobs that a partition accepts while its queues are not loaded, or are still counting their
// unread jobs. Only a queue that has done both can tell whether it is full.

import { queueLimits, ruleHeaders, toJob, UnreadDelays } from "@varve/coordinators";
import { type Failure, failureOf, queueHeaders } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import { recordCountOf, surelyLacksHeaders } from "@varve/record";
import { sleep } from "@varve/runtime";
import { someRecord } from "../capacity/produced-records.ts";
import type { QueueContext } from "../queue-context.ts";
import { jobHeaderEndsOf } from "../records/job-header-ends.ts";
import type { LoadedQueue } from "./loaded-queue.ts";

/**
 * The delayed jobs that a leader has accepted without knowing whether the partition's queues are full. The count
 * starts at its election, or when one of those queues is unloaded.
 */
interface Credit {
  state: "unknown" | "counting" | "counted";
  /** The number of records in the accepted batches that may have delayed jobs. */
  records: number;
  readonly delays: UnreadDelays;
}

const delayHeaders = [queueHeaders.deliverAt];
/**
 * A leader loads a partition's queues, to see whether they are full, after this many records that may be delayed
 * jobs. For fewer, asking every coordinator is not worth it.
 */
const unaskedRecordsMax = 1_024;
const pollMs = 20;
const retryMs = 1_000;

export class UncountedDelays {
  readonly #context: QueueContext;
  readonly #load: (groupId: string, partition: Partition) => Promise<LoadedQueue>;
  readonly #credits = new WeakMap<Leadership, Credit>();

  /**
   * Creates the limit on delayed jobs for queues that are not loaded.
   * @param load loads a group's queue in a partition, and throws as `QueueRegistry.get`.
   */
  constructor(context: QueueContext, load: (groupId: string, partition: Partition) => Promise<LoadedQueue>) {
    this.#context = context;
    this.#load = load;
  }

  /** Restarts the count of the partition's unchecked delayed jobs. Call when one of its queues is unloaded. */
  unloaded(leadership: Leadership): void {
    if (this.#credits.get(leadership)?.state === "counted") this.#credits.delete(leadership);
  }

  /**
   * Returns a retriable error for a produced batch with delayed jobs, if the leader has accepted as many as it may
   * before it knows whether the partition's queues are full.
   */
  rejectionOf(partition: Partition, batch: Uint8Array): Failure | undefined {
    const led = partition.led(undefined);
    if (led.kind === "failed" || jobHeaderEndsOf(led.leadership).delaysEnd <= led.leadership.epochStart)
      return undefined;
    const { leadership } = led;
    let credit = this.#credits.get(leadership);
    if (credit?.state === "counted" || this.#context.router.topic === undefined) return undefined;
    if (surelyLacksHeaders(batch, delayHeaders)) return undefined;
    credit ??= { state: "unknown", records: 0, delays: new UnreadDelays() };
    this.#credits.set(leadership, credit);
    const isRejected = this.#charge(credit, batch);
    if (credit.state === "unknown" && (isRejected || credit.records >= unaskedRecordsMax))
      void this.#count(credit, partition, leadership).catch(failureOf);
    if (!isRejected) return undefined;
    return {
      code: "THROTTLING_QUOTA_EXCEEDED",
      message: `${partition.topicName}-${partition.id.partition} accepts more delayed jobs once it has loaded its queues`,
    };
  }

  /**
   * Counts a produced batch's delayed jobs against the memory that the leader grants them before it knows whether
   * the partition's queues are full.
   * @returns true if the batch has a delayed job, and that allowance was used up.
   */
  #charge(credit: Credit, batch: Uint8Array): boolean {
    const { clock, compression } = this.#context.broker;
    const nowMs = clock.wallMs();
    const { heapBytes, bufferBytes } = credit.delays.total;
    const isUsedUp = heapBytes + bufferBytes >= queueLimits.uncountedBytesMax;
    const firstOffset = credit.records;
    credit.records += recordCountOf(batch, 0);
    return someRecord(compression, batch, (reader) => {
      const rules = reader.headers(ruleHeaders);
      const source = { offset: firstOffset + reader.offset, count: 1, timestamp: -1, keyHash: 0, rules };
      const job = toJob(source, Infinity, nowMs);
      if (job.isDelayed && !isUsedUp) credit.delays.add(job, rules);
      return job.isDelayed && isUsedUp;
    });
  }

  async #count(credit: Credit, partition: Partition, leadership: Leadership): Promise<void> {
    const { broker, signal } = this.#context;
    credit.state = "counting";
    try {
      const queues = await this.#queuesOf(partition);
      const end = leadership.highWatermark;
      const isCounted = ({ unread, capacity, place }: LoadedQueue) => {
        place.signal.throwIfAborted();
        return unread.hasCounted(end) || capacity.rejected !== "none";
      };
      while (!queues.every(isCounted)) await sleep(broker.clock, pollMs, signal);
      // The write's response says how full the coordinator is.
      await Promise.all(queues.map((queue) => queue.commit()));
      for (const { place } of queues) place.signal.throwIfAborted();
      credit.state = "counted";
    } catch (error) {
      failureOf(error);
      await sleep(broker.clock, retryMs, signal);
      credit.state = "unknown";
    }
  }

  async #queuesOf(partition: Partition): Promise<LoadedQueue[]> {
    const { router, signal } = this.#context;
    const shards = [...(router.topic?.partitions.keys() ?? [])];
    const readers = await Promise.all(shards.map((shard) => router.readers(shard, partition.id, signal, true)));
    const queues: LoadedQueue[] = [];
    for (const { groupId } of readers.flat()) {
      try {
        queues.push(await this.#load(groupId, partition));
      } catch (error) {
        if (failureOf(error).code !== "GROUP_ID_NOT_FOUND") throw error;
      }
    }
    return queues;
  }
}
