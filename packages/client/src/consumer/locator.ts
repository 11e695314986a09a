// Where reading begins and ends: from words and times to offsets, by asking the leaders, for as long as it takes.

import type { Offset, TopicId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Backoff } from "../backoff.ts";
import { FinalError, mayPass } from "../brokers.ts";
import type { ClientContext } from "../client-context.ts";
import { knownTopic, type TopicPartition } from "../leader-calls.ts";
import { listPositions, type Position } from "../list-positions.ts";

/** A place in a partition. A time beyond the newest record is "latest". */
export type Place = Position | { readonly offset: Offset | number };

export interface Located {
  readonly offset: Offset;
  /** The log that it is an offset of. */
  readonly topicId: TopicId;
}

export interface PlacedPartition extends TopicPartition {
  readonly place: Place;
}

/** Repeats `work` until it succeeds, fails in a way that will not pass, or nobody waits any more: a reader has no deadline of its own. */
export async function persist<T>(
  context: ClientContext,
  backoff: Backoff,
  signal: AbortSignal,
  work: () => Promise<T | undefined>,
): Promise<T> {
  for (let failures = 1; ; failures += 1) {
    try {
      const result = await work();
      if (result !== undefined) return result;
    } catch (error) {
      // What is final for a call with a deadline may pass for a reader, who has none.
      const failure = error instanceof FinalError ? error.cause : error;
      if (signal.aborted || !mayPass(failure) || failure.code === "UNKNOWN_TOPIC_OR_PARTITION") throw failure;
    }
    await sleep(context.ports.clock, backoff.delayMs(failures), signal);
  }
}

/**
 * @returns one for each item, in their order.
 * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION and what else will not pass; the signal's reason.
 */
export function locate(
  context: ClientContext,
  backoff: Backoff,
  items: readonly PlacedPartition[],
  signal: AbortSignal,
): Promise<readonly Located[]> {
  return persist(context, backoff, signal, () => attempt(context, items, signal));
}

/** @returns undefined when a topic was created again while it was asked about. */
async function attempt(
  context: ClientContext,
  items: readonly PlacedPartition[],
  signal: AbortSignal,
): Promise<readonly Located[] | undefined> {
  const before = await topicIds(context, items, signal);
  const offsets = await offsetsOf(context, items, signal);
  const after = await topicIds(context, items, signal);
  if (before.some((topicId, at) => topicId !== after[at])) return undefined;
  return offsets.map((offset, at) => ({ offset, topicId: after[at]! }));
}

function topicIds(context: ClientContext, items: readonly TopicPartition[], signal: AbortSignal): Promise<readonly TopicId[]> {
  return Promise.all(items.map(async (item) => (await knownTopic(context, item, signal)).topicId));
}

async function offsetsOf(context: ClientContext, items: readonly PlacedPartition[], signal: AbortSignal): Promise<readonly Offset[]> {
  const offsets = new Map<PlacedPartition, Offset>();
  const asked: (TopicPartition & { readonly item: PlacedPartition; readonly position: Position })[] = [];
  for (const item of items) {
    const { place, topic, partition } = item;
    if (typeof place === "object" && "offset" in place) offsets.set(item, place.offset as Offset);
    else asked.push({ topic, partition, item, position: place });
  }
  // First where the log ends: a record that is written while its time is looked up is not behind the place where reading begins.
  const timed = asked.filter(({ position }) => typeof position === "object").map((entry) => ({ ...entry, position: "latest" }) as const);
  const ends = await listPositions(context, timed, signal);
  ends.forEach(({ offset }, at) => {
    offsets.set(timed[at]!.item, offset!);
  });
  const listed = await listPositions(context, asked, signal);
  listed.forEach(({ offset }, at) => {
    if (offset !== undefined) offsets.set(asked[at]!.item, offset);
  });
  return items.map((item) => offsets.get(item)!);
}
