// Resolves a seek target to one absolute offset per partition, without changing the group.

import { type GroupHistory, sinkOffsetMetadata } from "@varve/api";
import { ClusterError, commitOffsetsMax, listFirst, type Offset } from "@varve/model";
import type { ClientContext } from "../../connection/client-context.ts";
import type { TopicPartition } from "../../connection/routing/leader-calls.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import {
  byPartition,
  describeTopics,
  type IdentifiedPartition,
  keyOf,
  type PartitionRange,
  partitionsOf,
  rangesOf,
} from "../../connection/routing/partition-ranges.ts";
import {
  addedPartitions,
  type GroupProgress,
  type GroupSubscription,
  readCopiedGroup,
  readProgress,
} from "./group-progress.ts";
import { offsetsBeforeSeek, offsetsHandledAt } from "./history-seeks.ts";
import { readOffsetHistory } from "./offset-history.ts";
import { describeGroup, ignoreMissingGroup } from "./queries.ts";
import { repeatedCopyWarnings, skippedCopyWarnings } from "./redrive-warnings.ts";
import {
  endedRepairWarnings,
  rejectSkips,
  rejectStateRewind,
  rejectUndoneRebuild,
  type SeekEffect,
  seekEffect,
} from "./seek-effect.ts";
import {
  futureTime,
  handledAtMs,
  isTarget,
  type SeekOffset,
  type SeekTarget,
  validateSeekTarget,
} from "./seek-target.ts";

