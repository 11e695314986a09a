// Tracks each user's byte rates and connections on this broker.

import { ClusterError, defaultQuotaUser, principalOf, type QuotaKey } from "@varve/model";
import type { Clock, Counter, Metrics } from "@varve/runtime";
import { ClientQuotas, type QuotaTable } from "./client-quotas.ts";
import type { RateQuota, RateQuotas } from "./gatekeeper.ts";
import { RateMeter } from "./rate-meter.ts";

export interface Usage {
  readonly produce: RateQuota;
  readonly fetch: RateQuota;
}

/**
 * How a connection counts against a user's connection quota. The quota limits the "direct" ones and the
 * "sponsored" ones (shared by a proxy's users, and charged to this one), separately.
 */
export type ConnectionKind =
  | "direct"
  /** A gateway's internal connection to a broker, on behalf of the user. */
  | "relayed"
  /** A proxy's connection, which carries the calls of several users. */
  | "pooled"
  /** A proxy's connection for several users, as it counts for the one user whose quota it is charged to. */
  | "sponsored";

interface TrackedUsage extends Usage, Record<ConnectionKind, number> {}

/** Disconnected users are forgotten only above this count, and only once they are within their rates. */
const disconnectedUsersKept = 1_000;

export class Quotas {
  values: QuotaTable = new Map();
  readonly #rates: RateHost;
  readonly #exceeded: Counter<"quota">;
  readonly #usage = new Map<string, TrackedUsage>();
  readonly #clients: ClientQuotas;
  #sweepAbove = disconnectedUsersKept;

  constructor({ clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics }) {
    this.#exceeded = metrics.counter({
      name: "varve_quota_exceeded_total",
      help: "Requests that left their user above a byte rate, and connections rejected by a quota.",
      labels: ["quota"],
    });
    const exceeded = (quota: QuotaKey) => this.#exceeded.add(1, { quota });
    this.#rates = { clock, limit: (user, key) => this.#limit(user, key), exceeded };
    this.#clients = new ClientQuotas(clock, () => this.values, exceeded);
  }

  /**
   * Counts a connection until `disconnect`.
   * @param isExempt from the connection quota, which must not lock out those who can change it.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED
   */
  connect(user: string, isExempt: boolean, kind: ConnectionKind): Usage {
    const usage = this.#usage.get(user) ?? this.#track(user);
    const limit = this.#limit(user, "connections");
    if (!isExempt && !this.admits(user, kind)) {
      this.#exceeded.add(1, { quota: "connections" });
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `${principalOf(user)} has reached its quota of ${limit} connections to this broker`,
        { details: { reason: "connection-quota" } },
      );
    }
    usage[kind] += 1;
    return usage;
  }

  /**
   * Whether the user's connection quota allows one more connection of this kind. A quota of 0 also keeps the user
   * off the connections that a proxy shares between users.
   */
  admits(user: string, kind: ConnectionKind): boolean {
    const count = kind === "pooled" ? 0 : (this.#usage.get(user)?.[kind] ?? 0);
    return kind === "relayed" || count < this.#limit(user, "connections");
  }

  /** Stops counting a connection. The user's rate debt stays, so that reconnecting does not evade a quota. */
  disconnect(user: string, kind: ConnectionKind): void {
    this.#usage.get(user)![kind] -= 1;
  }

  /** Returns the byte rates for a user's client id. An empty id has only those of the user. */
  ofClient(user: string, clientId: string, own: RateQuotas): RateQuotas {
    if (clientId === "") return own;
    return {
      produceQuota: this.#clients.rate(user, clientId, "producer_byte_rate", own.produceQuota),
      fetchQuota: this.#clients.rate(user, clientId, "consumer_byte_rate", own.fetchQuota),
    };
  }

  #limit(user: string, key: QuotaKey): number {
    return this.values.get(user)?.[key] ?? this.values.get(defaultQuotaUser)?.[key] ?? Number.POSITIVE_INFINITY;
  }

  #track(user: string): TrackedUsage {
    if (this.#usage.size > this.#sweepAbove) {
      for (const [name, { direct, relayed, pooled, sponsored, produce, fetch }] of this.#usage) {
        if (direct + relayed + pooled + sponsored + produce.delayMs() + fetch.delayMs() === 0) this.#usage.delete(name);
      }
      this.#sweepAbove = this.#usage.size + disconnectedUsersKept;
    }
    const usage = {
      direct: 0,
      relayed: 0,
      pooled: 0,
      sponsored: 0,
      produce: new UserRate(this.#rates, user, "producer_byte_rate"),
      fetch: new UserRate(this.#rates, user, "consumer_byte_rate"),
    };
    this.#usage.set(user, usage);
    return usage;
  }
}

/** What the rates of all users share. */
interface RateHost {
  readonly clock: Clock;
  limit(user: string, key: QuotaKey): number;
  exceeded(key: QuotaKey): void;
}

/** One byte rate of a user. Its meter is created on first use, since every connected user has two rates. */
class UserRate implements RateQuota {
  readonly #host: RateHost;
  readonly #user: string;
  readonly #key: QuotaKey;
  #meter: RateMeter | undefined;

  constructor(host: RateHost, user: string, key: QuotaKey) {
    this.#host = host;
    this.#user = user;
    this.#key = key;
  }

  get bytesPerSecond(): number {
    return this.#host.limit(this.#user, this.#key);
  }

  charge(bytes: number): void {
    const rate = this.bytesPerSecond;
    if (rate === Number.POSITIVE_INFINITY) return;
    this.#meter ??= new RateMeter();
    if (this.#meter.charge(bytes, this.#host.clock.monotonicMs(), rate) > 0) this.#host.exceeded(this.#key);
  }

  delayMs(): number {
    if (this.#meter === undefined) return 0;
    const rate = this.bytesPerSecond;
    return rate === Number.POSITIVE_INFINITY ? 0 : this.#meter.delayMs(this.#host.clock.monotonicMs(), rate);
  }
}
