// The unary methods of the Security service.

import type {
  AccessDecision,
  AccessQuery,
  CallerDescription,
  Outcome,
  Quota,
  QuotaChange,
  SecurityApi,
  SecurityChanges,
  UserChange,
  UserDescription,
} from "@varve/api";
import { type Acl, type AclFilter, aclOperations, aclResourceTypes, quotaKeys, saslMechanisms, scramMechanisms } from "@varve/model";
import { type contract, securityMethods } from "@varve/proto";
import type { Nothing } from "../admin/cluster.ts";
import { type Operation, operation } from "../admin/operation.ts";
import { bounded, fromOutcome, invalidRequest, toOutcome } from "../admin/values.ts";
import {
  fromChangeOutcomes,
  fromQuotaValues,
  fromUserChange,
  oneOf,
  toAcl,
  toAclFilter,
  toChangeOutcomes,
  toQuotaValues,
  toUserChange,
} from "./values.ts";

export type SecurityOperation<Request, Result> = Operation<SecurityApi, Request, Result>;
/** The controller serves these too, under another path. */
type ChangeOperation<Request, Value> = Operation<SecurityChanges, Request, readonly Outcome<Value>[]>;

export const listUsers: SecurityOperation<Nothing, readonly UserDescription[]> = operation(securityMethods.ListUsers, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: ({ users }) =>
    users.map(({ name, credentials }) => ({
      name,
      credentials: credentials.map(({ mechanism, iterations }) => ({
        mechanism: oneOf(scramMechanisms, mechanism, "mechanism"),
        iterations,
      })),
    })),
  fromResult: (users) => ({ users }),
  call: (api, _request, signal) => api.listUsers(signal),
});

export const alterUsers: ChangeOperation<readonly UserChange[], void> = operation(securityMethods.AlterUsers, {
  toRequest: ({ changes }) => bounded(changes, "changes").map(toUserChange),
  fromRequest: (changes) => ({ changes: changes.map(fromUserChange) }),
  toResult: toChangeOutcomes,
  fromResult: fromChangeOutcomes,
  call: (api, changes, signal) => api.alterUsers(changes, signal),
});

export const listAcls: SecurityOperation<AclFilter, readonly Acl[]> = operation(securityMethods.ListAcls, {
  toRequest: ({ filter }) => toAclFilter(filter ?? {}),
  fromRequest: (filter) => ({ filter }),
  toResult: ({ acls }) => acls.map(toAcl),
  fromResult: (acls) => ({ acls }),
  call: (api, filter, signal) => api.listAcls(filter, signal),
});

export const createAcls: ChangeOperation<readonly Acl[], void> = operation(securityMethods.CreateAcls, {
  toRequest: ({ acls }) => bounded(acls, "acls").map(toAcl),
  fromRequest: (acls) => ({ acls }),
  toResult: toChangeOutcomes,
  fromResult: fromChangeOutcomes,
  call: (api, acls, signal) => api.createAcls(acls, signal),
});

export const deleteAcls: ChangeOperation<readonly AclFilter[], readonly Acl[]> = operation(securityMethods.DeleteAcls, {
  toRequest: ({ filters }) => bounded(filters, "filters").map(toAclFilter),
  fromRequest: (filters) => ({ filters }),
  toResult: ({ results }) => results.map((result) => toOutcome(result, ({ acls }) => acls.map(toAcl))),
  fromResult: (outcomes) => ({ results: outcomes.map((outcome) => fromOutcome(outcome, (acls) => ({ acls }))) }),
  call: (api, filters, signal) => api.deleteAcls(filters, signal),
});

export const listQuotas: SecurityOperation<Nothing, readonly Quota[]> = operation(securityMethods.ListQuotas, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: ({ quotas }) => quotas.map(({ user, values }) => ({ user, values: toQuotaValues(values) })),
  fromResult: (quotas) => ({ quotas: quotas.map(({ user, values }) => ({ user, values: fromQuotaValues(values) })) }),
  call: (api, _request, signal) => api.listQuotas(signal),
});

export interface AlterQuotasRequest {
  readonly changes: readonly QuotaChange[];
  readonly validateOnly: boolean;
}

export const alterQuotas: ChangeOperation<AlterQuotasRequest, void> = operation(securityMethods.AlterQuotas, {
  toRequest: ({ changes, validateOnly }) => ({
    changes: bounded(changes, "changes").map(({ user, set, unset }) => ({
      user,
      set: toQuotaValues(set),
      unset: bounded(unset, "unset").map((key) => oneOf(quotaKeys, key, "unset")),
    })),
    validateOnly,
  }),
  fromRequest: ({ changes, validateOnly }) => ({
    changes: changes.map((change) => ({ ...change, set: fromQuotaValues(change.set) })),
    validateOnly,
  }),
  toResult: toChangeOutcomes,
  fromResult: fromChangeOutcomes,
  call: (api, { changes, validateOnly }, signal) => api.alterQuotas(changes, validateOnly, signal),
});

export const syncAccess: SecurityOperation<Nothing, void> = operation(securityMethods.SyncAccess, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: () => undefined,
  fromResult: () => ({}),
  call: (api, _request, signal) => api.syncAccess(signal),
});

export const testAccess: SecurityOperation<AccessQuery, AccessDecision> = operation(securityMethods.TestAccess, {
  toRequest: (query) => ({
    user: query.user,
    host: query.host,
    operation: oneOf(aclOperations, query.operation, "operation"),
    resource: { type: oneOf(aclResourceTypes, query.resourceType, "resource_type"), name: query.resourceName },
  }),
  fromRequest: ({ resource, ...query }) => ({ ...query, resourceType: resource.type, resourceName: resource.name }),
  toResult: toAccessDecision,
  fromResult: (decision) => decision,
  call: (api, query, signal) => api.testAccess(query, signal),
});

export const describeCaller: SecurityOperation<Nothing, CallerDescription> = operation(securityMethods.DescribeCaller, {
  toRequest: () => ({}),
  fromRequest: () => ({}),
  toResult: ({ user, mechanism, isSuperUser, accessControl }) => ({
    user,
    mechanism: oneOf([...saslMechanisms, "certificate", "none"], mechanism, "mechanism"),
    isSuperUser,
    accessControl: oneOf(["off", "permissive", "enforce"], accessControl, "access_control"),
  }),
  fromResult: (caller) => caller,
  call: (api, _request, signal) => api.describeCaller(signal),
});

// biome-ignore lint/suspicious/noExplicitAny: the types differ per operation.
export const securityOperations: readonly SecurityOperation<any, any>[] = [
  listUsers,
  alterUsers,
  listAcls,
  createAcls,
  deleteAcls,
  listQuotas,
  alterQuotas,
  syncAccess,
  testAccess,
  describeCaller,
];

function toAccessDecision({ allowed, reason: text, acl }: contract.TestAccessResponse): AccessDecision {
  const reason = oneOf(["super-user", "no-acl-found", "acl", "default-deny"], text, "reason");
  if (reason === "default-deny") return { allowed: false, reason };
  if (reason !== "acl") return { allowed: true, reason };
  if (acl === null) throw invalidRequest("the decision lacks its ACL");
  return { allowed, reason, acl: toAcl(acl) };
}
