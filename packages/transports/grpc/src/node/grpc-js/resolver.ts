// Resolves host names for grpc-js through the process's address cache, which outlasts a DNS outage.

import { experimental, Metadata, status } from "@grpc/grpc-js";
import { splitAddress } from "@varve/runtime";
import { hostAddresses } from "@varve/runtime/node";

const scheme = "varve-dns";
/** Minimum interval between a channel's lookups. */
const lookupIntervalMs = 1_000;

class CachingResolver implements experimental.Resolver {
  readonly #address: string;
  readonly #listener: experimental.ResolverListener;
  #lastLookupMs = Number.NEGATIVE_INFINITY;
  /** The timer of a DNS lookup. Set from the request for the lookup until its result. */
  #timer: NodeJS.Timeout | undefined;

  constructor({ path }: experimental.GrpcUri, listener: experimental.ResolverListener) {
    this.#address = path;
    this.#listener = listener;
  }

  static getDefaultAuthority({ path }: experimental.GrpcUri): string {
    return path;
  }

  updateResolution(): void {
    const delayMs = Math.max(0, this.#lastLookupMs + lookupIntervalMs - performance.now());
    this.#timer ??= setTimeout(() => void this.#resolve(), delayMs).unref();
  }

  /** Stops the resolver's work. grpc-js also calls this when a channel goes idle, and may use the resolver again. */
  destroy(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  async #resolve(): Promise<void> {
    const timer = this.#timer;
    this.#lastLookupMs = performance.now();
    const result = await this.#endpoints();
    if (timer !== this.#timer) return;
    this.#timer = undefined;
    this.#listener(result, {}, null, "");
  }

  async #endpoints(): Promise<experimental.StatusOr<experimental.Endpoint[]>> {
    try {
      const { host, port } = splitAddress(this.#address);
      const found = await hostAddresses.resolve(host);
      return experimental.statusOrFromValue(found.map(({ address }) => ({ addresses: [{ host: address, port }] })));
    } catch {
      const details = `Name resolution failed for target dns:${this.#address}`;
      return experimental.statusOrFromError({ code: status.UNAVAILABLE, details, metadata: new Metadata() });
    }
  }
}

/** The grpc-js target for a `host:port` whose host is a name. */
export function namedTarget(address: string): string {
  experimental.registerResolver(scheme, CachingResolver);
  return `${scheme}:${address}`;
}
