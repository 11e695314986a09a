// Derives the rate limits of a leader's copies from the metadata: the throttle of a reassignment,
// and Kafka's throttle settings (KIP-73).

import { effectiveSetting, type MetadataImage, type PartitionImage, type TopicImage } from "@varve/metadata";
import { getOrInsert, type NodeId, type PartitionId, type ServerConfig } from "@varve/model";
import type { CopyRates } from "@varve/partition";
import type { Clock } from "@varve/runtime";

const unlimited = Number.POSITIVE_INFINITY;
/** How often, at most, the leaders that share a throttled follower's rate are counted again. */
const recountMs = 250;

type Side = "leader" | "follower";
/** A throttled follower, and the leader that it copies from. */
type Route = readonly [follower: NodeId, leader: NodeId];

export type ThrottleSettings = Pick<ServerConfig, `${Side}.replication.throttled.rate`>;

export class ThrottledReplicas {
  readonly #nodeId: NodeId;
  readonly #clock: Clock;
  readonly #settings: ThrottleSettings;
  /**
   * The throttled follower-leader pairs of each topic. Metadata images share unchanged topics and lists, so each
   * is scanned once.
   */
  readonly #routes = new WeakMap<TopicImage, readonly Route[]>();
  readonly #lists = new WeakMap<readonly string[], ReadonlySet<string>>();
  #leadersOf = new Map<NodeId, Set<NodeId>>();
  #countedMs = Number.NEGATIVE_INFINITY;

  constructor(nodeId: NodeId, clock: Clock, settings: ThrottleSettings) {
    this.#nodeId = nodeId;
    this.#clock = clock;
    this.#settings = settings;
  }

  /**
   * The rate limits for copying a partition to a follower, or undefined unless that replica is throttled. Leaders
   * push, so those that copy to one follower each take an equal share of its incoming rate.
   */
  ratesOf(image: MetadataImage, { topicId, partition }: PartitionId, follower: NodeId): CopyRates | undefined {
    const topic = image.topics.get(topicId);
    const state = topic?.partitions.get(partition);
    if (topic === undefined || state === undefined || state.inSyncReplicas.includes(follower)) return undefined;
    const configured = (side: Side, node: NodeId) => {
      if (!this.#isListed(topic, side, partition, node)) return unlimited;
      const rate = effectiveSetting(image, this.#settings, `${side}.replication.throttled.rate`, node);
      return rate === Number.MAX_SAFE_INTEGER ? unlimited : rate;
    };
    const outgoing = Math.min(moveRate(state, follower), configured("leader", this.#nodeId));
    const incoming = Math.min(moveRate(state, follower), configured("follower", follower));
    if (incoming === unlimited) return outgoing === unlimited ? undefined : { outgoing, incoming };
    return { outgoing, incoming: incoming / (1 + this.#otherLeaders(image, follower)) };
  }

  #isListed({ config }: TopicImage, side: Side, partition: number, node: NodeId): boolean {
    const list = config[`${side}.replication.throttled.replicas`];
    if (list.length === 0) return false;
    const items = getOrInsert(this.#lists, list, () => new Set(list));
    return items.has("*") || items.has(`${partition}:${node}`);
  }

  #otherLeaders(image: MetadataImage, follower: NodeId): number {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#countedMs >= recountMs) {
      this.#countedMs = nowMs;
      this.#leadersOf = new Map();
      for (const topic of image.topics.values()) {
        for (const [to, from] of this.#routesOf(topic)) {
          if (from !== this.#nodeId) this.#leadersOf.set(to, (this.#leadersOf.get(to) ?? new Set<NodeId>()).add(from));
        }
      }
    }
    return this.#leadersOf.get(follower)?.size ?? 0;
  }

  #routesOf(topic: TopicImage): readonly Route[] {
    const known = this.#routes.get(topic);
    if (known !== undefined) return known;
    const routes = new Map<string, Route>();
    for (const [partition, state] of topic.partitions) {
      const { leader, replicas, inSyncReplicas } = state;
      if (leader === undefined || inSyncReplicas.length === replicas.length) continue;
      for (const node of replicas) {
        const isThrottled = moveRate(state, node) !== unlimited || this.#isListed(topic, "follower", partition, node);
        if (isThrottled && !inSyncReplicas.includes(node)) routes.set(`${node} ${leader}`, [node, leader]);
      }
    }
    const list = [...routes.values()];
    this.#routes.set(topic, list);
    return list;
  }
}

function moveRate({ addingReplicas, throttleBytesPerSecond = unlimited }: PartitionImage, node: NodeId): number {
  return addingReplicas?.includes(node) ? throttleBytesPerSecond : unlimited;
}
