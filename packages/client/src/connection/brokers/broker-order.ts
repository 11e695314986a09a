// The order in which a client tries brokers for a request that any of them can serve.

import type { ClusterDescription } from "@varve/api";
import type { Clock } from "@varve/runtime";
import type { Connection } from "./connections.ts";

/**
 * How long the client tries a broker after the others, once it has failed a request or reported itself unhealthy.
 * A recovery ends this sooner.
 */
const setbackMs = 30_000;
/**
 * How long the client caches a broker's report that it is not degraded (demoted, or with stale metadata) before
 * asking again.
 */
const statusMs = 2_000;

/**
 * Why the client tries a broker after the others. "unresponsive": a lookup there failed or was slow. "doubted":
 * its metadata seemed stale, so another broker should be asked. "degraded": it reports that it is demoted or has
 * stale metadata. Degraded brokers come last of all, since they respond at once.
 */
export type Setback = "unresponsive" | "doubted" | "degraded";

export class BrokerOrder {
  readonly #clock: Clock;
  readonly #setbacks = new Map<string, { readonly kind: Setback; readonly atMs: number }>();
  /**
   * By broker address, the monotonic time of its last report on whether it is degraded (demoted, or with stale
   * metadata).
   */
  readonly #statusAtMs = new Map<string, number>();
  /**
   * By broker address, the request in flight that asks whether the broker is degraded (demoted, or with stale
   * metadata). Concurrent lookups share it.
   */
  readonly #statusRequests = new Map<string, Promise<void>>();
  /** The broker to try first, so that the client reads its own changes. */
  preferred: string;

  constructor(clock: Clock, preferred: string) {
    this.#clock = clock;
    this.preferred = preferred;
  }

  setBack(address: string, kind: Setback): void {
    if (kind === "degraded" || !this.isDegraded(address))
      this.#setbacks.set(address, { kind, atMs: this.#clock.monotonicMs() });
  }

  clear(address: string, kind: Setback): void {
    if (this.#setbacks.get(address)?.kind === kind) this.#setbacks.delete(address);
  }

  setStatus(address: string, { isDegraded }: ClusterDescription): void {
    this.#statusAtMs.set(address, this.#clock.monotonicMs());
    if (isDegraded) this.setBack(address, "degraded");
    else this.clear(address, "degraded");
  }

  /**
   * Asks a broker whether it is degraded (demoted, or with stale metadata), unless it has answered that recently.
   * A client that makes only admin calls would otherwise keep using a stale broker. Never rejects.
   */
  async refreshStatus({ address, admin }: Connection, signal: AbortSignal): Promise<void> {
    if (this.#clock.monotonicMs() - (this.#statusAtMs.get(address) ?? Number.NEGATIVE_INFINITY) < statusMs) return;
    const pending =
      this.#statusRequests.get(address) ??
      admin
        .describeCluster(signal)
        .then(
          (cluster) => this.setStatus(address, cluster),
          () => {},
        )
        .finally(() => this.#statusRequests.delete(address));
    this.#statusRequests.set(address, pending);
    await pending;
  }

  isDegraded(address: string): boolean {
    return this.#setbackOf(address) === "degraded";
  }

  /**
   * Notes that a lookup has used this broker's response. Its earlier failures are forgotten, and it becomes the
   * first broker to try if the current first choice is unhealthy.
   */
  onChosen(address: string): void {
    if (!this.isDegraded(address)) this.#setbacks.delete(address);
    if (this.#setbacks.has(this.preferred)) this.preferred = address;
  }

  /** Forgets what is known about all brokers but those at these addresses. */
  retain(addresses: ReadonlySet<string>): void {
    for (const map of [this.#setbacks, this.#statusAtMs])
      for (const address of map.keys()) if (!addresses.has(address)) map.delete(address);
  }

  /**
   * Sorts broker addresses into the order in which a lookup tries them: healthy brokers first.
   * @param recentlyTried addresses that come last among equally healthy brokers, in this order.
   */
  sort(known: readonly string[], recentlyTried: ReadonlySet<string>): readonly string[] {
    const rankOf = (address: string) => (this.isDegraded(address) ? 2 : this.#setbackOf(address) ? 1 : 0);
    const untried = [this.preferred, ...known].filter((address) => !recentlyTried.has(address));
    const inOrder = [...new Set([...untried, ...recentlyTried])].filter((address) => known.includes(address));
    return inOrder.sort((one, other) => rankOf(one) - rankOf(other));
  }

  #setbackOf(address: string): Setback | undefined {
    const setback = this.#setbacks.get(address);
    return setback !== undefined && this.#clock.monotonicMs() - setback.atMs < setbackMs ? setback.kind : undefined;
  }
}
