// The rows of the Queues service. See table.ts.

import type {
  AcquireRequest,
  JobChangeRequest,
  JobState,
  QueueApi,
  QueueHeartbeatRequest,
  QueuePeerApi,
} from "@varve/api";
import {
  acknowledgementsMax,
  acquireRecordsMax,
  changedJobsMax,
  codecs,
  followedJobsMax,
  revocationWaitMsMax,
} from "@varve/model";
import { queueMethods } from "@varve/proto";
import { atLeast, invalidRequest, mapOutcomes, onePerItem, required } from "../admin/values.ts";
import { acquireWaitMsMax, entriesMax, fetchBytesMax, groupTopicsMax, throttledFetchMsMax } from "../limits.ts";
import { repeatedPartition } from "../wire/request-validation.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type * as values from "./value-types.gen.ts";
import type { QueueService } from "./value-types.gen.ts";
import { checkRange, fromAcknowledgement, toAcknowledgement, withinRequestLimits } from "./values/acknowledgements.ts";
import { checkPartitions } from "./values/groups.ts";
import { oneOf } from "./values/security.ts";

const jobStates: readonly JobState[] = ["ready", "locked", "delayed", "blocked", "dead"];
const jobChanges: readonly JobChangeRequest["action"][] = ["cancel", "abort", "promote", "reopen"];

export const queueOperations: Operations<QueueApi> = defineOperations<QueueApi, QueueService, keyof QueuePeerApi>(
  rpcsOf(queueMethods),
  {
    acquire: {
      route: "leader",
      request: {
        decode: (request) => [toAcquireRequest(request)],
        encode: (request) => ({ ...request, fromLatest: request.from === "latest", ...withinLimits(request) }),
      },
      bounds: { partitions: entriesMax, storedCodecs: 16, follows: followedJobsMax },
      result: {
        decode: ({ results }) =>
          mapOutcomes(results, ({ batches, ranges, ...jobs }) => ({
            ...jobs,
            ranges: ranges.map(checkRange),
            chunks: batches.length === 0 ? [] : [batches],
          })),
        // `encodeAcquireResponse` adds the batches.
        encode: (results) => ({ results }),
      },
      send: async (call, request) => onePerItem(request.partitions, await call(request)),
      waitMs: ({ maxWaitMs }) => Math.min(maxWaitMs, acquireWaitMsMax) + throttledFetchMsMax,
    },
    acknowledge: {
      route: "leader",
      request: {
        decode: (request) => [{ ...request, acknowledgements: request.acknowledgements.map(toAcknowledgement) }],
        encode: (request) => ({ ...request, acknowledgements: request.acknowledgements.map(fromAcknowledgement) }),
      },
      bounds: { acknowledgements: acknowledgementsMax },
      result: "results",
      async send(call, request) {
        const outcomes = [];
        for (const acknowledgements of withinRequestLimits(request.acknowledgements)) {
          outcomes.push(onePerItem(acknowledgements, await call({ ...request, acknowledgements })));
        }
        return outcomes.flat();
      },
    },
    awaitRevocation: {
      route: "leader",
      request: ["*"],
      result: "isRevoked",
      waitMs: ({ maxWaitMs }) => Math.min(maxWaitMs, revocationWaitMsMax),
    },
    peekQueue: {
      route: "leader",
      request: {
        decode: ({ groupId, id, fromOffset, limit }) => [groupId, id, fromOffset, Math.min(limit, acquireRecordsMax)],
        encode: (groupId, id, fromOffset, limit) => ({
          groupId,
          id,
          fromOffset,
          limit: Math.min(limit, acquireRecordsMax),
        }),
      },
      result: "jobs",
    },
    listJobs: {
      route: "leader",
      request: {
        decode: (query) => [{ ...query, states: query.states.map(toJobState) }],
        encode: (query) => ({ ...query, limit: Math.min(query.limit, acquireRecordsMax) }),
      },
      bounds: { states: 16 },
      result: "*",
    },
    changeJobs: {
      route: "leader",
      request: {
        decode: (request) => [{ ...request, action: oneOf(jobChanges, request.action, "action") }],
        encode: (request) => request,
      },
      bounds: { offsets: changedJobsMax, firstOffsets: changedJobsMax },
      result: "results",
      send: async (call, request) => onePerItem(request.offsets, await call(request)),
    },
    purgeJobs: {
      route: "leader",
      request: {
        decode: (request) => [{ ...request, states: request.states.map(toPurgedState) }],
        encode: (request) => request,
      },
      bounds: { states: 16 },
      result: "*",
    },
    startQueue: {
      route: "leader",
      request: {
        decode: ({ groupId, id, fromLatest, ifOwner }) => [groupId, id, fromLatest ? "latest" : "earliest", ifOwner],
        encode: (groupId, id, from, ifOwner) => ({ groupId, id, fromLatest: from === "latest", ifOwner }),
      },
      result: "nothing",
    },
    resetQueue: {
      route: "forward to leader",
      request: {
        decode({ groupId, id, position, offset, ifOwner }) {
          const to = position === "latest" ? position : offset;
          if (to === undefined) throw invalidRequest("position must be one of offset, latest");
          return [groupId, id, to, ifOwner];
        },
        encode: (groupId, id, to, ifOwner) => ({
          groupId,
          id,
          ifOwner,
          ...(to === "latest" ? { latest: {} } : { offset: to }),
        }),
      },
      result: "startOffset",
    },
    prepareJobTopic: { route: "any", request: ["topicName", "holdMs"], result: "*" },
    listQueues: { route: "any", request: ["after"], result: "*" },
    queueHeartbeat: {
      route: "forward to coordinator",
      request: { decode: (request) => [toQueueHeartbeat(request)], encode: fromQueueHeartbeat },
      bounds: { topicNames: groupTopicsMax },
      result: {
        decode: (response) => ({ ...response, assignment: checkPartitions(response.assignment) }),
        encode: (response) => response,
      },
      resultBounds: { assignment: groupTopicsMax },
    },
    describeQueueConfig: { route: "forward to coordinator", request: ["groupId"], result: "config" },
    alterQueueConfig: {
      route: "forward to coordinator",
      request: ["*"],
      bounds: { unset: entriesMax },
      result: "nothing",
    },
    describeQueue: {
      route: "forward to coordinator",
      request: ["groupId"],
      result: {
        decode: (queue) => ({
          ...queue,
          partitions: queue.partitions.map((each) => ({ ...each, status: required(each.status, "status") })),
        }),
        encode: (queue) => queue,
      },
      resultBounds: { topicNames: groupTopicsMax },
    },
    deleteQueue: {
      route: "forward to coordinator",
      request: ["groupId", "topics", "ifOwner"],
      bounds: { topicIds: entriesMax },
      result: "nothing",
    },
  },
);

