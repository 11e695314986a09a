// What `request` and `serve` agree on: the headers, and the topic that carries the replies.

import type { BoundsTable } from "../../base/options/options.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { createTopicIfMissing } from "../../log/topic-setup/create-topic.ts";
import { replyTopicOf } from "../../log/typed/topic.ts";

export const requestHeaders = {
  /** The header with the request's unique id, which becomes the key of its reply. */
  id: "varve.request.id",
  /** The header that says when the caller stops waiting, in decimal milliseconds since the Unix epoch. */
  deadline: "varve.request.deadline",
  /** The header that names the partition of the reply topic which the caller reads. */
  replyPartition: "varve.reply.partition",
  /** The header with the caller's public key, for which the server encrypts the reply. */
  replyKey: "varve.reply.key",
  /** The header of an encrypted reply, with the server's public key. */
  sealedBy: "varve.reply.sealed",
  /** The header of a reply whose handler failed. It holds the error's message. */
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

/** The default group id of the workers that `serve` starts for a topic. */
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
