// Remembers the number of each member's latest request, in case the network delivers an earlier one after it.

const membersMax = 4_096;

export class LatestRequests {
  /** The latest request number of each member, least recently set first, which is the order of eviction. */
  readonly #numbers = new Map<string, number>();

  /** The number of the member's latest request, or 0 for an unknown or evicted member. */
  of(member: string): number {
    return this.#numbers.get(member) ?? 0;
  }

  set(member: string, number: number): void {
    this.#numbers.delete(member);
    this.#numbers.set(member, number);
    if (this.#numbers.size > membersMax) this.#numbers.delete(this.#numbers.keys().next().value!);
  }
}
