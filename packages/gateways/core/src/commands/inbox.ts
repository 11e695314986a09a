// A connection's own address for replies, in a topic that no subscription reaches.

import { type Subject, uuidToText } from "@varve/model";
import { allPermissions } from "@varve/security";
import type { BusReader } from "../bus/bus-reader.ts";
import type { BusCaller, BusSubscriber } from "../bus/contract.ts";
import type { Gateway } from "../gateway.ts";
import { prefixFilter } from "../subjects/subject-filter.ts";
import { locateWithin } from "./log-ends.ts";

export interface Inbox {
  /** The inbox's reply address. The inbox receives the records whose keys start with it. */
  readonly address: Subject;
  readonly reader: BusReader<undefined>;
}

/**
 * Subscribes a caller to a private reply address. The caller needs no permission, since one for the topic would
 * also show it the replies to others.
 * @param topic must not come from a client.
 * @throws {ClusterError} as `locateWithin`.
 */
export async function openInbox(
  gateway: Gateway,
  caller: BusCaller,
  topic: string,
  subscriber: BusSubscriber<undefined>,
): Promise<Inbox> {
  const address = `${uuidToText(gateway.ports.entropy.bytes(16))}/`;
  const filter = { ...prefixFilter(address, "/"), topic };
  const start = await locateWithin(gateway, caller.protocol, [filter]);
  const { session } = caller;
  const quotasOf = (clientId: string) => session.quotasOf(clientId);
  const owner = { ...caller, session: { principal: session.principal, permissions: allPermissions, quotasOf } };
  const reader = gateway.bus.open(owner, subscriber);
  reader.add(filter, undefined, start);
  return { address, reader };
}
