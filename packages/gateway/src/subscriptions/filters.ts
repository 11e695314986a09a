// Shares compiled filters between the subscriptions that use the same expression.

import { ClusterError } from "@varve/model";
import type { RecordFilter } from "@varve/replay";
import { compileBoundedFilter } from "../reading/bounded-filter.ts";
import { subscriptionFiltersMax } from "./limits.ts";

export interface FilterLease extends Disposable {
  /** Rejects as `compileBoundedFilter` does. */
  readonly compiled: Promise<RecordFilter>;
}

export class SharedFilters {
  readonly #filters = new Map<string, { readonly compiled: Promise<RecordFilter>; users: number }>();

  /** @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED */
  use(expression: string): FilterLease {
    if (!this.#filters.has(expression) && this.#filters.size >= subscriptionFiltersMax) {
      throw new ClusterError("THROTTLING_QUOTA_EXCEEDED", `this node runs ${subscriptionFiltersMax} different filters, which is the limit`);
    }
    const shared = this.#filters.get(expression) ?? { compiled: compileBoundedFilter(expression), users: 0 };
    this.#filters.set(expression, shared);
    shared.users += 1;
    return {
      compiled: shared.compiled,
      [Symbol.dispose]: () => {
        if (--shared.users === 0) this.#filters.delete(expression);
      },
    };
  }
}
