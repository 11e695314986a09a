// The queues and topics that a source or target names, and those that a dynamic one creates.

import { type Address, type HostSession, parseAddress } from "@varve/gateway-exchanges";
import type { Value } from "../codec/decoder.ts";
import { type Field, symbols } from "../codec/encoder.ts";
import { amqpErrorOf, hasKind } from "../errors.ts";
import { hexOf } from "../mapping/incoming.ts";
import type { Peer, StopCause } from "../peer.ts";

/** With it, a dynamic source that takes settled messages is an address of direct reply-to. */
export const directReplyCapability = "rabbitmq:volatile-queue";
const knownCapabilities = ["queue", "topic", "temporary-queue", "temporary-topic", "shared", "global"];

export function capabilitiesField(capabilities: readonly Value[]): Field {
  return symbols(knownCapabilities.filter((name) => capabilities.includes(name)));
}

/** @throws {ExchangeError} */
export function addressOf(text: string, capabilities: readonly Value[]): Address {
  return parseAddress(text, { isTopic: asksForTopic(capabilities) });
}

/** The node chose the name, so the queue is never created on first use. */
export function isServerNamed(queue: string): boolean {
  return queue.startsWith("amq.");
}

/** A node that lives as long as the link that asked for it. A topic needs no more than a name. */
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

/** A queue that cannot be deleted now ends with its connection, like all exclusive ones. */
export async function deleteTemporary(host: HostSession, queue: string | undefined, cause: StopCause): Promise<void> {
  if (queue === undefined || cause === "closed" || cause === "lost") return;
  await host.deleteQueue(queue, { ifUnused: false, ifEmpty: false }).catch(amqpErrorOf);
}

/** Whether the address creates its queue on first use. */
export function mayCreate(peer: Peer, address: string, queue: string): boolean {
  return !isServerNamed(queue) && (peer.createsQueues || !address.startsWith("/queues/"));
}

/** Another connection's temporary queue takes messages too. */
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
