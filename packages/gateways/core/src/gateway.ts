// A node's gateway: what all protocols share to publish, subscribe and take jobs for their callers.

import type { CatalogApi } from "@varve/api";
import { ClusterError, connect, type TopicId } from "@varve/client";
import { type NodeId, type ProtocolName, topicNameProblem } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { Principal } from "@varve/security";
import { SubjectBus } from "./bus/subject-bus.ts";
import { type ClientLease, ClientPool } from "./client-pool.ts";
import { FairPool } from "./fairness/fair-pool.ts";
import { cacheAllowance } from "./fairness/sized-cache.ts";
import { IgnoredOptions } from "./ignored-options.ts";
import { Interests } from "./interest/interests.ts";
import { decoderCacheBytesMax, gatewayRequestMs, heapPerSubscriptionByte, subscriptionBytesMax } from "./limits.ts";
import type { NamedResources } from "./named-queues/contract.ts";
import { namedResources } from "./named-queues/named-resources.ts";
import { NodeClient } from "./node-client.ts";
import type { NodeLinks } from "./node-links.ts";
import type { GatewayOptions, GatewayPorts, KnownTopic } from "./options.ts";
import { BusTopics } from "./publishing/bus-topics.ts";
import { OnceWriter } from "./publishing/once-writer.ts";
import { Publisher } from "./publishing/publisher.ts";
import type { GatewayQueues } from "./queues/contract.ts";
import { QueueNode } from "./queues/queue-node.ts";
import { Queues } from "./queues/queues.ts";
import { QueueGroups } from "./queues/storage/queue-groups.ts";
import { QueueTopics } from "./queues/storage/queue-topics.ts";
import { Decoders } from "./reading/decoders.ts";
import { Routes } from "./subjects/routes.ts";
import { streamCacheBytesMax } from "./subscriptions/limits.ts";
import { Subscriptions } from "./subscriptions/subscriptions.ts";

/** How long a lookup waits for an unknown topic, in case it was just created through another node. */
const unknownTopicMs = 200;
const unknownTopicPollMs = 20;
/**
 * How long the gateway's clients cache metadata. It is short, so that all nodes soon map a key to the same
 * partition after partitions are added.
 */
const metadataMaxAgeMs = 2_000;

export class Gateway {
  readonly ports: GatewayPorts;
  readonly nodeId: NodeId;
  readonly links: NodeLinks;
  readonly memory: GatewayOptions["memory"];
  readonly limits: GatewayOptions["limits"];
  readonly cluster: GatewayOptions["cluster"];
  readonly subscriptions: Subscriptions;
  readonly decoders: Decoders;
  readonly routes: Routes;
  readonly node: NodeClient;
  readonly busTopics: BusTopics;
  readonly publisher: Publisher;
  readonly onceWriter: OnceWriter;
  readonly queueNode: QueueNode;
  readonly queueGroups: QueueGroups;
  readonly queues: GatewayQueues;
  readonly bus: SubjectBus;
  readonly interest: Interests;
  readonly ignoredOptions: IgnoredOptions;
  readonly subscriptionMemory: FairPool = new FairPool("bytes for subscriptions", subscriptionBytesMax);
  readonly permissionsOf: GatewayOptions["permissionsOf"];
  readonly topicOf: GatewayOptions["topicOf"];
  readonly #pool: ClientPool;
  readonly #options: GatewayOptions;

