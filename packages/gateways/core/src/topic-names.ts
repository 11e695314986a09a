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

/** The name that a protocol's client uses for a queue or topic, from which a Varve topic name is derived. */
export interface ClientName {
  readonly protocol: NamingProtocol | "amqp";
  /** The name's parts joined as in a topic's name. It may be any text. */
  readonly wanted: string;
  /** The input of the hash suffix that distinguishes names with the same `wanted`. */
  readonly identity: readonly unknown[];
}

/** The name of an entry in a `NamedRegistry`, whose topic should be `wanted`. */
export function entryNameOf(protocol: NamingProtocol, name: string, wanted: string): ClientName {
  return { protocol, wanted, identity: [protocol, name] };
}

/** The starts of the topic names and group ids that gateways derive from their clients' names. */
export const gatewayPrefixes: readonly string[] = ["sns.", "sqs.", "pubsub.", "pulsar."];

/**
 * The topic that a client's name gets unless that is taken (its home topic). It depends on nothing stored, so
 * denials can name it.
 */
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

/** Throws an audited denial unless the caller may create or adopt this topic for the name. */
export function requireClaim(caller: BusCaller, name: ClientName, topic: string): void {
  for (const claimed of claimTopic(caller, name)) if (claimed === topic) return;
}

/** Whether the caller may create or adopt this topic for the name. A denial is not audited. */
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

/**
 * Whether `create` on the cluster lets the caller claim any topic. It does not for AMQP, whose queues also take
 * the group of the topic's name.
 */
function createsAnyTopic({ session }: BusCaller, { protocol }: ClientName): boolean {
  return protocol !== "amqp" && session.permissions.isGranted("create", clusterResource);
}

/** The key that a registry's table has while one of its entries has created or adopted the topic. A stored form. */
export function topicClaimKey(topic: string): string {
  return `topic\0${unifiedTopicName(topic)}`;
}

/** Normalizes `.` and `_` in a topic name, since two topics must not differ only in those characters. */
export function unifiedTopicName(topic: string): string {
  return topic.replaceAll(".", "_");
}
