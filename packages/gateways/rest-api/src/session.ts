// The caller's login and permissions.

import { aclOperations, aclResourceTypes } from "@varve/model";
import { boolean, integer, nullable, object, type Static, text } from "./schema.ts";

export type Session = Static<typeof sessionSchema>;
export const sessionSchema = object(
  {
    user: text(),
    mechanism: text('How the user logged in: "PLAIN", "OAUTHBEARER", "certificate" or "none".'),
    isSuperUser: boolean("By the responding node's super.users."),
    accessControl: text(undefined, { enum: ["off", "permissive", "enforce"] }),
    expiresMs: nullable(integer("When the login ends, in Unix time.")),
    nodeId: integer("The node that responded."),
  },
  { person: text("The person who acts as `user` after an OpenID Connect login.") },
);

export type PermissionCheck = Static<typeof permissionCheckSchema>;
export const permissionCheckSchema = object(
  {
    operation: text(undefined, { enum: aclOperations }),
    resourceType: text(undefined, { enum: aclResourceTypes }),
  },
  { resourceName: text("Without it: some resource of the type, or the cluster.", { maxLength: 1_024 }) },
);

export type PermissionResult = Static<typeof permissionResultSchema>;
export const permissionResultSchema = object({
  isAllowed: boolean("Always true unless access.control=enforce."),
  isGranted: boolean("What the ACLs say. Managing users, ACLs and quotas needs it in permissive mode too."),
  isDenied: boolean("A deny ACL covers it, so that no allow can grant it."),
});
