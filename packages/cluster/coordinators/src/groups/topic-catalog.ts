// Resolves subscriptions to topics. Patterns run on RE2, in linear time, and their matches are
// updated incrementally as topics come and go.

import type { MemberSettings } from "@varve/api";
import { emptyImage, type MetadataImage, type TopicImage, topicByName } from "@varve/metadata";
import { ClusterError, internalTopicNames, type PartitionId, type TopicId } from "@varve/model";
import { RE2JS } from "re2js";
import type { NamedTopicPartitions } from "./consumer-protocol.ts";
import { patternExpandedLengthMax, patternLengthMax, patternProgramSizeMax } from "./limits.ts";

const cachedPatternsMax = 1_000;
const changelogSuffix = ".changelog";

export type Subscription = Pick<MemberSettings, "topicNames" | "topicPattern">;

interface Matches {
  readonly regex: RE2JS;
  readonly names: Set<string>;
  /** The topics that `names` was computed from. */
  seen: MetadataImage["topicIds"];
}

export class TopicCatalog {
  readonly #image: () => MetadataImage;
  readonly #patterns = new Map<string, Matches>();
  readonly #changelogs = { groupIds: new Set<string>(), seen: emptyImage.topicIds };

  constructor(image: () => MetadataImage) {
    this.#image = image;
  }

  /** A token that stays the same object until any topic changes. */
  get version(): unknown {
    return this.#image().topics;
  }

  hasLevel(featureLevel: number): boolean {
    return this.#image().featureLevel >= featureLevel;
  }

  get(topicId: TopicId): TopicImage | undefined {
    return this.#image().topics.get(topicId);
  }

  named(topicName: string): TopicImage | undefined {
    return topicByName(this.#image(), topicName);
  }

  /** The topic that holds the group's state, if the group is a pipeline. */
  changelogOf(groupId: string): TopicImage | undefined {
    return this.changelogGroupIds().has(groupId) ? this.named(groupId + changelogSuffix) : undefined;
  }

  /** The ids of the groups that are stream pipelines, meaning that they have a changelog topic. */
  changelogGroupIds(): ReadonlySet<string> {
    const { topicIds } = this.#image();
    const { groupIds, seen } = this.#changelogs;
    if (seen === topicIds) return groupIds;
    for (const { kind, key: name } of topicIds.changesSince(seen)) {
      if (!name.endsWith(changelogSuffix)) continue;
      const groupId = name.slice(0, -changelogSuffix.length);
      if (kind === "removed") groupIds.delete(groupId);
      else groupIds.add(groupId);
    }
    this.#changelogs.seen = topicIds;
    return groupIds;
  }

  /**
   * Resolves a topic name and partition number to an id.
   * @throws {ClusterError} UNKNOWN_TOPIC_OR_PARTITION
   */
  partitionId(topicName: string, partition: number): PartitionId {
    const topic = this.named(topicName);
    if (topic?.partitions.has(partition)) return { topicId: topic.topicId, partition };
    throw new ClusterError(
      "UNKNOWN_TOPIC_OR_PARTITION",
      `there is no partition ${topicName.slice(0, 255)}-${partition}`,
    );
  }

  /** Resolves partitions by topic name to ids, leaving out those that do not exist and repeated ones. */
  existing(topics: readonly NamedTopicPartitions[]): PartitionId[] {
    return [...Map.groupBy(topics, ({ topicName }) => topicName)].flatMap(([topicName, entries]) => {
      const topic = this.named(topicName);
      return [...new Set(entries.flatMap(({ partitions }) => partitions))]
        .filter((partition) => topic?.partitions.has(partition))
        .map((partition) => ({ topicId: topic!.topicId, partition }));
    });
  }

  /** The existing topics of a subscription. @throws {ClusterError} INVALID_REGULAR_EXPRESSION */
  resolve({ topicNames, topicPattern }: Subscription): TopicImage[] {
    const image = this.#image();
    const names = new Set([...topicNames, ...(topicPattern === undefined ? [] : this.#match(topicPattern, image))]);
    return [...names].flatMap((name) => topicByName(image, name) ?? []);
  }

  #match(pattern: string, { topicIds }: MetadataImage): ReadonlySet<string> {
    let matches = this.#patterns.get(pattern);
    if (matches === undefined) {
      matches = { regex: compile(pattern), names: new Set(), seen: emptyImage.topicIds };
      if (this.#patterns.size >= cachedPatternsMax) this.#patterns.clear();
      this.#patterns.set(pattern, matches);
    }
    for (const { kind, key: name } of topicIds.changesSince(matches.seen)) {
      if (kind === "removed") matches.names.delete(name);
      else if (!internalTopicNames.includes(name) && matches.regex.matches(name)) matches.names.add(name);
    }
    matches.seen = topicIds;
    return matches.names;
  }
}

function compile(pattern: string): RE2JS {
  const invalid = (why: string) => new ClusterError("INVALID_REGULAR_EXPRESSION", `invalid topic pattern: ${why}`);
  if (pattern.length > patternLengthMax)
    throw invalid(`it has ${pattern.length} characters, the limit is ${patternLengthMax}`);
  // Compiling blocks the event loop: up to a second for wide Unicode classes or large repeats.
  if (/[^ -~]|\\p|\\x\{/i.test(pattern)) throw invalid("topic names are ASCII; remove Unicode characters and classes");
  if (expandedLength(pattern) > patternExpandedLengthMax)
    throw invalid("its repeat counts are too large; use + or * instead");
  let regex: RE2JS;
  try {
    regex = RE2JS.compile(pattern);
  } catch (error) {
    throw invalid(error instanceof Error ? error.message : String(error));
  }
  if (regex.programSize() > patternProgramSizeMax) throw invalid("it is too complex; use smaller repeat counts");
  return regex;
}

/**
 * An upper bound on a pattern's length with its repeats written out. It assumes that a repeated group or quote
 * spans everything before it.
 */
function expandedLength(pattern: string): number {
  let length = 0;
  for (const [, groupEnd, count] of pattern.matchAll(/(\)|\\E)?\{(?:\d+,)?(\d+),?\}|./g)) {
    const times = Math.max(1, Number(count ?? 1));
    length = groupEnd === undefined ? length + times : (length + 1) * times;
  }
  return length;
}
