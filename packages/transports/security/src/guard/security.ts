// The permissions needed to administer users, ACLs and quotas. They apply in permissive mode too.

import type { QuotaChange, SecurityApi, SecurityStore, UserChange } from "@varve/api";
import {
  type AclOperation,
  ClusterError,
  canonicalIp,
  clusterResource,
  describeAcl,
  isAccessKeyId,
  subjectOfText,
} from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import { auditEach } from "./batches.ts";

export function guardSecurity(store: SecurityStore, caller: Caller): SecurityApi {
  function requireEnabled(): void {
    if (caller.policy.mode === "off")
      throw new ClusterError("SECURITY_DISABLED", "this broker runs with access.control=off");
  }

  function requireAdmin(operation: AclOperation): void {
    requireEnabled();
    caller.requireStrictly(operation, clusterResource);
  }

  return {
    async listUsers(signal) {
      requireAdmin("describe");
      return store.listUsers(signal);
    },
    async alterUsers(changes, signal) {
      requireAdmin("alter");
      return auditEach(caller, "alter-user", changes.map(describeUserChange), store.alterUsers(changes, signal));
    },
    async listAccessKeys(user, signal) {
      requireAdmin("describe");
      return store.listAccessKeys(user, signal);
    },
    async listAcls(filter, signal) {
      requireAdmin("describe");
      return store.listAcls(filter, signal);
    },
    async createAcls(acls, signal) {
      requireAdmin("alter");
      return auditEach(caller, "create-acl", acls.map(describeAcl), store.createAcls(acls, signal));
    },
    async deleteAcls(filters, signal) {
      requireAdmin("alter");
      const targets = filters.map((filter) => JSON.stringify(filter));
      const outcomes = await auditEach(caller, "delete-acls", targets, store.deleteAcls(filters, signal));
      const removed = outcomes.flatMap((outcome) => (outcome.kind === "ok" ? outcome.value : []));
      for (const acl of removed) caller.auditChange("delete-acl", describeAcl(acl), "ok");
      return outcomes;
    },
    async listQuotas(signal) {
      caller.requireStrictly("describe-configs", clusterResource);
      return store.listQuotas(signal);
    },
    async alterQuotas(changes, validateOnly, signal) {
      caller.requireStrictly("alter-configs", clusterResource);
      return auditEach(
        caller,
        "alter-quota",
        validateOnly ? [] : changes.map(describeQuotaChange),
        store.alterQuotas(changes, validateOnly, signal),
      );
    },
    syncAccess: (signal) => store.syncAccess(signal),
    async testAccess({ user = caller.user, host = caller.host, operation, resource, key, clientId = "" }, signal) {
      requireEnabled();
      const ip = host === caller.host ? host : canonicalIp(host);
      if (ip === undefined) throw new ClusterError("INVALID_REQUEST", "the host must be an IP address");
      if (user !== caller.user) requireAdmin("describe");
      await store.syncAccess(signal);
      const { authorizer } = caller.policy;
      if (key === undefined) return authorizer.decide({ user, host: ip }, operation, resource);
      if (operation !== "read" && operation !== "write")
        throw new ClusterError("INVALID_REQUEST", "a key applies only to read and write on a topic");
      return authorizer.decideKey(
        { user, host: ip },
        { operation, topic: resource.name, clientId },
        subjectOfText(key),
      );
    },
    describeCaller: async () => caller.describe(),
  };
}

function describeUserChange({ name, set, remove, addAccessKey, removeAccessKey }: UserChange): string {
  const removed = remove === "all" ? ["remove"] : remove.map((mechanism) => `remove ${mechanism}`);
  const keys = [...describeKeyChange("remove", removeAccessKey), ...describeKeyChange("add", addAccessKey?.id)];
  return `${name}: ${[...removed, ...set.map(({ mechanism }) => `set ${mechanism}`), ...keys].join(", ")}`;
}

/**
 * Describes an access key's change for the audit log. Text that is no key id is left out, since it may be a secret
 * in the wrong place.
 */
function describeKeyChange(verb: string, id: string | undefined): string[] {
  return id === undefined ? [] : [`${verb} access key ${isAccessKeyId(id) ? id : "(malformed)"}`];
}

function describeQuotaChange({ user, clientId, set, unset }: QuotaChange): string {
  const entity = clientId === undefined ? user : `${user} client ${clientId}`.trimStart();
  return `${entity}: ${[...Object.entries(set).map(([key, value]) => `${key}=${value}`), ...unset.map((key) => `unset ${key}`)].join(", ")}`;
}
