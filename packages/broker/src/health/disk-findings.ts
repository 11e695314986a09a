// Reports a disk that makes this broker reject writes.

import type { BrokerContext } from "../context.ts";
import type { LocalFinding } from "./health-sources.ts";

export function* diskFindings({ logs, nodeId }: Pick<BrokerContext, "logs" | "nodeId">): Iterable<LocalFinding> {
  if (logs.writeRejection === undefined) return;
  const stateEffect =
    logs.rejectionOf("state") === undefined
      ? "commits and acks use the reserve"
      : "the reserve is used up, so commits and acks wait";
  yield {
    kind: "disk-full",
    severity: "problem",
    what: `the disk of broker ${nodeId} is below disk.free.bytes: producers are rejected there; ${stateEffect}`,
    next: logs.writeRejection.message,
    resources: [],
  };
}
