// What the admin API of any node asks of a partition's leader, to which its producers and consumers are connected.
// The asking node has checked its caller's permissions.

import { ClusterError, decodeJson, encodeJson, getOrInsert, type NodeId } from "@varve/model";
import type { ConnectedConsumer } from "./consuming/subscriptions.ts";
import { PulsarError } from "./errors.ts";
import { LedPartition } from "./led-partition.ts";
import type { PulsarNode } from "./node.ts";
import type { Place } from "./topics.ts";
import type { AccessMode } from "./wire/commands.ts";
import type { MessageId } from "./wire/metadata.ts";

export type CursorTarget = "latest" | { readonly timeMs: number } | { readonly id: MessageId; readonly skips: boolean };

/**
 * What the admin API asks of a partition's leader. "disconnect" and "move" concern one subscription, whose
 * consumers reconnect.
 */
export type LeaderAction =
  | { readonly kind: "describe" }
  | { readonly kind: "disconnect"; readonly subscription: string }
  | { readonly kind: "move"; readonly subscription: string; readonly target: CursorTarget };

/** The producers and consumers that are connected to one partition, after a leader's action. */
export interface ConnectedClients {
  readonly partition: number;
  readonly publishers: readonly { readonly producerName: string; readonly accessMode: AccessMode }[];
  readonly consumers: readonly ConnectedConsumer[];
}

interface LeaderRequest {
  readonly place: Omit<Place, "config">;
  readonly partitions: readonly number[];
  readonly action: LeaderAction;
}

const service = "pulsar.partitions";

export function partitionsOf({ partition, partitionCount }: Place): number[] {
  return partition === undefined ? Array.from({ length: partitionCount }, (_, index) => index) : [partition];
}

/**
 * Has the leaders of a topic's partitions, or of the one partition that `place` names, carry out an admin action.
 * @throws {ClusterError} a retriable one while a leader is missing.
 */
export async function callLeaders(
  { gateway, broker }: PulsarNode,
  whole: Place,
  action: LeaderAction,
  signal: AbortSignal,
): Promise<ConnectedClients[]> {
  const { config: _, ...place } = whole;
  const byLeader = new Map<NodeId, number[]>();
  for (const partition of partitionsOf(whole)) {
    const leader = broker.leaderOf({ topicId: place.topicId, partition })?.nodeId;
    if (leader === undefined)
      throw new ClusterError("LEADER_NOT_AVAILABLE", `${place.topic}-${partition} has no leader`);
    const partitions = getOrInsert(byLeader, leader, () => []);
    partitions.push(partition);
  }
  const calls = [...byLeader].map(async ([leader, partitions]) => {
    const request: LeaderRequest = { place, partitions, action };
    const response = await gateway.links.call(leader, service, encodeJson(request), signal);
    if (response !== undefined) return decodeJson<ConnectedClients[]>(response);
    throw new ClusterError("BROKER_NOT_AVAILABLE", `node ${leader} has no pulsar.listener`);
  });
  return (await Promise.all(calls)).flat();
}

export function serveLeaderCalls(node: PulsarNode): Disposable {
  return node.gateway.links.serve(service, async (_, bytes, signal) => {
    try {
      return encodeJson(await perform(node, decodeJson<LeaderRequest>(bytes), signal));
    } catch (error) {
      throw error instanceof PulsarError ? new ClusterError("NOT_LEADER_OR_FOLLOWER", error.message) : error;
    }
  });
}

function perform(node: PulsarNode, request: LeaderRequest, signal: AbortSignal): Promise<ConnectedClients[]> {
  const { gateway, broker, producers, subscriptions } = node;
  const { place, partitions, action } = request;
  const known = gateway.topicOf(place.topic);
  if (known?.topicId !== place.topicId)
    throw new PulsarError("ServiceNotReady", `node ${gateway.nodeId} does not know topic ${place.topic} yet`);
  const one = async (index: number): Promise<ConnectedClients> => {
    const partition = new LedPartition(gateway, broker, { ...place, ...known, partition: index });
    if (action.kind !== "describe") {
      const offset = action.kind === "move" ? await offsetOf(partition, action.target, signal) : undefined;
      await subscriptions.interrupt(partition, action.subscription, offset, signal);
    }
    const publishers = producers
      .connectedTo(partition)
      .map(({ name, mode }) => ({ producerName: name, accessMode: mode }));
    return { partition: index, publishers, consumers: subscriptions.connectedTo(partition) };
  };
  return Promise.all(partitions.map(one));
}

async function offsetOf(partition: LedPartition, target: CursorTarget, signal: AbortSignal): Promise<number> {
  if (target === "latest") return partition.end(signal);
  if ("timeMs" in target) return partition.offsetAtTime(target.timeMs, signal);
  const { messageIds } = partition;
  const isSkipped = target.skips && messageIds.own([target.id]).length > 0;
  return Math.min(messageIds.offsetOf(target.id) + Number(isSkipped), await partition.end(signal));
}
