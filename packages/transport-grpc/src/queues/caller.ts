// The client's `QueueApi` over one connection.

import type { Acknowledgement, Outcome, QueueApi } from "@varve/api";
import { acknowledgementsMax, deadLetterCauseLengthMax } from "@varve/model";
import { onePerItem } from "../admin/values.ts";
import { operationCaller, type UnaryCalls } from "../call-unary.ts";
import { acquireWaitMsMax, adminRequestBytesMax, throttledFetchMsMax } from "../limits.ts";
import { queueGroupCaller } from "./group-operations.ts";
import * as operations from "./operations.ts";

/** Upper bounds of the encoded sizes, without causes. */
const requestHeadBytes = 2_048;
const acknowledgementBytes = 80;

export function queueCaller(calls: UnaryCalls): QueueApi {
  const call = operationCaller(calls);
  return {
    ...queueGroupCaller(call),
    async acquire(request, signal) {
      const timeoutMs = calls.timeoutMs + Math.min(request.maxWaitMs, acquireWaitMsMax) + throttledFetchMsMax;
      return onePerItem(request.partitions, await operationCaller({ ...calls, timeoutMs })(operations.acquire, request, signal));
    },
    async acknowledge(request, signal) {
      const outcomes: (readonly Outcome<void>[])[] = [];
      for (const acknowledgements of withinRequestLimits(request.acknowledgements)) {
        outcomes.push(onePerItem(acknowledgements, await call(operations.acknowledge, { ...request, acknowledgements }, signal)));
      }
      return outcomes.flat();
    },
    peekQueue: (groupId, id, from, limit, signal) => call(operations.peekQueue, { groupId, id, from, limit }, signal),
    resetQueue: (groupId, id, to, signal) => call(operations.resetQueue, { groupId, id, to }, signal),
    listQueues: (after, signal) => call(operations.listQueues, after, signal),
  };
}

/** Splits acknowledgements into requests. A few hundred long causes are enough to fill one. */
function* withinRequestLimits(acknowledgements: readonly Acknowledgement[]): Iterable<readonly Acknowledgement[]> {
  let start = 0;
  let bytes = requestHeadBytes;
  for (const [at, { action }] of acknowledgements.entries()) {
    const size = acknowledgementBytes + ("cause" in action ? 3 * Math.min(action.cause.length, deadLetterCauseLengthMax) : 0);
    if (bytes + size > adminRequestBytesMax || at - start === acknowledgementsMax) {
      yield acknowledgements.slice(start, at);
      start = at;
      bytes = requestHeadBytes;
    }
    bytes += size;
  }
  yield acknowledgements.slice(start);
}
