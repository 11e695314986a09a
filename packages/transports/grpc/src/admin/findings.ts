// Converts health findings, whose resources are three lists of names on the wire.

import type { HealthFinding } from "@varve/api";
import type { AclResourceType } from "@varve/model";
import type { contract } from "@varve/proto";

export function toFinding(finding: contract.HealthFinding): HealthFinding {
  const { kind, isProblem, what, next, brokerId, clientError, ...names } = finding;
  const typed = (type: AclResourceType, list: readonly string[]) => list.map((name) => ({ type, name }));
  const resources = [
    ...typed("topic", names.topicNames),
    ...typed("group", names.groupIds),
    ...typed("transactional-id", names.transactionalIds),
  ];
  const severity = isProblem ? "problem" : "warning";
  return { kind, severity, what, next, brokerId, resources, ...(clientError && { clientError }) };
}

export function fromFinding({ severity, resources, ...finding }: HealthFinding): contract.HealthFindingInput {
  const named = (type: AclResourceType) =>
    resources.filter((resource) => resource.type === type).map(({ name }) => name);
  return {
    ...finding,
    isProblem: severity === "problem",
    topicNames: named("topic"),
    groupIds: named("group"),
    transactionalIds: named("transactional-id"),
  };
}
