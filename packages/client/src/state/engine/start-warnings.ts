// Warns at a pipeline's start if its input cannot give the results that its owner expects.

import { parseNote } from "../tasks/offset-note.ts";
import type { OperatorHost } from "../tasks/operator.ts";
import { tombstoneMsOf } from "../tasks/table-input.ts";
import type { StateTopics } from "../tasks/topics.ts";

/**
 * Warns at a pipeline's start if it may miss records: an input topic is compacted, or the pipeline has
 * state but no committed offsets. Call it before joining the group, since joining commits offsets.
 */
export async function warnOfInputs(
  topics: StateTopics,
  { warnOnce }: OperatorHost,
  signal: AbortSignal,
): Promise<void> {
  const { admin, id, inputs, sources, table, repartition } = topics;
  if (inputs.length === 0) return;
  const offsets = await topics.retry(signal, () => admin.groups.offsets(id, { signal }));
  if (offsets.some(({ metadata }) => parseNote(metadata).changelog !== undefined)) return;

  for (const topic of [...sources, ...inputs].filter((name) => name !== table && name !== repartition)) {
    if ((await tombstoneMsOf(topics, topic, signal, Number.POSITIVE_INFINITY)) === Number.POSITIVE_INFINITY) continue;
    const problem = `${topic} is compacted, so a backlog or a rebuild may have only the last record of each key`;
    warnOnce("input.compacted", `${problem}; if every record must count, give it cleanup.policy=delete`);
  }
  // A task with state compares its own inputs with that state, but a source has none to compare with.
  if (sources.length === 0 || offsets.length > 0) return;
  const ends = await topics.retry(signal, () => admin.listOffsets(topics.changelogName, "latest", { signal }));
  if (ends.every(({ offset }) => offset === 0)) return;
  const problem = "it has state, but its group has no offsets, so it misses the unread records before its new start";
  warnOnce("records.skipped", `${problem}; a seek to the start of its inputs counts those that remain, and none twice`);
}
