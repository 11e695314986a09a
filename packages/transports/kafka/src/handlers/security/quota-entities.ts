// Converts between quota entities and Kafka's lists of components, where a null name is the default.

import { allQuotaUsers, ClusterError, defaultQuotaClient, defaultQuotaUser, type QuotaEntity } from "@varve/model";

export interface Component {
  readonly entityType: string;
  readonly entityName: string | null;
}

/**
 * Converts Kafka's entity components to the user and client id of a quota.
 * @throws {ClusterError} INVALID_REQUEST
 */
export function toEntity(components: readonly Component[]): QuotaEntity {
  function nameOf(type: string, defaultName: string): string | undefined {
    const name = components.find(({ entityType }) => entityType === type)?.entityName;
    if (name === defaultName) reject(`the ${type} name ${name} is reserved; the default has a null name`);
    if (name === "") reject(`the ${type} name is empty`);
    return name === null ? defaultName : name;
  }
  const user = nameOf("user", defaultQuotaUser);
  const clientId = nameOf("client-id", defaultQuotaClient);
  const namedCount = [user, clientId].filter((name) => name !== undefined).length;
  if (namedCount === 0 || namedCount < components.length)
    reject("a quota applies to a user, a client id or one of each, not to IP addresses or other entities");
  return { user: user ?? allQuotaUsers, ...(clientId === undefined ? {} : { clientId }) };
}

export function toComponents({ user, clientId }: QuotaEntity): Component[] {
  const components: Component[] = [];
  if (user !== allQuotaUsers)
    components.push({ entityType: "user", entityName: user === defaultQuotaUser ? null : user });
  if (clientId !== undefined)
    components.push({ entityType: "client-id", entityName: clientId === defaultQuotaClient ? null : clientId });
  return components;
}

export function reject(problem: string): never {
  throw new ClusterError("INVALID_REQUEST", problem);
}
