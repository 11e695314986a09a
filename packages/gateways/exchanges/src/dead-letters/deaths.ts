// A message's history of dead-lettering, and the loops in it, as RabbitMQ has them.

import type { Death, Message } from "../message/message.ts";
import type { Queue } from "../topology/contract.ts";

/** The most entries in one message's dead-letter history. The oldest are dropped. */
export const deathsMax = 128;

/**
 * Returns the message to publish to the queue's dead-letter exchange, with this dead-lettering added to its
 * history.
 */
export function deadMessage(queue: Queue, message: Message, reason: Death["reason"], nowMs: number): Message {
  const { deadLetterExchange = "", deadLetterRoutingKey } = queue.rules;
  const { ttlMs, expiresAtMs: _expiry, deliverAtMs: _delay, ...properties } = message.properties;
  const { exchange, routingKey, deaths = [] } = message;
  const copyKeys = copyKeysOf(message);
  const earlier = deaths.find((death) => death.queue === queue.name && death.reason === reason);
  const routingKeys = [routingKey, ...copyKeys];
  const death: Death = earlier
    ? { ...earlier, count: earlier.count + 1, lastTimeMs: nowMs }
    : { queue: queue.name, reason, count: 1, firstTimeMs: nowMs, lastTimeMs: nowMs, exchange, routingKeys, ttlMs };
  const keepsKeys = deadLetterRoutingKey === undefined;
  return {
    ...message,
    exchange: deadLetterExchange,
    routingKey: deadLetterRoutingKey ?? routingKey,
    moreRoutingKeys: keepsKeys && copyKeys.length > 0 ? copyKeys : undefined,
    properties,
    deaths: [death, ...deaths.filter((other) => other !== earlier)].slice(0, deathsMax),
  };
}

/**
 * Whether dead-lettering into this queue would loop: the message has died there before, and no consumer has
 * rejected it then or since.
 */
export function closesLoop({ deaths = [] }: Message, queue: Queue): boolean {
  for (const { queue: name, reason } of deaths) {
    if (reason === "rejected") return false;
    if (name === queue.name) return true;
  }
  return false;
}

function copyKeysOf({ headers }: Message): string[] {
  const value = headers.find(([name]) => name === "CC")?.[1];
  if (typeof value !== "object" || value === null || !("items" in value)) return [];
  return value.items.filter((item) => typeof item === "string");
}
