// Warns about the headers of CONNECT and SUBSCRIBE that have no effect. Those of SEND are the application's.

import type { StompNode } from "./client.ts";
import type { Frame } from "./codec.ts";
import { queueHeaders } from "./destinations.ts";

/** The headers of ActiveMQ and Artemis, with their older spellings, that have no effect here. */
// biome-ignore format: keeps the list compact
export const durableNameHeaders: readonly string[] = [
  "activemq.subscriptionName", "durable-subscription-name", "activemq.subcriptionName", "durable-subscriber-name",
];

// biome-ignore format: keeps the list compact
const connectHeaders = new Set([
  "receipt", "content-length", "accept-version", "heart-beat", "host", "login", "passcode", "client-id",
]);

// biome-ignore format: keeps the list compact
const subscribeHeaders = new Set([
  "receipt", "content-length", "id", "destination", "ack", "selector", "browser", "subscription-type", "persistent",
  "prefetch-count", "activemq.prefetchSize", "x-queue-name", ...durableNameHeaders, ...queueHeaders,
]);

export function warnOfIgnoredHeaders({ ignoredOptions }: StompNode, { command, headers }: Frame): void {
  const isSubscribe = command === "SUBSCRIBE";
  for (const [name, value] of headers) {
    const isApplied = isSubscribe ? appliesToSubscription(name, value) : connectHeaders.has(name);
    if (!isApplied) ignoredOptions.warn("stomp", `${isSubscribe ? command : "CONNECT"} header`, name);
  }
}

function appliesToSubscription(name: string, value: string): boolean {
  if (name === "consumer-window-size") return value === "0";
  return name === "x-priority" ? Number.isFinite(Number(value)) : subscribeHeaders.has(name);
}
