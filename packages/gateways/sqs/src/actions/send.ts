// SendMessage and SendMessageBatch. A response follows the replicated, fsynced write.

import { toHex } from "@varve/model";
import type { Action, Call } from "../call.ts";
import { orError, SqsError } from "../errors.ts";
import { sqsMessageBytesMax } from "../limits.ts";
import { attributesDigest } from "../messages/message-attributes.ts";
import { type NewMessage, parseMessage, traceOfHeader } from "../messages/new-message.ts";
import { type Stored, storeInQueue } from "../messages/store.ts";
import { withQueue } from "../queues/lookup.ts";
import { isFifoName } from "../queues/names.ts";
import type { Output } from "../wire/codec.ts";
import type { Input } from "../wire/input.ts";
import { batchOutput, type EntryResult, entriesOf, mapValid, onlyResult, requireBatchBytes } from "./batch.ts";

export const sendMessage: Action = async (call) => onlyResult(await send(call, [call.input]));

export const sendMessageBatch: Action = async (call) => {
  const entries = entriesOf(call.input);
  return batchOutput(entries, await send(call, entries));
};

function send(call: Call, entries: readonly Input[]): Promise<EntryResult[]> {
  return withQueue(call, "write", (queue) => {
    const { attributes } = queue.attributes;
    const parsed = entries.map((entry) => orError(() => parseMessage(entry, attributes, call.node.ports.hashing)));
    return mapValid(parsed, async (messages) => {
      requireBatchBytes(messages, sqsMessageBytesMax);
      if (!isFifoName(queue.name) && messages.some(({ groupId }) => groupId !== undefined))
        call.node.ignore("feature", "fair queues (MessageGroupId on a standard queue)");
      const trace = traceOfHeader(call.traceHeader);
      const traced = trace ? messages.map((message) => ({ ...message, trace: message.trace ?? trace })) : messages;
      return (await storeInQueue(call, queue, traced)).map((result, at) =>
        result instanceof SqsError ? result : outputOf(call, messages[at] as NewMessage, result),
      );
    });
  });
}

function outputOf({ node }: Call, message: NewMessage, { messageId, sequenceNumber }: Stored): Output {
  const { hashing } = node.ports;
  return {
    MessageId: messageId,
    MD5OfMessageBody: toHex(hashing.hash("md5", message.body)),
    MD5OfMessageAttributes: attributesDigest(hashing, message.attributes),
    MD5OfMessageSystemAttributes: message.trace && attributesDigest(hashing, [message.trace]),
    SequenceNumber: sequenceNumber,
  };
}
