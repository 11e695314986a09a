// The methods of the Queues service that handle jobs, and the listing of queues.

import type {
  Acknowledgement,
  AcknowledgeRequest,
  AcquiredJobs,
  AcquireRequest,
  JobAction,
  JobState,
  JobSummary,
  OffsetRange,
  Outcome,
  QueueApi,
  QueuePage,
} from "@varve/api";
import {
  acknowledgementsMax,
  acquireRecordsMax,
  deadLetterCauseLengthMax,
  deadLetterStackLengthMax,
  type Offset,
  type PartitionId,
} from "@varve/model";
import { type contract, jobActions, queueMethods as methods } from "@varve/proto";
import { type Operation, operation } from "../admin/operation.ts";
import {
  bounded,
  fromOutcome,
  fromPartitionId,
  invalidRequest,
  toOffset,
  toOutcome,
  toPartitionId,
  toSafeInteger,
} from "../admin/values.ts";
import { atLeast } from "../groups/values.ts";
import { acquireWaitMsMax, fetchBytesMax } from "../limits.ts";
import { repeatedPartition } from "../request-validation.ts";
import { toBytes } from "./values.ts";

type QueueOperation<Request, Result> = Operation<QueueApi, Request, Result>;

export const acquire: QueueOperation<AcquireRequest, readonly Outcome<AcquiredJobs>[]> = operation(methods.Acquire, {
  toRequest(message) {
    const partitions = bounded(message.partitions, "partitions").map(toPartitionId);
    const repeated = repeatedPartition(partitions.map((id) => ({ id })));
    if (repeated !== undefined) throw invalidRequest(repeated.message);
    if (partitions.length === 0) throw invalidRequest("partitions is empty");
    return {
      groupId: message.groupId,
      memberId: message.memberId,
      partitions,
      from: message.fromLatest ? "latest" : "earliest",
      concurrency: message.concurrency || undefined,
      ...withinLimits({ ...message, maxRecords: atLeast(1, message.maxRecords, "max_records") }),
    };
  },
  fromRequest: (request) => ({
    groupId: request.groupId,
    memberId: request.memberId,
    partitions: request.partitions.map(fromPartitionId),
    fromLatest: request.from === "latest",
    concurrency: request.concurrency,
    ...withinLimits(request),
  }),
  toResult: ({ results }) =>
    results.map((result) =>
      toOutcome(result, ({ ranges, batches, lockMs, waitedMs, hasSuspects }) => ({
        ranges: ranges.map((range) => ({ ...toRange(range), deliveryCount: range.deliveryCount })),
        batches: toBytes(batches),
        lockMs,
        waitedMs,
        hasSuspects,
      })),
    ),
  fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, (jobs) => jobs)) }),
  call: (api, request, signal) => api.acquire(request, signal),
});

export const acknowledge: QueueOperation<AcknowledgeRequest, readonly Outcome<void>[]> = operation(methods.Acknowledge, {
  toRequest: ({ groupId, memberId, acknowledgements }) => ({
    groupId,
    memberId,
    acknowledgements: bounded(acknowledgements, "acknowledgements", acknowledgementsMax).map(toAcknowledgement),
  }),
  fromRequest: (request) => ({ ...request, acknowledgements: request.acknowledgements.map(fromAcknowledgement) }),
  toResult: ({ results }) => results.map((result) => toOutcome(result, () => undefined)),
  fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, () => ({}))) }),
  call: (api, request, signal) => api.acknowledge(request, signal),
});

export const peekQueue: QueueOperation<
  { readonly groupId: string; readonly id: PartitionId; readonly from: Offset; readonly limit: number },
  readonly JobSummary[]
> = operation(methods.PeekQueue, {
  toRequest: (message) => ({
    groupId: message.groupId,
    id: toPartitionId(message),
    from: toOffset(message.fromOffset, "from_offset"),
    limit: Math.min(atLeast(1, message.limit, "limit"), acquireRecordsMax),
  }),
  fromRequest: ({ groupId, id, from, limit }) => ({
    groupId,
    ...fromPartitionId(id),
    fromOffset: from,
    limit: Math.min(limit, acquireRecordsMax),
  }),
  toResult: ({ jobs }) =>
    jobs.map(({ offset, state, deliveryCount, dueTimeMs }) => ({
      offset: toOffset(offset, "offset"),
      // States are only displayed, so names from a newer broker pass through.
      state: state as JobState,
      deliveryCount,
      dueTimeMs: dueTimeMs === undefined ? undefined : toSafeInteger(dueTimeMs, "due_time_ms"),
    })),
  fromResult: (jobs) => ({ jobs }),
  call: (api, { groupId, id, from, limit }, signal) => api.peekQueue(groupId, id, from, limit, signal),
});

