// The routes of users and their permissions. They call the cluster as the caller, so its checks and its audit log apply.
// A permission for a whole virtual host is the ACLs on that host's topic prefix.

import { topicNameOf } from "@varve/gateway-exchanges";
import { RestError } from "@varve/listener";
import { type Acl, type AclOperation, clusterResource, newAclProblem } from "@varve/model";
import { type Call, found, type Routes, Status } from "../call.ts";

type Security = Awaited<ReturnType<Call["context"]["gateway"]["acquire"]>>["varve"]["admin"]["security"];

const operationsOf = { configure: ["create", "delete"], write: ["write"], read: ["read"] } as const;
const rights = Object.keys(operationsOf) as (keyof typeof operationsOf)[];
const everything = [".*", "^.*", "^.*$", ".*$"];
const nothing = ["", "^$"];

export const userRoutes: Routes = {
  "GET /users": withSecurity(async (security) => (await security.listUsers()).map(userJson)),
  "GET /users/*": withSecurity(async (security, _, name) =>
    userJson(found((await security.listUsers()).find((user) => user.name === name))),
  ),
  "PUT /users/*": withSecurity(async (security, call, name) => {
    const { body } = call;
    if (body.words("tags")?.length) throw new RestError(400, "users have no tags; grant ACLs with varve acl allow");
    const password = body.only("password").required("password");
    const isNew = !(await security.listUsers()).some((user) => user.name === name);
    await (isNew ? security.createUser(name, password) : changePassword(security, call, name, password));
    return new Status(isNew);
  }),
  "DELETE /users/*": withSecurity(async (security, { management }, name) => {
    await security.deleteUser(name);
    // A later user of that name must not inherit the permissions.
    const held = await security.listAcls({ principal: `User:${name}` });
    for (const host of await management.hostNames())
      if (host !== "/")
        await revoke(
          security,
          held.filter((acl) => isOfHost(acl, host)),
        );
    return new Status();
  }),
  "GET /permissions": withSecurity((security, call) => listPermissions(security, call)),
  "GET /users/*/permissions": withSecurity((security, call, user) => listPermissions(security, call, { user })),
  "GET /vhosts/*/permissions": withSecurity((security, call, virtualHost) =>
    listPermissions(security, call, { virtualHost }),
  ),
  "GET /permissions/*/*": withSecurity(async (security, call, virtualHost, user) =>
    found((await listPermissions(security, call, { virtualHost, user }))[0]),
  ),
  "PUT /permissions/*/*": withSecurity(async (security, { management, body }, virtualHost, user) => {
    body.only(...rights, "user");
    const wanted = rights.flatMap((right) => (isGranted(right, body.required(right)) ? operationsOf[right] : []));
    const held = await heldBy(security, virtualHost, user);
    management.virtualHosts.get(virtualHost);
    if (wanted.length > 0) await management.virtualHosts.reservePrefix(virtualHost);
    await revoke(
      security,
      held.filter(({ operation }) => !wanted.some((each) => each === operation)),
    );
    await security.createAcls(wanted.map((operation) => aclOf(virtualHost, user, operation)));
    return new Status(held.length === 0);
  }),
  "DELETE /permissions/*/*": withSecurity(async (security, _, virtualHost, user) => {
    const held = await heldBy(security, virtualHost, user);
    found(held[0]);
    await revoke(security, held);
    return new Status();
  }),
};

/**
 * Revokes the permissions of a virtual host that is being deleted. The caller keeps its own, so that it can create
 * the host again; it may grant itself any ACL anyway.
 * @param otherTopics the topics that have the host's prefix and outlive it. Each first gets the same grants under
 * its own name.
 */
export async function revokePermissions(
  { context, session, signal }: Call,
  virtualHost: string,
  otherTopics: readonly string[],
): Promise<void> {
  if (context.config["access.control"] === "off") return;
  using lease = await context.gateway.acquire(session.principal, signal);
  const { security } = lease.varve.admin;
  const acls = await security.listAcls({ resourceName: prefixOf(virtualHost) });
  const kept = [`User:${session.principal.user}`, "User:*"];
  const revoked = acls.filter((acl) => isOfHost(acl, virtualHost) && !kept.includes(acl.principal));
  if (revoked.length === 0) return;
  await security.createAcls(
    otherTopics.flatMap((resourceName) =>
      revoked
        .map((acl): Acl => ({ ...acl, resourceName, patternType: "literal" }))
        .filter((acl) => !newAclProblem(acl)),
    ),
  );
  await revoke(security, revoked);
  context.gateway.ports.logger.warn("revoked the grants on a deleted virtual host's topic prefix", {
    topicPrefix: prefixOf(virtualHost),
    principals: [...new Set(revoked.map(({ principal }) => principal))].join(", "),
    topicsStillGranted: otherTopics.length,
    next: "if new topics need them, grant the prefix again with `varve acl allow`",
  });
}

