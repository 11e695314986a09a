// Unsigned 64-bit integers in fixed layouts, as numbers up to 2^53 - 1.

import { ClusterError } from "@varve/model";

export function putU64(view: DataView, at: number, value: number): void {
  view.setBigUint64(at, BigInt(value));
}

/** @throws {ClusterError} INVALID_REQUEST above 2^53 - 1, which is never written. */
export function getU64(view: DataView, at: number): number {
  const value = Number(view.getBigUint64(at));
  if (!Number.isSafeInteger(value)) throw new ClusterError("INVALID_REQUEST", `a number above 2^53 - 1 at byte ${at}`);
  return value;
}
