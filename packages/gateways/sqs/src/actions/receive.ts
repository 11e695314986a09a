// ReceiveMessage. The visibility timeout is the job's lock, and the receipt handle names the delivery.

import type { PulledJob } from "@varve/gateway";
import type { Action, Call } from "../call.ts";
import { sqsBatchEntriesMax, sqsVisibilitySecondsMax, sqsWaitSecondsMax } from "../limits.ts";
import { receiveByGroup } from "../messages/group-order.ts";
import { attributesDigest, attributesOutput, type Selector, selectorOf } from "../messages/message-attributes.ts";
import { tokenOf } from "../messages/new-message.ts";
import { base64Flag, StoredMessage, sequenceNumberOf, sqsHeaders } from "../messages/records.ts";
import { type Queue, retentionMsOf } from "../queues/definition.ts";
import { withQueue } from "../queues/lookup.ts";
import { arnOf, isFifoName } from "../queues/names.ts";
import type { Output } from "../wire/codec.ts";

interface Wanted {
  readonly isSystemWanted: Selector | undefined;
  readonly isWanted: Selector | undefined;
  readonly lockMs: number;
}

/** How long a receive may spend on dropping expired messages, beyond its wait. */
const expiryMsMax = 1_000;

export const receiveMessage: Action = async (call) => {
  const { node, caller, input, signal } = call;
  const limit = input.integer("MaxNumberOfMessages", 1, sqsBatchEntriesMax) ?? 1;
  const visibilitySeconds = input.integer("VisibilityTimeout", 0, sqsVisibilitySecondsMax);
  const waitSeconds = input.integer("WaitTimeSeconds", 0, sqsWaitSecondsMax);
  const isSystemWanted = selectorOf([...input.texts("AttributeNames"), ...input.texts("MessageSystemAttributeNames")]);
  const isWanted = selectorOf(input.texts("MessageAttributeNames"));
  return withQueue(call, "read", async (queue) => {
    const { attributes } = queue.attributes;
    const lockMs = (visibilitySeconds ?? Number(attributes.VisibilityTimeout)) * 1_000;
    const waitMs = (waitSeconds ?? Number(attributes.ReceiveMessageWaitTimeSeconds)) * 1_000;
    const id = isFifoName(queue.name) ? tokenOf(input, "ReceiveRequestAttemptId") : undefined;
    const receive = () => receiveUnexpired(call, queue, limit, lockMs, waitMs);
    const jobs = await (id === undefined || lockMs === 0
      ? receive()
      : node.attempts.run({ id, caller, queue, lockMs, signal }, receive));
    const wanted: Wanted = { isSystemWanted, isWanted, lockMs };
    return { Messages: jobs.length === 0 ? undefined : jobs.map((job) => messageOf(call, queue, job, wanted)) };
  });
};

/**
 * Receives messages, and drops those older than the retention period. Log retention removes only whole segments,
 * and an expiry in each record would not follow a change of the period. Other producers' timestamps can be
 * anything, so their records stay.
 */
async function receiveUnexpired(call: Call, queue: Queue, limit: number, lockMs: number, waitMs: number) {
  const { node, caller, draining: signal } = call;
  const { clock, hashing } = node.ports;
  const endMs = clock.monotonicMs() + waitMs;
  for (let leftMs = waitMs; leftMs > -expiryMsMax; leftMs = endMs - clock.monotonicMs()) {
    const options = { limit, lockMs, ignoresLaterLocks: true, waitMs: Math.max(0, leftMs), signal };
    const jobs = await (isFifoName(queue.name)
      ? receiveByGroup(call, queue, options)
      : node.queues.receive(caller, queue, options));
    const oldestMs = clock.wallMs() - retentionMsOf(queue.attributes);
    const expired = jobs.filter(({ record }) => {
      const message = new StoredMessage(queue, record, hashing);
      return message.isFromSqs && message.sentMs < oldestMs;
    });
    if (expired.length === 0) return jobs;
    const receipts = expired.map(({ receipt }) => receipt);
    await node.queues.settle(caller, queue, receipts, { kind: "accept" });
    if (expired.length < jobs.length) return jobs.filter((job) => !expired.includes(job));
  }
  return [];
}

function messageOf(call: Call, queue: Queue, job: PulledJob, { isSystemWanted, isWanted, lockMs }: Wanted): Output {
  const { hashing } = call.node.ports;
  const message = new StoredMessage(queue, job.record, hashing);
  const { text, md5, isBase64 } = message.body();
  const attributes = isWanted ? message.attributes().filter(({ name }) => isWanted(name)) : [];
  // Also unasked, since nothing else tells the consumer how to read the body.
  if (isBase64) attributes.push(base64Flag);
  const system = isSystemWanted ? Object.entries(systemAttributesOf(call, queue, job, message, lockMs)) : [];
  const selected = system.filter(([name, value]) => value !== undefined && isSystemWanted?.(name));
  return {
    MessageId: message.id,
    ReceiptHandle: job.receipt,
    MD5OfBody: md5,
    Body: text,
    Attributes: selected.length === 0 ? undefined : Object.fromEntries(selected),
    MD5OfMessageAttributes: attributesDigest(hashing, attributes),
    MessageAttributes: attributesOutput(attributes),
  };
}

function systemAttributesOf(call: Call, queue: Queue, job: PulledJob, message: StoredMessage, lockMs: number): Output {
  const { sourceQueue } = message;
  const nowMs = Math.floor(call.node.ports.clock.wallMs());
  // A queue does not store when it first delivered a job, so assume that each earlier delivery timed out.
  const firstReceiveMs = Math.min(nowMs, Math.max(message.dueMs, nowMs - (job.deliveryCount - 1) * lockMs));
  return {
    SenderId: message.text(sqsHeaders.sender),
    SentTimestamp: String(message.sentMs),
    ApproximateReceiveCount: String(message.earlierReceives + job.deliveryCount),
    ApproximateFirstReceiveTimestamp: String(firstReceiveMs),
    MessageGroupId: message.groupId,
    AWSTraceHeader: message.text(sqsHeaders.trace),
    DeadLetterQueueSourceArn: sourceQueue && arnOf(call.region, sourceQueue),
    ...(isFifoName(queue.name) && {
      MessageDeduplicationId: message.deduplicationId,
      SequenceNumber: sequenceNumberOf(job.record.offset),
    }),
  };
}
