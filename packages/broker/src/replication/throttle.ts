// Builds a broker's copy throttle, with its metrics and its warning about copies that cannot finish.

import type { NodeId } from "@varve/model";
import { CopyThrottle, type OutpacedCopies, replicationMessageBytesMax } from "@varve/partition";
import type { Clock, Logger, Metrics } from "@varve/runtime";
import type { LocalFinding } from "../health-sources.ts";

export interface ThrottleOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

export function createThrottle({ clock, logger, metrics }: ThrottleOptions): CopyThrottle {
  const copied = metrics.counter({
    name: "varve_throttled_replication_bytes_total",
    help: "Bytes that this broker has sent to throttled replicas.",
  });
  const throttle = new CopyThrottle({
    clock,
    readBytesMax: replicationMessageBytesMax,
    onCopied: (bytes) => copied.add(bytes),
    onOutpaced: (copies) => logger.warn("producers write faster than the throttle lets replicas copy", { ...copies }),
  });
  metrics.gauge(
    { name: "varve_throttled_replicas", help: "Replicas that this broker is copying to under a throttle." },
    () => throttle.copies,
  );
  return throttle;
}

export function outpacedFinding(leader: NodeId, copies: OutpacedCopies): LocalFinding {
  const { follower, partitions, copiedBytesPerSecond, writtenBytesPerSecond } = copies;
  const what = partitions === 1 ? "a throttled partition" : `${partitions} throttled partitions`;
  return {
    kind: "throttle-too-low",
    severity: "warning",
    what: `broker ${leader} copies ${what} to broker ${follower} at ${copiedBytesPerSecond} bytes/s, but producers add ${writtenBytesPerSecond} bytes/s, so the copy falls behind`,
    next: "raise the rate with `varve cluster balance --set-throttle`, or start the move again with a higher throttle",
    resources: [],
  };
}
