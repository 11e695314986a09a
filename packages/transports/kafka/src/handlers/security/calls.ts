// The common flow of requests about ACLs, users and quotas, which all need a cluster permission.

import type { Outcome } from "@varve/api";
import { type AclOperation, clusterResource, failureOf } from "@varve/model";
import type { RequestContext } from "../../handler.ts";
import { adminTimeoutMsMax } from "../../limits.ts";
import { type BatchCall, callInBatches } from "../admin/shared/batches.ts";
import { denied, ok } from "../admin/shared/errors.ts";
import { checkNameCount, mapSliced } from "../admin/shared/items.ts";
import { withTimeout } from "../admin/shared/timeout.ts";
import { earlyDenial } from "../permissions.ts";
import { attempt } from "../values.ts";

export interface SecurityChange<Item, Entry, Value> extends BatchCall<Entry, Value> {
  readonly needs: AclOperation;
  /** Validates an item. A `ClusterError` fails only that item. */
  toEntry(item: Item): Entry;
}

export async function readSecurity<Value>(
  context: RequestContext,
  needs: AclOperation,
  read: (signal: AbortSignal) => Promise<Value>,
): Promise<Outcome<Value>> {
  const denial = earlyDenial(context, needs, clusterResource);
  if (denial !== undefined) return denied(denial);
  return attempt(() => withTimeout(context, adminTimeoutMsMax, ({ signal }) => read(signal)));
}

/**
 * Applies a request's changes of users, ACLs or quotas.
 * @returns one outcome per item.
 */
export async function changeSecurity<Item, Entry, Value>(
  context: RequestContext,
  items: readonly Item[],
  change: SecurityChange<Item, Entry, Value>,
): Promise<readonly Outcome<Value>[]> {
  checkNameCount(items.length, "resources");
  const denial = earlyDenial(context, change.needs, clusterResource);
  if (denial !== undefined) return items.map(() => denied(denial));
  const entries = await mapSliced(context.clock, items, (item): Outcome<Entry> => {
    try {
      return ok(change.toEntry(item));
    } catch (error) {
      return { kind: "failed", failure: failureOf(error) };
    }
  });
  return withTimeout(context, adminTimeoutMsMax, (timed) => callInBatches(timed, entries, change));
}
