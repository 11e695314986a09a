// Tracks each user's byte rates and connections on this broker.

import { ClusterError, defaultQuotaUser, principalOf, type QuotaKey, type QuotaValues } from "@varve/model";
import type { Clock, Counter, Metrics } from "@varve/runtime";
import type { RateQuota } from "./gatekeeper.ts";
import { TokenBucket } from "./token-bucket.ts";

export interface Usage {
  readonly produce: RateQuota;
  readonly fetch: RateQuota;
}

interface TrackedUsage extends Usage {
  connections: number;
  /** The gateways' connections for this user, which the connection quota leaves out. */
  relayed: number;
}

/** A user may exceed a rate by this many seconds' worth of bytes before being delayed. */
const burstSeconds = 1;
/** Disconnected users are forgotten only above this count, and only once they are within their rates. */
const disconnectedUsersKept = 1_000;

export class Quotas {
  /** By user name or `defaultQuotaUser`. */
  values: Pick<ReadonlyMap<string, QuotaValues>, "get"> = new Map();
  readonly #clock: Clock;
  readonly #exceeded: Counter<"quota">;
  readonly #usage = new Map<string, TrackedUsage>();
  #sweepAbove = disconnectedUsersKept;

  constructor({ clock, metrics }: { readonly clock: Clock; readonly metrics: Metrics }) {
    this.#clock = clock;
    this.#exceeded = metrics.counter({
      name: "varve_quota_exceeded_total",
      help: "Requests that left their user above a byte rate, and connections rejected by a quota.",
      labels: ["quota"],
    });
  }

  /**
   * Counts a connection until `disconnect`.
   * @param isExempt from the connection quota, which must not lock out those who can change it.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED
   */
  connect(user: string, isExempt: boolean, isRelayed = false): Usage {
    const usage = this.#usage.get(user) ?? this.#track(user);
    const limit = this.#limit(user, "connections");
    if (usage.connections >= limit && !isExempt && !isRelayed) {
      this.#exceeded.add(1, { quota: "connections" });
      // Released clients recognize this rejection by the words "quota of N connections".
      throw new ClusterError(
        "THROTTLING_QUOTA_EXCEEDED",
        `${principalOf(user)} has reached its quota of ${limit} connections to this broker`,
        { details: { reason: "connection-quota" } },
      );
    }
    usage[isRelayed ? "relayed" : "connections"] += 1;
    return usage;
  }

  /** The user's debt stays, so that reconnecting does not evade a rate. */
  disconnect(user: string, isRelayed = false): void {
    this.#usage.get(user)![isRelayed ? "relayed" : "connections"] -= 1;
  }

  #limit(user: string, key: QuotaKey): number {
    return this.values.get(user)?.[key] ?? this.values.get(defaultQuotaUser)?.[key] ?? Number.POSITIVE_INFINITY;
  }

  #track(user: string): TrackedUsage {
    if (this.#usage.size > this.#sweepAbove) {
      for (const [name, { connections, relayed, produce, fetch }] of this.#usage) {
        if (connections + relayed + produce.delayMs() + fetch.delayMs() === 0) this.#usage.delete(name);
      }
      this.#sweepAbove = this.#usage.size + disconnectedUsersKept;
    }
    const usage = {
      connections: 0,
      relayed: 0,
      produce: this.#rate(user, "producer_byte_rate"),
      fetch: this.#rate(user, "consumer_byte_rate"),
    };
    this.#usage.set(user, usage);
    return usage;
  }

  #rate(user: string, key: QuotaKey): RateQuota {
    const bucket = new TokenBucket();
    const limit = () => this.#limit(user, key);
    const delayMs = () => {
      const rate = limit();
      if (rate === Number.POSITIVE_INFINITY) return 0;
      return Math.max(0, Math.ceil((bucket.usedAt(this.#clock.monotonicMs(), rate) / rate - burstSeconds) * 1_000));
    };
    return {
      get bytesPerSecond() {
        return limit();
      },
      charge: (bytes) => {
        const rate = limit();
        if (rate === Number.POSITIVE_INFINITY) return;
        bucket.take(bytes, this.#clock.monotonicMs(), rate);
        if (delayMs() > 0) this.#exceeded.add(1, { quota: key });
      },
      delayMs,
    };
  }
}
