// Records with each committed offset which topics the group's transactions have written to. If a mirror
// later discards such output, this tells which groups must go back, and how far.

import { type Offset, offsetZero, type TopicId } from "@varve/model";
import { outputTopicsMax } from "../limits.ts";
import type { OffsetRecord, OutputStart } from "../records/record.ts";
import { type Group, offsetKey } from "../state.ts";

/**
 * Gives a commit the output topics of the offset that it replaces, and adds those of its own transaction.
 * A topic is dropped once a seek takes the group back to the offset from which it began to write there.
 * A transaction may write without advancing its offset, as when a window closes, and that drops no topic.
 * @param topicIds undefined for a commit outside a transaction.
 */
export function withOutputs(group: Group, commit: OffsetRecord, topicIds?: readonly TopicId[]): OffsetRecord {
  const stored = group.offsets.get(offsetKey(commit.topicName, commit.partition));
  const previous = stored?.id.topicId === commit.value.topicId ? stored : undefined;
  if (previous?.outputs === undefined && !topicIds?.length) return commit;
  const all = [...(previous?.outputs ?? [])];
  const inputOffset = Math.max(offsetZero, previous?.offset ?? offsetZero) as Offset;
  for (const topicId of topicIds ?? []) {
    if (outputStartOf(all, topicId) === undefined)
      all.push({ topicId: all.length < outputTopicsMax ? topicId : undefined, inputOffset });
  }
  const keptBelow = commit.value.offset + (topicIds === undefined ? 0 : 1);
  const outputs = all.filter((output) => output.inputOffset < keptBelow);
  return outputs.length === 0 ? commit : { ...commit, value: { ...commit.value, outputs } };
}

/** Returns the input offset from which a group may have written to the topic, or undefined if it has not. */
export function outputStartOf(outputs: readonly OutputStart[] | undefined, topicId: TopicId): Offset | undefined {
  return outputs?.find((output) => (output.topicId ?? topicId) === topicId)?.inputOffset;
}
