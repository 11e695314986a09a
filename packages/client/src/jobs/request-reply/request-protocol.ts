// What `request` and `serve` agree on: the headers, and the topic that carries the replies.

import type { BoundsTable } from "../../base/options/options.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { createTopicIfMissing } from "../../log/topic-setup/create-topic.ts";
import { replyTopicOf } from "../../log/typed/topic.ts";

export const requestHeaders = {
  /** Becomes the key of the reply. */
  id: "varve.request.id",
  /** Unix time in decimal milliseconds. */
  deadline: "varve.request.deadline",
  /** The partition of the reply topic that the caller reads. */
  replyPartition: "varve.reply.partition",
  /** On a reply: the handler failed with this message. */
  error: "varve.reply.error",
} as const;

export const requestIdLengthMax = 64;

export const requestBounds = {
  timeoutMs: {
    default: 30_000,
    min: 1,
    max: 3_600_000,
    about: "Time limit for a request, from the call to the reply.",
  },
} as const;
requestBounds satisfies BoundsTable;

/** Sends through the client's shared producer. */
export type Send = (topic: string, record: ProducerRecord, signal: AbortSignal) => Promise<unknown>;

/** The group of servers that name none. */
export function serveGroupOf(topic: string): string {
  return `serve.${topic}`;
}

export async function createReplyTopic(
  context: ClientContext,
  topic: string,
  permission: "read" | "write",
  signal: AbortSignal,
): Promise<void> {
  const spec = {
    name: replyTopicOf(topic),
    config: {
      "cleanup.policy": "delete",
      "retention.ms": requestBounds.timeoutMs.max,
      "segment.ms": requestBounds.timeoutMs.max,
    },
  };
  await createTopicIfMissing(context, spec, `the reply topic needs the ${permission} permission`, signal);
}
