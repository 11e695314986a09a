// Resolves where a new subscription starts in each partition, from its start position or its cursor.

import { ClusterError } from "@varve/model";
import type { KnownTopic } from "../options.ts";
import type { SubscriptionQuery } from "./contract.ts";
import type { Feed } from "./feed.ts";
import type { Feeds } from "./feeds.ts";
import { checkCursorSize, decodeStreamCursor, offsetsOf, type TopicPosition } from "./stream-cursor.ts";
import { isMissingTopic } from "./topic-reader.ts";
import { goneError, type Track, type Tracks, wholeTopic } from "./tracks.ts";

/**
 * Looks up a new subscription's topics and start offsets, and adds them to `tracks`, its list of topics. Close
 * `tracks` if this fails.
 * @throws {ClusterError}
 */
export async function locateStart(tracks: Tracks, feeds: Feeds, query: SubscriptionQuery): Promise<void> {
  try {
    await addTracks(tracks, feeds, query);
  } catch (error) {
    if (tracks.all.every(({ feed }) => feed?.failure === undefined)) throw error;
    // The lookup has found a feed whose log was truncated. Only its earlier subscribers need to know.
    await Promise.allSettled(tracks.all.map(({ feed }) => feed?.checkedEnds()));
    tracks.close();
    tracks.all.length = 0;
    await addTracks(tracks, feeds, query);
  }
}

async function addTracks(tracks: Tracks, feeds: Feeds, query: SubscriptionQuery): Promise<void> {
  const { selector } = tracks;
  for (const name of selector.names) tracks.check(name);
  if (query.cursor !== undefined) {
    const positions = decodeStreamCursor(selector, query.cursor);
    checkCursorSize(positions);
    const topics = await Promise.all(positions.map((position) => topicAt(position, tracks, feeds)));
    for (const [at, position] of positions.entries()) tracks.add(position, topics[at]);
    return forEachTrack(tracks, (track) => resume(track, tracks));
  }
  const { start } = query;
  const chosen = typeof start === "object" && "offsets" in start ? [...start.offsets.keys()] : query.partitions;
  if (chosen !== undefined && (selector.onlyName === undefined || chosen.length === 0)) {
    throw new ClusterError(
      "INVALID_REQUEST",
      "partitions can be chosen only in a subscription to one named topic, and at least one",
    );
  }
  const named = await Promise.all(selector.names.map((name) => feeds.awaitTopic(name)));
  for (const [at, name] of selector.names.entries()) tracks.add(choose(name, named[at]!, chosen), named[at]);
  for (const [name, topic] of tracks.unfollowed()) tracks.add(wholeTopic(name, topic), topic);
  await forEachTrack(tracks, (track) => moveTo(track, tracks, start));
}

/**
 * Runs `locate` for each topic of a subscription. If a topic that matched a pattern is deleted meanwhile, that is
 * reported later, and does not fail the subscription.
 */
async function forEachTrack({ all, selector }: Tracks, locate: (track: Track) => Promise<void>): Promise<void> {
  const attempt = (track: Track) =>
    locate(track).catch((error: unknown) => {
      if (selector.names.includes(track.name) || !isMissingTopic(error)) throw error;
    });
  await Promise.all(all.map(attempt));
}

/**
 * Looks up the topic that a cursor names. Undefined if it matched a pattern and is denied or gone, which the
 * subscription then reports.
 */
async function topicAt(
  { name, topicTag }: TopicPosition,
  tracks: Tracks,
  feeds: Feeds,
): Promise<KnownTopic | undefined> {
  if (!tracks.allows(name)) return undefined;
  const topic = await feeds.awaitTopic(name).catch(() => undefined);
  if (topic?.topicId.startsWith(topicTag)) return topic;
  if (tracks.selector.names.includes(name)) throw goneError(name, topic);
  return undefined;
}

async function resume(track: Track, tracks: Tracks): Promise<void> {
  if (track.feed !== undefined) await tracks.align(track);
  await checkResumable(track);
}

/** Rejects a cursor that is beyond a log's end, since waiting there would silently skip the records before it. */
async function checkResumable({ name, offsets, feed }: Track): Promise<void> {
  if (feed === undefined || offsets.every((offset = 0, partition) => offset <= (feed.partitions[partition]?.end ?? 0)))
    return;
  for (const [partition, end] of (await feed.ends()).entries()) {
    const offset = offsets[partition] ?? 0;
    if (offset <= end) continue;
    const problem = `the cursor is at offset ${offset} of ${name}-${partition}, which ends at ${end}`;
    throw new ClusterError("OFFSET_OUT_OF_RANGE", `${problem}; was the log truncated by an unclean election?`);
  }
}

function choose(name: string, topic: KnownTopic, partitions: readonly number[] | undefined): TopicPosition {
  if (partitions === undefined) return wholeTopic(name, topic);
  const unknown = partitions.find(
    (partition) => !Number.isInteger(partition) || partition < 0 || partition >= topic.partitionCount,
  );
  if (unknown !== undefined) {
    throw new ClusterError(
      "UNKNOWN_TOPIC_OR_PARTITION",
      `topic ${name} has partitions 0 to ${topic.partitionCount - 1}, not ${unknown}`,
    );
  }
  return {
    ...wholeTopic(name, topic),
    isWholeTopic: false,
    offsets: offsetsOf(partitions.map((partition) => [partition, 0])),
  };
}

/**
 * Moves a subscription to its start offsets in one topic. An offset beyond the end means the end. One that
 * retention has deleted is reported as a gap.
 */
async function moveTo(track: Track, tracks: Tracks, start: SubscriptionQuery["start"]): Promise<void> {
  const { offsets } = track;
  const feed = track.feed!;
  const partitions = offsets.flatMap((_, partition) => partition);
  // The ends come first, so that no record is skipped that arrives during a timestamp lookup.
  const ends = await tracks.align(track);
  const wanted = await wantedOffsets(feed, partitions, start);
  for (const [at, partition] of partitions.entries()) {
    const end = ends[partition] ?? 0;
    offsets[partition] = Math.min(wanted[at] ?? end, end);
  }
}

async function wantedOffsets(
  { reader, signal }: Feed,
  partitions: readonly number[],
  start: SubscriptionQuery["start"],
): Promise<readonly (number | undefined)[]> {
  if (start === "latest") return [];
  if (start === "earliest" || "timestamp" in start) return reader.list(start, partitions, signal);
  return partitions.map((partition) => ("offset" in start ? start.offset : start.offsets.get(partition)));
}
