// Pull: responds as soon as the subscription has any message, or with none after a wait.

import { anySignal } from "@varve/runtime";
import { invalidArgument } from "../errors.ts";
import { messagesPerKeyMax, pullWaitMs, responseBytesMax } from "../limits.ts";
import type { Call } from "../resources/registries.ts";
import type { Services } from "../services.ts";
import type { pullRequest } from "../wire/messages.ts";
import type { Decoded } from "../wire/schema.ts";
import { type Delivery, Receiver } from "./receiver.ts";

export async function pull(
  { registries, subscriptions, pulls }: Services,
  call: Call,
  request: Decoded<typeof pullRequest>,
): Promise<readonly Delivery[]> {
  if (request.maxMessages <= 0) throw invalidArgument("max_messages must be positive");
  const subscription = await subscriptions.forReading(call, request.subscription);
  const { ackDeadlineSeconds, isOrdered } = subscription.attributes;
  const receiver = new Receiver(registries, call.caller);
  const wait = new AbortController();
  pulls.add(wait);
  try {
    const deliveries = await receiver.receive(subscription, {
      limit: request.maxMessages,
      bytesMax: responseBytesMax,
      lockMs: 1_000 * ackDeadlineSeconds,
      jobsPerKey: isOrdered ? messagesPerKeyMax : 1,
      waitMs: request.returnImmediately ? 0 : pullWaitMs,
      signal: anySignal([call.signal, wait.signal]),
    });
    if (call.signal.aborted) await receiver.settle(subscription, deliveries, "return");
    return deliveries;
  } finally {
    pulls.delete(wait);
  }
}
