// Selects and compares the protocols of classic members. For consumers, a protocol is an assignor.

import { isSameList } from "@varve/model";
import { decodeSubscription } from "../consumer-protocol.ts";
import type { ClassicMember } from "./member.ts";

/**
 * Selects a classic group's assignment protocol. Each member votes for its first protocol that all support.
 * @returns undefined if there is none.
 */
export function selectProtocol(members: readonly ClassicMember[]): string | undefined {
  const votes = new Map(members[0]?.protocols.map(({ name }) => [name, 0]));
  for (const candidate of votes.keys()) {
    if (!members.every(({ protocols }) => protocols.some(({ name }) => name === candidate))) votes.delete(candidate);
  }
  if (votes.size === 0) return undefined;
  for (const { protocols } of members) {
    const { name } = protocols.find((protocol) => votes.has(protocol.name))!;
    votes.set(name, votes.get(name)! + 1);
  }
  // Ties go by name, so that the order in which members join does not change the result.
  return [...votes.keys()].sort().reduce((best, next) => (votes.get(next)! > votes.get(best)! ? next : best));
}

export function hasSameProtocolNames(
  { protocols: before }: ClassicMember,
  { protocols: after }: ClassicMember,
): boolean {
  return before.length === after.length && before.every(({ name }, at) => name === after[at]!.name);
}

export function hasSameProtocols(before: ClassicMember, after: ClassicMember): boolean {
  return (
    hasSameProtocolNames(before, after) &&
    before.protocols.every(({ metadata }, at) => isSameList(metadata, after.protocols[at]!.metadata))
  );
}

/**
 * Whether a member subscribes to the same topics before and after it rejoined. Also true if neither subscription
 * can be decoded.
 */
export function hasSameTopics(protocolType: string, before: ClassicMember, after: ClassicMember): boolean {
  const topicsOf = (member: ClassicMember) =>
    decodeSubscription(protocolType, member.protocols[0]!.metadata)?.toSorted().join();
  return topicsOf(before) === topicsOf(after);
}
