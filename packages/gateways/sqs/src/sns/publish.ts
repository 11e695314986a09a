// Publish and PublishBatch. A response follows the writes to the topic's log and to every subscribed queue.

import { batchOutput, type EntryResult, entriesOf, onlyResult, requireBatchBytes } from "../actions/batch.ts";
import type { Action, Call } from "../call.ts";
import { invalidValue, SqsError, snsErrorOf } from "../errors.ts";
import { snsMessageBytesMax } from "../limits.ts";
import { store } from "../messages/store.ts";
import { isFifoName } from "../queues/names.ts";
import type { Input } from "../wire/input.ts";
import { fanOut } from "./fan-out.ts";
import { publishedTopicNameOf, requireTopic, topicNameOf } from "./lookup.ts";
import { type Published, parseNotification } from "./notification.ts";

export const publish: Action = async (call) => {
  const { input } = call;
  if (input.text("PhoneNumber")) throw invalidValue("Varve sends no SMS; publish to a topic");
  return onlyResult(await publishAll(call, publishedTopicNameOf(call), [input]));
};

export const publishBatch: Action = async (call) => {
  const entries = entriesOf(call.input, "PublishBatchRequestEntries");
  return batchOutput(entries, await publishAll(call, topicNameOf(call), entries));
};

/** As in SNS, one invalid entry fails the whole call. */
async function publishAll(call: Call, name: string, entries: readonly Input[]): Promise<EntryResult[]> {
  const topic = await requireTopic(call, "write", name);
  const messages = entries.map((entry) => parseNotification(call, entry, topic));
  requireBatchBytes(messages, snsMessageBytesMax);
  const isPerGroup = topic.attributes.attributes.FifoThroughputScope === "MessageGroup";
  const scope = isFifoName(name) ? { id: topic.id, isPerGroup } : undefined;
  const forward = (written: readonly Published[]) => fanOut(call, topic, written);
  const write = () => store(call, { log: topic, scope, forward }, messages);
  const groups = messages.flatMap(({ groupId }) => groupId ?? []);
  const results = await (scope === undefined ? write() : call.node.sequencer.run(topic, groups, call.signal, write));
  return results.map((result) =>
    result instanceof SqsError
      ? snsErrorOf(result)
      : { MessageId: result.messageId, SequenceNumber: result.sequenceNumber },
  );
}
