// Lists a queue's latest finished jobs, from the history that its partitions keep.

import type { JobEnding } from "@varve/api";
import { offsetZero } from "@varve/model";
import { recordBytesBound } from "@varve/record";
import { inParallel } from "../../base/async/in-parallel.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { ignoreMissingGroup } from "../../log/group-admin/queries.ts";
import { idOf } from "../../log/job-records/job-fields.ts";
import { partitionsIn, type QueueState } from "../queue-state/describe.ts";
import { callQueueLeader } from "../queue-state/leader-call.ts";
import { type Limits, namedAs, type PageOptions, recordsAt } from "./peek.ts";

/**
 * A job in a queue's history of finished jobs. For its result, error and log, pass its `record` to
 * `describeJob`.
 */
export interface FinishedJob {
  readonly record: ConsumerRecord;
  readonly state: JobEnding;
  readonly deliveryCount: number;
  readonly endTimeMs: number;
  /**
   * How long the job's last attempt ran. Undefined if it never ran, or its worker was not started by
   * `queue.work`.
   */
  readonly durationMs: number | undefined;
  readonly id: string | undefined;
  readonly name?: string | undefined;
}

/** Lists a queue's latest finished jobs, newest first. Jobs whose records are deleted are left out. */
export async function listFinished(
  context: ClientContext,
  queue: QueueState,
  options: PageOptions & Limits,
): Promise<FinishedJob[]> {
  const { limit, maxBytes, signal } = options;
  const { groupId, config } = queue;
  if (!(Number(config["share.history.jobs"]) > 0)) return [];
  const pages = await inParallel(partitionsIn(queue, options), async (partition) => {
    const page = await callQueueLeader(
      context,
      partition,
      `listing the jobs of queue ${groupId}`,
      signal,
      (queues, id, within) =>
        queues.listJobs({ groupId, id, fromOffset: offsetZero, limit, states: [], finished: true }, within),
    ).catch(ignoreMissingGroup);
    return (page?.finished ?? []).map((job) => ({ ...job, partition }));
  });
  const newest = pages
    .flat()
    .sort((one, other) => other.endTimeMs - one.endTimeMs)
    .slice(0, limit);
  const records = new Map<object, ConsumerRecord>();
  let bytes = 0;
  for (const [partition, jobs] of Map.groupBy(newest, (job) => job.partition)) {
    jobs.sort((one, other) => one.offset - other.offset);
    for await (const [job, record] of recordsAt(context, partition, jobs, signal)) {
      records.set(job, record);
      bytes += recordBytesBound(record.key, record.value, record.headers);
      // Records are read oldest first, so a page that is too large is made shorter and read again.
      if (bytes > maxBytes && newest.length > 1)
        return listFinished(context, queue, { ...options, limit: Math.floor(newest.length / 2) });
    }
  }
  return newest.flatMap((job) => {
    const { ending: state, deliveryCount, endTimeMs, durationMs } = job;
    const record = records.get(job);
    return record ? { record, state, deliveryCount, endTimeMs, durationMs, id: idOf(record), ...namedAs(record) } : [];
  });
}
