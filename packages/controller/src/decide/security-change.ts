// What the changes to users, ACLs and quotas share: the request limit, and their order.

import { type Outcome, outcomeOf } from "@varve/api";
import { type MetadataImage, type MetadataRecord, replay } from "@varve/metadata";
import { ClusterError } from "@varve/model";
import { requestSecurityChangesMax } from "../limits.ts";
import type { Decision } from "./decision.ts";

/**
 * Checks the size of a request that changes users, ACLs or quotas.
 * @throws {ClusterError} INVALID_REQUEST for more than `requestSecurityChangesMax` items.
 */
export function checkSecurityRequest(itemCount: number): void {
  if (itemCount > requestSecurityChangesMax) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `${itemCount} changes in one request, the limit is ${requestSecurityChangesMax}`,
    );
  }
}

/**
 * Decides a request's changes to users, ACLs or quotas in order, each against the result of those before it.
 * @param decide returns undefined if the item changes nothing. A `ClusterError` fails only that item.
 */
export function decideInOrder<Item>(
  image: MetadataImage,
  items: readonly Item[],
  decide: (image: MetadataImage, item: Item, at: number) => MetadataRecord | undefined,
): Decision<readonly Outcome<void>[]> {
  const records: MetadataRecord[] = [];
  let current = image;
  const response = items.map((item, at) =>
    outcomeOf(() => {
      const record = decide(current, item, at);
      if (record === undefined) return;
      records.push(record);
      current = replay(current, record);
    }),
  );
  return { records, response };
}
