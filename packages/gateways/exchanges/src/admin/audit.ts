// Checks and audits a change that only an administrator may make.

import type { BusCaller } from "@varve/gateway";
import { type AclOperation, type AclResource, clusterResource } from "@varve/model";
import { ExchangeError } from "../errors.ts";

/**
 * Requires an ACL operation on the cluster.
 * @throws {ExchangeError} "denied", which is audited.
 */
export function requireAcl(
  { session }: BusCaller,
  operation: AclOperation,
  resource: AclResource = clusterResource,
): void {
  const failure = session.permissions.check(operation, resource);
  if (failure !== undefined) throw new ExchangeError("denied", failure.message);
}

export async function audited<Result>(
  { session }: BusCaller,
  action: string,
  target: string,
  change: Promise<Result>,
): Promise<Result> {
  try {
    const result = await change;
    session.permissions.auditChange(action, target, "ok");
    return result;
  } catch (error) {
    const isUnavailable = error instanceof ExchangeError && error.kind === "unavailable";
    session.permissions.auditChange(action, target, isUnavailable ? "REQUEST_TIMED_OUT" : "INVALID_REQUEST");
    throw error;
  }
}
