// The pure rule by which a leader decides ISR membership. isr-state.ts tracks pending changes.

import type { NodeId, Offset } from "@varve/model";

export interface IsrView {
  /** The id of this broker, which leads the partition. */
  readonly leader: NodeId;
  readonly replicas: readonly NodeId[];
  /** The committed ISR. */
  readonly inSyncReplicas: readonly NodeId[];
  /**
   * Returns a follower's end offset that counts toward commits: fsynced under `durability=fsync`, otherwise
   * appended. Undefined if it has not reported in this epoch.
   */
  readonly securedEndOf: (follower: NodeId) => Offset | undefined;
  readonly highWatermark: Offset;
  /** Where the log ended when the epoch began. */
  readonly epochStart: Offset;
  /** Where the log ended `replica.lag.time.max.ms` ago; undefined while the epoch is younger. */
  readonly lagThreshold: Offset | undefined;
}

/**
 * Returns the desired ISR, in replica order. A member is dropped if it has not stored (under `durability=fsync`,
 * fsynced) what the log held `replica.lag.time.max.ms` ago. That also catches one that appends but cannot sync. A
 * replica joins once it has every record that may be committed (KIP-320).
 */
export function desiredIsr(view: IsrView): readonly NodeId[] {
  const { leader, replicas, inSyncReplicas, lagThreshold, securedEndOf } = view;
  return replicas.filter((node) => {
    if (node === leader) return true;
    const end = securedEndOf(node);
    if (lagThreshold !== undefined && (end === undefined || end < lagThreshold)) return false;
    return inSyncReplicas.includes(node) || mayJoin(view, end);
  });
}

/**
 * Returns an ISR without the followers that hang (`silent`), if min ISR holds without them. If not, it returns
 * `members`, since no write would gain from their removal.
 */
export function withoutSilent(
  members: readonly NodeId[],
  silent: readonly NodeId[],
  minInSync: number,
): readonly NodeId[] {
  const responsive = members.filter((node) => !silent.includes(node));
  return responsive.length >= minInSync ? responsive : members;
}

/**
 * Whether a follower has all committed records. Reaching the high watermark is not enough, because
 * a new leader's may trail its predecessor's.
 */
export function mayJoin(
  { highWatermark, epochStart }: Pick<IsrView, "highWatermark" | "epochStart">,
  end: Offset | undefined,
): boolean {
  return end !== undefined && end >= highWatermark && end >= epochStart;
}
