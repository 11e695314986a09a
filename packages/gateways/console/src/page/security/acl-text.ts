// An ACL in words, and on the command line.

import type { AclRow } from "@varve/rest-api";
import type { Command } from "../text/cli.ts";

export const typeNames: Readonly<Record<AclRow["resourceType"], string>> = {
  topic: "Topic",
  group: "Group or queue",
  "transactional-id": "Transactional id",
  cluster: "Cluster",
};

export function userOf({ principal }: AclRow): string {
  return principal.slice("User:".length);
}

/** Describes an ACL in words, as in `allow alice read on topic prefix "orders."`. */
export function aclText(acl: AclRow): string {
  const { permission, operation, resourceType, resourceName, patternType, host, keyPrefix } = acl;
  const keys = keyPrefix === undefined ? "" : `key prefix ${JSON.stringify(keyPrefix)} of `;
  const noun = resourceType.replace("-", " ");
  const named = `${noun}${patternType === "prefixed" ? " prefix" : ""} ${JSON.stringify(resourceName)}`;
  const resource = resourceType === "cluster" ? "the cluster" : resourceName === "*" ? `every ${noun}` : named;
  const user = userOf(acl) === "*" ? "every user" : userOf(acl);
  return `${permission} ${user} ${operation} on ${keys}${resource}${host === "*" ? "" : ` from ${host}`}`;
}

function resourceFlag({ resourceType, resourceName, patternType, keyPrefix }: AclRow) {
  if (resourceType === "cluster") return { cluster: true };
  return {
    [patternType === "prefixed" ? `${resourceType}-prefix` : resourceType]: resourceName,
    "key-prefix": keyPrefix,
  };
}

/**
 * Builds the CLI command that creates ACLs.
 * @param acls at least one, which differ only in their operation.
 */
export function createCommand(acls: readonly AclRow[]): Command {
  const acl = acls[0]!;
  return {
    path: `acl ${acl.permission}`,
    args: [userOf(acl), acls.map(({ operation }) => operation).join(",")],
    flags: { ...resourceFlag(acl), host: acl.host !== "*" && acl.host },
  };
}

/** Builds the CLI command that deletes one ACL. It names every field, since the command deletes all ACLs that match. */
export function deleteCommand(acl: AclRow): Command {
  const { operation, permission, host } = acl;
  return {
    path: "acl remove",
    args: [userOf(acl), operation],
    flags: { ...resourceFlag(acl), permission, host, yes: true },
  };
}
