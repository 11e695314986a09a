// Chooses the client that reads or writes records for a caller.

import { internalTopicNames } from "@varve/model";
import type { Principal } from "@varve/security";
import type { ClientLease } from "../client-pool.ts";
import type { Gateway } from "../gateway.ts";

export interface ActingClient extends ClientLease {
  /**
   * Whether the SDK client has the node's principal instead of the caller's. Brokers then neither apply the
   * caller's ACLs nor charge its quotas.
   */
  readonly isShared: boolean;
}

/**
 * Returns an SDK client to work for a caller. That is the node's own client, unless the node may not use
 * one of the topics. Check the caller's permissions in either case.
 * @throws as `Gateway.acquire`
 */
export async function actingClient(
  gateway: Pick<Gateway, "node" | "acquire">,
  principal: Principal,
  topics: readonly string[],
  signal?: AbortSignal,
): Promise<ActingClient> {
  const { node } = gateway;
  if (!topics.some((topic) => internalTopicNames.includes(topic)))
    return { varve: node.connected ?? (await node.client()), isShared: true, [Symbol.dispose]() {} };
  const lease = await gateway.acquire(principal, signal);
  return { varve: lease.varve, isShared: false, [Symbol.dispose]: () => lease[Symbol.dispose]() };
}
