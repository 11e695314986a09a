// Maps the names that clients of other systems choose to topics, and authorizes giving a name its topic.
// Design: docs/decisions/0022-security.md.

import type { TopicId } from "@varve/client";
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

export type NamingProtocol = "sqs" | "pubsub" | "pulsar";

/** A topic's name and id. The id tells the topic from a deleted or later topic of the same name. */
export interface TopicRef {
  readonly topic: string;
  readonly topicId: TopicId;
}

/** The name that a protocol's client uses for a queue or topic, from which a Varve topic name is derived. */
export interface ClientName {
  readonly protocol: NamingProtocol | "amqp";
  /** The name's parts joined as in a topic's name. It may be any text. */
  readonly wanted: string;
  /** The input of the hash suffix that distinguishes names with the same `wanted`. */
  readonly identity: readonly unknown[];
}

/** Builds the `ClientName` of an SQS, SNS, Pub/Sub or Pulsar resource, whose preferred topic name is `wanted`. */
export function entryNameOf(protocol: NamingProtocol, name: string, wanted: string): ClientName {
  return { protocol, wanted, identity: [protocol, name] };
}

/** The prefixes of the topic names and group ids that gateways derive from their clients' names. */
export const gatewayPrefixes: readonly string[] = ["sns.", "sqs.", "pubsub.", "pulsar."];

/**
 * Returns the first choice of topic for a queue or topic that a client has named (its home topic). It depends on
 * nothing stored, so an ACL denial can name it without revealing what exists.
 */
export function homeTopicOf({ protocol, wanted, identity }: ClientName): string {
  // Pulsar's clients reach every topic by its name, also those of other gateways.
  const isReserved =
    protocol !== "pulsar" && (subjectProtocolNames.some((name) => name === wanted) || /^(-|__|amqp[._])/.test(wanted));
  return isReserved || topicNameProblem(wanted) !== undefined ? hashedName(wanted, identity) : wanted;
}

/**
 * Returns the candidate topics for a queue or topic that a client has named: the first choice (`homeTopicOf`), and
 * then the name with a hash suffix, if that differs.
 */
export function topicsOfName(name: ClientName): readonly string[] {
  const home = homeTopicOf(name);
  return home === name.wanted ? legalNamesOf(home, name.identity) : [home];
}

/**
 * Yields the topics that the caller may create or reuse for a queue or topic that it has named; take the first
 * that is available. Each is authorized before it is yielded, so the name with a hash suffix needs `create` on the
 * first choice too.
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
 * Checks an ACL operation on the topic behind a client's queue or topic name, and audits a denial. For a caller
 * that may not see `topic`, the denial names the first choice of topic (`homeTopicOf`), as it would if the name
 * did not exist.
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
 * Whether the caller has `create` on the cluster, and that lets it create or reuse any topic. It does not for
 * AMQP, whose queues also take the share group of the topic's name.
 */
function createsAnyTopic({ session }: BusCaller, { protocol }: ClientName): boolean {
  return protocol !== "amqp" && session.permissions.isGranted("create", clusterResource);
}

/**
 * Returns the key that marks a topic as in use by a gateway's queue or topic, in that gateway's table of the
 * cluster's key-value store. The key's format is stored, and must not change.
 */
export function topicClaimKey(topic: string): string {
  return `topic\0${unifiedTopicName(topic)}`;
}

/** Normalizes `.` and `_` in a topic name, since two topics must not differ only in those characters. */
export function unifiedTopicName(topic: string): string {
  return topic.replaceAll(".", "_");
}
