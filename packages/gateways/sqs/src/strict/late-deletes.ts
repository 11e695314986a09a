// With `sqs.strict`, a FIFO queue rejects a delete after the visibility timeout. The queue engine accepts a late
// acknowledgement, so renewals find out first whether the lock has expired.

import type { Settlement } from "@varve/gateway";
import type { Call } from "../call.ts";
import type { Queue } from "../queues/definition.ts";

/** How long a message is kept invisible while it is being deleted, which covers a failover. */
const deletingMs = 60_000;

/**
 * Returns those of the receipt handles whose messages are visible again, because their visibility timeout has
 * passed. That of a deleted message is not among them.
 */
export async function expiredReceipts({ node, caller }: Call, queue: Queue, receipts: string[]): Promise<string[]> {
  const select = async (some: string[], settlement: Settlement, wanted: "done" | "stale") => {
    const results = some.length === 0 ? [] : await node.queues.settle(caller, queue, some, settlement);
    for (const result of results) if (result instanceof Error) throw result;
    return some.filter((_, at) => results[at] === wanted);
  };
  const unlocked = await select(receipts, { kind: "renew", lockMs: deletingMs }, "stale");
  // Only a message that is still in the queue can be locked again, and this lock expires at once.
  return select(unlocked, { kind: "renew", lockMs: 0, mayRelock: true }, "done");
}
