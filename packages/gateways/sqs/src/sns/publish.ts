// Publish and PublishBatch. A response follows the writes to the topic's log and, for each copy, to its queue or the outbox.

import { batchOutput, type EntryResult, entriesOf, onlyResult, requireBatchBytes } from "../actions/batch.ts";
import type { Action, Call } from "../call.ts";
import { invalidValue, SqsError, snsErrorOf } from "../errors.ts";
import { snsMessageBytesMax } from "../limits.ts";
import { type Stored, store } from "../messages/store.ts";
import { isFifoName } from "../queues/names.ts";
import type { Input } from "../wire/input.ts";
import { fanOut, fanOutInOrder } from "./fan-out.ts";
import { publishedTopicNameOf, requireTopic, topicNameOf } from "./lookup.ts";
import { type Logged, type Notification, parseNotification } from "./notification.ts";
import type { Topic } from "./topics.ts";

export const publish: Action = async (call) => {
  const { input } = call;
  if (input.text("PhoneNumber")) throw invalidValue("Varve sends no SMS; publish to a topic");
  return onlyResult(await publishAll(call, publishedTopicNameOf(call), [input]));
};

export const publishBatch: Action = async (call) => {
  const entries = entriesOf(call.input, "PublishBatchRequestEntries");
  return batchOutput(entries, await publishAll(call, topicNameOf(call), entries));
};

/** Publishes messages to a topic. As in SNS, one invalid entry fails the whole call. */
async function publishAll(call: Call, name: string, entries: readonly Input[]): Promise<EntryResult[]> {
  const topic = await requireTopic(call, "write", name);
  const messages = entries.map((entry) => parseNotification(call, entry, topic));
  requireBatchBytes(messages, snsMessageBytesMax);
  const results = await (isFifoName(name) ? storeFifo : storeStandard)(call, topic, messages);
  return results.map((result) =>
    result instanceof SqsError
      ? snsErrorOf(result)
      : { MessageId: result.messageId, SequenceNumber: result.sequenceNumber },
  );
}

function storeStandard(call: Call, topic: Topic, messages: readonly Notification[]): Promise<(Stored | SqsError)[]> {
  const forward = (logged: readonly Logged[]) => fanOut(call, topic, logged);
  return store(call, { log: topic, scope: undefined, forward }, messages);
}

function storeFifo(call: Call, topic: Topic, messages: readonly Notification[]): Promise<(Stored | SqsError)[]> {
  const { node, signal } = call;
  const scope = { id: topic.id, isPerGroup: topic.attributes.attributes.FifoThroughputScope === "MessageGroup" };
  const groups = [...new Set(messages.flatMap(({ groupId }) => groupId ?? []))];
  return node.sequencer.run(topic, groups, signal, async () => {
    const heads = await Promise.all(groups.map((groupId) => node.outbox.headOf(topic, groupId, signal)));
    // The previous publish may have failed after it reached the outbox. Its repeat must keep its sequence numbers.
    await Promise.all(heads.flatMap(({ claims }) => claims.map((claim) => node.deduplication.confirm(claim, signal))));
    const forward = (logged: readonly Logged[]) => fanOutInOrder(call, topic, logged, heads);
    // Sequence numbers are offsets, which rise only within one partition.
    return store(call, { log: topic, partition: 0, scope, forward }, messages);
  });
}
