// Resolves a consumer's start, end and seek positions to offsets, retrying indefinitely.

import type { Isolation } from "@varve/api";
import { ClusterError, errorOf, type Offset, type PendingEnd, pendingEndFailure, type TopicId } from "@varve/model";
import { anySignal, type Backoff, sleep } from "@varve/runtime";
import { FinalError, isTransient } from "../../connection/brokers/brokers.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { knownTopic, type TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listPositions, type Position, type PositionQuery } from "../../connection/routing/list-positions.ts";

/**
 * A place in a partition's log: "earliest", "latest", a timestamp or an offset. A timestamp after the newest
 * record resolves to "latest".
 */
export type Place = Position | { readonly offset: Offset | number };

export interface Located {
  readonly offset: Offset;
  /**
   * The id of the topic in which the offset was looked up. The offset is meaningless in a recreated topic with
   * another id.
   */
  readonly topicId: TopicId;
  /** Set if `offset` is only the end of the records that are known to be committed. See `ifEndPending`. */
  readonly pendingEnd?: PendingEnd | undefined;
}

export interface PlacedPartition extends TopicPartition {
  readonly place: Place;
  /** The isolation level at which the position is looked up. Default "read-committed". */
  readonly isolation?: Isolation | undefined;
  /**
   * What happens if the lookup needs an end that is unknown below min ISR. By default it waits. "fail" gives up after
   * `requestTimeoutMs`. "accept" resolves to the known end.
   */
  readonly ifEndPending?: "fail" | "accept" | undefined;
}

/** The lookup for a consumer's `until` option. A time cannot be resolved from the known records alone. */
export function endLookup(until: "end" | Place): Pick<PlacedPartition, "place" | "ifEndPending"> {
  return until === "end" ? { place: "latest", ifEndPending: "accept" } : { place: until, ifEndPending: "fail" };
}

/** Whether a lookup has failed because a partition's end is unknown below min ISR. */
export function isPendingEndError(error: unknown): boolean {
  return error instanceof ClusterError && error.details?.reason === "min.insync.replicas";
}

/** Retries `work` until it returns a value, fails permanently or is aborted. */
export async function retryIndefinitely<T>(
  context: ClientContext,
  backoff: Backoff,
  signal: AbortSignal,
  work: () => Promise<T | undefined>,
  isFinal?: (error: ClusterError) => boolean,
): Promise<T> {
  // Most work warns by itself, unless `requestTimeoutMs` ends it too soon.
  const wait = context.waits.track("the client is waiting for the cluster", 1);
  for (let failures = 1; ; failures += 1) {
    try {
      const result = await work();
      if (result !== undefined) return result;
    } catch (error) {
      // A consumer has no deadline, so it retries errors that are final for other calls.
      const failure = error instanceof FinalError ? error.cause : error;
      if (signal.aborted || !isTransient(failure) || failure.code === "UNKNOWN_TOPIC_OR_PARTITION") throw failure;
      if (isFinal?.(failure)) throw failure;
      wait.retrying(failure);
    }
    await sleep(context.ports.clock, backoff.delayMs(failures), signal);
  }
}

/**
 * Looks up the offset of each item's position. For one item, it retries until that succeeds. Several get one attempt,
 * since retrying them together would make all wait for one partition; see `startIndependently`.
 * @returns one result per item, in order.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION or a non-retriable error; the signal's reason.
 */
export function locate(
  context: ClientContext,
  backoff: Backoff,
  items: readonly PlacedPartition[],
  signal: AbortSignal,
): Promise<readonly Located[]> {
  const isFinal = (error: ClusterError) =>
    items.length > 1 || (items[0]?.ifEndPending === "fail" && isPendingEndError(error));
  // Each lookup gets its own signal, since Node warns of more than ten listeners on one.
  const within = anySignal([signal]);
  return retryIndefinitely(context, backoff, within, () => attempt(context, items, within), isFinal);
}