export interface SeekOptions {
  /**
   * The topics whose offsets are moved. Default: those that the group has offsets for or will read from
   * their start, or those of a `{ group }` or `{ offsets }` target.
   */
  readonly topics?: readonly string[] | undefined;
  /** Limits the seek to these partitions of each topic. */
  readonly partitions?: readonly number[] | undefined;
  /**
   * For a seek to saved `{ offsets }`: the result of `groups.subscription` that was saved with them. The group
   * then reads partitions that the list lacks from their start, and also matching topics that are created later.
   * Cannot be combined with `topics` or `partitions`.
   */
  readonly subscription?: GroupSubscription | undefined;
  /** Whether a seek to a time may move the group past records that it has not read. Default false. */
  readonly skipUnread?: boolean | undefined;
  /** @internal Set by `rebuildState`, which deletes the state that forbids a rewind. */
  readonly isRebuild?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface PartitionSeek extends PartitionRange, SeekEffect {
  /** The group's committed offset before the seek, if it has one. */
  readonly committed: Offset | undefined;
  /** The offset that the seek's target resolves to, which may be outside the log. */
  readonly requested: number;
  /**
   * The offset that the seek commits. It equals `requested`, unless that is outside the log and was clamped to the
   * log's start or end.
   */
  readonly offset: Offset;
  readonly metadata: string;
}

export interface SeekPlan {
  readonly groupId: string;
  /** Whether the consumer group does not exist yet, so that committing this seek creates it. */
  readonly isNewGroup: boolean;
  /** The number of the consumer group's members. Its offsets can only be moved while there are none. */
  readonly memberCount: number;
  readonly partitions: readonly PartitionSeek[];
  /** For a seek to a record's time, that time in Unix milliseconds. For a rebuild, the time from which windows are whole. */
  readonly timeMs?: number | undefined;
  /**
   * The subscriptions that are stored for the group along with its new offsets. They make it read partitions and
   * topics that are added later from their start, instead of skipping records there.
   */
  readonly history?: GroupHistory | undefined;
  /**
   * Warnings about the seek: records that it makes the group repeat or skip unexpectedly, a repair that it ends, and
   * partitions that it leaves without an offset. Absent if there are none. They also go to `onWarning`.
   */
  readonly warnings?: readonly string[] | undefined;
}

type Target = SeekOffset & { readonly mayRepeat?: boolean };

export async function planSeek(
  context: ClientContext,
  groupId: string,
  to: SeekTarget,
  options: SeekOptions,
): Promise<SeekPlan> {
  const { signal } = options;
  validateSeekTarget(to);
  const isImport = isTarget(to, "offsets") && options.partitions === undefined;
  const saved = options.subscription;
  if (saved !== undefined && (!isImport || options.topics !== undefined))
    throw new ClusterError("INVALID_CONFIG", "subscription needs a seek to { offsets }, without topics or partitions");
  const [group, progress] = await Promise.all([
    describeGroup(context, groupId, signal).catch(ignoreMissingGroup),
    readProgress(context, groupId, signal),
  ]);
  const committed = progress.offsets;
  if (committed.some(({ metadata }) => metadata === sinkOffsetMetadata))
    throw new ClusterError(
      "INVALID_REQUEST",
      `group ${groupId} is a sink, whose positions are in its database, so a seek would have no effect; ` +
        "to move it, call `rewindSink` of @varve/postgres, and to drop the record that it is stuck on, run `varve group skip`",
    );
  const copied = isTarget(to, "group") ? await readCopiedGroup(context, to.group, options.topics, signal) : undefined;
  const listed = copied?.offsets ?? (await listedOffsets(context, groupId, to, committed, signal));
  const topics = options.topics ?? listed?.map(({ topic }) => topic) ?? topicsOf(progress, options.partitions);
  if (topics.length === 0 && listed === undefined) {
    if (group === undefined)
      throw new ClusterError("GROUP_ID_NOT_FOUND", `group ${groupId} does not exist; name a topic to create it`);
    throw new ClusterError("INVALID_CONFIG", `no topic of group ${groupId} is selected; name the topics to seek`);
  }
  const unread = saved?.unreadTopics.filter((name) => !topics.includes(name)) ?? [];
  const commits = byPartition(committed);
  const all = partitionsOf([
    ...(await describeTopics(context, topics, "throw", signal)),
    // The group may have begun to read these since the export.
    ...(await describeTopics(
      context,
      unread.filter((name) => !committed.some(({ topic }) => topic === name)),
      "skip",
      signal,
    )),
  ]);
  const copiesHistory = copied !== undefined && options.partitions === undefined;
  const added = copiesHistory
    ? addedPartitions(all, copied)
    : saved
      ? all.filter((item) => !commits.has(keyOf(item)))
      : [];
  const selected = select(all, listed && [...listed, ...added], options.partitions);
  const ranges = await rangesOf(context, selected, signal, { allowPendingEnd: to === "earliest" });
  const targets = byPartition<Target>(listed ?? (await positionOffsets(context, to, ranges, signal)));
  const overshot = ranges.filter((range) => (targets.get(keyOf(range))?.offset ?? 0) > range.end);
  const ends = byPartition(overshot.length === 0 ? [] : await positionOffsets(context, "latest", overshot, signal));
  const readsWhole = byPartition(addedPartitions(all, progress));
  const partitions = ranges.map((range) => {
    const { offset: requested, metadata = "" } = targets.get(keyOf(range)) ?? { offset: range.start };
    // A group that reads uncommitted records may be past an open transaction, and a shift forward must not move it back.
    const lowest = isTarget(to, "shift") && ends.has(keyOf(range)) ? commits.get(keyOf(range))!.offset : 0;
    const offset = Math.min(
      range.end,
      Math.max(range.start, lowest, ends.get(keyOf(range))?.offset ?? requested),
    ) as Offset;
    // Metadata describes one position, so it does not follow a clamped offset. A copy of a sink's group is no sink.
    const after = { offset, metadata: offset === requested && metadata !== sinkOffsetMetadata ? metadata : "" };
    const commit = commits.get(keyOf(range));
    const before = commit ?? (readsWhole.has(keyOf(range)) ? { offset: 0, metadata: "" } : after);
    return { ...range, committed: commit?.offset, requested, ...after, ...seekEffect(range, before, after) };
  });
  rejectPastEnd(to, partitions);
  if (group?.pipeline && !options.isRebuild) rejectStateRewind(groupId, partitions, committed);
  if (isTarget(to, "undo")) rejectUndoneRebuild(groupId, partitions, committed);
  const timestamp = isTarget(to, "timestamp") ? to.timestamp : undefined;
  const timeMs = to === "latest" && options.isRebuild ? context.ports.clock.wallMs() : timestamp;
  if (timeMs !== undefined && !options.skipUnread) rejectSkips(groupId, partitions);
  // A pipeline with state knows which redriven records it has counted.
  const rewound = group?.pipeline ? [] : partitions.filter(({ offset, committed }) => offset < (committed ?? offset));
  const warnings = [
    ...(isImport ? unplacedWarnings(groupId, all, [...partitions, ...committed, ...readsWhole.values()]) : []),
    ...endedRepairWarnings(
      groupId,
      partitions.flatMap((one) => commits.get(keyOf(one)) ?? []),
    ),
    ...undoWarnings(partitions.filter((one) => targets.get(keyOf(one))?.mayRepeat)),
    ...(await repeatedCopyWarnings(context, groupId, rewound, signal)),
    ...(copied ? await skippedCopyWarnings(context, { groupId, sourceId: copied.groupId }, partitions, signal) : []),
  ];
  for (const warning of warnings) context.warn(warning, { group: groupId });
  const history = copiesHistory ? copied.history : historyOfWholeTopics(all, partitions, saved?.pattern);
  return {
    groupId,
    isNewGroup: group === undefined,
    memberCount: group?.members.length ?? 0,
    partitions,
    ...(timeMs !== undefined && { timeMs }),
    ...(history && { history }),
    ...(warnings.length > 0 && { warnings }),
  };
}

/**
 * Lists the topics that a group's seek covers if the caller names none: those with committed offsets, and those
 * that the group will read from their start. The latter count only if they have the selected partitions.
 */
function topicsOf({ offsets, unreadTopics }: GroupProgress, selected: readonly number[] = []): string[] {
  const unread = unreadTopics.filter(({ partitions }) => selected.every((partition) => partition < partitions.length));
  return [...offsets.map(({ topic }) => topic), ...unread.map(({ name }) => name)];
}

/**
 * Warns of the partitions that a seek leaves without an offset. A list of offsets does not say whether the
 * partitions that it lacks were added after its group had subscribed.
 * @param placed the partitions in which the group has a start after the seek.
 */
function unplacedWarnings(
  groupId: string,
  all: readonly TopicPartition[],
  placed: readonly TopicPartition[],
): string[] {
  const isPlaced = byPartition(placed);
  const unplaced = all.filter((item) => !isPlaced.has(keyOf(item)));
  if (unplaced.length === 0) return [];
  return [
    `group ${groupId} has no offset for ${listFirst(unplaced.map(keyOf))}, so its members start there ` +
      "at their `from` option, by default the end; to read those partitions whole, list them with offset 0",
  ];
}

function undoWarnings(repeating: readonly TopicPartition[]): string[] {
  if (repeating.length === 0) return [];
  return [`the group repeats any records that had finished ahead of its commit in ${listFirst(repeating.map(keyOf))}`];
}

/**
 * Builds the subscription record that a seek stores for the topics in which it moves every partition. Without it,
 * the group's first member would start at its `from` option in partitions that are added before it joins, and skip
 * their records.
 * @param topicPattern gives the same protection to matching topics that are created meanwhile.
 */
function historyOfWholeTopics(
  all: readonly IdentifiedPartition[],
  moved: readonly TopicPartition[],
  topicPattern: string | undefined,
): GroupHistory | undefined {
  const isMoved = byPartition(moved);
  const topics = [...Map.groupBy(all, ({ topic }) => topic)]
    .filter(([, own]) => own.every((item) => isMoved.has(keyOf(item))))
    .map(([topicName, own]) => ({ topicId: own[0]!.topicId, topicName, firstAddedPartition: own.length }));
  return topics.length === 0 && topicPattern === undefined ? undefined : { topics, topicPattern };
}

/**
 * Returns the new offsets for a seek whose target is a list of offsets, a shift, or a place in the group's history.
 * Undefined for other targets, such as a timestamp.
 */
async function listedOffsets(
  context: ClientContext,
  groupId: string,
  to: SeekTarget,
  committed: readonly SeekOffset[],
  signal: AbortSignal | undefined,
): Promise<readonly Target[] | undefined> {
  if (typeof to === "string") return undefined;
  if ("offsets" in to) return to.offsets;
  if ("undo" in to) return offsetsBeforeSeek(groupId, await readOffsetHistory(context, groupId, signal));
  if ("handledAt" in to) {
    const timeMs = handledAtMs(to.handledAt, context.ports.clock.wallMs());
    return offsetsHandledAt(groupId, await readOffsetHistory(context, groupId, signal), timeMs, committed);
  }
  if ("shift" in to) {
    if (committed.length === 0)
      throw new ClusterError("GROUP_ID_NOT_FOUND", "the group has no committed offsets to shift");
    return committed.map(({ topic, partition, offset }) => ({ topic, partition, offset: offset + to.shift }));
  }
  return undefined;
}

async function positionOffsets(
  context: ClientContext,
  to: SeekTarget,
  ranges: readonly PartitionRange[],
  signal: AbortSignal | undefined,
): Promise<readonly SeekOffset[]> {
  if (isTarget(to, "offset")) return ranges.map((range) => ({ ...range, offset: to.offset }));
  if (to === "earliest") return ranges.map((range) => ({ ...range, offset: range.start }));
  // Past the first record of an open transaction, the group would get only a part of it.
  const list = (position: "latest" | { readonly timestamp: number }) =>
    listPositions(
      context,
      ranges.map((range) => ({ ...range, position, isolation: "read-committed" })),
      signal,
    );
  const ends = await list("latest");
  // The ends are read before this search, so falling back to them skips no newer record.
  const found = isTarget(to, "timestamp") ? await list(to) : [];
  const isFuture = isTarget(to, "timestamp") && to.timestamp > context.ports.clock.wallMs();
  if (isFuture && found.every(({ offset }) => offset === undefined)) throw futureTime();
  return ranges.map((range, at) => ({ ...range, offset: found[at]?.offset ?? Math.min(ends[at]!.offset!, range.end) }));
}

/**
 * Selects the partitions whose committed offsets a group's seek moves.
 * @throws {ClusterError} if a requested partition does not exist, or none of a topic's partitions is selected.
 */
function select(
  all: readonly IdentifiedPartition[],
  listed: readonly TopicPartition[] | undefined,
  numbers: readonly number[] | undefined,
): readonly IdentifiedPartition[] {
  const existing = byPartition(all);
  const topics = new Set(all.map(({ topic }) => topic));
  const available = byPartition(listed ?? all);
  const wanted =
    numbers === undefined
      ? [...available.values()].filter(({ topic }) => topics.has(topic))
      : [...topics].flatMap((topic) => numbers.map((partition) => ({ topic, partition })));
  for (const item of wanted) {
    if (!existing.has(keyOf(item)))
      throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${item.topic} has no partition ${item.partition}`);
    if (!available.has(keyOf(item)))
      throw new ClusterError("INVALID_CONFIG", `the seek target has no offset for ${keyOf(item)}`);
  }
  const covered = new Set(wanted.map(({ topic }) => topic));
  const uncovered = [...topics].find((topic) => !covered.has(topic));
  if (uncovered !== undefined)
    throw new ClusterError("INVALID_CONFIG", `the seek target has no offsets for topic ${uncovered}`);
  if (wanted.length === 0 || wanted.length > commitOffsetsMax) {
    throw new ClusterError("INVALID_CONFIG", `a seek moves 1 to ${commitOffsetsMax} partitions, not ${wanted.length}`);
  }
  const keys = byPartition(wanted);
  return all.filter((item) => keys.has(keyOf(item)));
}

/**
 * Rejects a seek to an explicit offset past a partition's end. Such an offset is a typo or comes from another
 * cluster, and clamping it would skip the whole backlog. If one offset is given for all partitions, it only has to
 * be within the longest.
 */
function rejectPastEnd(to: SeekTarget, partitions: readonly PartitionSeek[]): void {
  const past = partitions.filter(({ requested, end }) => requested > end);
  if (past.length === 0 || typeof to === "string") return;
  if ("offsets" in to || ("offset" in to && past.length === partitions.length)) {
    const { requested, start, end } = past[0]!;
    throw new ClusterError(
      "OFFSET_OUT_OF_RANGE",
      `offset ${requested} is past the end of ${keyOf(past[0]!)} (start ${start}, end ${end})`,
    );
  }
}
