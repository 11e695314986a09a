// Moves a stream to where its state ends, after the cluster was promoted from a mirror. A mirror copies a changelog
// ahead of the group's offsets, and behind the pipeline's input and output. So the state's header is the consistent point.
//
// The state may also be ahead of its repartition topic. The pipeline then writes the missing records again, at other
// offsets, and the header's offsets of their origins tell which of them the state includes.

import { parseStagedEpochs, partitionKey, toFailure } from "@varve/model";
import { rebuildAdvice, StateError } from "../../base/errors/state-errors.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import { Consumer } from "../../log/consumer/consumer.ts";
import type { Member } from "../../log/group/member.ts";
import type { OwnedPartition } from "../../log/group/owned-partition.ts";
import type { InputQueue } from "./input-queue.ts";
import { formatNote, parseNote } from "./offset-note.ts";
import type { StateHeader } from "./partition-state.ts";
import type { StateTopics } from "./topics.ts";

/**
 * After a failover to a mirror, a pipeline checks that the last input records which it had processed
 * were copied. It reads this many offsets, since the very last ones may be transaction markers, which
 * a consumer does not see.
 */
const checkedOffsets = 1_000;

interface CheckedRange {
  readonly from: number;
  readonly below: number;
  /**
   * How many failovers to a mirror have happened since the pipeline's state was written, not counting
   * the latest.
   */
  readonly earlierPromotions: number;
}

/**
 * After a failover to a mirror cluster, seeks a pipeline's input partition to the first record that
 * has not been applied to the mirrored state.
 * @throws {StateError} if the mirror lacks, or may lack, the input or output records that go with that
 * state.
 */
export async function alignPromotedInput(
  member: Member,
  topics: StateTopics,
  input: InputQueue,
  header: StateHeader,
  earlierPromotions: number,
  signal: AbortSignal,
): Promise<void> {
  const { context } = member;
  const { id, name, topic, partition, next } = input.partition;
  const included = header.offsets[partitionKey(id)] ?? 0;
  const queries = (["earliest", "latest"] as const).map((position) => ({ topic, partition, position }));
  const [start, end] = await topics.retry(signal, () => listPositions(context, queries, signal));
  if (included < start!.offset!) throw expiredError(topics, name, included, start!.offset!);
  if (next === included) return;
  if (next! < included && earlierPromotions === topics.changelog.stagedEpochs.length)
    throw promotionError(
      topics,
      `the output for offsets ${next} to ${included - 1} of ${name} may not have been copied`,
    );
  const isRepartition = topic === topics.repartition;
  const from = Math.max(next!, start!.offset!, isRepartition ? 0 : included - checkedOffsets);
  const range = { from, below: Math.min(included, end!.offset!), earlierPromotions };
  const offset = included > from ? await copiedEnd(context, topics, input.partition, range, signal) : included;
  if (offset < included && !isRepartition)
    throw promotionError(topics, `${name} lacks records below offset ${included} that the state includes`);
  signal.throwIfAborted();
  const fields = { event: "state.promoted", group: topics.id, topic, partition, from: next!, offset };
  context.log.write("info", "resuming where the mirrored state ends", fields);
  await member.ownership!.seek(input.partition, { offset });
  input.dropIfMoved();
}

/**
 * After a failover to a mirror, checks that the input topics have every record that is already counted
 * in the state. Otherwise new records would reuse those offsets, and be skipped as duplicates.
 * @param offsets by input partition, the offset below which records are counted in the state.
 * @throws {StateError} if the mirror has not copied such a record.
 */
export async function checkPromotedSources(
  { context }: Member,
  topics: StateTopics,
  offsets: Readonly<Record<string, number>>,
  earlierPromotions: number,
  signal: AbortSignal,
): Promise<void> {
  for (const topic of topics.sources) {
    const { topicId, partitions } = await topics.retry(signal, () => context.metadata.resolveFresh(topic, signal));
    for (const partition of partitions.keys()) {
      const included = offsets[partitionKey({ topicId, partition })] ?? 0;
      if (included === 0) continue;
      const queries = (["earliest", "latest"] as const).map((position) => ({ topic, partition, position }));
      const [start, end] = await topics.retry(signal, () => listPositions(context, queries, signal));
      const range = {
        from: Math.max(start!.offset!, included - 1),
        below: Math.min(included, end!.offset!),
        earlierPromotions,
      };
      if ((await copiedEnd(context, topics, { topic, partition }, range, signal)) < included)
        throw promotionError(
          topics,
          `${topic}-${partition} lacks records below offset ${included} that the state includes`,
        );
    }
  }
}

