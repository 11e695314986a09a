// Reports a disk that makes this broker reject writes.

import type { BrokerContext } from "../context.ts";
import type { LocalFinding } from "./health-sources.ts";

export function* diskFindings({ logs, nodeId }: Pick<BrokerContext, "logs" | "nodeId">): Iterable<LocalFinding> {
  if (logs.writeRejection === undefined) return;
  yield {
    kind: "disk-full",
    severity: "problem",
    what: `the disk of broker ${nodeId} is below disk.free.bytes: the broker rejects writes`,
    next: logs.writeRejection.message,
    resources: [],
  };
}
