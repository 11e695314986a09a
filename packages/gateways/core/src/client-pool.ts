// Keeps one SDK client per principal, while it is leased and for a while after. These clients serve the requests
// whose ACLs and quotas the brokers check.

import type { Varve } from "@varve/client";
import type { Clock, Timer } from "@varve/runtime";
import type { Principal } from "@varve/security";
import { FairPool, holderOf, PoolError } from "./fairness/fair-pool.ts";
import { gatewayClientIdleMs, gatewayClientsMax, gatewayClientWaitMs } from "./limits.ts";
import { shuttingDown } from "./node-client.ts";

/** Keeps a pooled SDK client open until the lease is disposed. Callers with the same principal share the client. */
export interface ClientLease extends Disposable {
  /** The shared SDK client. Close the consumers that you create, but never the client. */
  readonly varve: Varve;
}

interface PooledClient {
  readonly connecting: Promise<Varve>;
  leases: number;
  /** The monotonic time at which the client was last released. */
  releasedMs: number;
}

interface Waiter {
  readonly holder: string;
  readonly key: string;
  end(share: Disposable | undefined, error?: unknown): void;
}

const sweepMs = gatewayClientIdleMs / 4;
/**
 * When an SDK client becomes free, the pool looks for a waiting user that is still below its share of clients.
 * This is the number of users at their limit after which it stops looking.
 */
const skippedHoldersMax = 8;
/**
 * A lease that takes nothing from the client pool's limit. It is for the SDK client that reads for all
 * subscribers, which must never wait for capacity.
 */
const readerShare: Disposable = { [Symbol.dispose]() {} };

/** Returns the key under which clients are pooled. It is equal for principals that the brokers treat alike. */
export function clientKeyOf({ isSharedReader, user, mechanism, userId = "", host, protocol }: Principal): string {
  // Only the user name can contain a space.
  return isSharedReader ? "shared reader" : `${protocol} ${mechanism} ${userId} ${host} ${user}`;
}

export class ClientPool {
  readonly #clock: Clock;
  readonly #connect: (principal: Principal) => Promise<Varve>;
  readonly #clientsMax: number;
  readonly #clients = new Map<string, PooledClient>();
  readonly #leased: FairPool;
  /** The callers that wait for a free client, oldest first. */
  readonly #waiting = new Set<Waiter>();
  #sweep: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock, connect: (principal: Principal) => Promise<Varve>, clientsMax: number = gatewayClientsMax) {
    this.#clock = clock;
    this.#connect = connect;
    this.#clientsMax = clientsMax;
    this.#leased = new FairPool("clients for callers", clientsMax);
  }

  get size(): number {
    return this.#clients.size;
  }

  async acquire(principal: Principal, signal?: AbortSignal): Promise<ClientLease> {
    if (this.#isClosed) throw shuttingDown();
    const key = clientKeyOf(principal);
    const holder = holderOf(principal);
    const taken = principal.isSharedReader ? readerShare : this.#take(holder, key);
    const share = taken instanceof PoolError ? await this.#wait(holder, key, taken, signal) : taken;
    if (this.#isClosed) throw shuttingDown();
    const client = this.#clients.get(key) ?? this.#add(key, principal);
    client.leases += 1;
    try {
      return new Lease(await client.connecting, client, this.#clock, share);
    } catch (error) {
      share[Symbol.dispose]();
      if (this.#clients.get(key) === client) this.#clients.delete(key);
      throw error;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#sweep?.cancel();
    for (const waiter of this.#waiting) waiter.end(undefined, shuttingDown());
    await Promise.all([...this.#clients.keys()].map((key) => this.#remove(key)));
  }

  #take(holder: string, key: string): Disposable | PoolError {
    try {
      const share = this.#leased.share(holder, key);
      return {
        [Symbol.dispose]: () => {
          const before = this.#leased.total;
          share[Symbol.dispose]();
          if (this.#leased.total < before) this.#admit();
        },
      };
    } catch (error) {
      if (error instanceof PoolError) return error;
      throw error;
    }
  }

  #wait(holder: string, key: string, full: PoolError, signal: AbortSignal | undefined): Promise<Disposable> {
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const abort = () => end(undefined, signal?.reason);
      const timer = this.#clock.setTimer(gatewayClientWaitMs, () => end(undefined, full));
      const end: Waiter["end"] = (share, error) => {
        this.#waiting.delete(waiter);
        timer.cancel();
        signal?.removeEventListener("abort", abort);
        if (share === undefined) reject(error);
        else resolve(share);
      };
      const waiter = { holder, key, end };
      this.#waiting.add(waiter);
      signal?.addEventListener("abort", abort);
    });
  }

  #admit(): void {
    const skipped = new Set<string>();
    for (const { holder, key, end } of this.#waiting) {
      if (skipped.has(holder)) continue;
      const taken = this.#take(holder, key);
      if (!(taken instanceof PoolError)) end(taken);
      else if (skipped.add(holder).size === skippedHoldersMax) return;
    }
  }

  #add(key: string, principal: Principal): PooledClient {
    if (this.#clients.size >= this.#clientsMax) {
      const [oldest] = this.#idle().sort(([, one], [, other]) => one.releasedMs - other.releasedMs);
      if (oldest !== undefined) void this.#remove(oldest[0]);
    }
    const client = { connecting: this.#connect(principal), leases: 0, releasedMs: 0 };
    this.#clients.set(key, client);
    this.#scheduleSweep();
    return client;
  }

  #idle(): [string, PooledClient][] {
    return [...this.#clients].filter(([, { leases }]) => leases === 0);
  }

  async #remove(key: string): Promise<void> {
    const { connecting } = this.#clients.get(key)!;
    this.#clients.delete(key);
    // Each failure has already reached the caller that it concerns.
    await connecting.then((varve) => varve.close({ signal: AbortSignal.abort(shuttingDown()) })).catch(() => {});
  }

  #scheduleSweep(): void {
    this.#sweep ??= this.#clock.setTimer(sweepMs, () => {
      this.#sweep = undefined;
      const nowMs = this.#clock.monotonicMs();
      for (const [key, { releasedMs }] of this.#idle())
        if (nowMs - releasedMs >= gatewayClientIdleMs) void this.#remove(key);
      if (this.#clients.size > 0) this.#scheduleSweep();
    });
  }
}

class Lease implements ClientLease {
  readonly varve: Varve;
  readonly #client: PooledClient;
  readonly #clock: Clock;
  readonly #share: Disposable;
  #isReleased = false;

  constructor(varve: Varve, client: PooledClient, clock: Clock, share: Disposable) {
    this.#share = share;
    this.varve = varve;
    this.#client = client;
    this.#clock = clock;
  }

  [Symbol.dispose](): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#share[Symbol.dispose]();
    this.#client.leases -= 1;
    this.#client.releasedMs = this.#clock.monotonicMs();
  }
}
