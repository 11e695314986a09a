// Keeps a pipeline from counting records again that come back under another topic id. The state knows its inputs by
// id, so it would take them for new. A restored topic names its origin, and keeps the offsets. Any other copy, such
// as a replay into a recreated topic, shows only in the records themselves.

import { partitionKey } from "@varve/model";
import { murmur2 } from "@varve/record";
import { rebuildAdvice, StateError } from "../../base/errors/state-errors.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import type { OwnedPartition } from "../../log/group/owned-partition.ts";
import type { InputQueue } from "./input-queue.ts";
import type { OperatorHost } from "./operator.ts";
import type { InputSample, PartitionState, StateHeader } from "./partition-state.ts";
import { firstOffsetOfEpoch } from "./promoted-input.ts";
import type { StateTopics } from "./topics.ts";

/**
 * Checks that a pipeline does not count the records of a restored input topic again.
 * @throws {StateError} if it would resume at records that the state includes.
 */
export async function checkRestoredInput(
  context: ClientContext,
  topics: StateTopics,
  input: OwnedPartition,
  { offsets }: StateHeader,
  signal: AbortSignal,
): Promise<void> {
  const { id, name, topic, partition } = input;
  const next = input.next!;
  if (offsets[partitionKey(id)] !== undefined) return;
  let safeOffset = next as number;
  for (const { topicId, epoch } of await topics.originsOf(input, signal)) {
    const included = offsets[`${topicId}-${partition}`] ?? 0;
    if (included <= safeOffset) continue;
    const queries = (["earliest", "latest"] as const).map((position) => ({ topic, partition, position }));
    const [start, end] = await topics.retry(signal, () => listPositions(context, queries, signal));
    // The backup may end before the state does. The offsets after it then belong to new records.
    const range = { from: Math.max(safeOffset, start!.offset!), below: Math.min(included, end!.offset!) };
    const copiedEnd = await firstOffsetOfEpoch(context, input, range, epoch, signal);
    if (copiedEnd > range.from) safeOffset = copiedEnd;
  }
  if (safeOffset === next) return;
  const problem = `${name} was restored from a backup and resumes at offset ${next}, but the state includes its records below ${safeOffset}, so they would count twice`;
  throw new StateError(topics.id, "rewound", `${problem}; seek it to ${safeOffset}, or ${rebuildAdvice(topics.id)}`);
}

/**
 * Whether a pipeline's state includes records from a topic id that is not among its current inputs, as after an
 * input was restored from a backup.
 */
export function knowsOtherTopics({ offsets }: StateHeader, inputs: readonly InputQueue[]): boolean {
  return Object.keys(offsets).some((key) => inputs.every(({ partition }) => partitionKey(partition.id) !== key));
}

/**
 * For a record of a topic that was restored from a backup: marks it as applied to the state under the id of its
 * original topic too. A second restore of the same backup names only that original, so this is how its records are
 * recognized as already counted.
 */
export function includeInOrigin(state: PartitionState, input: InputQueue, record: ConsumerRecord): void {
  if (input.origins.length === 0) return;
  const source = sourceOf(input, record);
  const isRestored = source !== partitionKey(input.partition.id);
  if (isRestored && record.offset >= (state.header.offsets[source] ?? 0)) state.include(source, record.offset + 1);
}

/**
 * Returns the `<topic id>-<partition>` under which a pipeline's state tracks the offset of an input record, to
 * skip duplicates. A record restored from a backup uses its original topic's id, so that it is skipped if the
 * state already includes it.
 */
export function sourceOf({ partition, origins }: InputQueue, { leaderEpoch = 0 }: ConsumerRecord): string {
  const origin = origins.find(({ epoch }) => leaderEpoch < epoch);
  return origin === undefined ? partitionKey(partition.id) : `${origin.topicId}-${partition.partition}`;
}

/**
 * Detects an input topic that was recreated and refilled with records that the pipeline's state already includes.
 * It adds the record to its topic's fingerprint, and compares it with the fingerprints of earlier topics of that
 * name. An old timestamp alone only causes a warning, since an application may set timestamps.
 * @throws {StateError} if the record equals one that was applied from such a topic.
 */
export function checkCopiedRecord(
  { id, warnOnce, fail }: OperatorHost,
  header: StateHeader,
  topicId: string,
  record: ConsumerRecord,
): void {
  const { topic, partition, offset, timestamp } = record;
  header.samples ??= {};
  const { samples } = header;
  samples[topicId] ??= newSample(samples, topic);
  const sample = samples[topicId];
  const isFirst = sample.firsts[partition] === undefined;
  if (sample.replacedMs !== undefined && timestamp >= 0 && timestamp <= sample.replacedMs) {
    const isOriginal = (other: InputSample) => {
      const [firstMs, hash] = other.firsts[partition] ?? [];
      return other !== sample && other.topic === topic && firstMs === timestamp && hash === hashOf(record);
    };
    if (Object.values(samples).some(isOriginal)) {
      const problem = `${topic} was deleted and created again, and offset ${offset} of ${topic}-${partition} is a copy of a record that the state includes`;
      fail(new StateError(id, "rewound", `${problem}, so records would count twice; ${rebuildAdvice(id)}`));
    }
    if (isFirst) {
      const problem = `${topic} was deleted and created again, and has records as old as those that the state includes`;
      warnOnce(
        "records.replaced",
        `${problem}; they count as new, but may be copies; if they are, ${rebuildAdvice(id)}`,
      );
    }
  }
  if (isFirst) sample.firsts[partition] = [timestamp, hashOf(record)];
  if (timestamp > sample.newestMs) sample.newestMs = timestamp;
}

function newSample(samples: Readonly<Record<string, InputSample>>, topic: string): InputSample {
  const earlier = Object.values(samples).filter((other) => other.topic === topic);
  const replacedMs = earlier.length === 0 ? undefined : Math.max(...earlier.map(({ newestMs }) => newestMs));
  return { topic, firsts: {}, newestMs: -1, replacedMs };
}

function hashOf({ key, value }: ConsumerRecord): number {
  return Math.imul(key === null ? 0 : murmur2(key), 31) ^ (value === null ? 0 : murmur2(value));
}
