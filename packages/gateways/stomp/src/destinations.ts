// The destinations of RabbitMQ, ActiveMQ and Artemis, and the queues that a frame's headers describe.

import {
  type Address,
  formatAddress,
  type HeaderValue,
  type Message,
  parseAddress,
  type QueueSpec,
  topicExchange,
} from "@varve/gateway-exchanges";
import type { Headers } from "./codec.ts";
import { invalidFrame, quoted } from "./errors.ts";
import { flag, wholeNumber } from "./headers.ts";

export type Destination =
  | Extract<Address, { kind: "exchange" }>
  /** A named queue. `ifMissing` says what happens to a message if the queue does not exist. */
  | { readonly kind: "queue"; readonly name: string; readonly ifMissing: "create" | "fail" | "drop" }
  /** A temporary queue, whose name has a meaning only in this connection. */
  | { readonly kind: "temporary"; readonly name: string };

export const temporaryPrefix = "/temp-queue/";
const replyPrefix = "/reply-queue/";

// biome-ignore format: keeps the list compact
const numberArguments = [
  "x-message-ttl", "x-expires", "x-max-length", "x-max-length-bytes", "x-max-priority", "x-delivery-limit",
];
const textArguments = ["x-dead-letter-exchange", "x-dead-letter-routing-key", "x-overflow", "x-queue-type"];
/** The queue headers that `queueSpecOf` reads. */
// biome-ignore format: keeps the list compact
export const queueHeaders: readonly string[] = [
  "durable", "exclusive", "auto-delete", "x-single-active-consumer", ...numberArguments, ...textArguments,
];

/**
 * Parses a STOMP destination.
 * @param isTopic whether a bare name means a topic.
 * @throws {StompError | ExchangeError}
 */
export function parseDestination(text: string, isTopic: boolean): Destination {
  if (text.startsWith(temporaryPrefix)) return { kind: "temporary", name: text };
  const isReply = text.startsWith(replyPrefix);
  if (!isReply && text.startsWith("/") && !/^\/(queues?|amq\/queue|topic|exchanges?)\//.test(text)) {
    const forms = "/queue/, /topic/, /exchange/, /amq/queue/, /temp-queue/ or /reply-queue/";
    throw invalidFrame(`the destination ${quoted(text)} does not start with ${forms}`);
  }
  const address = parseAddress(isReply ? `/queue/${text.slice(replyPrefix.length)}` : text, { isTopic });
  if (address.kind === "exchange") return address;
  const ifMissing = isReply ? "drop" : text.startsWith("/amq/queue/") ? "fail" : "create";
  return { kind: "queue", name: address.name, ifMissing };
}

/**
 * Returns the `destination` header for a delivered message: where it was sent, written in the form of the
 * destination that the client subscribed to.
 */
export function destinationOf(
  { exchange, routingKey }: Message,
  subscribed: string,
  kind: Destination["kind"],
): string {
  if (exchange === "") return subscribed;
  if (exchange !== topicExchange || kind !== "exchange")
    return formatAddress({ kind: "exchange", exchange, routingKey });
  return (/^(\/topic\/|topic:\/\/|\/exchanges?\/[^/]*\/)/.exec(subscribed)?.[0] ?? "") + routingKey;
}

/**
 * Converts a `reply-to` destination to a message's reply address. A queue becomes its bare name, to which an AMQP
 * 0-9-1 responder can publish.
 */
export function replyAddressOf(text: string): string {
  const prefix = /^(\/queue\/|\/amq\/queue\/|\/reply-queue\/|queue:\/\/)(?=[^/])/.exec(text);
  return text.slice(prefix?.[0].length ?? 0);
}

/**
 * Converts a message's reply address to a STOMP destination. A reply must not create a queue that its requester
 * had declared and has since given up.
 */
export function replyDestinationOf(replyTo: string, { original }: Message): string {
  if (/^(\/|queue:\/\/|topic:\/\/)/.test(replyTo)) return replyTo;
  return (original === undefined && !replyTo.startsWith("amq.") ? "/queue/" : replyPrefix) + replyTo;
}

/**
 * Builds a queue's declaration from RabbitMQ's headers for its properties and arguments.
 * @throws {StompError}
 */
export function queueSpecOf(name: string, headers: Headers, defaults: { readonly isLasting: boolean }): QueueSpec {
  const given: (readonly [string, HeaderValue])[] = [];
  for (const [header, value] of headers) {
    if (!header.startsWith("x-")) continue;
    if (numberArguments.includes(header)) given.push([header, BigInt(wholeNumber(headers, header)!)]);
    else if (textArguments.includes(header)) given.push([header, value]);
    else if (header === "x-single-active-consumer") given.push([header, flag(headers, header)!]);
  }
  return {
    name,
    isDurable: flag(headers, "durable") ?? defaults.isLasting,
    isExclusive: flag(headers, "exclusive") ?? false,
    isAutoDelete: flag(headers, "auto-delete") ?? !defaults.isLasting,
    arguments: given,
  };
}

/** Whether a declaration asks for nothing special, so that any queue of that name will do. */
export function isPlain({ isDurable, isExclusive, isAutoDelete, arguments: given }: QueueSpec): boolean {
  return isDurable && !isExclusive && !isAutoDelete && given.length === 0;
}
