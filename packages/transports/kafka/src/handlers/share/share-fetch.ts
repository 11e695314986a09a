// ShareFetch: applies the acknowledgements that it carries, and locks jobs in the session's partitions.
// It never acquires more than `maxRecords`, which satisfies both acquire modes (KIP-1206). As in Kafka,
// the batches may hold other records too.

import type { AcquiredJobs, Outcome } from "@varve/api";
import { acquireRecordsMax, ClusterError, codecs, type PartitionId, partitionKey } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Handler, RequestContext } from "../../handler.ts";
import { fetchBytesMax, fetchBytesUnderPressureMax, fetchWaitMsMax } from "../../limits.ts";
import { ShareFetch } from "../../schemas/index.ts";
import { closingEpoch, openingEpoch, type ShareSession } from "../../share-sessions.ts";
import type { Request } from "../../wire/schema.ts";
import { errorOf } from "../groups/errors.ts";
import { attempt } from "../values.ts";
import { acknowledge } from "./acknowledgements.ts";
import { memberOf } from "./member.ts";
import { byTopic, shareErrors } from "./responses.ts";

interface AcquiredPartition {
  readonly id: PartitionId;
  readonly outcome: Outcome<AcquiredJobs>;
}

/** How long the response to a failed share fetch is delayed, since the Java client repeats it without a backoff. */
const errorBackoffMs = 100;

export const shareFetch: Handler<typeof ShareFetch> = {
  schema: ShareFetch,
  async handle(request, context) {
    const { shareSessions, throttle, fetchQuota } = context;
    const entered = await attempt(() => enterSession(request, context));
    if (entered.kind === "failed") return errorOf(entered);
    const session = entered.value;
    const isClosing = request.shareSessionEpoch === closingEpoch;
    const inheritedMs = throttle.inheritDebt(fetchQuota);
    const wantsJobs =
      !isClosing && !request.isRenewAck && request.maxRecords > 0 && session.partitions.size > 0 && inheritedMs === 0;
    // Started together, the two calls can share one state write.
    const [acknowledged, acquired] = await Promise.all([
      acknowledge(request, session, context),
      wantsJobs ? acquire(request, session, context) : new Map<string, AcquiredPartition>(),
    ]);
    if (isClosing) shareSessions.close(session);

    const partitionErrorOf = shareErrors();
    const ids = [...new Map<string, { readonly id: PartitionId }>([...acknowledged, ...acquired]).values()].map(
      ({ id }) => id,
    );
    let fetchedBytes = 0;
    const responses = byTopic(ids, (id) => {
      const { errorCode, errorMessage } = partitionErrorOf(acknowledged.get(partitionKey(id))?.failure);
      const acknowledgeFields = { acknowledgeErrorCode: errorCode, acknowledgeErrorMessage: errorMessage };
      const outcome = acquired.get(partitionKey(id))?.outcome;
      if (outcome?.kind !== "ok") return { ...acknowledgeFields, ...partitionErrorOf(outcome?.failure) };
      const { chunks, ranges, lockMs } = outcome.value;
      for (const { length } of chunks) fetchedBytes += length;
      context.releaseAfterResponse(chunks);
      session.lockMs = lockMs;
      return { ...acknowledgeFields, records: chunks, acquiredRecords: ranges };
    });
    return {
      throttleTimeMs: throttle.charge(fetchQuota, fetchedBytes),
      acquisitionLockTimeoutMs: session.lockMs,
      responses,
    };
  },
};

/** Opens or resumes the session, and updates its partitions. @throws {ClusterError} */
function enterSession(request: Request<typeof ShareFetch>, context: RequestContext): ShareSession {
  const { shareSessions, queues, signal } = context;
  const { shareSessionEpoch, topics, forgottenTopicsData } = request;
  const member = memberOf(request, context);
  const isOpening = shareSessionEpoch === openingEpoch;
  if (
    isOpening &&
    topics.some(({ partitions }) => partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0))
  ) {
    throw new ClusterError("INVALID_REQUEST", "the request that opens a share session cannot acknowledge records");
  }
  const session = isOpening
    ? shareSessions.open(member, signal, () => queues.releaseMember(member.groupId, member.memberId))
    : shareSessions.resume(member, shareSessionEpoch);
  shareSessions.changePartitions(
    session,
    topics.flatMap(({ topicId, partitions }) =>
      partitions.map(({ partitionIndex }) => ({ topicId, partition: partitionIndex })),
    ),
    forgottenTopicsData.flatMap(({ topicId, partitions }) => partitions.map((partition) => ({ topicId, partition }))),
  );
  return session;
}

/**
 * Acquires jobs for a share fetch.
 * @returns the partitions that have jobs or an error, by partition key.
 */
async function acquire(
  request: Request<typeof ShareFetch>,
  { groupId, memberId, partitions }: ShareSession,
  { queues, clock, signal, fetchQuota, sendPressure }: RequestContext,
): Promise<ReadonlyMap<string, AcquiredPartition>> {
  const ids = [...partitions.values()];
  const bounds = {
    maxRecords: Math.min(request.maxRecords, acquireRecordsMax),
    maxBytes: Math.min(Math.max(1, request.maxBytes), fetchBytesMax, fetchQuota.bytesPerSecond),
    splitsBatches: true,
    bytesMaxNow: () => (sendPressure() > 1 ? fetchBytesUnderPressureMax : fetchBytesMax),
    maxWaitMs: Math.min(Math.max(0, request.maxWaitMs), fetchWaitMsMax),
  };
  const called = await attempt(() =>
    queues.acquire({ groupId, memberId, partitions: ids, from: "latest", storedCodecs: codecs, ...bounds }, signal),
  );
  const results = ids
    .map((id, at) => ({ id, outcome: called.kind === "ok" ? called.value[at]! : called }))
    .filter(({ outcome }) => outcome.kind === "failed" || outcome.value.ranges.length > 0);
  if (results.length > 0 && results.every(({ outcome }) => outcome.kind === "failed")) {
    await attempt(() => sleep(clock, Math.min(errorBackoffMs, bounds.maxWaitMs), signal));
  }
  return new Map(results.map((result) => [partitionKey(result.id), result]));
}
