// Lets one caller at a time settle a group's dead letters, and stores which are settled.
//
// The lock is a static membership of the progress group, so it needs no further permission. The
// coordinator admits one member per instance id, frees the id of a dead one, and fences its commits.

import type { AssignedTopic, OffsetCommit, RedriveTarget, TransactionalProducer } from "@varve/api";
import { ClusterError, getOrInsert, type Offset, offsetMetadataBytesMax } from "@varve/model";
import { anySignal, untilAborted } from "@varve/runtime";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { Session } from "../../log/group/session.ts";
import { type DeadLetterOwner, progressGroupOf } from "./dead-letter-owner.ts";
import type { LetterPartition } from "./dead-letters.ts";

export const sessionTimeoutMs = 20_000;
const leaveMs = 2_000;

/**
 * The end of each client's latest call to requeue or discard a group's dead letters. Only one such call
 * may run per group, so the client's next call awaits this promise.
 */
const latestCalls = new WeakMap<ClientContext, Map<string, Promise<unknown>>>();

/**
 * Sends the offset commit that records which dead letters of a partition have been requeued or
 * discarded.
 * @param copies the open transaction that holds the requeued records, which the commit joins; or else where
 *   they are stored.
 */
export type CommitProgress = (
  signal: AbortSignal,
  copies?: { readonly transaction?: TransactionalProducer; readonly redriveTargets?: readonly RedriveTarget[] },
) => Promise<void>;

export interface RedriveLock {
  /**
   * Aborts when this caller may have lost its exclusive right to requeue or discard the group's dead
   * letters.
   */
  readonly signal: AbortSignal;
  /**
   * Prepares the offset commit that records which of a partition's dead letters are requeued or
   * discarded. Call it before requeuing them, so that a commit that cannot succeed is noticed first.
   * @returns a function that commits the partition's progress as of this call.
   * @throws {ClusterError} if the lock is lost, or the progress is too large to store.
   */
  prepare(partition: LetterPartition): CommitProgress;
}

/**
 * Runs `work` under a cluster-wide lock, which keeps other callers from requeuing or discarding the
 * same group's dead letters.
 * @throws {ClusterError} UNRELEASED_INSTANCE_ID if another caller keeps the lock for too long.
 */
export async function withRedriveLock<T>(
  context: ClientContext,
  owner: DeadLetterOwner,
  signal: AbortSignal | undefined,
  work: (lock: RedriveLock) => Promise<T>,
): Promise<T> {
  const groupId = progressGroupOf(owner.groupId);
  const own = getOrInsert(latestCalls, context, () => new Map<string, Promise<unknown>>());
  const earlier = own.get(groupId) ?? Promise.resolve();
  const result = untilAborted(earlier, signal).then(() => hold(context, owner, signal, work));
  const ended: Promise<unknown> = Promise.allSettled([earlier, result]).then(
    () => own.get(groupId) === ended && own.delete(groupId),
  );
  own.set(groupId, ended);
  return result;
}

async function hold<T>(
  context: ClientContext,
  owner: DeadLetterOwner,
  outer: AbortSignal | undefined,
  work: (lock: RedriveLock) => Promise<T>,
): Promise<T> {
  const { session, joined } = join(context, owner);
  const signal = anySignal([session.signal, context.brokers.signal, ...(outer ? [outer] : [])]);
  const { clock } = context.ports;
  let sequence = 0;
  const prepare = (part: LetterPartition): CommitProgress => {
    session.checkExpiry();
    signal.throwIfAborted();
    const offsets = [progressOf(part)];
    return async (committing, { transaction, redriveTargets } = {}) => {
      const request = {
        groupId: session.groupId,
        member: session.identity,
        offsets,
        sequence: ++sequence,
        redriveTargets,
      };
      const [outcome] = await context.coordinators.callBroker(
        session.groupId,
        `committing the progress of ${session.groupId}`,
        ({ groups, transactions }, within) =>
          transaction === undefined
            ? groups.commitOffsets(request, within)
            : transactions.commitOffsetsInTransaction(transaction, request, within),
        { signal: committing },
      );
      if (outcome?.kind === "failed") throw new ClusterError(outcome.failure.code, outcome.failure.message);
    };
  };
  try {
    const what = `waiting for the coordinator of ${session.groupId}`;
    const waitMs = context.requestTimeoutMs + 2 * sessionTimeoutMs;
    await withDeadline(clock, waitMs, what, signal, (within) => untilAborted(joined, within));
    return await work({ signal, prepare });
  } catch (error) {
    if (!(error instanceof ClusterError && error.code === "UNRELEASED_INSTANCE_ID")) throw error;
    const problem = `another redrive or discard of ${owner.groupId} is still running; try again when it has ended`;
    throw new ClusterError(error.code, problem, { cause: error });
  } finally {
    await withDeadline(clock, leaveMs, "leaving", undefined, (within) => session.leave("done", false, within)).catch(
      () => {},
    );
  }
}

function join(context: ClientContext, owner: DeadLetterOwner): { session: Session; joined: Promise<void> } {
  const joined = Promise.withResolvers<void>();
  let owned: readonly AssignedTopic[] = [];
  const settings = {
    topicNames: [owner.deadLetterTopic],
    topicPattern: undefined,
    assignor: undefined,
    instanceId: "redrive",
    clientId: "varve",
    sessionTimeoutMs,
    rebalanceTimeoutMs: sessionTimeoutMs,
    disconnectTimeoutMs: sessionTimeoutMs,
  };
  const session = new Session(context, progressGroupOf(owner.groupId), settings, {
    owned: () => owned,
    assigned(topics) {
      owned = topics;
      if (topics.some(({ topicName }) => topicName === owner.deadLetterTopic)) joined.resolve();
    },
  });
  session.heartbeat();
  return { session, joined: joined.promise };
}

function progressOf({ topic, topicId, partition, settled }: LetterPartition): OffsetCommit {
  const metadata = settled.encode();
  if (metadata.length <= offsetMetadataBytesMax)
    return { id: { topicId, partition }, offset: settled.floor as Offset, leaderEpoch: undefined, metadata };
  throw new ClusterError(
    "OFFSET_METADATA_TOO_LARGE",
    `too many dead letters of ${topic}-${partition} are settled out of order; first redrive or discard the oldest, from offset ${settled.floor} on`,
  );
}
