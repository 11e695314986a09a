// Serves `NodeApi.committedBounds`, from which the controller takes a topic's growth points.

import type { LogBounds } from "@varve/api";
import type { PartitionId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { logBounds } from "../group-lag/log-bounds.ts";
import { readBarrier } from "../metadata/read-barrier.ts";

const pollMs = 5;
/** After this long, the partitions whose records are still uncommitted are omitted. */
const commitWaitMsMax = 500;

export async function committedBounds(
  context: BrokerContext,
  ids: readonly PartitionId[],
  signal: AbortSignal,
): Promise<readonly LogBounds[]> {
  const { clock, partitions } = context;
  await readBarrier(context, signal);
  const targets = ids.flatMap((id) => {
    const led = partitions.led(id, undefined);
    return led.kind === "failed" ? [] : { id, leadership: led.leadership, end: led.partition.log.logEnd };
  });
  const isCommitted = ({ leadership, end }: (typeof targets)[number]) => leadership.highWatermark >= end;
  const deadlineMs = clock.monotonicMs() + commitWaitMsMax;
  while (!targets.every(isCommitted) && clock.monotonicMs() < deadlineMs) await sleep(clock, pollMs, signal);
  return logBounds(
    partitions,
    targets.filter(isCommitted).map(({ id }) => id),
  );
}
