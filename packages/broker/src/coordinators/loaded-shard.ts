// Waits briefly for a shard that is loading, so that a request need not be retried.

import { type Clock, sleep } from "@varve/runtime";
import type { HostedShard, ShardHost } from "./shard-host.ts";

const loadWaitMsMax = 2_000;
const loadPollMs = 20;

/**
 * Returns the coordinator state (shard) of one partition of an internal topic, after a short wait if it is
 * loading.
 * @throws as `ShardHost.shard`; the signal's reason.
 */
export async function loadedShard<Shard extends HostedShard>(
  clock: Clock,
  host: ShardHost<Shard>,
  partition: number,
  signal: AbortSignal,
): Promise<Shard> {
  for (let waitedMs = 0; waitedMs < loadWaitMsMax && host.isLoading(partition); waitedMs += loadPollMs)
    await sleep(clock, loadPollMs, signal);
  return host.shard(partition);
}