  constructor(options: GatewayOptions) {
    const { ports, nodeId, bootstrap, networkOf, links, cluster, topicOf, catalog, permissionsOf } = options;
    const { clock, entropy, compression, hashing } = ports;
    this.#options = options;
    this.ports = ports;
    this.nodeId = nodeId;
    this.links = links;
    this.memory = options.memory;
    this.limits = options.limits;
    this.ignoredOptions = new IgnoredOptions(ports.logger);
    this.cluster = cluster;
    this.permissionsOf = permissionsOf;
    this.topicOf = topicOf;
    const connectAs = (principal: Principal, signal?: AbortSignal, localCalls?: GatewayOptions["localCalls"]) =>
      connect(bootstrap, {
        signal,
        ports: { clock, entropy, compression, hashing, network: networkOf(principal), localCalls },
        requestTimeoutMs: gatewayRequestMs,
        metadataMaxAgeMs,
        unknownTopicMs,
        onWarning: (reason) => ports.logger.warn("a gateway client is waiting", { reason }),
      });
    this.#pool = new ClientPool(clock, connectAs);
    const node = new NodeClient((node, signal) => connectAs(node, signal, options.localCalls));
    const busTopics = new BusTopics({ ports, node, cluster, topicOf });
    this.node = node;
    this.busTopics = busTopics;
    const decoderBytes = cacheAllowance(options.memory, decoderCacheBytesMax);
    this.decoders = new Decoders(clock, (principal) => this.acquire(principal), decoderBytes);
    // Live reads and catch-up reads have one cache each.
    const cacheBytes = options.memory.cacheBytes(2 * streamCacheBytesMax) / 2;
    this.subscriptions = new Subscriptions({ gateway: this, topicOf, catalog, cacheBytes }, this.decoders);
    this.routes = new Routes(options.routes ?? []);
    this.publisher = new Publisher({
      ports,
      memory: this.memory,
      node,
      busTopics,
      routes: this.routes,
      topicOf,
      catalog,
    });
    this.onceWriter = new OnceWriter({ ports, routes: this.routes, cluster, ensure: (name) => busTopics.ensure(name) });
    this.queueNode = new QueueNode(ports, nodeId, cluster, node);
    this.queueGroups = new QueueGroups(node);
    this.queues = new Queues({ ports, nodeId, groups: this.queueGroups, queueNode: this.queueNode, node, busTopics });
    const { feeds } = this.subscriptions;
    this.bus = new SubjectBus({ ports, routes: this.routes, feeds, ensure: (name) => busTopics.ensure(name) });
    this.interest = new Interests({ ports, nodeId, links, memory: this.memory });
    this.subscriptionMemory.chargeTo(this.memory, "subscriptions", heapPerSubscriptionByte);
    this.limits.watch("subscription-bytes", () => [this.subscriptionMemory.limitUse(`node ${nodeId}`)]);
    this.subscriptions.reportTo(options);
    ports.metrics.gauge(
      { name: "varve_gateway_clients", help: "SDK clients that act for the gateway's callers." },
      () => this.#pool.size,
    );
  }

  /**
   * Leases an SDK client that acts as the principal, so the brokers apply its ACLs and quotas. They do not know
   * when its login expires, so release the lease when its session ends.
   * @throws {ClusterError} THROTTLING_QUOTA_EXCEEDED if no client becomes free in time; as `connect`.
   */
  acquire(principal: Principal, signal?: AbortSignal): Promise<ClientLease> {
    return this.#pool.acquire(principal, signal);
  }

  /** Returns the API for the topics and queues that clients of SQS, Pub/Sub and Pulsar create by name. */
  named(catalog: CatalogApi): NamedResources {
    return namedResources({ gateway: this, cluster: this.#options.cluster }, catalog);
  }

  /** Returns the object that creates, reuses and deletes the topics behind one protocol's queues. */
  queueTopics(protocol: ProtocolName): QueueTopics {
    const { node, busTopics, routes } = this;
    return new QueueTopics({ ...this.#options, node, busTopics, routes, acquire: this.acquire.bind(this) }, protocol);
  }

  /**
   * Looks a topic up without a request. Check the caller's permission first.
   * @throws {ClusterError} INVALID_TOPIC_EXCEPTION, UNKNOWN_TOPIC_OR_PARTITION
   */
  async topic(name: string): Promise<KnownTopic> {
    for (let waitedMs = 0; ; waitedMs += unknownTopicPollMs) {
      const topic = this.topicOf(name);
      if (topic !== undefined) return topic;
      const problem = topicNameProblem(name);
      if (problem !== undefined) throw new ClusterError("INVALID_TOPIC_EXCEPTION", `the topic name ${problem}`);
      if (waitedMs >= unknownTopicMs)
        throw new ClusterError("UNKNOWN_TOPIC_OR_PARTITION", `topic ${name} does not exist`);
      await sleep(this.ports.clock, unknownTopicPollMs);
    }
  }

  /** Whether this node's metadata has a topic with this id. It visits every topic. */
  hasTopicId(topicId: TopicId): boolean {
    return [...this.#options.catalog().topicIds.keys()].some((name) => this.topicOf(name)?.topicId === topicId);
  }

  /** The cluster's feature level, from this node's metadata. */
  get featureLevel(): number {
    return this.#options.catalog().featureLevel ?? 0;
  }

  /** Closes all clients. Their unacknowledged records fail. */
  async close(): Promise<void> {
    this.interest.close();
    this.bus.close();
    this.subscriptions.close();
    await Promise.all([this.node.close(), this.#pool.close()]);
  }
}
