// Seeks a join's table topic to the offset that the state needs, regardless of the group's committed offset. If
// the state may have missed a deletion, the table is read again, and rows that do not reappear count as deleted.

import { partitionKey, toFailure, topicConfigTable } from "@varve/model";
import { rebuildAdvice, StateError } from "../../base/errors/state-errors.ts";
import { listPositions } from "../../connection/routing/list-positions.ts";
import type { Member } from "../../log/group/member.ts";
import type { InputQueue } from "./input-queue.ts";
import type { PartitionState } from "./partition-state.ts";
import type { Task } from "./task.ts";
import type { StateTopics } from "./topics.ts";

export async function alignTable(
  member: Member,
  topics: StateTopics,
  input: InputQueue,
  state: PartitionState,
  signal: AbortSignal,
): Promise<void> {
  const { context } = member;
  const { id, topic, partition } = input.partition;
  const { offsets, table, writtenMs = 0 } = state.header;
  let from = offsets[partitionKey(id)] ?? 0;
  if (table?.topicId !== id.topicId) {
    const pass = (table?.pass ?? 0) + 1;
    state.setTable({ topicId: id.topicId, pass, passEnd: 0, passMin: pass });
    from = 0;
  } else if (context.ports.clock.wallMs() - writtenMs > (await tombstoneMsOf(topics, topic, signal)) / 2) {
    const list = () => listPositions(context, [{ topic, partition, position: "latest" }], signal);
    const end = (await topics.retry(signal, list))[0]!.offset!;
    if (from < end) {
      context.log.write("info", "reading a table again", {
        event: "state.rereading",
        group: topics.id,
        topic,
        partition,
      });
      const passMin = from >= table.passEnd ? table.pass : table.passMin;
      state.setTable({ topicId: id.topicId, pass: table.pass + 1, passEnd: end, passMin });
      from = 0;
    }
  }
  signal.throwIfAborted();
  if (input.partition.next === from) return;
  await member.ownership!.seek(input.partition, from === 0 ? "earliest" : { offset: from });
  input.dropIfMoved();
}

/**
 * Prepares the table topic of a join with `repartition`: seeks to its start on the first run, and
 * otherwise checks that resuming cannot miss a deletion.
 * @throws {StateError} if the topic was recreated, or its unread tombstones may have been compacted
 * away.
 */
export async function alignMergedTable(
  member: Member,
  topics: StateTopics,
  task: Task,
  signal: AbortSignal,
): Promise<void> {
  const { context } = member;
  const { id, topic } = task.inputs[0]!.partition;
  const staleRows = (cause: string) => {
    const advice = `${rebuildAdvice(topics.id)}, with { from } set to the time of the stop so that no record is joined twice`;
    return new StateError(topics.id, "rewound", `${cause}, so the state may hold deleted rows; ${advice}`);
  };
  if (task.inputs.some(({ note }) => note.table !== undefined && note.table.topicId !== id.topicId))
    throw staleRows(`${topic} was deleted and created again`);
  task.tombstoneMs = await tombstoneMsOf(topics, topic, signal);
  for (const input of task.inputs.filter(({ partition }) => partition.topic === topic)) {
    const { partition, next } = input.partition;
    if (input.note.table === undefined) {
      if (next !== 0) await member.ownership!.seek(input.partition, "earliest");
      input.dropIfMoved();
    } else if (context.ports.clock.wallMs() - input.note.table.writtenMs > task.tombstoneMs) {
      const list = () => listPositions(context, [{ topic, partition, position: "latest" }], signal);
      if (next! < (await topics.retry(signal, list))[0]!.offset!)
        throw staleRows(`it was stopped for longer than the delete.retention.ms of ${topic}`);
    }
  }
}

/**
 * Looks up a topic's `delete.retention.ms`. Returns Infinity if the topic is not compacted, and
 * `unknownMs` if the user may not read its settings.
 */
export async function tombstoneMsOf(
  topics: StateTopics,
  topic: string,
  signal: AbortSignal,
  unknownMs: number = topicConfigTable["delete.retention.ms"].default,
): Promise<number> {
  try {
    const entries = await topics.retry(signal, () => topics.admin.describeConfigs(topic, { signal }));
    const config = new Map(entries.map(({ key, value }) => [key, value]));
    const isCompacted = config.get("cleanup.policy")!.includes("compact");
    return isCompacted ? Number(config.get("delete.retention.ms")) : Number.POSITIVE_INFINITY;
  } catch (error) {
    if (toFailure(error).code !== "TOPIC_AUTHORIZATION_FAILED") throw error;
    return unknownMs;
  }
}
