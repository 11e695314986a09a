// Checks a flow, and flattens it into records: each parent before its children.

import { childFailureRules, flowJobsMax, printFlowNode, queueHeaders, workerHeaders } from "@varve/model";
import { andThen, type MaybePromise } from "../../base/async/maybe-promise.ts";
import { checkNames } from "../../base/options/option-names.ts";
import { checkChoice } from "../../log/group/group-options.ts";
import { Rejection } from "../../log/typed/errors.ts";
import { toJson } from "../../log/typed/json.ts";
import { checkFlowBytes, flowBytesMax } from "./flow-size.ts";
import type { JobKind, JobKinds } from "./job-kinds.ts";
import { flowJobOptionNames, type JobRecord, jobRecordOf, markHandled } from "./job-records.ts";
import type { AnyJobs, Flow, FlowJob } from "./queue-options.ts";

/** One job of a flattened tree of jobs. `parent` and `children` are indexes into the flat list. */
export interface FlatJob {
  readonly kind: JobKind;
  readonly job: FlowJob<AnyJobs>;
  readonly parent: number | undefined;
  readonly children: number[];
}

/**
 * The most JSON text that a flow may hold while async schemas check it. It is far above the flow's limit, since a
 * schema may drop fields.
 */
const pendingBytesMax = 16 * flowBytesMax;
const fieldNames = ["name", "data", "children", "onChildFailure", ...flowJobOptionNames];
const rootFieldNames = [...fieldNames, "id"];

/**
 * Checks a tree of jobs and lists them breadth first, so that each parent precedes its children.
 * @throws {ClusterError} INVALID_CONFIG
 */
export function flatten(kinds: JobKinds, flow: Flow<AnyJobs>): FlatJob[] {
  const jobs: FlatJob[] = [];
  const add = (job: FlowJob<AnyJobs>, parent: number | undefined) => {
    if (parent === undefined) checkNames("a flow", job, rootFieldNames);
    else checkNames("a child in a flow", job, fieldNames);
    for (let ancestor = parent; ancestor !== undefined; ancestor = jobs[ancestor]!.parent)
      if (jobs[ancestor]!.job === job)
        throw kinds.invalid(`the flow has a cycle: job ${job.name} is its own descendant`);
    if (jobs.length === flowJobsMax) throw kinds.invalid(`a flow has at most ${flowJobsMax} jobs`);
    checkChoice("onChildFailure", job.onChildFailure, childFailureRules);
    if (job.children !== undefined && !Array.isArray(job.children))
      throw kinds.invalid(`the children of job ${job.name} are not a list`);
    if (parent !== undefined) jobs[parent]!.children.push(jobs.length);
    jobs.push({ kind: kinds.get(job.name), job, parent, children: [] });
  };
  add(flow, undefined);
  for (let at = 0; at < jobs.length; at += 1) for (const child of jobs[at]!.job.children ?? []) add(child, at);
  return jobs;
}

/**
 * Encodes each job of a parent-child tree as a record whose headers link it to its parent and children.
 * A child without a priority inherits its parent's.
 * @throws {ClusterError} INVALID_CONFIG, MESSAGE_TOO_LARGE; {InvalidValueError} for invalid data.
 */
export function flowRecordsOf(queue: string, kinds: JobKinds, jobs: readonly FlatJob[]): MaybePromise<JobRecord>[] {
  // An urgent parent would otherwise wait behind the whole backlog, for its children.
  const priorities: (number | undefined)[] = [];
  // Jobs may share one large object, so the encoding stops at the limit.
  let bytes = 0;
  let pendingBytes = 0;
  return jobs.map(({ kind, job, parent, children }, index) => {
    const priority = job.priority ?? (parent === undefined ? undefined : priorities[parent]);
    priorities.push(priority);
    const node = { index, size: jobs.length, parent, onChildFailure: job.onChildFailure ?? "wait", children };
    const links: [string, string][] = [[queueHeaders.flow, printFlowNode(node)]];
    if (children.length > 0) links.push([workerHeaders.childNames, children.map((at) => jobs[at]!.kind.name).join()]);
    const encoded = jobRecordOf(kinds, kind, job.data, { ...job, priority }, index);
    if (encoded instanceof Promise) {
      pendingBytes += jsonLengthOf(job.data);
      if (pendingBytes > pendingBytesMax) checkFlowBytes(queue, pendingBytes);
    }
    return markHandled(
      andThen(encoded, (record) => {
        bytes += record.value?.length ?? 0;
        checkFlowBytes(queue, bytes);
        return { ...record, headers: record.headers.concat(links) };
      }),
    );
  });
}

function jsonLengthOf(data: unknown): number {
  const json = toJson(data ?? null, true);
  return json instanceof Rejection ? 0 : json.text.length;
}
