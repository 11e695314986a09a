// One request to the admin API: its caller, query and body, and the checks that all routes share.

import type { BusCaller, ProtocolContext } from "@varve/gateway";
import { type HttpRequest, RestError } from "@varve/listener";
import {
  type AclOperation,
  ClusterError,
  clusterResource,
  decodeUtf8Strictly,
  toFailure,
  withoutBom,
} from "@varve/model";
import { Budget, isJsonObject, type Json, type JsonObject, readJson } from "@varve/schemas";
import type { PulsarNode } from "../node.ts";
import type { Namespaces } from "./namespaces.ts";

export interface Call {
  readonly context: ProtocolContext;
  readonly node: PulsarNode;
  readonly namespaces: Namespaces;
  readonly caller: BusCaller;
  readonly http: HttpRequest;
  readonly query: ReadonlyMap<string, string>;
  /** Aborts when the client leaves, or the request has taken too long. */
  readonly signal: AbortSignal;
}

/**
 * The admin API's handlers, by method and path. Each `*` is passed as an argument. A handler returns JSON, or
 * undefined for a 204.
 */
export type Routes = Readonly<Record<string, (call: Call, ...segments: string[]) => unknown>>;

const bodyStepsMax = 100_000;

/** Parses the request's JSON body. Null if it is empty. */
export function bodyOf({ http }: Call): Json {
  if (http.body.length === 0) return null;
  try {
    return readJson(withoutBom(decodeUtf8Strictly(http.body)), new Budget(bodyStepsMax)).value;
  } catch {
    throw new RestError(400, "the body is not valid JSON, or has too many values");
  }
}

export function objectOf(call: Call): JsonObject {
  const body = bodyOf(call) || {};
  if (isJsonObject(body)) return body;
  throw new RestError(400, "the body must be a JSON object");
}

export function flag({ query }: Call, name: string, fallback = false): boolean {
  const text = query.get(name)?.toLowerCase() ?? String(fallback);
  if (text === "true" || text === "false") return text === "true";
  throw new RestError(400, `${name} must be true or false`);
}

export function wholeNumberOf(text: string, what: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new RestError(400, `${what} must be a whole number`);
}

export function unsupported(what: string): RestError {
  return new RestError(412, `Varve does not support ${what}`);
}

/**
 * Rejects unsupported fields that are set. Clients send every field of a structure, so a value that Pulsar takes
 * for "not set" passes.
 */
export function rejectSetFields(fields: JsonObject, kind: string): void {
  const isUnset = (value: Json | undefined): boolean =>
    typeof value === "object" && value !== null
      ? Object.values(value).every(isUnset)
      : !value || value === -1 || value === "None" || value === "UNDEFINED";
  const name = Object.keys(fields).find((key) => !isUnset(fields[key]));
  if (name !== undefined) throw unsupported(`the ${kind} ${name.slice(0, 100)}`);
}

/** Requires an ACL operation on the cluster, and audits a denial. */
export function requireOnCluster({ caller }: Call, operation: AclOperation): void {
  const denial = caller.session.permissions.check(operation, clusterResource);
  if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
}

/** Runs and audits a change that the node makes with its own permissions. */
export async function audited<Result>({ caller }: Call, action: string, target: string, change: Promise<Result>) {
  const { permissions } = caller.session;
  try {
    const result = await change;
    permissions.auditChange(action, target, "ok");
    return result;
  } catch (error) {
    const isRejected = error instanceof RestError;
    permissions.auditChange(action, target, isRejected ? "INVALID_REQUEST" : toFailure(error).code);
    throw error;
  }
}
