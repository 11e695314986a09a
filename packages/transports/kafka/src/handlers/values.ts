// Converts between Varve's values and their form in Kafka messages.

import type { Isolation, Outcome } from "@varve/api";
import { type ErrorCode, errorTable, failureOf, hostOf, replaceWildcard } from "@varve/model";
import type { RequestContext } from "../handler.ts";

/** Kafka's number for an error code, or 0 for no error. */
export function errorNumber(code: ErrorCode | undefined): number {
  return code === undefined ? 0 : errorTable[code].code;
}

/** Turns a `ClusterError` into a failed outcome. */
export async function attempt<T>(call: () => T | Promise<T>): Promise<Outcome<T>> {
  try {
    return { kind: "ok", value: await call() };
  } catch (error) {
    return { kind: "failed", failure: failureOf(error) };
  }
}

/** Converts an epoch from a request, in which Kafka sends -1 for an unknown one. */
export function optionalEpoch(epoch: number): number | undefined {
  return epoch < 0 ? undefined : epoch;
}

export function isolationOf(isolationLevel: number): Isolation {
  return isolationLevel === 0 ? "read-uncommitted" : "read-committed";
}

/**
 * Splits a broker's address into host and port. Kafka clients cannot dial a wildcard host, so that becomes the one
 * this client connected to.
 */
export function endpointOf(
  address: string,
  { connection }: RequestContext,
): { readonly host: string; readonly port: number } {
  return {
    host: hostOf(replaceWildcard(address, connection.localAddress)) ?? "",
    port: Number(address.slice(address.lastIndexOf(":") + 1)),
  };
}
