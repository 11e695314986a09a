// What managing access takes, and which changes can take it from the user who makes them.

import type { AclRow, Session } from "@varve/rest-api";
import type { Need } from "../shell/permissions.ts";

/** Requires a permission on the cluster, even if access control is in permissive mode. */
export function strictly(operation: AclRow["operation"]): Need {
  return { anyOf: [[operation, "cluster"]], isStrict: true };
}

const isAboutOwnAccess = ({ principal, resourceType, operation }: AclRow, user: string) =>
  resourceType === "cluster" &&
  ["all", "alter", "describe"].includes(operation) &&
  ["User:*", `User:${user}`].includes(principal);

/**
 * Whether an ACL change may take away the user's own access. It errs toward a warning: another ACL may still grant
 * the permission, or the host may differ.
 */
export function mayLockOut(
  { user, isSuperUser }: Pick<Session, "user" | "isSuperUser">,
  created: readonly AclRow[],
  deleted: readonly AclRow[],
): boolean {
  const own = (acls: readonly AclRow[], permission: AclRow["permission"]) =>
    acls.some((acl) => acl.permission === permission && isAboutOwnAccess(acl, user));
  return !isSuperUser && (own(created, "deny") || own(deleted, "allow"));
}
