// Sums the memory of the queues that a broker has loaded, and rejects the writes that a full one could not take.

import { hashBytes, keyWindowDeliveriesMax, queueFills, queueLimits, toJob } from "@varve/coordinators";
import { compileJobFilter, type Failure } from "@varve/model";
import type { Partition } from "@varve/partition";
import { type LimitUse, type MemoryUse, shedLargestFirst, totalUse } from "@varve/runtime";
import type { BrokerContext } from "../../context.ts";
import { isJob } from "../records/cancel-records.ts";
import { queueHolder } from "./coordinator-capacity.ts";
import { someRecord } from "./produced-records.ts";
import type { QueueCapacity } from "./queue-capacity.ts";

const nothing = { heapBytes: 0, bufferBytes: 0 };

export class LeaderCapacity {
  readonly #broker: BrokerContext;
  readonly #uses = new Map<QueueCapacity, Required<MemoryUse>>();
  readonly #total = { ...nothing };
  /** The queue partitions that were full at their last update. A produce request is checked only against these. */
  readonly #full = new Set<QueueCapacity>();

  constructor(broker: BrokerContext) {
    this.#broker = broker;
    const uses = this.#uses;
    broker.memory.add("queues", {
      use: () => this.#total,
      shed: (bytes) =>
        shedLargestFirst(
          uses,
          bytes,
          ([, use]) => use,
          ([{ spiller }], share) => spiller.shed(share),
        ),
      *led() {
        // Thousands of queues may read one partition, and each entry costs a forecast some work.
        for (const [{ id }, queues] of Map.groupBy(uses, ([{ place }]) => place.partition))
          yield [id, totalUse(queues, ([, use]) => use)];
      },
      *holders() {
        for (const [{ place }, use] of uses) yield queueHolder(place.groupId, use.heapBytes + use.bufferBytes);
      },
    });
    broker.limits.watch("waiting-jobs", () =>
      this.#limitUses(({ jobs }) => jobs.counts.waiting, queueLimits.trackedJobsMax),
    );
    broker.limits.watch("key-window", () =>
      this.#limitUses(({ jobs }) => jobs.counts.windowDeliveries, keyWindowDeliveriesMax),
    );
  }

  /** The size of the state that the loaded queues have on disk for lack of memory. */
  get spilledBytes(): number {
    let bytes = 0;
    for (const { spiller } of this.#uses.keys()) bytes += spiller.scratch.bytes;
    return bytes;
  }

  /** Notes whether a queue is full. Call after its jobs have changed, and when it is unloaded. */
  update(queue: QueueCapacity): void {
    this.account(queue);
    const isLoaded = !queue.place.signal.aborted;
    if (isLoaded) queue.update();
    if (isLoaded && queue.fill >= queueFills.rejectsDelayed) this.#full.add(queue);
    else this.#full.delete(queue);
  }

  /** Counts a queue's memory in the budget, and has it spill if that is too much. A loading queue needs only this. */
  account(queue: QueueCapacity): void {
    if (queue.place.signal.aborted) return this.#count(queue, undefined);
    this.#count(queue, queue.memory);
    queue.spiller.check();
    if (queue.spiller.isShort) this.#count(queue, queue.memory);
  }

  /** Returns the error for a produced batch if a queue on this partition is too full to accept one of its jobs. */
  rejectionOf(partition: Partition, batch: Uint8Array): Failure | undefined {
    if (this.#full.size === 0) return undefined;
    for (const queue of this.#full) {
      const problem = queue.place.partition === partition && this.#rejects(queue, batch) && queue.problem;
      if (problem) return { code: "POLICY_VIOLATION", message: `${problem.what}; ${problem.next}` };
    }
    return undefined;
  }

  #count(queue: QueueCapacity, use: Required<MemoryUse> | undefined): void {
    const [before, now] = [this.#uses.get(queue) ?? nothing, use ?? nothing];
    this.#total.heapBytes += now.heapBytes - before.heapBytes;
    this.#total.bufferBytes += now.bufferBytes - before.bufferBytes;
    if (use === undefined) this.#uses.delete(queue);
    else this.#uses.set(queue, use);
  }

  #rejects(queue: QueueCapacity, batch: Uint8Array): boolean {
    const { rejected, jobs } = queue;
    if (rejected === "none") return false;
    const filter = jobs.settings["share.filter"];
    const matches = filter === "" ? undefined : compileJobFilter(filter);
    const nowMs = this.#broker.clock.wallMs();
    return someRecord(this.#broker.compression, batch, (reader) => {
      const { offset, timestamp, key, value } = reader;
      const headers = reader.headers();
      if (!isJob({ rules: headers })) return false;
      const { isDelayed } = toJob({ offset, count: 1, timestamp, keyHash: 0, rules: headers }, Infinity, nowMs);
      const isStalled = key !== null && queue.isStalled(hashBytes(key));
      const record = { offset, timestamp, key, value, headers };
      return (isDelayed || isStalled || rejected === "all") && matches?.(record) !== false;
    });
  }

  *#limitUses(count: (queue: QueueCapacity) => number, max: number): Iterable<LimitUse> {
    for (const queue of this.#uses.keys()) {
      const { place } = queue;
      const used = count(queue);
      if (used === 0) continue;
      const { topicName, id } = place.partition;
      const resources = [
        { type: "group", name: place.groupId },
        { type: "topic", name: topicName },
      ] as const;
      yield { place: `queue ${place.groupId} in ${topicName}-${id.partition}`, used, max, resources };
    }
  }
}
