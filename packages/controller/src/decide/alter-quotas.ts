// Alters quotas incrementally: keys absent from a change keep their values.

import type { Outcome, QuotaChange } from "@varve/api";
import type { MetadataImage, MetadataRecord } from "@varve/metadata";
import {
  ClusterError,
  newUserNameProblem,
  type QuotaKey,
  quotaEntityKey,
  quotaKeys,
  quotaProblem,
  quotasMax,
} from "@varve/model";
import type { Decision } from "./decision.ts";
import { checkSecurityRequest, decideInOrder } from "./security-change.ts";

/**
 * Sets and removes quota values, with one outcome for each change.
 * @throws {ClusterError} as `checkSecurityRequest`.
 */
export function alterQuotas(
  image: MetadataImage,
  changes: readonly QuotaChange[],
  validateOnly: boolean,
): Decision<readonly Outcome<void>[]> {
  checkSecurityRequest(changes.length);
  const { records, response } = decideInOrder(image, changes, alterQuota);
  return { records: validateOnly ? [] : records, response };
}

function alterQuota({ quotas }: MetadataImage, change: QuotaChange): MetadataRecord | undefined {
  const { user, clientId, set, unset } = change;
  const problem = keysProblem(change) ?? quotaProblem(change, set);
  if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", problem);
  const before = quotas.get(quotaEntityKey(change));
  const values: { [Key in QuotaKey]?: number } = {};
  for (const key of quotaKeys) {
    const value = unset.includes(key) ? undefined : (set[key] ?? before?.[key]);
    if (value !== undefined) values[key] = value;
  }
  if (quotaKeys.every((key) => values[key] === before?.[key])) return undefined;
  const nameProblem = before === undefined ? newUserNameProblem(user) : undefined;
  if (nameProblem !== undefined) throw new ClusterError("INVALID_REQUEST", nameProblem);
  if (before === undefined && quotas.size >= quotasMax) {
    throw new ClusterError("POLICY_VIOLATION", `${quotasMax} users and client ids have a quota, which is the limit`);
  }
  return { kind: "quota", user, ...(clientId === undefined ? {} : { clientId }), values };
}

function keysProblem({ set, unset }: QuotaChange): string | undefined {
  const known: readonly string[] = quotaKeys;
  if (![...Object.keys(set), ...unset].every((key) => known.includes(key)))
    return `a quota key must be one of ${known.join(", ")}`;
  const both = unset.find((key) => set[key] !== undefined);
  return both === undefined ? undefined : `${both} is both set and unset`;
}
