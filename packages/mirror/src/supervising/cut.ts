// A cut is a snapshot of the source's end offsets and group offsets. Those of group, queue and pipeline state are read
// before those of ordinary topics, and applied after them. So no group offset, queue or changelog here is ever ahead
// of a record, or of a transaction's outcome.

import type { CopyLimit, CopyReport, SourceGroup, SourceTopic } from "@varve/api";
import { catalogTopicName, invariant, type Offset, type PartitionId, partitionKey, queueTopicName } from "@varve/model";
import { type MirrorContext, slices } from "../context.ts";
import { orFailed } from "../copying/lane.ts";
import { pipelineOf, stages } from "../stages.ts";
import { copyOf } from "./topics.ts";

/** The start and end offsets of one partition in a mirror's source cluster. */
export interface End {
  /** The partition's id in this cluster, whose topic id may differ from the source's. */
  readonly id: PartitionId;
  readonly topicName: string;
  readonly startOffset: Offset;
  readonly endOffset: Offset;
}

export interface Measurement {
  readonly ends: readonly End[];
  /** By topic name: why the end offset of one of the topic's partitions could not be read. */
  readonly problems: ReadonlyMap<string, string>;
}

/**
 * A consistent snapshot of the end offsets and group offsets in a mirror's source. The mirror copies up
 * to it in stages: first ordinary topics, and then the queue and pipeline state that refers to them.
 */
export interface Cut {
  /** The monotonic time just before this snapshot of the source's offsets was read. */
  readonly takenMs: number;
  /**
   * The source partitions' end offsets, grouped in the order of copying: ordinary topics first, and
   * then each kind of queue and pipeline state.
   */
  stages: readonly (readonly End[])[];
  /**
   * The index in `stages` of the group of partitions that the mirror is copying now. All earlier
   * groups are copied up to their listed end offsets.
   */
  reached: number;
  readonly groups: readonly SourceGroup[];
  /**
   * The topics that cannot be copied up to the end offsets in this snapshot of the source, because the
   * source has since removed some of those records. The mirror finishes the snapshot without them, and
   * copies them with a later one.
   */
  readonly withheld: Set<string>;
  /**
   * Whether the source finished its transaction commits in progress before these end offsets were read.
   * If not, the mirror waits for open transactions to end before it copies state that may depend on
   * them.
   */
  readonly hasAllMarkers: boolean;
}

const partitionsPerCallMax = 1_000;

/**
 * Reads the start and end offsets of the topics' partitions in the source. Skips topics that have
 * no local copy, or are paused.
 */
export async function measure(context: MirrorContext, topics: readonly SourceTopic[]): Promise<Measurement> {
  const { host, mirror, source, signal } = context;
  const ends: End[] = [];
  const problems = new Map<string, string>();
  const all = topics.flatMap((topic) => {
    const copy = copyOf(host.metadata.image, mirror, topic);
    if (copy === undefined || copy.config["mirror.paused"] !== "") return [];
    const { topicId, name: topicName } = topic;
    return topic.partitions.map((state, partition) => ({ ...state, id: { topicId, partition }, topicName, copy }));
  });
  const ask = async ([leader, led]: readonly [number | undefined, typeof all]) => {
    for (const some of slices(led, partitionsPerCallMax)) {
      const outcomes =
        leader === undefined ? [] : await orFailed(some, () => source.describeBounds(leader, some, signal));
      for (const [at, { id, topicName, copy }] of some.entries()) {
        const outcome = outcomes[at];
        const problem = outcome?.kind === "failed" ? outcome.failure.message : "it has no leader in the source";
        if (outcome?.kind !== "ok") problems.set(topicName, `partition ${id.partition}: ${problem}`);
        else
          ends.push({
            id: { ...id, topicId: copy.topicId },
            topicName,
            startOffset: outcome.value.logStart,
            endOffset: outcome.value.highWatermark,
          });
      }
    }
  };
  await Promise.all(
    Array.from(
      Map.groupBy(all, ({ leader }) => leader),
      ask,
    ),
  );
  return { ends, problems };
}

