// SendMessage and SendMessageBatch. A response follows the replicated, fsynced write.

import type { RecordPosition } from "@varve/gateway";
import type { Action, Call } from "../call.ts";
import { orError, SqsError, sqsErrorOf } from "../errors.ts";
import { sqsMessageBytesMax } from "../limits.ts";
import { attributesDigest } from "../messages/message-attributes.ts";
import { type NewMessage, parseMessage } from "../messages/new-message.ts";
import { recordOf, sequenceNumberOf } from "../messages/records.ts";
import type { Queue } from "../queues/definition.ts";
import { withQueue } from "../queues/lookup.ts";
import { isFifoName } from "../queues/names.ts";
import { hexOf, uuidOf } from "../wire/bytes.ts";
import type { Output } from "../wire/codec.ts";
import type { Input } from "../wire/input.ts";
import { batchOutput, type EntryResult, entriesOf, mapValid, onlyResult } from "./batch.ts";

interface Identified {
  readonly message: NewMessage;
  readonly messageId: string;
}

type Written = RecordPosition | SqsError;

export const sendMessage: Action = async (call) => onlyResult(await send(call, [call.input]));

export const sendMessageBatch: Action = async (call) => {
  const entries = entriesOf(call.input);
  return batchOutput(entries, await send(call, entries));
};

function send(call: Call, entries: readonly Input[]): Promise<EntryResult[]> {
  return withQueue(call, "write", (queue) => {
    const { attributes } = queue.attributes;
    const parsed = entries.map((entry) => orError(() => parseMessage(entry, attributes, call.node.ports.hashing)));
    return mapValid(parsed, (messages) => {
      const bytes = messages.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      if (bytes > sqsMessageBytesMax)
        throw new SqsError("BatchRequestTooLong", `a batch may have ${sqsMessageBytesMax} bytes, not ${bytes}`);
      return isFifoName(queue.name) ? sendOnce(call, queue, messages) : sendEach(call, queue, messages);
    });
  });
}

async function sendEach(call: Call, queue: Queue, messages: readonly NewMessage[]): Promise<EntryResult[]> {
  const random = call.node.ports.entropy.bytes(16 * messages.length);
  const identified = messages.map((message, at) => ({ message, messageId: uuidOf(random.subarray(16 * at)) }));
  const results = await write(call, queue, identified);
  return identified.map((one, at) => (results[at] instanceof SqsError ? results[at] : outputOf(call, one)));
}

async function sendOnce(call: Call, queue: Queue, messages: readonly NewMessage[]): Promise<EntryResult[]> {
  const { deduplication } = call.node;
  const claims = await deduplication.claim(queue, messages, call.signal);
  const sends = claims.map((claim, at) => ({
    claim,
    message: messages[at] as NewMessage,
    messageId: claim.value.messageId,
  }));
  const unstored = sends.filter(({ claim }, at) => claim.value.offset === undefined && claims.indexOf(claim) === at);
  const results = await write(call, queue, unstored);
  const written = new Map(unstored.map(({ claim }, at) => [claim, results[at] as Written]));
  // SDKs repeat a failed request, in order, but leave a failed entry to the application.
  for (const result of results) if (result instanceof SqsError && result.fault === "Receiver") throw result;
  await Promise.all(
    Array.from(written, ([claim, result]) => result instanceof SqsError || deduplication.confirm(claim, result)),
  );
  return sends.map((one) => {
    const result = written.get(one.claim) ?? one.claim.value;
    if (result instanceof SqsError) return result;
    return { ...outputOf(call, one), SequenceNumber: sequenceNumberOf(result.offset as number) };
  });
}

/** @returns the position of each. @throws {SqsError} if all fail, other than for their contents. */
async function write({ node, caller }: Call, queue: Queue, all: readonly Identified[]): Promise<Written[]> {
  if (all.length === 0) return [];
  const nowMs = node.ports.clock.wallMs();
  const { user } = caller.session.principal;
  const records = all.map(({ message, messageId }) => recordOf(message, messageId, user, nowMs));
  const results = (await node.queues.send(caller, queue, records)).map((result) =>
    result instanceof Error ? sqsErrorOf(result) : result,
  );
  if (results.every((result) => result instanceof SqsError && result.type !== "InvalidParameterValue"))
    throw results[0];
  return results;
}

function outputOf({ node }: Call, { message, messageId }: Identified): Output {
  const { hashing } = node.ports;
  return {
    MessageId: messageId,
    MD5OfMessageBody: hexOf(hashing.hash("md5", message.body)),
    MD5OfMessageAttributes: attributesDigest(hashing, message.attributes),
    MD5OfMessageSystemAttributes: message.trace && attributesDigest(hashing, [message.trace]),
  };
}
