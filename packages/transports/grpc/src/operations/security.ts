// The rows of the Security service. See table.ts.

import type { ControllerApi, SecurityApi } from "@varve/api";
import { saslMechanisms } from "@varve/model";
import { securityMethods } from "@varve/proto";
import { mapOutcomes } from "../admin/values.ts";
import { entriesMax } from "../limits.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type { SecurityService } from "./value-types.gen.ts";
import {
  fromAccessDecision,
  fromAccessQuery,
  fromAcl,
  fromAclFilter,
  fromQuotaChange,
  fromQuotaValues,
  fromUserChange,
  oneOf,
  toAccessDecision,
  toAccessQuery,
  toAcl,
  toAclFilter,
  toQuotaChange,
  toQuotaValues,
  toUserChange,
  withMechanism,
} from "./values/security.ts";

export const securityOperations: Operations<SecurityApi> = defineOperations<
  SecurityApi,
  SecurityService,
  keyof ControllerApi
>(rpcsOf(securityMethods), {
  listUsers: {
    route: "any",
    request: [],
    result: {
      decode: ({ users }) =>
        users.map(({ name, credentials }) => ({ name, credentials: credentials.map(withMechanism) })),
      encode: (users) => ({ users }),
    },
  },
  alterUsers: {
    route: "forward to controller",
    request: {
      decode: ({ changes }) => [changes.map(toUserChange)],
      encode: (changes) => ({ changes: changes.map(fromUserChange) }),
    },
    bounds: { changes: entriesMax, set: entriesMax, remove: entriesMax },
    result: "results",
  },
  listAccessKeys: {
    route: "any",
    request: { decode: ({ user }) => [user], encode: (user) => ({ user }) },
    result: { decode: ({ keys }) => keys, encode: (keys) => ({ keys }) },
  },
  listAcls: {
    route: "any",
    request: {
      decode: ({ filter }) => [toAclFilter(filter ?? {})],
      encode: (filter) => ({ filter: fromAclFilter(filter) }),
    },
    result: { decode: ({ acls }) => acls.map(toAcl), encode: (acls) => ({ acls: acls.map(fromAcl) }) },
  },
  createAcls: {
    route: "forward to controller",
    request: { decode: ({ acls }) => [acls.map(toAcl)], encode: (acls) => ({ acls: acls.map(fromAcl) }) },
    bounds: { acls: entriesMax },
    result: "results",
  },
  deleteAcls: {
    route: "forward to controller",
    request: {
      decode: ({ filters }) => [filters.map(toAclFilter)],
      encode: (filters) => ({ filters: filters.map(fromAclFilter) }),
    },
    bounds: { filters: entriesMax },
    result: {
      decode: ({ results }) => mapOutcomes(results, ({ acls }) => acls.map(toAcl)),
      encode: (outcomes) => ({ results: mapOutcomes(outcomes, (acls) => ({ acls: acls.map(fromAcl) })) }),
    },
  },
  listQuotas: {
    route: "any",
    request: [],
    result: {
      decode: ({ quotas, clientQuotas }) =>
        [...quotas, ...clientQuotas].map((quota) => ({ ...quota, values: toQuotaValues(quota.values) })),
      encode(quotas) {
        const all = quotas.map((quota) => ({ ...quota, values: fromQuotaValues(quota.values) }));
        return {
          quotas: all.filter(({ clientId }) => clientId === undefined),
          clientQuotas: all.filter(({ clientId }) => clientId !== undefined),
        };
      },
    },
  },
  alterQuotas: {
    route: "forward to controller",
    request: {
      decode: ({ changes, validateOnly }) => [changes.map(toQuotaChange), validateOnly],
      encode: (changes, validateOnly) => ({
        changes: changes.map(fromQuotaChange),
        validateOnly,
      }),
    },
    bounds: { changes: entriesMax, unset: entriesMax },
    result: "results",
  },
  syncAccess: { route: "any", request: [], result: "nothing" },
  testAccess: {
    route: "any",
    request: { decode: (request) => [toAccessQuery(request)], encode: fromAccessQuery },
    result: { decode: toAccessDecision, encode: fromAccessDecision },
  },
  describeCaller: {
    route: "any",
    request: [],
    result: {
      decode: (caller) => ({
        ...caller,
        mechanism: oneOf([...saslMechanisms, "certificate", "access-key", "none"], caller.mechanism, "mechanism"),
        accessControl: oneOf(["off", "permissive", "enforce"], caller.accessControl, "access_control"),
      }),
      encode: (caller) => caller,
    },
  },
});
