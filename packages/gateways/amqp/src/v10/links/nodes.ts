// The queues and topics that a source or target names, and those that a dynamic one creates.

import { type Address, type HostSession, parseAddress } from "@varve/gateway-exchanges";
import type { Value } from "../codec/decoder.ts";
import { type Field, symbols } from "../codec/encoder.ts";
import { amqpErrorOf, hasKind } from "../errors.ts";
import { hexOf } from "../mapping/incoming.ts";
import type { Peer, StopCause } from "../peer.ts";

/**
 * The capability with which a client asks for RabbitMQ's direct reply-to. It applies to a dynamic source whose
 * messages are sent settled.
 */
export const directReplyCapability = "rabbitmq:volatile-queue";
const knownCapabilities = ["queue", "topic", "temporary-queue", "temporary-topic", "shared", "global"];

export function capabilitiesField(capabilities: readonly Value[]): Field {
  return symbols(knownCapabilities.filter((name) => capabilities.includes(name)));
}

/**
 * Parses a link's address into the queue or exchange that it names.
 * @throws {ExchangeError}
 */
export function addressOf(text: string, capabilities: readonly Value[]): Address {
  return parseAddress(text, { isTopic: asksForTopic(capabilities) });
}

/** Whether the server generated this queue name. Such a queue is never created on first use. */
export function isServerNamed(queue: string): boolean {
  return queue.startsWith("amq.");
}

/** Creates a dynamic AMQP node, which lives as long as the link that asked for it. A topic needs only a name. */
export async function createDynamic(
  peer: Peer,
  capabilities: readonly Value[],
): Promise<{ address: string; queue: string | undefined }> {
  if (asksForTopic(capabilities))
    return { address: `/topic/temporary.${hexOf(peer.entropy.bytes(16))}`, queue: undefined };
  const queue = await declareTemporary(peer.host);
  return { address: queue, queue };
}

export async function declareTemporary(host: HostSession): Promise<string> {
  const spec = { name: "", isDurable: false, isExclusive: true, isAutoDelete: false, arguments: [] };
  return (await host.declareQueue(spec)).name;
}

/** Deletes a link's temporary queue. If that fails, the queue ends with its connection, like all exclusive queues. */
export async function deleteTemporary(host: HostSession, queue: string | undefined, cause: StopCause): Promise<void> {
  if (queue === undefined || cause === "closed" || cause === "lost") return;
  await host.deleteQueue(queue, { ifUnused: false, ifEmpty: false }).catch(amqpErrorOf);
}

/** Whether a link to this address creates its queue if that is missing. */
export function mayCreate(peer: Peer, address: string, queue: string): boolean {
  return !isServerNamed(queue) && (peer.createsQueues || !address.startsWith("/queues/"));
}

/**
 * Throws unless a link's target queue exists. With `creates`, a missing queue is created instead. Another
 * connection's temporary queue is a valid target too.
 */
export async function requireQueue(host: HostSession, queue: string, creates: boolean): Promise<void> {
  try {
    await (creates ? host.ensureQueue(queue) : host.checkQueue(queue));
  } catch (error) {
    if (!hasKind(error, "locked")) throw error;
  }
}

function asksForTopic(capabilities: readonly Value[]): boolean {
  return capabilities.includes("topic") || capabilities.includes("temporary-topic");
}
