// Converts and validates the values that several messages of security.proto share. An unknown
// enumerated value is rejected: a default in its place could make a filter select every ACL.

import type { Outcome, UserChange } from "@varve/api";
import {
  type Acl,
  type AclFilter,
  aclOperations,
  aclResourceTypes,
  type QuotaKey,
  type QuotaValues,
  quotaKeys,
  scramMechanisms,
} from "@varve/model";
import type { contract } from "@varve/proto";
import { bounded, fromOutcome, invalidRequest, toOutcome } from "../admin/values.ts";

const permissions = ["allow", "deny"] as const;
const patternTypes = ["literal", "prefixed"] as const;

/** @throws {ClusterError} INVALID_REQUEST unless `value` is among `choices`. */
export function oneOf<const Choice extends string>(choices: readonly Choice[], value: string, field: string): Choice {
  const choice = choices.find((known) => known === value);
  if (choice === undefined) throw invalidRequest(`${field} must be one of ${choices.join(", ")}`);
  return choice;
}

function optionalOneOf<const Choice extends string>(
  choices: readonly Choice[],
  value: string | undefined,
  field: string,
): Choice | undefined {
  return value === undefined ? undefined : oneOf(choices, value, field);
}

export function toAcl({ principal, host, permission, operation, resourceType, resourceName, patternType }: contract.Acl): Acl {
  return {
    principal,
    host,
    permission: oneOf(permissions, permission, "permission"),
    operation: oneOf(aclOperations, operation, "operation"),
    resourceType: oneOf(aclResourceTypes, resourceType, "resource_type"),
    resourceName,
    patternType: oneOf(patternTypes, patternType, "pattern_type"),
  };
}

export function toAclFilter(filter: contract.AclFilter): AclFilter {
  return {
    principal: filter.principal,
    host: filter.host,
    permission: optionalOneOf(permissions, filter.permission, "permission"),
    operation: optionalOneOf(aclOperations, filter.operation, "operation"),
    resourceType: optionalOneOf(aclResourceTypes, filter.resourceType, "resource_type"),
    resourceName: filter.resourceName,
    patternType: optionalOneOf([...patternTypes, "match"], filter.patternType, "pattern_type"),
  };
}

export function toUserChange({ name, set, remove, removeAll, requires }: contract.UserChange): UserChange {
  if (removeAll && remove.length > 0) throw invalidRequest("remove must be empty if remove_all is set");
  return {
    name,
    set: bounded(set, "set").map((credential) => ({ ...credential, mechanism: oneOf(scramMechanisms, credential.mechanism, "mechanism") })),
    remove: removeAll ? "all" : bounded(remove, "remove").map((mechanism) => oneOf(scramMechanisms, mechanism, "remove")),
    requires: optionalOneOf(["absent", "present"], requires, "requires"),
  };
}

export function fromUserChange({ remove, ...change }: UserChange): contract.UserChangeInput {
  return remove === "all" ? { ...change, removeAll: true } : { ...change, remove };
}

export function toQuotaValues(entries: readonly contract.QuotaValue[]): QuotaValues {
  const values: { [Key in QuotaKey]?: number } = {};
  for (const entry of entries) {
    const key = oneOf(quotaKeys, entry.key, "key");
    if (key in values) throw invalidRequest(`${key} is set twice`);
    values[key] = entry.value;
  }
  return values;
}

export function fromQuotaValues(values: QuotaValues): readonly contract.QuotaValueInput[] {
  return Object.entries(values).flatMap(([key, value]) => (value === undefined ? [] : { key, value }));
}

export function toChangeOutcomes({ results }: { readonly results: readonly contract.SecurityChangeResult[] }): readonly Outcome<void>[] {
  return results.map((result) => toOutcome(result, () => undefined));
}

export function fromChangeOutcomes(outcomes: readonly Outcome<void>[]): {
  readonly results: readonly contract.SecurityChangeResultInput[];
} {
  return { results: outcomes.map((outcome) => fromOutcome(outcome, () => ({}))) };
}
