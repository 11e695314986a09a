// What the changes to users, ACLs and quotas share: the feature level gate and the request limit.

import type { Outcome } from "@varve/api";
import { type MetadataImage, type MetadataRecord, replay } from "@varve/metadata";
import { ClusterError, featureLevels } from "@varve/model";
import { requestSecurityChangesMax } from "../limits.ts";
import { type Decision, outcomeOf } from "./decision.ts";

/**
 * Checks the feature level and size of a request that changes users, ACLs or quotas.
 * @param blockers names the nodes that hold the feature level back.
 * @throws {ClusterError} UNSUPPORTED_VERSION below the level that stores security records; INVALID_REQUEST for
 * more than `requestSecurityChangesMax` items.
 */
export function checkSecurityRequest({ featureLevel }: MetadataImage, itemCount: number, blockers: string): void {
  if (featureLevel < featureLevels.security) {
    const problem = `users, ACLs and quotas need feature level ${featureLevels.security}, but the cluster is at level ${featureLevel}`;
    throw new ClusterError("UNSUPPORTED_VERSION", `${problem}: ${blockers || "not every node supports it yet"}`);
  }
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
