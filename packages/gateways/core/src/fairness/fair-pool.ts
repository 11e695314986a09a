// Shares a node-wide limit between callers, so that none of them can use it up.

import { anonymousUser, ClusterError, type Failure } from "@varve/model";
import { Allowance, type Holder, isLargeShare, type LimitUse, type MemoryGate, type StateMemory } from "@varve/runtime";
import type { Principal } from "@varve/security";
import { poolReserveShare } from "../limits.ts";

/**
 * Names the holder to which a caller's use of a shared pool is charged: the user, or without a login the address.
 * The name appears in errors.
 */
export function holderOf(
  { user, mechanism, host }: Pick<Principal, "user" | "mechanism" | "host">,
  address: string = host,
): string {
  return mechanism !== "none" ? `user ${user}` : anonymousHolder(address);
}

export function anonymousHolder(address: string): string {
  return address === "" ? `user ${anonymousUser}` : `address ${address}`;
}

/**
 * Thrown when a `FairPool` has no capacity for a caller. Its advice blames the caller only if the caller holds
 * much of the pool.
 */
export class PoolError extends ClusterError {
  override readonly name = "PoolError";
  readonly #advice: string;

  constructor(message: string, advice: string) {
    super("THROTTLING_QUOTA_EXCEEDED", message);
    this.#advice = advice;
  }

  override get help(): string {
    return this.#advice;
  }
}

/**
 * A node-wide limit that users or addresses (holders) share. Any holder may use the pool up to `max`. Beyond that
 * lies a reserve, from which a holder gets more only while it would hold no more than is free. So the holder that
 * filled the pool gets none of the reserve, and each later one leaves about half of the rest.
 */
export class FairPool {
  readonly #what: string;
  readonly #units: Allowance;
  readonly #held = new Map<string, number>();
  /** For each shared unit, how many times each holder uses it. */
  readonly #shared = new Map<string, Map<string, number>>();
  #gate: MemoryGate | undefined;
  /** The highest `total` so far. */
  #peak = 0;

  /**
   * Creates an empty pool.
   * @param what names its units in errors, as a plural such as "streamed topics".
   */
  constructor(what: string, max: number | Allowance) {
    this.#what = what;
    this.#units = typeof max === "number" ? new Allowance(max) : max;
  }

  /** What all holders have together. A shared unit counts once. */
  get total(): number {
    return this.#units.held;
  }

  limitUse(place: string): LimitUse {
    return { place, used: this.total, max: this.#units.max, holders: () => this.#holders(1) };
  }

  /**
   * Counts the pool in the node's memory budget, which can then reject a `take` too.
   * @param held a plural for what a holder has, as in "subscriptions".
   */
  chargeTo(memory: StateMemory, held: string, heapBytesPerUnit: number): void {
    this.#gate = memory.gate("gateways");
    memory.add("gateways", {
      use: () => ({ heapBytes: this.total * heapBytesPerUnit }),
      holders: () => this.#holders(heapBytesPerUnit, `the ${held} of `),
    });
  }

  *#holders(scale: number, prefix = ""): Iterable<Holder> {
    for (const [name, held] of this.#held) yield { name: prefix + name, amount: held * scale };
  }

  /** Whether the holder has less than a quarter of what is in use. */
  holdsLittle(holder: string): boolean {
    return !isLargeShare(this.#heldBy(holder), this.total);
  }

  /**
   * Throws if the node's memory budget rejects the amount. A holder of little may continue after the one that
   * filled the budget is stopped. Consumers that reconnect take back what they have released, so only a new peak
   * counts as new state.
   */
  #requireMemory(gate: MemoryGate, holder: string, amount: number): void {
    const what = `more ${this.#what} of ${holder}`;
    let rejection: Failure | undefined;
    if (this.holdsLittle(holder)) rejection = gate.rejectionOfEssential(what);
    else rejection = this.total + amount <= this.#peak ? gate.rejectionOfGrowth(what) : gate.rejectionOfNew(what);
    if (rejection !== undefined)
      throw new PoolError(rejection.message, "Close unused subscriptions, or use another node.");
  }

  #heldBy(holder: string): number {
    return this.#held.get(holder) ?? 0;
  }

  /**
   * Reserves an amount for a holder, until `release`.
   * @param share the fraction of the pool's `max` that this call may fill.
   * @throws {PoolError}
   */
  take(holder: string, amount: number, share = 1): void {
    const { held, max } = this.#units;
    const capacity = max + Math.ceil(max * poolReserveShare);
    if (held + amount > share * max && this.#heldBy(holder) + amount > capacity - held) throw this.#errorFor(holder);
    if (this.#gate !== undefined) this.#requireMemory(this.#gate, holder, amount);
    this.#units.held += amount;
    this.#peak = Math.max(this.#peak, this.total);
    add(this.#held, holder, amount);
  }

  release(holder: string, amount: number): void {
    this.#units.held -= amount;
    add(this.#held, holder, -amount);
  }

  /** Takes one unit. @throws {PoolError} */
  lease(holder: string): Disposable {
    this.take(holder, 1);
    return once(() => this.release(holder, 1));
  }

  /** Takes the unit that all users of `key` share. @throws {PoolError} */
  share(holder: string, key: string): Disposable {
    const users = this.#shared.get(key) ?? new Map<string, number>();
    if (users.size === 0) this.take(holder, 1);
    else if (!users.has(holder)) {
      // Joining is free, but the holder would keep the unit after the others have left.
      if (this.#heldBy(holder) >= this.#units.max) throw this.#errorFor(holder);
      add(this.#held, holder, 1);
    }
    this.#shared.set(key, users.set(holder, (users.get(holder) ?? 0) + 1));
    return once(() => {
      if (add(users, holder, -1) > 0) return;
      add(this.#held, holder, -1);
      if (users.size > 0) return;
      this.#shared.delete(key);
      this.#units.held -= 1;
    });
  }

  #errorFor(holder: string): PoolError {
    const held = this.#heldBy(holder);
    const usage = `${held} of the ${this.total} in use`;
    if (this.holdsLittle(holder)) {
      const message = `other callers have used up this node's ${this.#what}; ${holder} has ${usage}`;
      return new PoolError(message, "Retry shortly, or use another node.");
    }
    const message = `${holder} has used up its share of this node's ${this.#what}, with ${usage}`;
    return new PoolError(message, "Retry with fewer or smaller requests at a time, or spread them over more nodes.");
  }
}

/**
 * Adds to a count in a map, and removes an entry that falls to zero.
 * @returns the new count.
 */
function add(counts: Map<string, number>, key: string, amount: number): number {
  const count = (counts.get(key) ?? 0) + amount;
  if (count === 0) counts.delete(key);
  else counts.set(key, count);
  return count;
}

function once(release: () => void): Disposable {
  let isReleased = false;
  return {
    [Symbol.dispose]() {
      if (!isReleased) release();
      isReleased = true;
    },
  };
}
