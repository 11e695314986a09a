// Derives the status of a stateful stream pipeline from the notes in its offsets' metadata
// (docs/formats/changelog.md), and from the restores that its members report.

import type { PartitionRestore, PipelinePartition, PipelineStatus, StateFigures } from "@varve/api";
import { pipelineTopicOf } from "@varve/metadata";
import { notePrefix, parsePipelineTopic, tryParseJson } from "@varve/model";
import { offsetsOf } from "./queries.ts";
import type { Group } from "./state.ts";
import type { TopicCatalog } from "./topic-catalog.ts";

/** The last time that a `Date` can hold. */
const timeMsMax = 8.64e15;

/** The status of a group that is a stream pipeline. Undefined unless the group has a changelog. */
export function pipelineOf(
  group: Group,
  topics: TopicCatalog,
  restores: Iterable<PartitionRestore>,
): PipelineStatus | undefined {
  const changelog = topics.changelogOf(group.groupId);
  if (changelog === undefined) return undefined;
  const offsets = offsetsOf(group, topics).sort((one, other) => one.commitTimeMs - other.commitTimeMs);
  // An operator may have created the changelog, with settings of their own.
  if (pipelineTopicOf(changelog) === undefined && !offsets.some(({ metadata }) => metadata.startsWith(notePrefix)))
    return undefined;
  // An input that the pipeline no longer reads keeps its note, so the latest one counts.
  const figures = new Map<number, StateFigures>();
  for (const { id, metadata } of offsets) {
    const noted = parseFigures(metadata, changelog.topicId);
    if (noted !== undefined) figures.set(id.partition, noted);
  }
  const progress = new Map(Array.from(restores, ({ partition, done, total }) => [partition, { done, total }]));
  const partitions = Array.from(changelog.partitions.keys(), (partition) => ({
    partition,
    ...(figures.get(partition) ?? { hasMisplacedKeys: false }),
    restore: progress.get(partition),
  }));
  const read = new Set([...offsets, ...group.topics.values()].map(({ topicName }) => topicName));
  const inputs = [...read].filter((name) => parsePipelineTopic(name)?.id !== group.groupId).sort();
  return { inputs, ...totalsOf(partitions), partitions };
}

/**
 * Parses the statistics that a pipeline stores in an offset's metadata. Any client can commit any metadata, so a
 * malformed note or figure counts as absent.
 */
function parseFigures(metadata: string, changelogId: string): StateFigures | undefined {
  if (!metadata.startsWith(notePrefix)) return undefined;
  const note = tryParseJson(metadata.slice(notePrefix.length)) as
    | { readonly changelog?: unknown; readonly status?: Readonly<Record<string, unknown>> | null }
    | undefined;
  if (!note?.status || note.changelog !== changelogId) return undefined;
  const { streamTimeMs, lateRecords, entries, size, hasMisplacedKeys } = note.status;
  return {
    streamTimeMs: wholeNumber(streamTimeMs, timeMsMax),
    lateRecords: wholeNumber(lateRecords),
    entries: wholeNumber(entries),
    stateBytes: wholeNumber(size),
    hasMisplacedKeys: hasMisplacedKeys === true,
  };
}

function wholeNumber(value: unknown, max: number = Number.MAX_SAFE_INTEGER): number | undefined {
  return typeof value === "number" && value >= 0 && value <= max ? Math.floor(value) : undefined;
}

function totalsOf(partitions: readonly PipelinePartition[]): Omit<PipelinePartition, "partition"> {
  // A larger sum would not decode, and so fail the listing of all groups.
  const add = (one: number, other: number) => Math.min(one + other, Number.MAX_SAFE_INTEGER);
  const fold = (combine: typeof add, figureOf: (partition: PipelinePartition) => number | undefined) => {
    const known = partitions.flatMap((partition) => figureOf(partition) ?? []);
    return known.length === 0 ? undefined : known.reduce((one, other) => combine(one, other));
  };
  const total = fold(add, (one) => one.restore?.total);
  return {
    streamTimeMs: fold(Math.min, (one) => one.streamTimeMs),
    lateRecords: fold(add, (one) => one.lateRecords),
    entries: fold(add, (one) => one.entries),
    stateBytes: fold(add, (one) => one.stateBytes),
    hasMisplacedKeys: partitions.some((one) => one.hasMisplacedKeys),
    restore: total === undefined ? undefined : { done: fold(add, (one) => one.restore?.done)!, total },
  };
}