/**
 * After a failover to a mirror, checks the offset at which a pipeline resumes an input that it
 * repartitions.
 * @throws {StateError} if resuming there would skip records that the state may not include.
 */
export async function checkSourceOffset(
  { context }: Member,
  topics: StateTopics,
  { name, topic, partition, next, startMetadata }: OwnedPartition,
  signal: AbortSignal,
): Promise<void> {
  // The member's own position may have been reset already.
  const offsets = await topics.retry(signal, () => topics.admin.groups.offsets(topics.id, { signal }));
  // A note without a clock is that of a provisional offset, which the mirror has put at the start of the log.
  const isProvisional = startMetadata === formatNote({ changelog: topics.changelog.topicId });
  const { isDefault } = parseNote(startMetadata);
  const committed =
    isProvisional || isDefault
      ? 0
      : (offsets.find((one) => one.topic === topic && one.partition === partition)?.offset ?? 0);
  const queries = [{ topic, partition, position: "earliest" as const }];
  const [start] = await topics.retry(signal, () => listPositions(context, queries, signal));
  if (committed < start!.offset!) throw expiredError(topics, name, committed, start!.offset!);
  if (!isDefault || next === 0) return;
  const problem = `the group had no offset in ${name}, so it would skip the records below ${next}`;
  throw promotionError(topics, `${problem}; seek the group to 0, which counts none twice, or else start again`);
}

function expiredError(topics: StateTopics, name: string, from: number, start: number): StateError {
  const problem = `${name} lacks its records from offset ${from}, which the state may not include`;
  return promotionError(topics, `${problem}; seek the group to ${start} to go on without them, or else start again`);
}

export function promotionError({ id }: StateTopics, problem: string): StateError {
  return new StateError(id, "rewound", `the cluster was promoted from a mirror, and ${problem}; ${rebuildAdvice(id)}`);
}

/**
 * After a failover to a mirror, finds the offset within a range at which the copied records end. Later
 * records were written in this cluster, and reuse the offsets of records that were never copied.
 */
async function copiedEnd(
  context: ClientContext,
  topics: StateTopics,
  { topic, partition }: Pick<OwnedPartition, "topic" | "partition">,
  { from, below, earlierPromotions }: CheckedRange,
  signal: AbortSignal,
): Promise<number> {
  if (from >= below) return below;
  const entries = await topics
    .retry(signal, () => topics.admin.describeConfigs(topic, { signal }))
    .catch((error: unknown) => {
      if (toFailure(error).code !== "TOPIC_AUTHORIZATION_FAILED") throw error;
    });
  // A user who may not read the topic's settings relies on the mirror's order, or on the records' origins.
  if (entries === undefined) return topic === topics.repartition ? from : below;
  const promotedEpoch = Number(entries.find(({ key }) => key === "mirror.promoted.epoch")?.value ?? 0);
  // The topic's own promotion may be still to come.
  if (promotedEpoch === 0 || entries.some(({ key }) => key === "mirror.name")) return below;
  const stagedEpochs = parseStagedEpochs(entries.find(({ key }) => key === "mirror.staged.since")?.value);
  const [firstOwnEpoch] = [...stagedEpochs, promotedEpoch].slice(-1 - earlierPromotions);
  return firstOffsetOfEpoch(context, { topic, partition }, { from, below }, firstOwnEpoch!, signal);
}

/** The first offset in a range whose leader epoch is at least `epoch`, or else `below`. */
export async function firstOffsetOfEpoch(
  context: ClientContext,
  { topic, partition }: Pick<OwnedPartition, "topic" | "partition">,
  { from, below }: Pick<CheckedRange, "from" | "below">,
  epoch: number,
  signal: AbortSignal,
): Promise<number> {
  if (from >= below) return below;
  const firstBatchWithOwn = async (start: number, end: number) => {
    const options = { until: { offset: end }, isolation: "read-uncommitted", signal } as const;
    const consumer = new Consumer(context, [{ topic, partition, from: { offset: start } }], options, () => {});
    for await (const batch of consumer.batches())
      if ((batch.leaderEpoch ?? 0) >= epoch) return { low: batch.from as number, high: batch.nextOffset - 1 };
    return undefined;
  };
  // A batch tells only the epoch of its last offset, so the first own record is found by bisection.
  let { low, high } = (await firstBatchWithOwn(from, below)) ?? { low: below, high: below };
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    if (await firstBatchWithOwn(low, middle + 1)) high = middle;
    else low = middle + 1;
  }
  return low;
}
