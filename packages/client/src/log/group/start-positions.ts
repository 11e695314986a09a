// Finds where reading starts and ends in newly assigned partitions: at the committed offset, or
// at the `from` option where there is none.

import { ClusterError, partitionKey } from "@varve/model";
import { anySignal, retry } from "@varve/runtime";
import { withDeadline } from "../../base/retries/deadline.ts";
import { isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { startIndependently } from "../consumer/assignments.ts";
import { endLookup, type Located, locate, locateStarts, type PlacedPartition } from "../consumer/locator.ts";
import type { ReadEnd } from "../consumer/partition-reader.ts";
import type { Resolved } from "../consumer/places.ts";
import type { Committer } from "./committer.ts";
import type { GroupOptions } from "./group-options.ts";
import { type OwnedPartition, toTopicPartitions } from "./owned-partition.ts";
import type { Session } from "./session.ts";

export interface StartContext {
  readonly context: ClientContext;
  readonly options: Resolved<GroupOptions>;
  readonly session: Session;
  readonly committer: Committer;
  /** The metadata to commit with the start offset, in a partition where the group has no committed offset yet. */
  readonly metadata: string;
  /**
   * Called once a newly assigned partition's start offset is known, so that its records may be delivered. `end` is
   * the offset at which the `until` option stops reading, if any.
   */
  readonly located: (partition: OwnedPartition, end: ReadEnd) => void;
}

/**
 * Finds where a group member starts reading newly assigned partitions: at the committed offset, or else at its
 * `from` option. Resolves when each partition has a start offset, or is no longer assigned.
 * @throws the error that ended the session.
 */
export async function findStartPositions(start: StartContext, partitions: readonly OwnedPartition[]): Promise<void> {
  const { context, session } = start;
  await startAtCommitted(session, partitions);
  // A deleted topic must not hold up the others, nor a partition without an offset those that have one.
  const byTopic = [...Map.groupBy(partitions, ({ id, next }) => `${id.topicId} ${next === undefined}`).values()];
  await Promise.all(
    byTopic.map(async (ofTopic) => {
      // The leaders must be known to tell the partitions apart. If this fails, the lookups report why.
      await context.metadata.resolve(ofTopic[0]!.topic, anySignal([session.signal])).catch(() => {});
      await startIndependently(context, ofTopic, (some) => locateWithRetry(start, some));
    }),
  );
}

async function startAtCommitted(session: Session, partitions: readonly OwnedPartition[]): Promise<void> {
  const topics = toTopicPartitions(partitions.map(({ id }) => id));
  const offsets = await session.call("fetching committed offsets", (groups, signal) =>
    groups.fetchOffsets(session.groupId, topics, signal),
  );
  const committed = new Map(offsets.map((offset) => [partitionKey(offset.id), offset]));
  for (const partition of partitions) {
    const checkpoint = committed.get(partitionKey(partition.id));
    if (checkpoint !== undefined) partition.startAt(checkpoint);
    partition.repair = checkpoint?.repair;
  }
}

async function locateWithRetry(start: StartContext, partitions: readonly OwnedPartition[]): Promise<void> {
  const { context, session } = start;
  const { backoff, signal } = session;
  const owned = () => partitions.filter(({ state }) => state !== "released");
  const earlier = {};
  const findStarts: typeof locate = (...args) => locateStarts(...args, earlier);
  await retry(() => locateOnce(start, findStarts, owned()), {
    clock: context.ports.clock,
    signal: anySignal([signal]),
    backoff,
    shouldRetry: (error) => partitions.length === 1 && isTransient(error),
  });
}

async function locateOnce(
  start: StartContext,
  findStarts: typeof locate,
  partitions: readonly OwnedPartition[],
): Promise<void> {
  const { from, until } = start.options;
  const isFresh = ({ next }: OwnedPartition) => next === undefined;
  const open = partitions.filter(isFresh);
  const offsets = await lookUp(start, findStarts, open, ({ isWhole }) => ({ place: isWhole ? "earliest" : from }));
  // A new member may have stored an earlier end during the lookup, and then sent records.
  if (from === "latest" && open.length > 0) await startAtCommitted(start.session, open);
  const fresh = open.filter(isFresh);
  const checkpoints = offsets
    .filter((_, at) => isFresh(open[at]!))
    .map(({ offset }) => ({ offset, leaderEpoch: undefined, metadata: start.metadata }));
  // Without this commit, a member that takes over would resolve "latest" again and skip records.
  // An explicit offset needs none, and must not be stored before it has proved to be in range.
  if (fresh.length > 0 && !(typeof from === "object" && "offset" in from)) {
    for (const [at, partition] of fresh.entries()) partition.store(checkpoints[at]!);
    await start.committer.commit(fresh);
  }
  for (const [at, partition] of fresh.entries()) partition.startAt(checkpoints[at]!);
  const ends = until === "never" ? [] : await lookUp(start, locate, partitions, () => endLookup(until));
  for (const [at, partition] of partitions.entries())
    start.located(partition, ends[at]?.pendingEnd ? "pending" : ends[at]?.offset);
}

/**
 * Looks up the offset of a position in each of these partitions.
 * @param partitions must all belong to one topic.
 */
async function lookUp(
  { context, options: { isolation }, session }: StartContext,
  find: typeof locate,
  partitions: readonly OwnedPartition[],
  placeOf: (partition: OwnedPartition) => Pick<PlacedPartition, "place" | "ifEndPending">,
): Promise<readonly Located[]> {
  if (partitions.length === 0) return [];
  const { topic, id } = partitions[0]!;
  const items = partitions.map((owned) => ({ topic, partition: owned.partition, ...placeOf(owned), isolation }));
  const located = await withDeadline(
    context.ports.clock,
    context.requestTimeoutMs,
    "listing offsets",
    session.signal,
    (signal) => find(context, session.backoff, items, signal),
  );
  if (located.every(({ topicId }) => topicId === id.topicId)) return located;
  void context.metadata.refresh(topic);
  throw new ClusterError("UNKNOWN_TOPIC_ID", `topic ${topic} was deleted and created again`);
}
