// The permissions that a caller needs for a named queue or topic. The gateway checks them, since the brokers see
// only the node's client.

import { type AclOperation, type AclResource, ClusterError } from "@varve/model";
import type { BusCaller } from "../bus/contract.ts";
import type { NamedAccess } from "./contract.ts";
import { deadLetterTopicOf, type StoredEntry } from "./stored-entry.ts";

/**
 * The topic and share group whose ACLs govern access to an SQS, Pub/Sub or Pulsar resource. `topic` is
 * undefined when a client names a subscription that does not exist, since its topic is then unknown.
 */
export interface Place {
  readonly topic: string | undefined;
  readonly origin: StoredEntry["origin"];
  readonly group?: { readonly id: string } | undefined;
}

type Need = readonly [AclOperation, AclResource];

/** Whether the caller's ACLs allow this access to a named queue or topic. A denial is not audited. */
export function hasAccess({ session }: BusCaller, access: NamedAccess, place: Place): boolean {
  return needsOf(access, place).every((need) => session.permissions.allows(...need));
}

/** Throws, and audits the denial, unless the caller's ACLs allow this access to a named queue or topic. */
export function requireAccess(caller: BusCaller, access: NamedAccess, place: Place): void {
  requireAll(caller, needsOf(access, place));
}

/**
 * Checks the ACLs for creating a named queue or topic, other than the right to create the underlying topic.
 * Throws a denial.
 */
export function requireCreation(caller: BusCaller, place: StoredEntry): void {
  const { topic, origin, group } = place;
  const resource = { type: "topic", name: topic } as const;
  if (origin !== "created") requireAll(caller, [["describe", resource]]);
  if (group === undefined) return;
  requireAccess(caller, "read", place);
  const target = deadLetterTopicOf(group.settings);
  if (target !== undefined) requireCopy(caller, [place], target);
}

/**
 * Throws unless the caller may read the source topics and write the target. Brokers copy dead letters with
 * their own authority, so choosing a dead-letter topic would otherwise bypass these ACLs.
 */
export function requireCopy(caller: BusCaller, sources: readonly Pick<StoredEntry, "topic">[], target: string): void {
  const reads = sources.map(({ topic }): Need => ["read", { type: "topic", name: topic }]);
  requireAll(caller, [...reads, ["write", { type: "topic", name: target }]]);
}

function needsOf(access: NamedAccess, { topic, origin, group }: Place): Need[] {
  const operation = access === "alter" ? "alter-configs" : access;
  const onTopic: Need[] = topic === undefined ? [] : [[operation, { type: "topic", name: topic }]];
  const onGroup: Need[] = group === undefined ? [] : [[operation, { type: "group", name: group.id }]];
  switch (access) {
    case "write":
      return onTopic;
    case "read":
      return [...onGroup, ...onTopic];
    case "describe":
      return origin === "borrowed" ? [...onGroup, ...onTopic] : onTopic;
    case "alter":
    case "delete":
      return origin === "borrowed" ? onGroup : [...onTopic, ...onGroup];
  }
}

function requireAll({ session }: BusCaller, needs: readonly Need[]): void {
  for (const need of needs) {
    const denial = session.permissions.check(...need);
    if (denial !== undefined) throw new ClusterError(denial.code, denial.message);
  }
}
