// Waits for the brokers to enforce a change, so that the caller's next request sees it on any of them.

import { ClusterError } from "@varve/model";
import { withDeadline } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";

/** How long a change waits for brokers that do not respond. They apply it when they catch up. */
export const syncAccessMsMax = 3_000;

/**
 * Waits until the reachable brokers enforce the latest security change. As the change is already committed, it
 * also resolves on an abort or a `ClusterError`, as when the caller has removed its own user.
 */
export async function syncBrokers(context: ClientContext, signal: AbortSignal | undefined): Promise<void> {
  const { brokers, ports, requestTimeoutMs } = context;
  const what = "waiting for the brokers to apply a change";
  try {
    await withDeadline(ports.clock, Math.min(syncAccessMsMax, requestTimeoutMs), what, signal, async (within) => {
      const cluster = await brokers.describeCluster(what, within);
      const addresses = cluster.brokers.map(({ id, address }) => brokers.addressOf(id) ?? address);
      await Promise.allSettled(
        addresses.map((address) => brokers.call(address, ({ security }) => security.syncAccess(within))),
      );
    });
  } catch (error) {
    if (!signal?.aborted && !(error instanceof ClusterError)) throw error;
  }
}
