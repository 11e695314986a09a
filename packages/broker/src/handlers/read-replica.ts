// Chooses the replica that serves a fetch: the leader, or an in-sync follower in the client's rack
// (KIP-392). Leader and follower apply the same rule, each to its own metadata.

import type { FetchEntry, FetchResult, Isolation } from "@varve/api";
import { brokerAddress, effectiveSetting } from "@varve/metadata";
import { type Failure, invariant, type ListenerId, type NodeId, type Offset, type PartitionId } from "@varve/model";
import type { Leadership, Partition } from "@varve/partition";
import type { BrokerContext } from "../context.ts";
import { readDenial } from "../coordinators/internal-topic.ts";
import { closedFailure } from "../partitions.ts";

export interface ClientLocation {
  /** The client's rack. Undefined if the client reads only from leaders. */
  readonly rack: string | undefined;
  /** Whether the client may keep using a preferred replica that has failed. See `FetchRequest.isOldClient`. */
  readonly isOldClient: boolean;
  readonly listener: ListenerId;
}

/** The local replica that a fetch reads, as of now. */
export interface ReadSource {
  readonly kind: "readable";
  readonly partition: Partition;
  /** The partition's leader state if this broker leads it, and undefined on a follower. */
  readonly leadership: Leadership | undefined;
  readonly leaderEpoch: number;
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
}

export function readSource(
  context: BrokerContext,
  client: ClientLocation,
  { id, leaderEpoch, isLeaderOnly }: FetchEntry,
): ReadSource | { readonly kind: "failed"; readonly failure: Failure } {
  const partition = context.partitions.get(id);
  if (partition === undefined) return { kind: "failed", failure: context.partitions.missing(id) };
  const denial = readDenial(context, partition.topicName) ?? closedFailure(partition);
  if (denial !== undefined) return { kind: "failed", failure: denial };
  const followership = client.rack === undefined || isLeaderOnly ? undefined : partition.readableFollowership;
  if (
    followership !== undefined &&
    (leaderEpoch === undefined || leaderEpoch === followership.leaderEpoch) &&
    followersFor(context, client, id).includes(context.nodeId)
  ) {
    const { readableEnd } = followership;
    invariant(readableEnd !== undefined, "a follower serves reads without a high watermark from its epoch");
    return {
      kind: "readable",
      partition,
      leadership: undefined,
      leaderEpoch: followership.leaderEpoch,
      highWatermark: readableEnd,
      lastStableOffset: partition.log.lastStableOffset(readableEnd),
    };
  }
  const led = partition.led(leaderEpoch);
  if (led.kind === "failed") return led;
  const { leadership } = led;
  const { highWatermark, lastStableOffset } = leadership;
  return {
    kind: "readable",
    partition,
    leadership,
    leaderEpoch: leadership.leaderEpoch,
    highWatermark,
    lastStableOffset,
  };
}

/** Where the log ends for a client of this isolation level. */
export function endOf({ highWatermark, lastStableOffset }: ReadSource, isolation: Isolation | undefined): Offset {
  return isolation === "read-committed" ? lastStableOffset : highWatermark;
}

/** The follower to which the leader redirects a client's fetches, if any. */
export function preferredReplica(
  context: BrokerContext,
  client: ClientLocation,
  { id, from, isLeaderOnly }: FetchEntry,
  { partition, leadership, highWatermark }: ReadSource,
): NodeId | undefined {
  if (client.rack === undefined || client.rack === context.settings["broker.rack"] || isLeaderOnly) return undefined;
  // Only the leader can tell that an offset is out of range.
  if (leadership === undefined || from < partition.log.logStart || from > highWatermark) return undefined;
  const follower = followersFor(context, client, id).find((node) => leadership.canServeReads(node, from));
  if (follower !== undefined) leadership.followersWithReaders.add(follower);
  return follower;
}

/**
 * Adds the id of the partition's leader to a failed fetch result, if that is another broker which the client can
 * reach.
 */
export function withLeader(
  { metadata: { image }, nodeId }: BrokerContext,
  { listener }: ClientLocation,
  id: PartitionId,
  result: FetchResult,
): FetchResult {
  if (result.kind !== "failed") return result;
  const leader = image.topics.get(id.topicId)?.partitions.get(id.partition)?.leader;
  if (leader === undefined || leader === nodeId) return result;
  return brokerAddress(image.brokers.get(leader), listener) === undefined ? result : { ...result, leader };
}

/** The followers from which the metadata allows this client to fetch, in replica order. */
function followersFor(context: BrokerContext, client: ClientLocation, id: PartitionId): readonly NodeId[] {
  const { rack, isOldClient, listener } = client;
  const { metadata, membership, clock, settings } = context;
  const { image } = metadata;
  const state = image.topics.get(id.topicId)?.partitions.get(id.partition);
  if (state === undefined) return [];
  if (!effectiveSetting(image, settings, "follower.reads.enable")) return [];
  if (isOldClient && !effectiveSetting(image, settings, "follower.reads.old.clients.enable")) return [];
  // A broker that has lost the controller would not learn that the ISR has changed.
  if (clock.monotonicMs() - membership.lastResponseMs > settings["broker.session.timeout.ms"]) return [];
  const leaving = image.balancePlan?.state === "running" ? image.balancePlan.leaving : [];
  return state.replicas.filter((node) => {
    // Readers leave a replica that is about to be removed while its broker can still send them back.
    if (leaving.includes(node) || (state.targetReplicas.length > 0 && !state.targetReplicas.includes(node)))
      return false;
    const broker = image.brokers.get(node);
    if (broker === undefined || broker.rack !== rack || broker.isFenced || broker.isDraining || broker.demotion)
      return false;
    return state.inSyncReplicas.includes(node) && brokerAddress(broker, listener) !== undefined;
  });
}