/**
 * Returns the offsets up to which a mirror may now copy the topics that hold queue and pipeline state.
 * A topic is listed only once those before it in the copy order are done, so that state never refers to
 * missing records.
 */
export function limitsOf({ stages: all, reached, groups }: Cut): CopyLimit[] {
  invariant(reached < all.length, "a cut that is complete sets limits");
  const limitOf = ({ id, topicName, startOffset, endOffset }: End): CopyLimit => {
    if (!topicName.endsWith(".repartition")) return { id, endOffset };
    const pipelineId = pipelineOf(topicName);
    const { offsets = [] } = groups.find(({ groupId }) => groupId === pipelineId) ?? {};
    const committed = offsets.find((one) => one.topicName === topicName && one.partition === id.partition);
    return { id, endOffset, startOffset: Math.max(startOffset, committed?.offset ?? 0) as Offset };
  };
  return all
    .slice(1, reached + 1)
    .flat()
    .map(limitOf);
}

/**
 * Removes a partition from the end offsets that a mirror is copying up to (`cut`), so that the mirror
 * can reach the others without it. Any topic that may be copied only after that partition is removed
 * too: for example, a pipeline's repartition topic must follow its changelog. Both catch up with a
 * later set of end offsets.
 */
export function withhold(cut: Cut, end: End): void {
  invariant(cut.stages[cut.reached]!.includes(end), "a cut gives up a partition of another stage than its current one");
  const { topicName } = end;
  const dependent = topicName === catalogTopicName ? queueTopicName : topicName.replace(/\.changelog$/, ".repartition");
  cut.withheld.add(topicName);
  cut.stages = cut.stages.map((ends, at) =>
    ends.filter((one) => one !== end && (at <= cut.reached || one.topicName !== dependent)),
  );
}

/**
 * Describes why a partition's copy has not reached the given end offset, or returns undefined if it
 * has.
 */
export function shortfallOf(
  { id, topicName, endOffset }: End,
  reports: ReadonlyMap<string, CopyReport>,
  awaitsTransactions: boolean,
): string | undefined {
  const report = reports.get(partitionKey(id));
  const name = `${topicName}-${id.partition}`;
  if (report === undefined) return `${name} has no leader here`;
  if (report.problem !== "") return `${name}: ${report.problem}`;
  if (report.needsLaterCut) return `the source removed records of ${name} before they were copied`;
  if (report.endOffset < endOffset) return `${name} is ${endOffset - report.endOffset} offsets behind`;
  if (awaitsTransactions && report.stableOffset < endOffset)
    return `${name} has an open transaction from offset ${report.stableOffset}`;
  return report.isVerified ? undefined : `${name} is being compared with the source`;
}

/**
 * Summarizes a snapshot of the source as text. Two results are equal if no record was written, no
 * offset committed and no job changed in between.
 */
export function fingerprintOf({ stages: ends, groups }: Cut): string {
  // An idle cluster renews leases in its catalog.
  const logs = ends.toSpliced(stages.indexOf("catalog"), 1).flat();
  const offsets = groups.flatMap(({ groupId, offsets: all }) =>
    all.map(({ topicName, partition, offset }) => `${topicName}-${partition} ${offset} ${groupId}`),
  );
  return [...logs.map(({ id, endOffset }) => `${partitionKey(id)} ${endOffset}`), ...offsets].sort().join("\n");
}

/** Returns the topics that were written between two snapshots of the source's end offsets. */
export function grownTopics(before: Cut, after: Cut): Set<string> {
  const ends = new Map(before.stages.flat().map(({ id, endOffset }) => [partitionKey(id), endOffset]));
  const grown = after.stages.flat().filter(({ id, endOffset }) => ends.get(partitionKey(id)) !== endOffset);
  return new Set(grown.map(({ topicName }) => topicName));
}
