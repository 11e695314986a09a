// Moves a join's table to where the state needs it, wherever the group's offset is. If the state may
// have missed a deletion, the table is read again, and rows that do not come again end.

import { partitionKey, toFailure, topicConfigTable } from "@varve/model";
import type { Member } from "../../group/member.ts";
import { listPositions } from "../../routing/list-positions.ts";
import type { InputQueue } from "./input-queue.ts";
import type { PartitionState } from "./partition-state.ts";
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
    state.setTable({ topicId: id.topicId, pass: (table?.pass ?? 0) + 1, passEnd: 0 });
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
      state.setTable({ topicId: id.topicId, pass: table.pass + 1, passEnd: end });
      from = 0;
    }
  }
  signal.throwIfAborted();
  if (input.partition.next === from) return;
  await member.ownership!.seek(input.partition, from === 0 ? "earliest" : { offset: from });
  input.dropIfMoved();
}

/** A user who may not read the topic's settings gets the default. */
async function tombstoneMsOf(topics: StateTopics, topic: string, signal: AbortSignal): Promise<number> {
  try {
    const entries = await topics.retry(signal, () => topics.admin.describeConfigs(topic, { signal }));
    return Number(entries.find(({ key }) => key === "delete.retention.ms")!.value);
  } catch (error) {
    if (toFailure(error).code !== "TOPIC_AUTHORIZATION_FAILED") throw error;
    return topicConfigTable["delete.retention.ms"].default;
  }
}
