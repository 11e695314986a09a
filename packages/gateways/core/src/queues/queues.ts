// Consumes share groups for the connections of all protocols. Design: docs/decisions/0025-gateway.md.

import type { Catalog, CatalogService, HostedTable } from "@varve/api";
import { ClusterError, invariant, parseQueueConfig, temporaryQueueOwner, topicNameLengthMax } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { BusCaller } from "../bus/contract.ts";
import { type NodeClient, shuttingDown } from "../node-client.ts";
import type { GatewayOptions } from "../options.ts";
import type { BusTopics } from "../publishing/bus-topics.ts";
import { Consumer } from "./consumer.ts";
import type { ConsumeOptions, GatewayQueues, QueueConsumer, QueueSpec, QueueSubscriber } from "./contract.ts";
import { Isolation } from "./isolation.ts";
import { groupFilterOf, scopeOf } from "./job-filters.ts";
import { QueueLoop } from "./queue-loop.ts";
import type { QueueNode } from "./queue-node.ts";
import { QueueReaper } from "./reaper.ts";
import { type ConsumerRegistration, QueueRegistry } from "./registry.ts";
import type { GroupSpec, QueueGroups } from "./storage/queue-groups.ts";
import { Suspects } from "./suspects.ts";

export interface QueuesOptions extends Pick<GatewayOptions, "ports" | "nodeId"> {
  readonly groups: QueueGroups;
  readonly queueNode: QueueNode;
  readonly node: NodeClient;
  readonly busTopics: BusTopics;
}

interface RunningQueue {
  readonly loop: QueueLoop;
  /**
   * The epoch that this node had when its consumers registered with the temporary queue; undefined for a
   * durable queue. If the node's epoch differs now, the node was fenced, and the queue may have been
   * deleted meanwhile.
   */
  readonly epoch: number | undefined;
}

const defaultSettings = {
  "share.delivery.count.limit": "-1",
  "share.retry.backoff.ms": "0",
};

/**
 * Starts queue consumers for a node's connections. Consumers with the same queue and filter share one loop. A
 * temporary queue may be deleted while this node is fenced, so its loop fails when the node's epoch changes.
 */
export class Queues implements GatewayQueues {
  readonly #options: QueuesOptions;
  readonly #loops = new Map<string, RunningQueue>();
  readonly #suspects = new Suspects();
  /**
   * For each connection, the detector of jobs that crash its client (poison jobs). All consumers of a
   * connection share one, since they crash together.
   */
  readonly #isolations = new WeakMap<BusCaller, Isolation>();
  #registry: QueueRegistry | undefined;

  constructor(options: QueuesOptions) {
    const { signal } = options.node;
    this.#options = options;
    signal.addEventListener("abort", () => {
      for (const { loop } of [...this.#loops.values()]) loop.fail(shuttingDown());
    });
  }

  attach(catalog: Catalog): void {
    const { ports, node, queueNode } = this.#options;
    if (this.#registry !== undefined) return;
    this.#registry = new QueueRegistry(ports, catalog, node.signal);
    queueNode.watch(() => this.#failFencedLoops());
  }

  reap(table: HostedTable): CatalogService {
    return new QueueReaper(this.#options.ports, table, this.#options.groups);
  }

  async consume(
    caller: BusCaller,
    queue: QueueSpec,
    subscriber: QueueSubscriber,
    { keeper, signal }: ConsumeOptions,
  ): Promise<QueueConsumer> {
    const { ports, node, busTopics } = this.#options;
    const scope = scopeOf(caller, queue);
    const settings = settingsOf(queue);
    await untilAborted(busTopics.ensure(queue.topic), signal);
    const registration = queue.isTemporary ? await this.#attached().register(caller, queue, keeper) : undefined;
    node.signal.throwIfAborted();
    const { loop } = this.#loopOf(caller, queue, settings, scope, registration);
    const unregister = registration && ((keepMs = keeper?.keepMs ?? 0) => registration.end(keepMs));
    const isolation = this.#isolations.get(caller) ?? new Isolation(ports.clock, this.#suspects);
    this.#isolations.set(caller, isolation);
    const consumer = new Consumer(loop, isolation, caller, subscriber, unregister);
    loop.add(consumer);
    try {
      await untilAborted(loop.started, signal);
    } catch (error) {
      void consumer.close();
      throw error;
    }
    ports.clock.defer(() =>
      registration === undefined || registration.epoch === this.#attached().epoch
        ? consumer.wake()
        : loop.fail(lostContact()),
    );
    return consumer;
  }

  forget(protocol: BusCaller["protocol"], queue: QueueSpec, keeperId: string, signal: AbortSignal): Promise<void> {
    return this.#attached().forget(protocol, queue, keeperId, signal);
  }

  #failFencedLoops(): void {
    const current = this.#attached().epoch;
    for (const { loop, epoch } of this.#loops.values())
      if (epoch !== undefined && epoch !== current) loop.fail(lostContact());
  }

  #attached(): QueueRegistry {
    invariant(this.#registry !== undefined, "a protocol with temporary queues must attach the catalog");
    return this.#registry;
  }

  #loopOf(
    { protocol }: BusCaller,
    queue: QueueSpec,
    settings: ReadonlyMap<string, string>,
    scope: string | undefined,
    registration: ConsumerRegistration | undefined,
  ): RunningQueue {
    const { node, nodeId, busTopics, groups } = this.#options;
    const groupId = registration?.groupId ?? queue.name;
    const key = JSON.stringify([groupId, queue.topic, scope, registration?.epoch]);
    const running = this.#loops.get(key);
    if (running !== undefined) return running;
    const { topic, from, isTemporary } = queue;
    const spec = { groupId, topic, from, isSoleTopic: isTemporary, settings };
    const openGroup = (terms?: Partial<GroupSpec>) =>
      groups.open({ ...spec, ...terms }, undefined, "join", node.signal);
    const loop: QueueLoop = new QueueLoop({
      node: this.#options.queueNode,
      topic,
      groupId,
      clientId: `${protocol} gateway of node ${nodeId}`,
      scope,
      ensureTopic: () => busTopics.ensure(queue.topic),
      open: async () => {
        const owner = await (registration ? this.#attached().open(protocol, queue, groupId, openGroup) : openGroup());
        if (owner === undefined) throw new ClusterError("GROUP_ID_NOT_FOUND", `queue ${groupId} was deleted`);
        return owner;
      },
      stopped: () => this.#loops.delete(key),
    });
    this.#loops.set(key, { loop, epoch: registration?.epoch });
    return this.#loops.get(key)!;
  }
}

function lostContact(): ClusterError {
  return new ClusterError("BROKER_NOT_AVAILABLE", "this node has lost contact with the cluster");
}

/**
 * Builds and validates the share group settings of a new queue.
 * @throws {ClusterError} INVALID_CONFIG
 */
function settingsOf(queue: QueueSpec): ReadonlyMap<string, string> {
  // Without a dead-letter topic, a delivery limit that an operator sets later would drop messages.
  const deadLetters = { "errors.deadletterqueue.topic.name": `dlq.${queue.topic}`.slice(0, topicNameLengthMax) };
  const settings = new Map(Object.entries({ ...defaultSettings, ...deadLetters, ...queue.settings }));
  if (queue.filter !== undefined) settings.set("share.filter", groupFilterOf(queue));
  // Any subscriber can create one and leave, so it must not keep a shared topic from expiring.
  if (queue.isTemporary) settings.set("share.retention.strict", "true").set("share.owner", temporaryQueueOwner);
  parseQueueConfig(settings);
  return settings;
}
