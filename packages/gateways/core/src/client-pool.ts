// Keeps one SDK client per principal, while it is leased and for a while after.

import { ClusterError, type Producer, type Varve } from "@varve/client";
import type { Clock, Timer } from "@varve/runtime";
import type { Principal } from "@varve/security";
import { FairPool, holderOf } from "./fairness/fair-pool.ts";
import { gatewayClientIdleMs, gatewayClientsMax, gatewayDeliveryMs } from "./limits.ts";

/** Keeps a client open until it is disposed. Other callers with the same principal share the client. */
export interface ClientLease extends Disposable {
  /** Close the consumers that you create, but never the client. */
  readonly varve: Varve;
  /** Shared, idempotent, and with acks=all. Never close or flush it. */
  readonly producer: Producer;
  /** Makes later leases use a new producer. Call it when `producer` has failed for good. */
  replaceProducer(failed: Producer): void;
}

interface PooledClient {
  readonly connecting: Promise<Varve>;
  producer: Producer | undefined;
  leases: number;
  /** Monotonic. */
  releasedMs: number;
}

const sweepMs = gatewayClientIdleMs / 4;

export class ClientPool {
  readonly #clock: Clock;
  readonly #connect: (principal: Principal) => Promise<Varve>;
  readonly #clientsMax: number;
  readonly #clients = new Map<string, PooledClient>();
  readonly #leased: FairPool;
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

  async acquire(principal: Principal): Promise<ClientLease> {
    if (this.#isClosed) throw shuttingDown();
    const { user, mechanism, userId = "", host, protocol } = principal;
    // Only the user name can contain a space.
    const key = principal.isSharedReader ? "shared reader" : `${protocol} ${mechanism} ${userId} ${host} ${user}`;
    const share = this.#leased.share(holderOf(principal), key);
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
    await Promise.all([...this.#clients.keys()].map((key) => this.#remove(key)));
  }

  #add(key: string, principal: Principal): PooledClient {
    if (this.#clients.size >= this.#clientsMax) {
      const [oldest] = this.#idle().sort(([, one], [, other]) => one.releasedMs - other.releasedMs);
      if (oldest !== undefined) void this.#remove(oldest[0]);
    }
    const client = { connecting: this.#connect(principal), producer: undefined, leases: 0, releasedMs: 0 };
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

  get producer(): Producer {
    this.#client.producer ??= this.varve.producer({
      deliveryTimeoutMs: gatewayDeliveryMs,
      requestTimeoutMs: gatewayDeliveryMs / 2,
    });
    return this.#client.producer;
  }

  replaceProducer(failed: Producer): void {
    if (this.#client.producer !== failed) return;
    this.#client.producer = undefined;
    failed.close().catch(() => {});
  }

  [Symbol.dispose](): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#share[Symbol.dispose]();
    this.#client.leases -= 1;
    this.#client.releasedMs = this.#clock.monotonicMs();
  }
}

function shuttingDown(): ClusterError {
  return new ClusterError("BROKER_NOT_AVAILABLE", "this node is shutting down");
}
