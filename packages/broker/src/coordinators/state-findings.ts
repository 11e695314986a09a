// Reports partitions of internal topics whose state a coordinator cannot load.

import { catalogTopicName, commandAdvice, type Failure, internalTopicContents } from "@varve/model";
import type { LocalFinding } from "../health-sources.ts";

/**
 * The health finding for a partition of an internal topic that cannot be loaded.
 * @param feature what needs the topic, as a plural such as "transactions".
 */
export function unloadableFinding(name: string, feature: string, partition: number, failure: Failure): LocalFinding {
  const lost = name === catalogTopicName ? "schedules, schemas, gateway state and tiered topics" : feature;
  return {
    kind: "state-unloadable",
    severity: "problem",
    what: `${name}-${partition} cannot be loaded, so the ${lost} that depend on it are unavailable: ${failure.message}`,
    next:
      failure.code === "CORRUPT_MESSAGE"
        ? `start any broker that is down, since its replica may be intact. If no replica is, ${stateLossAdvice(name)}`
        : "the broker retries; check its disk",
    resources: [{ type: "topic", name }],
  };
}

/** The advice of last resort for a corrupt internal topic, whose records can be neither skipped nor deleted. */
export function stateLossAdvice(name: string): string {
  const remove = commandAdvice("topic rm", name, "--yes");
  return `follow "Groups, queues or transactions fail" in docs/runbooks.md: ${remove} loses ${internalTopicContents.get(name)}`;
}
