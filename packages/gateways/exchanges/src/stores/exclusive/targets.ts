// How a record of the common topic names its queues. Format: docs/formats/amqp-queues.md.

import type { ConsumerRecord } from "@varve/client";
import { amqpCommonTopics, amqpHeaderPrefix, subjectOfBytes, toHex } from "@varve/model";
import type { Entropy } from "@varve/runtime";
import type { Queue, QueueRules } from "../../topology/contract.ts";

/** The topic that holds the messages of all exclusive queues. Only its partition 0 is read. */
export const exclusiveTopic: string = amqpCommonTopics.exclusive;
export const replyAddressPrefix = "amq.rabbitmq.reply-to.";

const targetsHeader = `${amqpHeaderPrefix}targets`;
const replyRules: QueueRules = { overflow: "drop-head", maxPriority: 0, isSingleActiveConsumer: false };

/**
 * Builds the header that lists the exclusive queues which a record is for.
 * @param ids the queues' ids, in ASCII without commas.
 */
export function exclusiveTargetsHeader(ids: readonly string[]): readonly [name: string, value: string] {
  return [targetsHeader, ids.join(",")];
}

export function targetsOf({ headers }: ConsumerRecord): readonly string[] {
  const value = headers.findLast(({ key }) => key === targetsHeader)?.value;
  return value ? subjectOfBytes(value).split(",") : [];
}

export function newReplyAddress(entropy: Entropy): string {
  return replyAddressPrefix + toHex(entropy.bytes(16));
}

/**
 * Returns the queue that a direct reply-to address stands for, or undefined for any other text. The queue may
 * not exist.
 */
export function replyQueueOf(virtualHost: string, address: string): Queue | undefined {
  if (!address.startsWith(replyAddressPrefix)) return undefined;
  const token = address.slice(replyAddressPrefix.length);
  if (!/^[\w.=+/-]{1,128}$/.test(token)) return undefined;
  // No declared queue's id has a tilde, so an address cannot reach one without its ACL.
  return { id: `~${token}`, virtualHost, name: address, storage: { kind: "exclusive" }, rules: replyRules };
}
