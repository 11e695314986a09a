// Every cluster enforces logins and ACLs. The applications are an ordinary user, and others are granted and revoked.

import type { AclSpec, Admin } from "@varve/client";
import { superUser } from "../../security/plan.ts";
import type { ProductEvent } from "../event.ts";
import { problem } from "../ledger.ts";
import type { Product } from "../product.ts";

const passwordOf = (name: string) => `${name}-password`;
const guests = ["kept", "revoked", "removed"];
const guestAcl = (name: string): AclSpec => ({
  principal: `User:${name}`,
  operation: "read",
  resourceType: "topic",
  resourceName: "*",
});

async function createUser(product: Product, { security }: Admin, name: string): Promise<void> {
  if (!product.site.image.users.has(name)) await security.createUser(name, passwordOf(name));
}

/** What the workloads need: every topic, group and transactional id, and a view of the cluster. */
export function applicationAcls(username: string): AclSpec[] {
  const principal = `User:${username}`;
  const owned = (["topic", "group", "transactional-id"] as const).map(
    (resourceType): AclSpec => ({ principal, operation: "all", resourceType, resourceName: "*" }),
  );
  return [...owned, { principal, operation: "describe", resourceType: "cluster" }];
}

/** Creates the user as which the applications connect from now on. */
export async function admitApplications(product: Product, username: string): Promise<void> {
  const accessKey = await product.administer("admitting the applications", async (admin) => {
    await createUser(product, admin, username);
    await admin.security.createAcls(applicationAcls(username));
    return admin.security.createAccessKey(username);
  });
  product.login = { username, password: passwordOf(username), accessKey };
}

export const accessControl: ProductEvent = {
  name: "access-control",
  cost: "nothing",
  config: { "access.control": "enforce", "super.users": [`User:${superUser.username}`] },
  start(product, random) {
    return {
      prepare: () => admitApplications(product, "app"),
      async run() {
        const change = (what: string, call: (admin: Admin) => Promise<unknown>) =>
          product.operate(() => product.administer(what, call));
        await change("granting access", async (admin) => {
          for (const name of guests) await createUser(product, admin, name);
          await admin.security.createAcls(guests.map(guestAcl));
        });
        await product.sleep(random.below(10_000));
        await change("revoking access", async ({ security }) => {
          await security.deleteAcls({ principal: "User:revoked" });
          if (product.site.image.users.has("removed")) await security.deleteUser("removed");
        });
      },
      async check() {
        const { users, acls } = product.site.image;
        const granted = new Set(Array.from(acls.values(), ({ principal }) => principal));
        const wrongUsers = guests.filter((name) => users.has(name) === (name === "removed"));
        const wrongAcls = guests.filter((name) => granted.has(`User:${name}`) === (name === "revoked"));
        return [...problem("users are lost or back", wrongUsers), ...problem("ACLs are lost or back", wrongAcls)];
      },
    };
  },
};
