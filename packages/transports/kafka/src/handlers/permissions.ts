// Words authorization results as Kafka does. The services enforce them, but their views make a hidden
// topic look absent, and a client would keep retrying that.

import type { TopicReference } from "@varve/api";
import { type AclOperation, type AclResource, aclOperationsByType, clusterResource, type Failure } from "@varve/model";
import type { RequestContext } from "../handler.ts";
import { operationCodes } from "./security/acl-codes.ts";

type Access = Pick<RequestContext, "api" | "permissions">;

/**
 * Returns the denial of an operation on a topic, if any. A name is checked whether or not the topic exists. An
 * unknown id has no denial.
 */
export function topicDenial(
  { api, permissions }: Access,
  operation: AclOperation,
  topic: TopicReference,
): Failure | undefined {
  if ("name" in topic) return permissions.check(operation, { type: "topic", name: topic.name });
  const name = api.findTopic(topic)?.name;
  if (name !== undefined) return permissions.check(operation, { type: "topic", name });
  // Permissions are checked by name. This lookup has no effect, and tells a hidden id from an unknown one.
  const end = api.endOfEpoch({ id: { topicId: topic.topicId, partition: 0 }, epoch: 0, leaderEpoch: undefined });
  return end.kind === "failed" && end.failure.code === "TOPIC_AUTHORIZATION_FAILED" ? end.failure : undefined;
}

export function clusterDenial({ permissions }: Access, operation: AclOperation): Failure | undefined {
  return permissions.check(operation, clusterResource);
}

/**
 * Returns the ACL denial of an operation, if any, ahead of the broker's own check, so that a denial comes before
 * any validation error. In permissive mode, only the broker's check is audited.
 */
export function earlyDenial(
  { permissions }: Access,
  operation: AclOperation,
  resource: AclResource,
): Failure | undefined {
  return permissions.allows(operation, resource) ? undefined : permissions.check(operation, resource);
}

/** Returns the operations that the client may perform on a resource, as one bit for each (KIP-430). */
export function authorizedOperations({ permissions }: Access, resource: AclResource): number {
  if (resource.type === "cluster" && !permissions.allows("describe", resource)) return 0;
  const allowed = aclOperationsByType[resource.type].filter((operation) => permissions.allows(operation, resource));
  return allowed.reduce((bits, operation) => bits | (1 << operationCodes[operation]), 0);
}