/**
 * Like `locate`, for the places at which a reader starts. A start at a pending end waits for the true one, or it would
 * get records that were acknowledged earlier. But it stays within the log as it was, or it would skip those that are
 * written as the partition recovers.
 * @param earlier keeps the first pending result, for a caller that gives up and repeats the call.
 */
export async function locateStarts(
  context: ClientContext,
  backoff: Backoff,
  items: readonly PlacedPartition[],
  signal: AbortSignal,
  earlier: { pending?: Located } = {},
): Promise<readonly Located[]> {
  const accepting = items.map((item): PlacedPartition => ({ ...item, ifEndPending: "accept" }));
  const known = await locate(context, backoff, accepting, signal);
  const at = known.findIndex(({ pendingEnd }) => pendingEnd !== undefined);
  if (at >= 0 && items.length > 1)
    throw errorOf(pendingEndFailure(items[at]!.topic, items[at]!.partition, known[at]!.pendingEnd!));
  if (at >= 0) earlier.pending ??= known[at]!;
  const { topicId, pendingEnd } = earlier.pending ?? {};
  return (at < 0 ? known : await locate(context, backoff, items, signal)).map((start) =>
    start.topicId === topicId ? { topicId, offset: Math.min(start.offset, pendingEnd!.logEnd) as Offset } : start,
  );
}

/**
 * Looks up the items' offsets once.
 * @returns undefined if a topic was recreated, or a pending end became known, during the lookup.
 */
async function attempt(
  context: ClientContext,
  items: readonly PlacedPartition[],
  signal: AbortSignal,
): Promise<readonly Located[] | undefined> {
  const before = await topicIds(context, items, signal);
  const offsets = await offsetsOf(context, items, signal);
  const after = await topicIds(context, items, signal);
  if (before.some((topicId, at) => topicId !== after[at]) || offsets.includes(undefined)) return undefined;
  return offsets.map((found, at) => ({ ...found!, topicId: after[at]! }));
}

function topicIds(
  context: ClientContext,
  items: readonly TopicPartition[],
  signal: AbortSignal,
): Promise<readonly TopicId[]> {
  return Promise.all(items.map(async (item) => (await knownTopic(context, item, signal)).topicId));
}

async function offsetsOf(
  context: ClientContext,
  items: readonly PlacedPartition[],
  signal: AbortSignal,
): Promise<readonly (Omit<Located, "topicId"> | undefined)[]> {
  const offsets = new Map<PlacedPartition, Omit<Located, "topicId">>();
  const lookups: (PositionQuery & { readonly item: PlacedPartition })[] = [];
  for (const item of items) {
    const { place, topic, partition, isolation = "read-committed" } = item;
    const allowPendingEnd = item.ifEndPending === "accept";
    if (typeof place === "object" && "offset" in place) offsets.set(item, { offset: place.offset as Offset });
    else lookups.push({ topic, partition, item, position: place, isolation, allowPendingEnd });
  }
  // List the end offsets first, so that falling back to them skips no record produced during the
  // timestamp lookup.
  const timed = lookups
    .filter(({ position }) => typeof position === "object")
    .map((entry) => ({ ...entry, position: "latest", allowPendingEnd: true }) as const);
  const options = { failsFast: items.length > 1 };
  const ends = await listPositions(context, timed, signal, options);
  ends.forEach(({ offset, pendingEnd }, at) => {
    const { item } = timed[at]!;
    if (pendingEnd === undefined) offsets.set(item, { offset: offset! });
    else if (item.ifEndPending === "accept") offsets.set(item, { offset: offset!, pendingEnd });
  });
  const listed = await listPositions(context, lookups, signal, options);
  listed.forEach(({ offset, pendingEnd }, at) => {
    if (offset !== undefined) offsets.set(lookups[at]!.item, { offset, pendingEnd });
  });
  return items.map((item) => offsets.get(item));
}
