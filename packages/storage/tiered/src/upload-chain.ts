// Rebuilds a list of segments from their sidecars, where no manifest says which uploads were committed.

import { RemoteObjectError, type RemoteSegment, type SegmentName } from "./contract.ts";
import type { Inventory } from "./inventory.ts";

export type Describe = (name: SegmentName) => Promise<Omit<RemoteSegment, "uploadedAtMs">>;

/**
 * Finds the completely uploaded segments that begin in [from, below), ascending and without overlap. An offset can
 * have several uploads, and a deposed leader's may land last. Every upload begins where a committed one ends, so
 * an upload that another continues is preferred. Failing that, the longest is taken, which loses no offset.
 * @throws {ClusterError}
 */
export async function uploadChain(
  inventory: Inventory,
  describe: Describe,
  from: number,
  below: number = Number.POSITIVE_INFINITY,
): Promise<RemoteSegment[]> {
  const byBase = Map.groupBy(inventory.segments, ({ baseOffset }) => baseOffset);
  const isContinued = ({ endOffset }: RemoteSegment) => Number(byBase.has(endOffset));
  const chain: RemoteSegment[] = [];
  for (const base of [...byBase.keys()].sort((one, other) => one - other)) {
    if (base < (chain.at(-1)?.endOffset ?? from) || base >= below) continue;
    const uploads: RemoteSegment[] = [];
    for (const listed of byBase.get(base)!) {
      if (listed.sidecarWrittenMs === undefined) continue;
      const found = await describe(listed).catch(unlessCorrupt);
      const segment = found && { ...found, uploadedAtMs: Math.floor(listed.sidecarWrittenMs) };
      if (segment !== undefined && segment.endOffset <= below && inventory.has(segment)) uploads.push(segment);
    }
    uploads.sort(
      (one, other) =>
        isContinued(other) - isContinued(one) ||
        other.endOffset - one.endOffset ||
        other.uploadedAtMs - one.uploadedAtMs,
    );
    chain.push(...uploads.slice(0, 1));
  }
  return chain;
}

export function unlessCorrupt(error: unknown): undefined {
  if (error instanceof RemoteObjectError) return undefined;
  throw error;
}
