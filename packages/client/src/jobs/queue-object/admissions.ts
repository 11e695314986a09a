// Asks a queue what it did with new jobs that have an id or a deduplication id. The jobs of one turn of the
// event loop share a request.

import type { AwaitedJob, JobUpdate } from "@varve/api";
import { awaitedJobsMax, ClusterError, type Offset } from "@varve/model";
import { anySignal, type Timer } from "@varve/runtime";
import { withDeadline } from "../../base/retries/deadline.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import type { JobLookups } from "../handles/job-lookups.ts";
import { jobPartition } from "./job-records.ts";
import type { AddedJob } from "./queue-options.ts";

export interface Admission {
  readonly outcome: AddedJob["outcome"];
  /** The offset of the earlier job in this partition that has the new one's id, if that is known. */
  readonly original?: Offset | undefined;
}

interface OutcomeLookup {
  readonly offset: Offset;
  readonly hasId: boolean;
  readonly resolve: (admission: Admission) => void;
}

type OnJob = (lookup: OutcomeLookup, job: JobUpdate["job"]) => void;

/**
 * How long `add` waits to learn whether its job was a duplicate. The job is already stored, so in a
 * longer outage the outcome is reported as "unknown".
 */
const waitMsMax = 10_000;
/**
 * When `queue.add` has waited this long to learn whether its job was a duplicate, it looks up the cause of the
 * delay, shortly before the wait times out.
 */
const diagnoseAfterMs = 8_000;

/**
 * Finds out what deduplication did with jobs that `queue.add` has just stored, for example whether they
 * were dropped as duplicates. It asks about many jobs in one request. A failure gives the outcome
 * "unknown", since an error would make the application add the stored job again.
 */
export class Admissions {
  readonly #lookups: JobLookups;
  readonly #queue: string;
  readonly #pending: OutcomeLookup[] = [];

  constructor(lookups: JobLookups, queue: string) {
    this.#lookups = lookups;
    this.#queue = queue;
  }

  /**
   * Resolves with what deduplication did with the new job at this offset, or "unknown" if the queue does
   * not say in time. Never rejects.
   */
  of(offset: Offset, hasId: boolean): Promise<Admission> {
    if (this.#pending.length === 0) this.#lookups.context.ports.clock.defer(() => this.#flush());
    return new Promise((resolve) => this.#pending.push({ offset, hasId, resolve }));
  }

  #flush(): void {
    while (this.#pending.length > 0) void this.#ask(this.#pending.splice(0, awaitedJobsMax));
  }

  async #ask(pending: OutcomeLookup[]): Promise<void> {
    const { brokers, metadata, ports } = this.#lookups.context;
    const watcher = this.#lookups.watcherOf(this.#queue);
    const open = new Set(pending);
    /** The jobs that were dropped for their id, and whose original is still to be looked up. */
    const dropped = new Set<OutcomeLookup>();
    let stableEnd = Number.POSITIVE_INFINITY;
    let diagnosis: Timer | undefined;
    try {
      await withDeadline(ports.clock, waitMsMax, "reading new jobs", undefined, async (deadline) => {
        const signal = anySignal([deadline, brokers.signal]);
        diagnosis = ports.clock.setTimer(diagnoseAfterMs, () => {
          void this.#stableEnd(signal).then((end) => {
            stableEnd = end;
          });
        });
        const { topicId } = await metadata.resolve(this.#queue, signal);
        const id = { topicId, partition: jobPartition };
        const pollAll = async (lookups: Set<OutcomeLookup>, untilRead: boolean, onJob: OnJob) => {
          while (lookups.size > 0) {
            const asked = [...lookups];
            const jobs = asked.map(
              ({ offset }): AwaitedJob => ({
                position: { id, offset, topicName: "" },
                jobId: "",
                seenProgressMs: undefined,
              }),
            );
            for (const { index, job } of (await watcher.poll(jobs, untilRead, signal)).updates)
              if (lookups.delete(asked[index]!)) onJob(asked[index]!, job);
          }
        };
        await pollAll(open, true, (lookup, { admission }) => {
          if (admission === "dropped" && lookup.hasId) dropped.add(lookup);
          else lookup.resolve({ outcome: admission ?? "unknown" });
        });
        await pollAll(dropped, false, ({ resolve }, { original }) => {
          const isHere = original?.id.topicId === topicId && original.id.partition === jobPartition;
          resolve({ outcome: "dropped", original: isHere ? original.offset : undefined });
        });
      });
    } catch (error) {
      const reason = error instanceof ClusterError ? error.code : "an error";
      const cause = [...open].some(({ offset }) => offset >= stableEnd)
        ? "they are behind an open transaction, which the queue cannot read past; see varve txn ls"
        : `asking the queue ended with ${reason}`;
      if (!brokers.signal.aborted && open.size > 0)
        this.#lookups.context.unknownOptions.warnOnce(
          `queue ${this.#queue}: jobs are stored, but their outcome is unknown, because ${cause}`,
        );
    }
    diagnosis?.cancel();
    for (const { resolve } of open) resolve({ outcome: "unknown" });
    for (const { resolve } of dropped) resolve({ outcome: "dropped" });
  }

  /** The last stable offset of the queue's partition; Infinity if the lookup fails. */
  #stableEnd(signal: AbortSignal): Promise<number> {
    const end = {
      topic: this.#queue,
      partition: jobPartition,
      position: "latest",
      isolation: "read-committed",
    } as const;
    return listPositions(this.#lookups.context, [end], signal).then(
      ([found]) => found!.offset!,
      () => Number.POSITIVE_INFINITY,
    );
  }
}