function toPurgedState(text: string): JobState | "reopened" {
  return text === "reopened" ? text : toJobState(text);
}

function toJobState(text: string): JobState {
  return oneOf(jobStates, text, "a state");
}

export function toQueueHeartbeat(request: values.QueueHeartbeatRequest): QueueHeartbeatRequest {
  const { groupId, member, isLeaving, options } = request;
  return { groupId, ...required(member, "member"), isLeaving, ...(options && { options }) };
}

export function fromQueueHeartbeat(request: QueueHeartbeatRequest): values.QueueHeartbeatRequestInput {
  return { ...request, member: request };
}

function toAcquireRequest(request: values.AcquireRequest): AcquireRequest {
  const { groupId, memberId, partitions } = request;
  const repeated = repeatedPartition(partitions.map((id) => ({ id })));
  if (repeated !== undefined) throw invalidRequest(repeated.message);
  const endsWait = partitions.length === 0 && request.maxRecords === 0;
  if (partitions.length === 0 && !endsWait) throw invalidRequest("partitions is empty");
  if (!endsWait && request.retry === 0) atLeast(1, request.maxRecords, "max_records");
  const from = request.fromLatest ? "latest" : "earliest";
  return {
    groupId,
    memberId,
    partitions,
    from,
    concurrency: request.concurrency || undefined,
    storedCodecs: codecs.filter((codec) => request.storedCodecs.includes(codec)),
    lockMs: request.lockMs,
    filter: request.filter || undefined,
    jobsPerKey: request.jobsPerKey || undefined,
    ...(request.ignoresLaterLocks && { ignoresLaterLocks: true }),
    ...(request.follows.length > 0 && { follows: request.follows }),
    retry: request.retry || undefined,
    ifOwner: request.ifOwner,
    ...withinLimits(request),
  };
}

type AcquireLimits = Pick<AcquireRequest, "maxRecords" | "maxBytes" | "maxWaitMs">;

/** Clamps an acquire request's limits. The client does so too, since a value above 2^32 would wrap around. */
function withinLimits({ maxRecords, maxBytes, maxWaitMs }: AcquireLimits): AcquireLimits {
  return {
    maxRecords: Math.min(maxRecords, acquireRecordsMax),
    maxBytes: Math.min(maxBytes, fetchBytesMax),
    maxWaitMs: Math.min(maxWaitMs, acquireWaitMsMax),
  };
}