/**
 * Sets a user's password, unless it is unchanged. Storing it again would change its salt, which ends the user's
 * sessions.
 */
async function changePassword(security: Security, call: Call, name: string, password: string): Promise<void> {
  const { gateway, broker } = call.context;
  const { permissions } = call.session;
  await gateway.cluster.catchUp(call.signal);
  // Any other caller gets the cluster's rejection, whether or not it has guessed the password.
  const maySet = permissions.isGranted("alter", clusterResource);
  if (maySet && (await broker.hasPassword(name, password)))
    permissions.auditChange("alter-user", `${name}: password unchanged`, "ok");
  else await security.setPassword(name, password);
}

function withSecurity(
  handle: (security: Security, call: Call, ...segments: string[]) => Promise<unknown>,
): Routes[string] {
  return async (call, ...segments) => {
    using lease = await call.context.gateway.acquire(call.session.principal, call.signal);
    return await handle(lease.varve.admin.security, call, ...segments);
  };
}

function userJson({ name }: { readonly name: string }): object {
  return { name, tags: [] };
}

function isGranted(right: string, pattern: string): boolean {
  if (everything.includes(pattern) || nothing.includes(pattern)) return everything.includes(pattern);
  throw new RestError(400, `${right} must be ".*" or ""; for some names only, grant a prefix with varve acl allow`);
}

/**
 * Returns the ACL name prefix of a virtual host. The virtual host `/` has none, so an ACL for all its names would
 * cover every other topic.
 */
function prefixOf(virtualHost: string): string {
  if (virtualHost === "/")
    throw new RestError(400, "the vhost '/' takes no permissions; grant ACLs with varve acl allow");
  const name = topicNameOf(virtualHost, "amq.default");
  return name.slice(0, name.indexOf(".") + 1);
}

function aclOf(virtualHost: string, user: string, operation: AclOperation): Acl {
  const resource = { resourceType: "topic", resourceName: prefixOf(virtualHost), patternType: "prefixed" } as const;
  return { principal: `User:${user}`, host: "*", permission: "allow", operation, ...resource };
}

function isOfHost(acl: Acl, virtualHost: string): boolean {
  const isPermission = rights.some((right) => operationsOf[right].some((operation) => operation === acl.operation));
  const isPlain =
    acl.host === "*" && acl.permission === "allow" && acl.resourceType === "topic" && acl.patternType === "prefixed";
  return isPermission && isPlain && acl.resourceName === prefixOf(virtualHost);
}

async function heldBy(security: Security, virtualHost: string, user: string): Promise<Acl[]> {
  if (user === "*") throw new RestError(400, "a permission needs the name of one user");
  const acls = await security.listAcls({ principal: `User:${user}`, resourceName: prefixOf(virtualHost) });
  return acls.filter((acl) => isOfHost(acl, virtualHost));
}

async function revoke(security: Security, acls: readonly Acl[]): Promise<void> {
  for (const acl of acls) await security.deleteAcls(acl);
}

async function listPermissions(
  security: Security,
  { management }: Call,
  only: { virtualHost?: string; user?: string } = {},
): Promise<object[]> {
  const acls = await security.listAcls({ principal: only.user && `User:${only.user}`, patternType: "prefixed" });
  const byPrefix = Map.groupBy(acls, ({ resourceName }) => resourceName);
  const hosts = (await management.hostNames()).filter((host) => host !== "/" && host === (only.virtualHost ?? host));
  return hosts.flatMap((vhost) => {
    const ofHost = byPrefix.get(prefixOf(vhost))?.filter((acl) => isOfHost(acl, vhost)) ?? [];
    return [...Map.groupBy(ofHost, ({ principal }) => principal)].map(([principal, held]) => {
      const has = (operation: AclOperation) => held.some((acl) => acl.operation === operation);
      const patterns = rights.map((right) => [right, operationsOf[right].every(has) ? ".*" : ""]);
      return { user: principal.slice("User:".length), vhost, ...Object.fromEntries(patterns) };
    });
  });
}
