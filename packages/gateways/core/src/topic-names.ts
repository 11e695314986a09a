// Maps the names that clients of other systems choose to topics, and authorizes giving a name its topic.
// Design: docs/decisions/0061-names-and-rights.md.

import {
  type AclOperation,
  clusterResource,
  type Failure,
  hashedName,
  legalNamesOf,
  subjectProtocolNames,
  throwIfFailed,
  topicNameProblem,
} from "@varve/model";
import type { BusCaller } from "./bus/contract.ts";
import type { NamingProtocol } from "./named-queues/contract.ts";

/** A queue's or a topic's name in one protocol. */
export interface ClientName {
  readonly protocol: NamingProtocol | "amqp";
  /** The name's parts joined as in a topic's name. It may be any text. */
  readonly wanted: string;
  /** The input of the hash, which tells apart the names that have the same `wanted`. */
  readonly identity: readonly unknown[];
}

/** The name of an entry in a `NamedRegistry`, whose topic should be `wanted`. */
export function entryNameOf(protocol: NamingProtocol, name: string, wanted: string): ClientName {
  return { protocol, wanted, identity: [protocol, name] };
}

/** The starts of the topic names and group ids that gateways derive from their clients' names. */
export const gatewayPrefixes: readonly string[] = ["sns.", "sqs.", "pubsub.", "pulsar."];

/** The topic that a name gets unless it is taken. It depends on nothing stored, so denials can name it. */
export function homeTopicOf({ protocol, wanted, identity }: ClientName): string {
  // Pulsar's clients reach every topic by its name, also those of other gateways.
  const isReserved =
    protocol !== "pulsar" && (subjectProtocolNames.some((name) => name === wanted) || /^(-|__|amqp[._])/.test(wanted));
  return isReserved || topicNameProblem(wanted) !== undefined ? hashedName(wanted, identity) : wanted;
}

/** The topics that a name can get: its home topic, and then the hashed one, if that is another. */
export function topicsOfName(name: ClientName): readonly string[] {
  const home = homeTopicOf(name);
  return home === name.wanted ? legalNamesOf(home, name.identity) : [home];
}

/**
 * Yields the topics that the caller may create or adopt for the name; take the first that is available. Each is
 * authorized before it is yielded, so a hashed topic needs `create` on the home topic too.
 * @throws {ClusterError} an audited denial.
 */
export function* claimTopic(caller: BusCaller, name: ClientName): Generator<string, void> {
  for (const topic of topicsOfName(name)) {
    if (!createsAnyTopic(caller, name))
      throwIfFailed(caller.session.permissions.check("create", { type: "topic", name: topic }));
    yield topic;
  }
}

/** As `claimTopic`, for a topic that is chosen already. */
export function requireClaim(caller: BusCaller, name: ClientName, topic: string): void {
  for (const claimed of claimTopic(caller, name)) if (claimed === topic) return;
}

/** As `requireClaim`, without an audit or an error. */
export function mayClaim(caller: BusCaller, name: ClientName, topic: string): boolean {
  const mayCreate = (one: string) => caller.session.permissions.allows("create", { type: "topic", name: one });
  return createsAnyTopic(caller, name) || [homeTopicOf(name), topic].every(mayCreate);
}

/**
 * Checks an operation on the topic that a name has now, and audits a denial. A caller that may not see that topic
 * is denied on the home topic, as it would be if the name did not exist.
 */
export function checkNamedTopic(
  { session: { permissions } }: BusCaller,
  operation: AclOperation,
  name: ClientName,
  topic: string,
): Failure | undefined {
  const resource = { type: "topic", name: topic } as const;
  const isHidden = !permissions.allows(operation, resource) && !permissions.allows("describe", resource);
  const denial = isHidden ? permissions.check(operation, { type: "topic", name: homeTopicOf(name) }) : undefined;
  return denial ?? permissions.check(operation, resource);
}

/** An AMQP queue also takes the group of its topic's name, which `create` on the cluster does not cover. */
function createsAnyTopic({ session }: BusCaller, { protocol }: ClientName): boolean {
  return protocol !== "amqp" && session.permissions.isGranted("create", clusterResource);
}

/** The key that a registry's table has while one of its entries has created or adopted the topic. A stored form. */
export function topicClaimKey(topic: string): string {
  return `topic\0${unifiedTopicName(topic)}`;
}

/** Two topics cannot differ in `.` and `_` only. */
export function unifiedTopicName(topic: string): string {
  return topic.replaceAll(".", "_");
}