export const resetQueue: Operation<
  Pick<QueueApi, "resetQueue">,
  { readonly groupId: string; readonly id: PartitionId; readonly to: Offset | "latest" },
  Offset
> = operation(methods.ResetQueue, {
  toRequest(message) {
    if (message.position === undefined) throw invalidRequest("position must be one of offset, latest");
    const to = message.position === "latest" ? "latest" : toOffset(message.offset ?? 0, "offset");
    return { groupId: message.groupId, id: toPartitionId(message), to };
  },
  fromRequest: ({ groupId, id, to }) => ({ groupId, ...fromPartitionId(id), ...(to === "latest" ? { latest: {} } : { offset: to }) }),
  toResult: ({ startOffset }) => toOffset(startOffset, "start_offset"),
  fromResult: (startOffset) => ({ startOffset }),
  call: (api, { groupId, id, to }, signal) => api.resetQueue(groupId, id, to, signal),
});

export const listQueues: QueueOperation<string, QueuePage> = operation(methods.ListQueues, {
  toRequest: ({ after }) => after,
  fromRequest: (after) => ({ after }),
  toResult: (page) => page,
  fromResult: (page) => page,
  call: (api, after, signal) => api.listQueues(after, signal),
});

/** All but `acquire`, which `AcquireCall` serves. */
export const queueOperations: readonly QueueOperation<unknown, unknown>[] = [acknowledge, peekQueue, resetQueue, listQueues];

type AcquireLimits = Pick<AcquireRequest, "maxRecords" | "maxBytes" | "maxWaitMs">;

/** The client clamps too, since a value above 2^32 would wrap around. */
function withinLimits({ maxRecords, maxBytes, maxWaitMs }: AcquireLimits): AcquireLimits {
  return {
    maxRecords: Math.min(maxRecords, acquireRecordsMax),
    maxBytes: Math.min(maxBytes, fetchBytesMax),
    maxWaitMs: Math.min(maxWaitMs, acquireWaitMsMax),
  };
}

function toRange(message: { readonly firstOffset: number; readonly lastOffset: number }): OffsetRange {
  const firstOffset = toOffset(message.firstOffset, "first_offset");
  const lastOffset = toOffset(message.lastOffset, "last_offset");
  if (lastOffset < firstOffset) throw invalidRequest(`last_offset ${lastOffset} is below first_offset ${firstOffset}`);
  return { firstOffset, lastOffset };
}

function toAcknowledgement(message: contract.Acknowledgement): Acknowledgement {
  const { firstOffset, lastOffset } = toRange(message);
  return { id: toPartitionId(message), firstOffset, lastOffset, action: toAction(message), deliveryCount: message.deliveryCount };
}

function toAction({ action, delayMs, cause, stack }: contract.Acknowledgement): JobAction {
  switch (action) {
    case jobActions.JOB_ACTION_ACCEPT:
      return { kind: "accept" };
    case jobActions.JOB_ACTION_RELEASE:
      return { kind: "release", delayMs: delayMs === undefined ? undefined : atLeast(0, delayMs, "delay_ms"), ...shortened(cause, stack) };
    case jobActions.JOB_ACTION_REJECT:
      return { kind: "reject", ...shortened(cause, stack) };
    case jobActions.JOB_ACTION_RENEW:
      return { kind: "renew" };
    case jobActions.JOB_ACTION_RETURN:
      return { kind: "return" };
    default:
      throw invalidRequest(`${action} is not a job action`);
  }
}

const actionNumbers: Readonly<Record<JobAction["kind"], contract.JobAction>> = {
  accept: jobActions.JOB_ACTION_ACCEPT,
  release: jobActions.JOB_ACTION_RELEASE,
  reject: jobActions.JOB_ACTION_REJECT,
  renew: jobActions.JOB_ACTION_RENEW,
  return: jobActions.JOB_ACTION_RETURN,
};

function fromAcknowledgement({ id, firstOffset, lastOffset, action, deliveryCount }: Acknowledgement): contract.AcknowledgementInput {
  const { topicId, partition } = fromPartitionId(id);
  const delayMs = action.kind === "release" ? action.delayMs : undefined;
  const { cause, stack } = "cause" in action ? shortened(action.cause, action.stack) : noFailure;
  return { topicId, partition, firstOffset, lastOffset, action: actionNumbers[action.kind], deliveryCount, delayMs, cause, stack };
}

const noFailure = { cause: undefined, stack: undefined };

/** A surrogate pair that is split here must not make the message invalid UTF-8. */
function shortened(cause: string, stack: string | undefined): { cause: string; stack: string | undefined } {
  const shorten = (text: string, lengthMax: number) => text.slice(0, lengthMax).replaceAll(/\p{Cs}/gu, "\uFFFD");
  return { cause: shorten(cause, deadLetterCauseLengthMax), stack: stack ? shorten(stack, deadLetterStackLengthMax) : undefined };
}
