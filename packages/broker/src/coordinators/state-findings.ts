// Reports partitions of internal topics whose state a coordinator cannot load, or takes long to load.

import { catalogTopicName, commandAdvice, type Failure, internalTopicContents } from "@varve/model";
import { sizeText } from "../budget/pressure.ts";
import type { LocalFinding } from "../health-sources.ts";
import type { StateTopic } from "./state-topic.ts";

/**
 * The health finding for a partition of an internal topic that cannot be loaded.
 * @param feature what needs the topic, as a plural such as "transactions".
 */
export function unloadableFinding(name: string, feature: string, partition: number, failure: Failure): LocalFinding {
  return {
    kind: "state-unloadable",
    severity: "problem",
    what: `${name}-${partition} cannot be loaded, so the ${dependentsOf(name, feature)} that depend on it are unavailable: ${failure.message}`,
    next:
      failure.code === "CORRUPT_MESSAGE"
        ? `start any broker that is down, since its replica may be intact. If no replica is, ${stateLossAdvice(name)}`
        : "the broker retries; check its disk",
    resources: [{ type: "topic", name }],
  };
}

/** The health finding for a partition of an internal topic whose log a coordinator has been reading for `ageMs`. */
export function slowLoadFinding(
  { name, feature }: Pick<StateTopic, "name" | "feature">,
  partition: number,
  logBytes: number,
  ageMs: number,
): LocalFinding {
  const load = `${name}-${partition} has been loading its ${sizeText(logBytes)} for ${Math.floor(ageMs / 1_000)} s`;
  return {
    kind: "state-loading",
    severity: "problem",
    what: `${load}, so the ${dependentsOf(name, feature)} that depend on it wait`,
    next: "wait, and do not restart or demote this broker, since its successor would start the load again",
    resources: [{ type: "topic", name }],
  };
}

function dependentsOf(name: string, feature: string): string {
  return name === catalogTopicName ? "schedules, schemas, gateway state and tiered topics" : feature;
}

/** The advice of last resort for a corrupt internal topic, whose records can be neither skipped nor deleted. */
export function stateLossAdvice(name: string): string {
  const remove = commandAdvice("topic rm", name, "--yes");
  return `follow "Groups, queues or transactions fail" in docs/runbooks.md: ${remove} loses ${internalTopicContents.get(name)}`;
}
