// Lets concurrent reads of the catalog share their round trips to the controller.

import { ClusterError } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";

/** @returns `CatalogShardOptions.readBarrier`. Each call waits for a barrier that begins after it. */
export function sharedBarrier(context: BrokerContext, closeSignal: AbortSignal): () => Promise<void> {
  let last: Promise<unknown> = Promise.resolve();
  let next: Promise<void> | undefined;
  return () => {
    if (next !== undefined) return next;
    next = last.then(async () => {
      next = undefined;
      const failure = await awaitCurrentMetadata(context, closeSignal);
      if (failure !== undefined) throw new ClusterError("COORDINATOR_NOT_AVAILABLE", failure.message);
    });
    last = next.catch(() => {});
    return next;
  };
}
