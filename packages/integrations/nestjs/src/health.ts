// A health indicator in the form that @nestjs/terminus takes, without a dependency on it.

import type { Varve } from "@varve/client";

export type VarveHealthResult<Key extends string> = Record<Key, { status: "up" | "down"; message?: string }>;

/** Tells whether this instance can reach the cluster, and none of its workers has failed. Inject it like any provider. */
export class VarveHealth {
  readonly #varve: Varve;
  readonly #failures: { readonly first: string | undefined };

  constructor(varve: Varve, failures: { readonly first: string | undefined }) {
    this.#varve = varve;
    this.#failures = failures;
  }

  /**
   * Resolves with "up" if a broker responds in time, and no worker or sink has failed for good. It never rejects.
   *
   * ```ts
   * return this.health.check([() => this.varveHealth.check("varve")]);
   * ```
   */
  async check<const Key extends string>(key: Key, timeoutMs: number = 2_000): Promise<VarveHealthResult<Key>> {
    const message = this.#failures.first;
    if (message !== undefined) return { [key]: { status: "down", message } } as VarveHealthResult<Key>;
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(new Error(`no broker responded in ${timeoutMs} ms`)), timeoutMs);
    const result = await this.#varve.admin.describeCluster({ signal: late.signal }).then(
      () => ({ status: "up" }),
      (error: Error) => ({ status: "down", message: error.message }),
    );
    clearTimeout(timer);
    return { [key]: result } as VarveHealthResult<Key>;
  }
}
