// Users, ACLs and quotas.

import { aclOperations, aclResourceTypes } from "@varve/model";
import { array, boolean, integer, nullable, object, type Static, text } from "./schema.ts";

export type UserRow = Static<typeof userRowSchema>;
export const userRowSchema = object({
  name: text(),
  mechanisms: array(text(), "The SCRAM mechanisms that it has a credential for."),
  isSuperUser: boolean("By the responding node's super.users."),
});

const aclFields = {
  principal: text("User:NAME, or User:* for every user.", { examples: ["User:alice"] }),
  operation: text(undefined, { enum: aclOperations }),
  resourceType: text(undefined, { enum: aclResourceTypes }),
};
const resourceName = text("* is every resource of the type. The cluster needs none.");
const patternType = text(undefined, { enum: ["literal", "prefixed"], default: "literal" });
const permission = text(undefined, { enum: ["allow", "deny"], default: "allow" });
const host = text("The client's IP address, or *.", { default: "*" });
const keyPrefix = text(`Narrows read or write on a topic to the keys that start with this, as in devices/\${user}/.`);

export type AclRow = Static<typeof aclRowSchema>;
export const aclRowSchema = object(
  { ...aclFields, resourceName, patternType, permission, host },
  { keyPrefix, problem: text("Why it may apply to nothing. Such an ACL is from an earlier release, or a mirror.") },
);
export type AclSpec = Static<typeof aclSpecSchema>;
export const aclSpecSchema = object(aclFields, { resourceName, patternType, permission, host, keyPrefix });

export const quotaUser = text("A user name; * for the default of each user; empty, with a client id, for all users.");
export const quotaClientId = text("A Kafka client.id; * for the default of each.");
const limit = (description: string) => nullable(integer(description, { minimum: 1, maximum: Number.MAX_SAFE_INTEGER }));
export const quotaLimits = {
  produceBytesPerSecond: limit("At each broker. Null for no limit."),
  consumeBytesPerSecond: limit("At each broker. Null for no limit."),
  connections: limit("At each broker. Null for no limit."),
};

export type QuotaRow = Static<typeof quotaRowSchema>;
export const quotaRowSchema = object({ user: quotaUser, clientId: nullable(quotaClientId), ...quotaLimits });
