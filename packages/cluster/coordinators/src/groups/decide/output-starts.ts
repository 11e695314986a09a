// Records with each committed offset which topics the group's transactions have written to. If a mirror
// later discards such output, this tells which groups must go back, and how far.

import type { ProducerIdentity } from "@varve/api";
import { type Offset, offsetZero, type TopicId } from "@varve/model";
import { outputTopicsMax, outputWritersMax } from "../limits.ts";
import type { OffsetRecord, OutputStart } from "../records/record.ts";
import type { Group } from "../state.ts";
import { withRedriveEnds } from "./redrive-ends.ts";

/** A committed transaction, with the topics that it wrote to. */
export interface OutputTransaction {
  readonly writer: ProducerIdentity;
  readonly topicIds: readonly TopicId[];
}

/**
 * Returns an offset commit with its list of output topics, which the group's transactions have written to. The
 * list is that of the offset being replaced, plus the topics of the commit's own transaction. A topic is dropped
 * once a seek takes the group back to the offset from which it began to write there. A transaction may write
 * without advancing its offset, as when a window closes. So a commit of an unchanged offset drops no topic.
 * @param transaction undefined for a commit outside a transaction.
 */
export function withOutputs(group: Group, record: OffsetRecord, transaction?: OutputTransaction): OffsetRecord {
  const stored = group.offsets.get(record.topicName, record.partition);
  const previous = stored?.id.topicId === record.value.topicId ? stored : undefined;
  const commit = withRedriveEnds(record, previous?.redriveEnds);
  if (previous?.outputs === undefined && !transaction?.topicIds.length) return commit;
  const inputOffset = Math.max(offsetZero, previous?.offset ?? offsetZero) as Offset;
  const all = [...(previous?.outputs ?? [])];
  if (transaction !== undefined) addOutputs(all, inputOffset, transaction);
  const isSeekBack = transaction === undefined && commit.value.offset < inputOffset;
  const keptBelow = commit.value.offset + (isSeekBack ? 0 : 1);
  const outputs = all.filter((output) => output.inputOffset < keptBelow);
  return outputs.length === 0 ? commit : { ...commit, value: { ...commit.value, outputs } };
}

/**
 * Finds the entry that says from which input offset a group's transactions have written to a topic. Undefined if
 * they have not written there.
 */
export function outputOf(outputs: readonly OutputStart[] | undefined, topicId: TopicId): OutputStart | undefined {
  return outputs?.find((output) => (output.topicId ?? topicId) === topicId);
}

function addOutputs(all: OutputStart[], inputOffset: Offset, { topicIds, writer }: OutputTransaction): void {
  for (const topicId of topicIds) {
    const known = outputOf(all, topicId);
    const others = known?.writers.filter(({ producerId }) => producerId !== writer.producerId) ?? [];
    const writers = [...others, writer].slice(-outputWritersMax);
    if (known !== undefined) all[all.indexOf(known)] = { ...known, writers };
    else all.push({ topicId: all.length < outputTopicsMax ? topicId : undefined, inputOffset, writers });
  }
}
