// The two tenants' users and ACLs.

import type { AclSpec, Varve } from "@varve/client";
import { sharedName } from "./names.ts";
import type { Tenant } from "./tenant.ts";

/** Shop's only rights on objects of bill. */
export const sharedRights: readonly AclSpec[] = [
  { principal: "User:shop", operation: "describe", resourceType: "topic", resourceName: sharedName },
  { principal: "User:shop", operation: "read", resourceType: "topic", resourceName: `sns.${sharedName}` },
];

/** Creates the user, with all rights on its prefixes and on its keys in the subject protocols' topics. */
export async function admit({ admin: { security } }: Varve, tenant: Tenant): Promise<void> {
  const { name, password } = tenant;
  const principal = `User:${name}`;
  const prefixed = (resourceType: AclSpec["resourceType"], ...starts: string[]): AclSpec[] =>
    starts
      .flatMap((start) => [`${start}${name}-`, `${start}${name}.`])
      .map((resourceName) => ({ principal, operation: "all", resourceType, resourceName, patternType: "prefixed" }));
  const keyed = (operation: AclSpec["operation"]): AclSpec[] =>
    ["mqtt", "nats", "redis", "zeromq", "amqp"].map((resourceName) => ({
      principal,
      operation,
      resourceType: "topic",
      resourceName,
      keyPrefix: `${name}-`,
    }));
  await security.createUser(name, password);
  await security.createAcls([
    ...prefixed("topic", "", "sns."),
    ...prefixed("group", "", "sqs.", "pubsub.", "pulsar."),
    ...prefixed("transactional-id", ""),
    ...keyed("read"),
    ...keyed("write"),
  ]);
  tenant.useAccessKey(await security.createAccessKey(name));
}
