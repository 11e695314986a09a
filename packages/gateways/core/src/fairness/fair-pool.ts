// Shares a node-wide limit between callers, so that none of them can use it up.

import { addCount, anonymousUser, ClusterError } from "@varve/model";
import { Allowance, type Holder, isLargeShare, type LimitUse, type MemoryGate, type StateMemory } from "@varve/runtime";
import type { Principal } from "@varve/security";
import { poolReserveShare } from "../limits.ts";

/**
 * Returns the name to which a caller's use of a node-wide limit is charged: its user, or without a login its
 * address. The name appears in errors.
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
 * A node-wide limit that users or addresses (holders) share fairly. Any holder may use the pool up to `max`.
 * Beyond that lies a reserve, from which a holder gets more only while its own total would not exceed what is
 * still free. So the holder that filled the pool gets none of the reserve, and each later one leaves about half of
 * the rest.
 */
export class FairPool {
  readonly #what: string;
  readonly #units: Allowance;
  readonly #held = new Map<string, number>();
  /** The reference counts of the units that were taken with `share`: by key, and then by user or address. */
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

  /** The amount of the pool that is in use. A unit that several users share counts once. */
  get total(): number {
    return this.#units.held;
  }

  limitUse(place: string): LimitUse {
    return { place, used: this.total, max: this.#units.max, holders: () => this.#holders(1) };
  }

  /**
   * Counts the pool's use against the node's memory budget, so that `take` also fails when that budget is used up.
   * @param held names the pool's contents in reports, as a plural such as "subscriptions".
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

  /** Whether a user or address (`holder`) has less than a quarter of what is in use of the pool. */
  holdsLittle(holder: string): boolean {
    return !isLargeShare(this.#heldBy(holder), this.total);
  }

  /**
   * Throws if the node's memory budget has no space for `amount` more. A user or address (`holder`) that has
   * little of the pool is rejected last. Only a new peak counts as new state, since consumers that reconnect take
   * back what they have released.
   */
  #requireMemory(gate: MemoryGate, holder: string, amount: number): void {
    const what = `more ${this.#what} of ${holder}`;
    const isNeeded = this.holdsLittle(holder) || this.total + amount <= this.#peak;
    const rejection = isNeeded ? gate.rejectionOfGrowth(what) : gate.rejectionOfNew(what);
    if (rejection !== undefined)
      throw new PoolError(rejection.message, "Close unused subscriptions, or use another node.");
  }

  #heldBy(holder: string): number {
    return this.#held.get(holder) ?? 0;
  }

  /**
   * Reserves an amount of the pool for a user or address (`holder`), until `release`.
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
    addCount(this.#held, holder, amount);
  }

  release(holder: string, amount: number): void {
    this.#units.held -= amount;
    addCount(this.#held, holder, -amount);
  }

  /**
   * Reserves one unit of the pool for a user or address (`holder`), until the result is disposed.
   * @throws {PoolError}
   */
  lease(holder: string): Disposable {
    this.take(holder, 1);
    return once(() => this.release(holder, 1));
  }

  /**
   * Reserves one unit of the pool that all callers with the same `key` share. The unit is released once all of
   * them have disposed their results.
   * @throws {PoolError}
   */
  share(holder: string, key: string): Disposable {
    const users = this.#shared.get(key) ?? new Map<string, number>();
    if (users.size === 0) this.take(holder, 1);
    else if (!users.has(holder)) {
      // Joining is free, but the holder would keep the unit after the others have left.
      if (this.#heldBy(holder) >= this.#units.max) throw this.#errorFor(holder);
      addCount(this.#held, holder, 1);
    }
    this.#shared.set(key, users.set(holder, (users.get(holder) ?? 0) + 1));
    return once(() => {
      if (addCount(users, holder, -1) > 0) return;
      addCount(this.#held, holder, -1);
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

function once(release: () => void): Disposable {
  let isReleased = false;
  return {
    [Symbol.dispose]() {
      if (!isReleased) release();
      isReleased = true;
    },
  };
}
