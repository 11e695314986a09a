// Finds the messages that a session's last connection left unacknowledged.

import { exactFilter, RecordMessage } from "@varve/gateway";
import type { Qos } from "../codec/index.ts";
import { type Deliverable, deliverableOf } from "../mapping/index.ts";
import type { StoredDelivery } from "../store/stored-session.ts";
import type { SessionHost } from "./host.ts";
import { deletedCause } from "./lost-messages.ts";

/**
 * Whether a subscriber will get a retained message as an ordinary message from the log, and so must not also get
 * it as a retained one.
 * @param version the version of the write that stored the retained message.
 * @param subscribedVersion the latest such version when the subscription started. Later messages are in the log
 * after that start.
 * @param resumedVersion the latest such version when the connection started. Earlier messages are not sent from
 * the log at QoS 0.
 */
export function arrivesLive(version: number, qos: Qos, subscribedVersion: number, resumedVersion: number): boolean {
  return version > subscribedVersion && (qos > 0 || version > resumedVersion);
}

/**
 * Reads an unacknowledged message again, to redeliver it. Undefined if it is gone, or the client may no longer get
 * it.
 */
export async function findAgain(
  host: SessionHost,
  { source, isQueued }: StoredDelivery,
  resumedVersion: number,
  signal: AbortSignal,
): Promise<Deliverable | undefined> {
  const { node, caller } = host;
  if (source === undefined) return undefined;
  if ("retained" in source) {
    const query = { filter: exactFilter(source.retained, "/") };
    for await (const { deliverable, version } of node.retained.matching(caller, [query], signal))
      if (!arrivesLive(version, deliverable.message.qos, source.version, resumedVersion)) return deliverable;
    return undefined;
  }
  const { bus, ports } = node.gateway;
  const found = await bus.read("mqtt", source, signal);
  if (found === undefined) {
    node.skipped.add(1, { reason: "deleted" });
    bus.reportDeleted(caller, source);
    // Compaction removes a record only in favour of a later one, which the session also gets.
    const isCompacted = node.gateway.topicOf(source.topic)?.config["cleanup.policy"].includes("compact");
    if (!isCompacted) host.lose(deletedCause(source.topic, source.partition, source.offset));
  }
  const key = found instanceof RecordMessage ? found.key : undefined;
  if (!caller.session.permissions.allowsKey("read", source.topic, key, caller.clientId)) return undefined;
  const deliverable = found?.encoded(deliverableOf) ?? undefined;
  const isExpired = (deliverable?.message.expiresAtMs ?? Number.POSITIVE_INFINITY) <= ports.clock.wallMs();
  return isQueued && isExpired ? undefined : deliverable;
}
