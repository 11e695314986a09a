// The methods of google.iam.v1.IAMPolicy. A policy is stored with its resource and returned, but only ACLs permit anything.

import type { Named, NamedAccess, NamedRegistry } from "@varve/gateway";
import { encodeUtf8 } from "@varve/model";
import { invalidArgument, notFound, quoted, StatusError, unimplemented } from "./errors.ts";
import { policyLengthMax } from "./limits.ts";
import { method, type UnaryMethod } from "./method.ts";
import { applyMask } from "./names.ts";
import type { Call, StoredPolicy, WithPolicy } from "./resources/registries.ts";
import type { Services } from "./services.ts";
import * as wire from "./wire/iam-messages.ts";
import type { Decoded } from "./wire/schema.ts";

type PolicyMessage = Decoded<typeof wire.policy>;

/** A topic, subscription, snapshot or schema that the caller may describe. */
interface Resource {
  readonly policy: StoredPolicy | undefined;
  allows(access: NamedAccess): boolean;
  /**
   * Changes the resource's IAM policy.
   * @param change called again after a conflict.
   */
  update(change: (current: StoredPolicy | undefined) => StoredPolicy): Promise<StoredPolicy | undefined>;
}

const common = { get: "describe", getIamPolicy: "describe", setIamPolicy: "alter", delete: "delete" } as const;
/** Maps each of Google's IAM permissions to the kind of access that Varve's ACLs must allow for it. */
const permissions: ReadonlyMap<string, NamedAccess> = new Map(
  Object.entries({
    topics: { ...common, update: "alter", publish: "write", attachSubscription: "read" },
    subscriptions: { ...common, update: "alter", consume: "read" },
    snapshots: { ...common, update: "alter", seek: "read" },
    schemas: {
      ...common,
      commit: "alter",
      rollback: "alter",
      listRevisions: "describe",
      attach: "describe",
      validate: "describe",
    },
  } as const).flatMap(([collection, verbs]) =>
    Object.entries(verbs).map(([verb, access]) => [`pubsub.${collection}.${verb}`, access] as const),
  ),
);
/** Google's version of a policy that has conditions. */
const conditionalVersion = 3;

export const iamMethods: Readonly<Record<string, UnaryMethod>> = {
  GetIamPolicy: method(wire.getPolicyRequest, wire.policy, async (services, call, { resource }) =>
    policyMessage((await resourceOf(services, call, resource)).policy),
  ),
  SetIamPolicy: method(wire.setPolicyRequest, wire.policy, async (services, call, request) => {
    const { policy, updateMask } = request;
    if (policy === undefined) throw invalidArgument("the request has no policy");
    if (policy.auditConfigs) throw unimplemented("audit_configs");
    if (!policy.bindings.every(({ role, members }) => role !== "" && !members.includes("")))
      throw invalidArgument("a binding needs a role, and its members must not be empty");
    if (JSON.stringify(policy.bindings).length > policyLengthMax)
      throw invalidArgument(`a policy may have ${policyLengthMax} characters`);
    const resource = await resourceOf(services, call, request.resource);
    const stored = await resource.update((current) => {
      const before = policyMessage(current);
      if (policy.etag.length > 0 && policy.etag.join() !== before.etag.join())
        throw new StatusError("ABORTED", "the policy has changed since it was read; read it again");
      const mutable = ["bindings", "etag", "version", "auditConfigs"] as const;
      const { bindings } = updateMask?.paths.length ? applyMask(before, policy, updateMask, mutable) : policy;
      return { revision: (current?.revision ?? 0) + 1, bindings };
    });
    services.registries.gateway.ignoredOptions.warn(
      "pubsub",
      "IAM policy, which is stored but not enforced",
      "bindings",
    );
    return policyMessage(stored);
  }),
  TestIamPermissions: method(wire.testPermissionsRequest, wire.permissionList, async (services, call, request) => {
    const resource = await resourceOf(services, call, request.resource);
    const prefix = `pubsub.${collectionOf(request.resource)}.`;
    const isHeld = (permission: string) => {
      const access = permission.startsWith(prefix) ? permissions.get(permission) : undefined;
      return access !== undefined && resource.allows(access);
    };
    return { permissions: request.permissions.filter(isHeld) };
  }),
};

function collectionOf(name: string): string | undefined {
  return name.split("/", 3)[2];
}

function policyMessage({ revision, bindings }: StoredPolicy = { revision: 0, bindings: [] }): PolicyMessage {
  const version = bindings.some(({ condition }) => condition !== undefined) ? conditionalVersion : 1;
  return { version, etag: encodeUtf8(String(revision)), bindings, auditConfigs: false };
}

async function resourceOf(services: Services, call: Call, name: string): Promise<Resource> {
  const { registries, topics, subscriptions, snapshots, schemas } = services;
  switch (collectionOf(name)) {
    case "topics":
      return entryResource(registries.topics, call, await topics.get(call, name));
    case "subscriptions":
      return entryResource(registries.subscriptions, call, await subscriptions.get(call, name));
    case "snapshots":
      return entryResource(registries.snapshots, call, await snapshots.get(call, name));
    case "schemas":
      return {
        policy: (await schemas.get(call, name, "describe")).policy,
        allows: (access) =>
          schemas.allows(call, name, access === "describe" || access === "delete" ? access : "alter-configs"),
        update: async (change) =>
          (await schemas.update(call, name, (current) => ({ ...current, policy: change(current.policy) }))).policy,
      };
    default:
      throw invalidArgument(`${quoted(name)} is not a topic, a subscription, a snapshot or a schema`);
  }
}

function entryResource<Attributes extends WithPolicy>(
  registry: NamedRegistry<Attributes>,
  { caller, signal }: Call,
  entry: Named<Attributes>,
): Resource {
  return {
    policy: entry.attributes.policy,
    allows: (access) => registry.allows(caller, access, entry),
    async update(change) {
      const apply = ({ attributes }: Named<Attributes>) => ({
        attributes: { ...attributes, policy: change(attributes.policy) },
      });
      const updated = await registry.update(caller, entry.name, apply, signal);
      if (updated === undefined) throw notFound(entry.name);
      return updated.attributes.policy;
    },
  };
}
