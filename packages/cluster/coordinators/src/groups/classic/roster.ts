// The members of a classic group, with the indexes that let one request avoid a pass over all of them.

import { addCount } from "@varve/model";
import { type ClassicMember, sizeOf } from "./member.ts";

export class Roster {
  readonly #members = new Map<string, ClassicMember>();
  readonly #holders = new Map<string, ClassicMember>();
  /** How many members offer each protocol, and have each rebalance timeout. */
  readonly #protocols = new Map<string, number>();
  readonly #timeouts = new Map<number, number>();
  #bytes = 0;

  get size(): number {
    return this.#members.size;
  }

  /** The total size of the members, without their assignments. */
  get sizeBytes(): number {
    return this.#bytes;
  }

  values(): Iterable<ClassicMember> {
    return this.#members.values();
  }

  get(memberId: string): ClassicMember | undefined {
    return this.#members.get(memberId);
  }

  holderOf(instanceId: string | undefined): ClassicMember | undefined {
    return instanceId === undefined ? undefined : this.#holders.get(instanceId);
  }

  hasRebalanceTimeout(timeoutMs: number): boolean {
    return this.#timeouts.has(timeoutMs);
  }

  /** Whether `member` offers a protocol that all members except `replaced` offer. */
  sharesProtocol(member: ClassicMember, replaced: ClassicMember | undefined): boolean {
    const others = this.size - (replaced === undefined ? 0 : 1);
    const replacedNames = replaced && namesOf(replaced);
    return member.protocols.some(
      ({ name }) => (this.#protocols.get(name) ?? 0) - (replacedNames?.has(name) ? 1 : 0) === others,
    );
  }

  add(member: ClassicMember): void {
    this.#members.set(member.memberId, member);
    if (member.instanceId !== undefined) this.#holders.set(member.instanceId, member);
    this.#count(member, 1);
  }

  delete(member: ClassicMember): void {
    this.#members.delete(member.memberId);
    if (member.instanceId !== undefined) this.#holders.delete(member.instanceId);
    this.#count(member, -1);
  }

  #count(member: ClassicMember, change: 1 | -1): void {
    this.#bytes += change * sizeOf(member);
    addCount(this.#timeouts, member.rebalanceTimeoutMs, change);
    for (const name of namesOf(member)) addCount(this.#protocols, name, change);
  }
}

function namesOf({ protocols }: ClassicMember): Set<string> {
  return new Set(protocols.map(({ name }) => name));
}
