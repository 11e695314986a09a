// Shares compiled filters between the subscriptions that use the same expression.

import type { RecordFilter } from "@varve/replay";
import { FairPool } from "../fairness/fair-pool.ts";
import { type BoundedFilter, compileBoundedFilter } from "../reading/bounded-filter.ts";
import { subscriptionFiltersMax } from "./limits.ts";

export interface FilterLease extends Disposable {
  readonly filter: RecordFilter;
}

export class SharedFilters {
  readonly #filters = new Map<string, { readonly compiled: Promise<BoundedFilter>; users: number }>();
  readonly complexPool: FairPool = new FairPool("complex filters", subscriptionFiltersMax);

  /**
   * Leases a compiled CEL filter, which subscribers with the same expression share.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED; as `compileBoundedFilter`.
   */
  async use(holder: string, expression: string): Promise<FilterLease> {
    const shared = this.#filters.get(expression) ?? { compiled: compileBoundedFilter(expression, "fail"), users: 0 };
    this.#filters.set(expression, shared);
    shared.users += 1;
    let share: Disposable | undefined;
    const release = () => {
      share?.[Symbol.dispose]();
      if (--shared.users === 0) this.#filters.delete(expression);
    };
    try {
      const filter = await shared.compiled;
      if (!filter.isSimple) share = this.complexPool.share(holder, expression);
      return { filter, [Symbol.dispose]: release };
    } catch (error) {
      release();
      throw error;
    }
  }
}
