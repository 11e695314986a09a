// Stores the offsets of the source's groups once the records that they point to are here, and placeholders until then.

import type { GroupHistory, SourceCluster, SourceGroup, SourceOffset } from "@varve/api";
import { type Offset, offsetZero, type TopicId } from "@varve/model";
import type { MirrorContext } from "../context.ts";
import { groupIdProblem, sendOffsets } from "../group-offsets.ts";
import type { End } from "./cut.ts";
import { GroupDeletions } from "./group-deletions.ts";
import type { Observations } from "./observations.ts";

const keyOf = ({ topicName, partition }: Pick<SourceOffset, "topicName" | "partition">) => `${partition} ${topicName}`;

export class GroupOffsets {
  readonly #context: MirrorContext;
  readonly #seen: Observations;
  readonly #nextSequence: () => number;
  readonly #deletions: GroupDeletions;
  /** By group id: the partitions in which the group is known to have an offset in this cluster. */
  #stored = new Map<string, Set<string>>();
  /**
   * The consumer groups whose offsets from the source are not all committed in this cluster yet,
   * because the mirror is still copying the records that they point to.
   */
  readonly #waiting = new Set<string>();

  constructor(context: MirrorContext, seen: Observations, nextSequence: () => number) {
    this.#context = context;
    this.#seen = seen;
    this.#nextSequence = nextSequence;
    this.#deletions = new GroupDeletions(context);
  }

