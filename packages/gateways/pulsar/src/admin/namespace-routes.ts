// The routes for the cluster's name, tenants and namespaces.

import { RestError } from "@varve/listener";
import { isJsonArray, type Json } from "@varve/schemas";
import { pulsarTenantBytesMax } from "../limits.ts";
import {
  audited,
  type Call,
  flag,
  objectOf,
  type Routes,
  rejectSetFields,
  requireOnCluster,
  unsupported,
} from "./call.ts";
import { nameOf, type TenantInfo } from "./namespaces.ts";
import { applyPolicies, policiesFrom } from "./policy-routes.ts";

export const namespaceRoutes: Routes = {
  "GET /admin/v2/clusters": ({ context }) => [context.clusterId],

  "GET /admin/v2/tenants": async (call) => (await namesOf(call)).filter((name) => !name.includes("/")),

  async "GET /admin/v2/tenants/*"(call, tenant) {
    requireOnCluster(call, "describe");
    const stored = await call.namespaces.require(nameOf(tenant), call.signal);
    return stored.tenant ?? { adminRoles: [], allowedClusters: [call.context.clusterId] };
  },

  async "PUT /admin/v2/tenants/*"(call, tenant) {
    requireOnCluster(call, "create");
    const creation = call.namespaces.create(nameOf(tenant), { tenant: tenantInfoOf(call) }, call.signal);
    await audited(call, "create-tenant", `tenant ${tenant}`, creation);
  },

  async "POST /admin/v2/tenants/*"(call, tenant) {
    requireOnCluster(call, "alter-configs");
    const info = tenantInfoOf(call);
    await call.namespaces.require(nameOf(tenant), call.signal);
    await audited(
      call,
      "alter-tenant",
      `tenant ${tenant}`,
      call.namespaces.update(tenant, () => ({ tenant: info }), call.signal),
    );
  },

  "DELETE /admin/v2/tenants/*": (call, tenant) => remove(call, "tenant", nameOf(tenant)),

  async "GET /admin/v2/namespaces/*"(call, tenant) {
    const names = await namesOf(call);
    await call.namespaces.require(nameOf(tenant), call.signal);
    return names.filter((name) => name.startsWith(`${tenant}/`));
  },

  async "GET /admin/v2/namespaces/*/*"(call, ...parts) {
    requireOnCluster(call, "describe");
    const { policies = {} } = await call.namespaces.require(nameOf(...parts), call.signal);
    return {
      replication_clusters: [call.context.clusterId],
      deduplicationEnabled: policies["pulsar.deduplication.enable"],
      schema_compatibility_strategy: policies["pulsar.schema.compatibility"] ?? "UNDEFINED",
    };
  },

  async "PUT /admin/v2/namespaces/*/*"(call, tenant, local) {
    requireOnCluster(call, "create");
    const name = nameOf(tenant, local);
    const policies = newPoliciesOf(call);
    await call.namespaces.require(tenant, call.signal);
    await audited(
      call,
      "create-namespace",
      `namespace ${name}`,
      call.namespaces.create(name, { policies }, call.signal),
    );
    await applyPolicies(call, name, {}, policies);
  },

  "DELETE /admin/v2/namespaces/*/*": (call, ...parts) => remove(call, "namespace", nameOf(...parts)),

  /**
   * Lists a namespace's topics. Pattern subscriptions ask for this, so it needs no permission on the cluster, and
   * the namespace need not have been created.
   */
  "GET /admin/v2/namespaces/*/*/topics": ({ node, caller, query }, tenant, local) =>
    query.get("mode") === "NON_PERSISTENT" ? [] : node.topics.list(caller, `${tenant}/${local}`),
};

function namesOf(call: Call): Promise<string[]> {
  requireOnCluster(call, "describe");
  return call.namespaces.names(call.signal);
}

/** Deletes a tenant or a namespace. As in Pulsar with its default settings, `force` is rejected. */
async function remove(call: Call, kind: string, name: string): Promise<void> {
  requireOnCluster(call, "alter");
  if (flag(call, "force")) throw new RestError(405, `a ${kind} cannot be deleted by force; empty it first`);
  await audited(call, `delete-${kind}`, `${kind} ${name}`, call.namespaces.delete(name, call.signal));
}

function tenantInfoOf(call: Call): TenantInfo {
  if (call.http.body.length > pulsarTenantBytesMax)
    throw new RestError(413, `a tenant's description has at most ${pulsarTenantBytesMax} bytes`);
  const { adminRoles, allowedClusters, ...others } = objectOf(call);
  rejectSetFields(others, "tenant field");
  const roles = stringsOf(adminRoles, "adminRoles");
  // Without access control they have no effect in Pulsar either.
  if (roles.length > 0 && call.context.config["access.control"] !== "off")
    throw unsupported("adminRoles; grant permissions with varve acl");
  return { adminRoles: roles, allowedClusters: oneCluster(allowedClusters, "allowedClusters") };
}

/**
 * Parses a new namespace's policies. `bundles` is ignored: it only spreads a namespace over brokers, which Varve
 * does for each partition.
 */
function newPoliciesOf(call: Call) {
  const {
    deduplicationEnabled,
    schema_compatibility_strategy,
    replication_clusters,
    bundles: _,
    ...rest
  } = objectOf(call);
  const {
    is_allow_auto_update_schema: allowsUpdates,
    schema_auto_update_compatibility_strategy: old,
    ...others
  } = rest;
  if (allowsUpdates === false) throw unsupported("the namespace policy is_allow_auto_update_schema");
  rejectSetFields(
    { ...others, schema_auto_update_compatibility_strategy: old === "Full" ? null : (old ?? null) },
    "namespace policy",
  );
  oneCluster(replication_clusters, "replication_clusters");
  return policiesFrom(deduplicationEnabled, schema_compatibility_strategy);
}

/** Validates a list of clusters, in which any single name stands for this cluster. */
function oneCluster(json: Json | undefined, field: string): string[] {
  const clusters = stringsOf(json, field);
  if (clusters.length > 1) throw unsupported(`geo-replication; ${field} may name one cluster`);
  return clusters;
}

function stringsOf(json: Json | undefined, field: string): string[] {
  const list = json ?? [];
  if (isJsonArray(list) && list.every((item) => typeof item === "string")) return list as string[];
  throw new RestError(400, `${field} must be an array of strings`);
}
