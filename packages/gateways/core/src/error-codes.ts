// Tells the cluster's errors apart.

import { ClusterError, type ErrorCode } from "@varve/model";

export function hasCode(error: unknown, ...codes: readonly ErrorCode[]): error is ClusterError {
  return error instanceof ClusterError && codes.includes(error.code);
}
