// Reads all pages of the cluster's list of queues.

import type { QueuePageEntry } from "@varve/api";
import type { ClientContext } from "../../connection/client-context.ts";

/** All queues that the caller may see, sorted by id. */
export async function listQueues(
  { brokers }: ClientContext,
  signal: AbortSignal | undefined,
): Promise<QueuePageEntry[]> {
  const listed: QueuePageEntry[] = [];
  for (let more = true; more;) {
    const after = listed.at(-1)?.groupId ?? "";
    const page = await brokers.lookUp(
      "listing queues",
      ({ queues }, within) => queues.listQueues(after, within),
      signal,
    );
    listed.push(...page.queues);
    more = page.more && page.queues.length > 0;
  }
  return listed;
}
