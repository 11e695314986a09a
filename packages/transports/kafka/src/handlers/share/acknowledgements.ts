// Applies the acknowledgements of a ShareFetch or ShareAcknowledge request.

import type { Acknowledgement, JobAction, Outcome } from "@varve/api";
import {
  acknowledgementsMax,
  errorTable,
  type Failure,
  type Offset,
  type PartitionId,
  partitionKey,
} from "@varve/model";
import type { RequestContext } from "../../handler.ts";
import type { ShareAcknowledge } from "../../schemas/index.ts";
import type { ShareMember } from "../../share-sessions.ts";
import type { Request } from "../../wire/schema.ts";
import { callInBatches } from "../admin/shared/batches.ts";
import { ok } from "../admin/shared/errors.ts";

type Acknowledging = Pick<Request<typeof ShareAcknowledge>, "topics" | "isRenewAck">;
type Batch = Acknowledging["topics"][number]["partitions"][number]["acknowledgementBatches"][number];

export interface AcknowledgedPartition {
  readonly id: PartitionId;
  /** The partition's first failure, if any. Its other ranges may have been applied. */
  failure: Failure | undefined;
}

const types = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 };
const actions: ReadonlyMap<number, JobAction> = new Map([
  [types.accept, { kind: "accept" }],
  [types.release, { kind: "release", delayMs: undefined, cause: "released by a Kafka share consumer" }],
  [types.reject, { kind: "reject", cause: "rejected by a Kafka share consumer" }],
  [types.renew, { kind: "renew" }],
]);

/**
 * Applies a share request's acknowledgements.
 * @returns the partitions that have any, by partition key.
 */
export async function acknowledge(
  { topics, isRenewAck }: Acknowledging,
  { groupId, memberId }: ShareMember,
  context: RequestContext,
): Promise<ReadonlyMap<string, AcknowledgedPartition>> {
  const results = new Map<string, AcknowledgedPartition>();
  const ranges: Acknowledgement[] = [];
  for (const { topicId, partitions } of topics) {
    for (const { partitionIndex, acknowledgementBatches: batches } of partitions) {
      if (batches.length === 0) continue;
      const id = { topicId, partition: partitionIndex };
      const problem = results.has(partitionKey(id))
        ? "the request names this partition twice"
        : problemOf(batches, isRenewAck);
      results.set(partitionKey(id), {
        id,
        failure: problem === undefined ? undefined : { code: "INVALID_REQUEST", message: problem },
      });
      if (problem === undefined) for (const batch of batches) appendRanges(ranges, id, batch);
    }
  }
  const outcomes: readonly Outcome<void>[] = await callInBatches(context, ranges.map(ok), {
    entriesMax: acknowledgementsMax,
    call: (acknowledgements, signal) => context.queues.acknowledge({ groupId, memberId, acknowledgements }, signal),
  });
  for (const [at, outcome] of outcomes.entries()) {
    if (outcome.kind === "failed") results.get(partitionKey(ranges[at]!.id))!.failure ??= asFinal(outcome.failure);
  }
  return results;
}

/**
 * Kafka's acks name an offset, but no delivery. A resent one could thus end a later delivery to the same member, as
 * that of a repair. The Java client resends after a retriable error, unless that says that the leader has changed.
 */
function asFinal(failure: Failure): Failure {
  return errorTable[failure.code].retriable ? { ...failure, code: "NOT_LEADER_OR_FOLLOWER" } : failure;
}

function problemOf(batches: readonly Batch[], mayRenew: boolean): string | undefined {
  const typeMax = mayRenew ? types.renew : types.reject;
  let previousOffset = -1;
  for (const { firstOffset, lastOffset, acknowledgeTypes } of batches) {
    if (firstOffset <= previousOffset || lastOffset < firstOffset || !Number.isSafeInteger(lastOffset)) {
      return "acknowledged offsets must be valid and ascending";
    }
    if (acknowledgeTypes.length !== 1 && acknowledgeTypes.length !== lastOffset - firstOffset + 1) {
      return "an acknowledgement batch needs one type, or one per offset";
    }
    if (acknowledgeTypes.some((type) => type < 0 || type > typeMax))
      return "an acknowledge type must be 0 to 3, or 4 with isRenewAck";
    previousOffset = lastOffset;
  }
  return undefined;
}

/**
 * Converts Kafka's acknowledgement types to ranges, one per run of equal types. Gaps need no action, because only
 * records are acquired.
 */
function appendRanges(
  ranges: Acknowledgement[],
  id: PartitionId,
  { firstOffset, lastOffset, acknowledgeTypes }: Batch,
): void {
  let runStart = 0;
  for (const [at, type] of acknowledgeTypes.entries()) {
    if (acknowledgeTypes[at + 1] === type) continue;
    const action = actions.get(type);
    const last = at === acknowledgeTypes.length - 1 ? lastOffset : firstOffset + at;
    if (action !== undefined) {
      ranges.push({
        id,
        action,
        firstOffset: (firstOffset + runStart) as Offset,
        lastOffset: last as Offset,
        deliveryCount: undefined,
      });
    }
    runStart = at + 1;
  }
}
