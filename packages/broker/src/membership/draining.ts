// Controlled shutdown: waits for the controller to move this broker's leaderships and then fence
// it.

import type { MetadataImage } from "@varve/metadata";
import type { NodeId, PartitionId } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import type { Membership } from "./membership.ts";

const lookIntervalMs = 20;
/** Give up after this long without a controller response, as when the whole cluster is stopping. */
export const silenceMsMax = 2_000;
/** How long to wait to be fenced after announcing shutdown. */
export const releaseMsMax = 1_000;

export interface DrainingParts {
  readonly clock: Clock;
  readonly nodeId: NodeId;
  readonly membership: Pick<Membership, "setDraining" | "heardAtMs">;
  readonly image: () => MetadataImage;
  /** The local partitions. */
  readonly held: () => Iterable<{ readonly id: PartitionId }>;
}

/**
 * Resolves when no leadership is left to hand over, when no controller responds, or after
 * `graceMs`.
 */
export async function drain(parts: DrainingParts, graceMs: number): Promise<void> {
  const { clock, membership } = parts;
  if (othersOf(parts).size === 0) return;
  void membership.setDraining(true);
  const beganMs = clock.monotonicMs();
  while (canHandOver(parts)) {
    const nowMs = clock.monotonicMs();
    const silentMs = nowMs - Math.max(beganMs, membership.heardAtMs);
    if (nowMs - beganMs >= graceMs || silentMs >= silenceMsMax) return;
    await sleep(clock, lookIntervalMs);
  }
}

/**
 * Waits up to `releaseMsMax` until this broker is fenced, so that no write waits for it, or is the
 * last one. Replication continues meanwhile.
 */
export async function waitForRelease(parts: DrainingParts): Promise<void> {
  const { clock, nodeId, image } = parts;
  const giveUpMs = clock.monotonicMs() + releaseMsMax;
  const isCountedOn = () => image().brokers.get(nodeId)?.isFenced === false && othersOf(parts).size > 0;
  while (isCountedOn() && clock.monotonicMs() < giveUpMs) await sleep(clock, lookIntervalMs);
}

/** Counts replicas outside the ISR too: waiting for one is better than leaving no leader. */
function canHandOver(parts: DrainingParts): boolean {
  const others = othersOf(parts);
  if (others.size === 0) return false;
  const { topics } = parts.image();
  for (const { id } of parts.held()) {
    const state = topics.get(id.topicId)?.partitions.get(id.partition);
    if (state?.leader === parts.nodeId && state.replicas.some((replica) => others.has(replica))) return true;
  }
  return false;
}

/** The other brokers that can accept leaderships. */
function othersOf({ nodeId, image }: DrainingParts): ReadonlySet<NodeId> {
  const others = [...image().brokers.values()].filter(({ id, isFenced, isDraining }) => id !== nodeId && !isFenced && !isDraining);
  return new Set(others.map(({ id }) => id));
}
