// Reports topics whose Pulsar name lets a user reach messages that its ACLs on that name would not.

import type { HealthFinding } from "@varve/api";
import { type Acl, aliasedTopicOf, commandAdvice, everyPrincipal } from "@varve/model";
import { TimeSlicer } from "@varve/runtime";
import type { BrokerContext } from "../context.ts";
import { findingsPerSourceMax } from "../health-sources.ts";

const key = "pulsar.topic.name";
const namedPrincipalsMax = 5;

/**
 * Reports topics whose Pulsar name (an alias) lets a user reach messages that its ACLs would deny. Aliases concern
 * the whole cluster, so only the broker that was asked for health reports them.
 */
export async function aliasFindings(
  { clock, metadata, nodeId }: BrokerContext,
  signal: AbortSignal,
): Promise<readonly HealthFinding[]> {
  const { topics, acls } = metadata.image;
  const slicer = new TimeSlicer(clock);
  const findings: HealthFinding[] = [];
  for (const { name, config } of topics.values()) {
    const aliased = aliasedTopicOf(name, key, config[key]);
    if (aliased === undefined) continue;
    const principals = principalsOnlyOf([...acls.values()], name, aliased).slice(0, namedPrincipalsMax);
    if (principals.length > 0) {
      findings.push({
        kind: "shared-name",
        severity: "warning",
        what: `topic ${name} has the Pulsar name ${JSON.stringify(config[key])}, so ${principals.join(", ")} can read or write its messages without that right on ${aliased}`,
        next: `if that is intended, grant the right on ${aliased} too; otherwise run ${commandAdvice("topic alter", name, "--unset", key)}`,
        brokerId: nodeId,
        resources: [name, aliased].map((one) => ({ type: "topic", name: one })),
      });
    }
    if (findings.length === findingsPerSourceMax || signal.aborted) break;
    if (slicer.shouldYield) await slicer.yieldNow();
  }
  return findings;
}

/** The principals that an ACL lets read or write `topic`, but not `other`. */
function principalsOnlyOf(acls: readonly Acl[], topic: string, other: string): string[] {
  const found = (["read", "write"] as const).flatMap((operation) => {
    const holders = (name: string, permission: Acl["permission"]) => {
      const applies = (acl: Acl) => acl.permission === permission && [operation, "all"].includes(acl.operation);
      return new Set(acls.filter((acl) => coversTopic(acl, name) && applies(acl)).map(({ principal }) => principal));
    };
    const accessTo = (name: string) => {
      const [allowed, denied] = [holders(name, "allow"), holders(name, "deny")];
      return (principal: string) =>
        (allowed.has(principal) || allowed.has(everyPrincipal)) &&
        !denied.has(principal) &&
        !denied.has(everyPrincipal);
    };
    const [hasTopic, hasOther] = [accessTo(topic), accessTo(other)];
    return [...holders(topic, "allow")].filter((principal) => hasTopic(principal) && !hasOther(principal));
  });
  return [...new Set(found)];
}

function coversTopic({ resourceType, patternType, resourceName }: Acl, topic: string): boolean {
  if (resourceType !== "topic") return false;
  return patternType === "prefixed" ? topic.startsWith(resourceName) : resourceName === topic || resourceName === "*";
}
