// Alters quotas incrementally: keys absent from a change keep their values.

import type { Outcome, QuotaChange } from "@varve/api";
import { type MetadataImage, type MetadataRecord, quotaProblem } from "@varve/metadata";
import { ClusterError, type QuotaKey, quotaKeys, quotasMax } from "@varve/model";
import type { Decision } from "./decision.ts";
import { checkSecurityRequest, decideInOrder } from "./security-change.ts";

/** @throws {ClusterError} as `checkSecurityRequest`. */
export function alterQuotas(
  image: MetadataImage,
  changes: readonly QuotaChange[],
  validateOnly: boolean,
  levelBlockers = "",
): Decision<readonly Outcome<void>[]> {
  checkSecurityRequest(image, changes.length, levelBlockers);
  const { records, response } = decideInOrder(image, changes, alterQuota);
  return { records: validateOnly ? [] : records, response };
}

function alterQuota({ quotas }: MetadataImage, change: QuotaChange): MetadataRecord | undefined {
  const { user, set, unset } = change;
  const problem = keysProblem(change) ?? quotaProblem(user, set);
  if (problem !== undefined) throw new ClusterError("INVALID_REQUEST", problem);
  const before = quotas.get(user);
  const values: { [Key in QuotaKey]?: number } = {};
  for (const key of quotaKeys) {
    const value = unset.includes(key) ? undefined : (set[key] ?? before?.[key]);
    if (value !== undefined) values[key] = value;
  }
  if (quotaKeys.every((key) => values[key] === before?.[key])) return undefined;
  if (before === undefined && quotas.size >= quotasMax) {
    throw new ClusterError("POLICY_VIOLATION", `${quotasMax} users have a quota, which is the limit`);
  }
  return { kind: "quota", user, values };
}

function keysProblem({ set, unset }: QuotaChange): string | undefined {
  const known: readonly string[] = quotaKeys;
  if (![...Object.keys(set), ...unset].every((key) => known.includes(key)))
    return `a quota key must be one of ${known.join(", ")}`;
  const both = unset.find((key) => set[key] !== undefined);
  return both === undefined ? undefined : `${both} is both set and unset`;
}