  get warnings(): readonly string[] {
    const effect = "a forced promotion would start it at an earlier offset, or at the first record";
    return Array.from(this.#waiting, (groupId) => `the offsets of group ${groupId} wait for the records; ${effect}`);
  }

  get hasReadDeletions(): boolean {
    return this.#deletions.isCurrent;
  }

  /**
   * Reads which group offsets the source has deleted, if this cluster mirrors the whole source (a standby). Must
   * be called after reading the groups' offsets, so that an old deletion cannot remove a newer offset.
   */
  async readDeletions({ offsetsTopic }: SourceCluster): Promise<void> {
    if (!this.#context.mirror.isStandby) return;
    await this.#seen.attempt("reading deleted groups", () => this.#deletions.read(offsetsTopic));
  }

  /**
   * Stores the source's group offsets, and applies its deletions. Offsets are capped at `ends`,
   * since a group that is past the end would skip later records.
   * @param withheld the ids of groups to leave unchanged.
   * @returns the capped offsets.
   */
  async store(
    all: readonly SourceGroup[],
    ends: readonly End[],
    withheld: readonly string[],
  ): Promise<readonly SourceGroup[]> {
    const isDue = ({ groupId }: SourceGroup) => !withheld.includes(groupId);
    const deleted = this.#select(this.#deletions.pending.filter(isDue), ends, (one) => one);
    const groups = this.#select(all.filter(isDue), ends, (one, { endOffset }) => ({
      ...one,
      offset: Math.min(one.offset, endOffset) as Offset,
    }));
    await this.#seen.attempt("storing offsets", async () => {
      await sendOffsets(this.#context, groups, this.#nextSequence, "commit");
      this.#stored = new Map(groups.map(({ groupId, offsets }) => [groupId, new Set(offsets.map(keyOf))]));
      this.#waiting.clear();
      for (const groupId of withheld) this.#waiting.add(groupId);
      const active = await sendOffsets(this.#context, deleted, this.#nextSequence, "deletion");
      this.#deletions.settle(new Set([...active, ...withheld]));
    });
    return groups;
  }

  /**
   * Commits the log's start offset as a placeholder, wherever a source's group has no offset in this
   * cluster yet. Its real offsets are stored only once their records are mirrored. After a forced
   * failover, a group without any offset would start at the end, and skip records.
   */
  async storeProvisional(all: readonly SourceGroup[], ends: readonly End[]): Promise<void> {
    const groups = this.#select(all, ends, (one, { startOffset }, groupId) =>
      this.#stored.get(groupId)?.has(keyOf(one)) ? undefined : { ...one, offset: startOffset },
    )
      .filter(({ offsets }) => offsets.length > 0)
      .map(toProvisional);
    for (const { groupId } of groups) this.#waiting.add(groupId);
    if (groups.length === 0) return;
    await this.#seen.attempt("storing offsets", async () => {
      await sendOffsets(this.#context, groups, this.#nextSequence, "provisional");
      for (const { groupId, offsets } of groups)
        this.#stored.set(groupId, new Set([...(this.#stored.get(groupId) ?? []), ...offsets.map(keyOf)]));
    });
  }

  /**
   * Maps the groups' offsets through `convert`. Leaves out partitions that are not mirrored, and
   * groups whose ids are invalid in this cluster.
   */
  #select(
    groups: readonly SourceGroup[],
    ends: readonly End[],
    convert: (offset: SourceOffset, end: End, groupId: string) => SourceOffset | undefined,
  ): SourceGroup[] {
    const byKey = new Map(ends.map((end) => [keyOf({ topicName: end.topicName, partition: end.id.partition }), end]));
    const isCopied = (one: SourceOffset) => one.offset >= 0 && byKey.has(keyOf(one));
    const topicIds = new Map(ends.map(({ topicName, id }) => [topicName, id.topicId]));
    const isKnown = ({ history }: SourceGroup) => history?.topics.some(({ topicName }) => topicIds.has(topicName));
    const copied = groups.filter((group) => group.offsets.some(isCopied) || isKnown(group));
    const invalid = copied.find(({ groupId }) => groupIdProblem(groupId) !== undefined);
    this.#seen.note(
      "naming groups",
      invalid && `${JSON.stringify(invalid.groupId)}: ${groupIdProblem(invalid.groupId)}`,
    );
    return copied.flatMap(({ groupId, offsets: all, history }) => {
      if (groupIdProblem(groupId) !== undefined) return [];
      const offsets = all.filter(isCopied).flatMap((one) => convert(one, byKey.get(keyOf(one))!, groupId) ?? []);
      if (history !== undefined) return { groupId, offsets, history: this.#localHistory(history, topicIds) };
      return offsets.length === 0 ? [] : { groupId, offsets };
    });
  }

  /**
   * Rewrites the list of topics that a source's group has read (its history), so that it has the ids of their
   * local copies. Topics without a copy are kept only in a mirror of a whole cluster (a standby), since only there
   * do their names mean the source's topics.
   */
  #localHistory({ topics, topicPattern }: GroupHistory, topicIds: ReadonlyMap<string, TopicId>): GroupHistory {
    const kept = topics.filter(({ topicName }) => this.#context.mirror.isStandby || topicIds.has(topicName));
    return {
      topics: kept.map((topic) => ({ ...topic, topicId: topicIds.get(topic.topicName) ?? topic.topicId })),
      topicPattern,
    };
  }
}

/**
 * Prepares the placeholder offsets that a group gets until a mirror has caught up, by removing the
 * source's commit metadata from them.
 *
 * There is one exception. A stateful stream pipeline cannot rebuild its state if some of its input has
 * expired. Its metadata then keeps the id of its changelog, so that the pipeline fails if that
 * changelog is missing, instead of computing wrong state. See docs/formats/changelog.md.
 */
function toProvisional({ groupId, offsets, history }: SourceGroup): SourceGroup {
  // The copy of a repartition topic may end before the source's start.
  const starts = offsets.map((one) =>
    one.topicName === `${groupId}.repartition` ? { ...one, offset: offsetZero } : one,
  );
  const hasExpired = starts.some(({ offset }) => offset > 0);
  const noteOf = (metadata: string) => {
    const [head] = /^varve-state \{"changelog":"[^"]+"/.exec(metadata) ?? [];
    return hasExpired && head !== undefined ? `${head}}` : "";
  };
  return { groupId, history, offsets: starts.map((one) => ({ ...one, metadata: noteOf(one.metadata) })) };
}
