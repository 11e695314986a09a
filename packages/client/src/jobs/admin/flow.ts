// Describes the flow that a job belongs to. The tree comes from the records' headers.

import { type Offset, parseFlowNode, queueHeaders } from "@varve/model";
import { inParallel } from "../../base/async/in-parallel.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { nameOf, textOf } from "../../log/job-records/job-fields.ts";
import { JobHandle } from "../handles/job-handle.ts";
import type { JobLookups } from "../handles/job-lookups.ts";
import type { JobPosition, JobRef, JobStatus } from "../handles/job-status.ts";
import { recordsAt } from "../listing/peek.ts";

/** One job of a flow, which is a tree of jobs whose parents wait for their children, with its descendants. */
export interface FlowStatus {
  readonly name: string | undefined;
  /**
   * The topic, partition and offset at which the job was first added. A job that is requeued from the
   * dead-letter topic gets a new offset, which `status.position` shows.
   */
  readonly position: JobPosition;
  /** The job's current status, without its result and log lines. */
  readonly status: JobStatus;
  readonly children: readonly FlowStatus[];
}

export async function describeFlow(
  lookups: JobLookups,
  groupId: string,
  ref: JobRef,
  signal: AbortSignal | undefined,
): Promise<FlowStatus | undefined> {
  const locate = async (job: JobRef) => (await JobHandle.locate(new JobHandle(lookups, groupId, job), signal)).status;
  const { position } = await locate(ref);
  if (position === undefined) return undefined;
  const { topicId } = await lookups.context.metadata.resolve(position.topic, signal);
  const read = async (start: number, count: number) => {
    const offsets = Array.from({ length: count }, (_, at) => ({ offset: (start + at) as Offset }));
    const found = [];
    for await (const [, record] of recordsAt(lookups.context, position, offsets, signal))
      found.push(summaryOf(record, topicId));
    return found;
  };
  const [own] = await read(position.offset, 1);
  if (own?.node === undefined || !(own.origin >= own.node.index)) return undefined;
  const jobs = await read(own.origin - own.node.index, own.node.size);
  if (jobs.length < own.node.size || jobs.some(({ node }, at) => node?.index !== at)) return undefined;
  const tree = await inParallel(jobs, async ({ name, offset }) => {
    const { log: _log, ...status } = await locate({ ...position, offset });
    return {
      name,
      position: { ...position, offset },
      status: { ...status, result: undefined },
      children: [] as FlowStatus[],
    };
  });
  for (const [at, { node }] of jobs.entries())
    if (node!.parent !== undefined) tree[node!.parent]!.children.push(tree[at]!);
  return tree[0];
}

function summaryOf(record: ConsumerRecord, topicId: string) {
  const { offset } = record;
  const [originTopicId = topicId, , originOffset = offset] = textOf(record, queueHeaders.origin)?.split(" ") ?? [];
  // The copy of a redriven job names an offset in another topic, which may be that of another flow here.
  const origin = originTopicId === topicId ? Number(originOffset) : Number.NaN;
  return { offset, origin, name: nameOf(record), node: parseFlowNode(textOf(record, queueHeaders.flow) ?? "") };
}
