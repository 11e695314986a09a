// Lets concurrent reads of the catalog share their round trips to the controller.

import { ClusterError } from "@varve/model";
import type { BrokerContext } from "../context.ts";
import { awaitCurrentMetadata } from "../metadata/read-barrier.ts";

/**
 * Creates a function that waits until this broker's metadata is current, for reads of the catalog (the internal
 * key-value store). Concurrent calls share one round trip to the controller. A call succeeds only through a round
 * trip that began after it, but fails with the one already in flight, so that it does not wait out two timeouts.
 */
export function sharedBarrier(context: BrokerContext, closeSignal: AbortSignal): () => Promise<void> {
  let running: Promise<void> | undefined;
  let next: Promise<void> | undefined;

  async function run(): Promise<void> {
    const failure = await awaitCurrentMetadata(context, closeSignal).finally(() => {
      running = undefined;
      next = undefined;
    });
    if (failure !== undefined) throw new ClusterError("COORDINATOR_NOT_AVAILABLE", failure.message);
  }

  function start(): Promise<void> {
    running ??= run();
    return running;
  }

  return () => {
    if (running === undefined) return start();
    next ??= running.then(start);
    return next;
  };
}
