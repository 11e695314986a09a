// Controlled shutdown: waits for the controller to move this broker's leaderships and then fence
// it.

import type { MetadataImage } from "@varve/metadata";
import type { NodeId, PartitionId } from "@varve/model";
import { type Clock, sleep } from "@varve/runtime";
import type { Membership } from "./membership.ts";

const pollIntervalMs = 20;
/** Draining gives up after this long without a response from a controller, as when the whole cluster is stopping. */
export const silenceMsMax = 2_000;
/** How long a stopping broker waits for the controller to fence it, after it has announced its shutdown. */
export const releaseMsMax = 1_000;
/**
 * How long a draining broker with a rack keeps responding, so that clients which fetch from it are sent to the
 * leader.
 */
const handBackMs = 2_000;
/**
 * For this long after a fetch by a client that names its rack, a stopping broker assumes that such clients still
 * read from it.
 */
const readerIdleMsMax = 30_000;

export interface DrainingOptions {
  readonly clock: Clock;
  readonly nodeId: NodeId;
  readonly membership: Pick<Membership, "setDraining" | "lastResponseMs">;
  readonly image: () => MetadataImage;
  /** Returns the partitions that have a replica on this broker. */
  readonly held: () => Iterable<{ readonly id: PartitionId }>;
  /** Returns the time at which a client that names its rack last fetched. */
  readonly lastRackFetchMs: () => number;
}

/**
 * Waits for this broker's leaderships to move to other brokers before a shutdown. Resolves when none is left to
 * hand over and readers have had time to leave, when no controller responds, or after `graceMs`.
 */
export async function drain(options: DrainingOptions, graceMs: number): Promise<void> {
  const { clock, membership } = options;
  if (otherActiveBrokers(options).size === 0) return;
  void membership.setDraining(true);
  const beganMs = clock.monotonicMs();
  const hasReaders =
    Boolean(options.image().brokers.get(options.nodeId)?.rack) && beganMs - options.lastRackFetchMs() < readerIdleMsMax;
  const earliestMs = hasReaders ? beganMs + handBackMs : beganMs;
  while (canHandOver(options) || clock.monotonicMs() < earliestMs) {
    const nowMs = clock.monotonicMs();
    const silentMs = nowMs - Math.max(beganMs, membership.lastResponseMs);
    if (nowMs - beganMs >= graceMs || silentMs >= silenceMsMax) return;
    await sleep(clock, pollIntervalMs);
  }
}

/**
 * Waits up to `releaseMsMax` until this broker is fenced, so that no write waits for it, or is the
 * last one. Replication continues meanwhile.
 */
export async function waitForRelease(options: DrainingOptions): Promise<void> {
  const { clock, nodeId, image } = options;
  const giveUpMs = clock.monotonicMs() + releaseMsMax;
  const isCountedOn = () => image().brokers.get(nodeId)?.isFenced === false && otherActiveBrokers(options).size > 0;
  while (isCountedOn() && clock.monotonicMs() < giveUpMs) await sleep(clock, pollIntervalMs);
}

/**
 * Whether this broker still leads a partition that another broker could lead. Replicas outside the ISR count too,
 * since waiting for one is better than leaving no leader.
 */
function canHandOver(options: DrainingOptions): boolean {
  const others = otherActiveBrokers(options);
  if (others.size === 0) return false;
  const { topics, brokers } = options.image();
  const mayLead = (replica: NodeId) => others.has(replica) && brokers.get(replica)?.demotion === undefined;
  for (const { id } of options.held()) {
    const state = topics.get(id.topicId)?.partitions.get(id.partition);
    if (state?.leader === options.nodeId && state.replicas.some(mayLead)) return true;
  }
  return false;
}

/** The other brokers that can accept leaderships. */
function otherActiveBrokers({ nodeId, image }: DrainingOptions): ReadonlySet<NodeId> {
  const others = [...image().brokers.values()].filter(
    ({ id, isFenced, isDraining }) => id !== nodeId && !isFenced && !isDraining,
  );
  return new Set(others.map(({ id }) => id));
}
