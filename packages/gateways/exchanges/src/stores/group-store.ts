// Queues that are share groups: on a topic of their own, or filtering a common one.

import type { TopicId, Varve } from "@varve/client";
import {
  awaitQuota,
  type BusCaller,
  consumedBytes,
  type Gateway,
  type GroupSpec,
  type ProtocolContext,
  QueueLoop,
  Suspects,
  takeOne,
} from "@varve/gateway";
import { ClusterError, hasCode } from "@varve/model";
import { untilAborted } from "@varve/runtime";
import type { Consumer, ConsumerOptions, Delivery, Subscriber } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import type { Message } from "../message/message.ts";
import { selectorFilterOf, selectorOf } from "../message/selector.ts";
import type { Queue, Topology } from "../topology/contract.ts";
import type { QueueFigures } from "./contract.ts";
import { Browser } from "./group/browser.ts";
import { GroupConsumer, JobDelivery } from "./group/consumer.ts";
import { dropHead } from "./group/drop-head.ts";
import { deletedError, retrying, translated } from "./group/failures.ts";
import * as layout from "./group/layout.ts";
import { PerQueue } from "./group/per-queue.ts";
import { type QueueSize, Sizes } from "./group/sizes.ts";
import { readMessage } from "./group/subscriber-link.ts";
import { awaitUnheldJobs } from "./group/unheld-jobs.ts";

export interface GroupStoreOptions {
  readonly context: Pick<ProtocolContext, "gateway">;
  readonly topology: Topology;
}

export interface QueueTopic {
  readonly topicId: TopicId;
  /** Whether this call has created the topic. */
  readonly isNew: boolean;
}

const { placeOf } = layout;
/**
 * How long a `basic.get` waits for the leader to find a counted message among other queues' records in the
 * shared topic.
 */
const searchMs = 1_000;

function readAheadOf({ rules }: Queue): "off" | "fast" | "backlog" {
  // A length limit does not count locked jobs.
  if ((rules.maxLength ?? rules.maxLengthBytes) !== undefined) return "off";
  // Jobs that were read ahead delay an urgent one, and the next active consumer could overtake them.
  return rules.isSingleActiveConsumer || rules.maxPriority > 0 ? "fast" : "backlog";
}

/**
 * The `QueueStore` for queues that are share groups. Brokers hold the messages' state. Before it counts or
 * gets messages, the store waits for this node's pending acks, or a client would not see the effect of its own
 * acks.
 */
export class GroupStore {
  readonly #gateway: Gateway;
  readonly #topology: Topology;
  /** Each queue's running delivery loops, by their consumers' job filter, or "" for no filter. */
  readonly #loops: PerQueue<Map<string, QueueLoop>>;
  readonly #suspects = new Suspects();
  /** The `share.owner` of each queue's group, if an SDK worker or an operator created that group. */
  readonly #foreignOwners = new WeakMap<Queue, string>();

  constructor({ context: { gateway }, topology }: GroupStoreOptions) {
    this.#gateway = gateway;
    this.#topology = topology;
    this.#loops = new PerQueue(topology, () => new Map());
  }

  /**
   * Creates a queue's share group, and its topic if that is missing.
   * @returns the queue's own topic; undefined for a queue in the shared topic.
   */
  create(queue: Queue, signal: AbortSignal): Promise<QueueTopic | undefined> {
    const { busTopics, queueGroups } = this.#gateway;
    const { topic, groupId, isShared } = placeOf(queue);
    let created: TopicId | undefined;
    return retrying(this.#gateway.ports.clock, signal, async () => {
      if (queue.rules.deadLetterExchange !== undefined)
        await untilAborted(busTopics.ensure(layout.stagingTopic, layout.stagingTopicConfig), signal);
      const found = isShared ? undefined : await queueGroups.describe(groupId, signal);
      if (found?.partitions.some((partition) => partition.topic !== topic))
        throw new ExchangeError("precondition", `the Varve queue '${groupId}' exists, and reads another topic`);
      if (isShared) await untilAborted(busTopics.ensure(topic, layout.commonTopicConfig), signal);
      const own = isShared ? undefined : await this.#topology.topics.ensure(topic, layout.queueTopicConfig, signal);
      if (own?.isNew) created = own.topicId;
      const set = found && layout.isForeign(found) ? layout.requestedSettingsOf(queue) : layout.settingsOf(queue);
      const settings = new Map(Object.entries(set));
      const from = isShared || own?.isInherited ? "latest" : "earliest";
      // The group may be left from an earlier queue of that name, or be an SDK worker's.
      await queueGroups.open({ groupId, topic, from, settings }, found, "merge", signal);
      return own && { topicId: own.topicId, isNew: own.topicId === created };
    });
  }

  /** Updates the settings of a queue's share group, after a policy has changed the queue's arguments. */
  configure(queue: Queue, signal: AbortSignal): Promise<void> {
    const { busTopics, queueGroups, node, ports } = this.#gateway;
    const { groupId } = placeOf(queue);
    return retrying(ports.clock, signal, async () => {
      if (queue.rules.deadLetterExchange !== undefined)
        await untilAborted(busTopics.ensure(layout.stagingTopic, layout.stagingTopicConfig), signal);
      const found = await queueGroups.find(groupId, signal);
      // A missing group gets them when it is restored.
      if (!found.hasSettings || !(await this.#topology.isDeclared(queue, signal))) return;
      const set = layout.isForeign(found) ? layout.requestedSettingsOf(queue) : layout.settingsOf(queue);
      await (await node.client()).raw.jobs.configureIfOwner(groupId, found.owner, new Map(Object.entries(set)), signal);
    });
  }

  /**
   * Deletes a temporary queue's share group. The storage of a durable queue is deleted by a background task
   * instead (`reapExchanges`).
   */
  remove(queue: Queue, signal: AbortSignal): Promise<void> {
    const { ports, queueGroups } = this.#gateway;
    return retrying(ports.clock, signal, () =>
      queueGroups.deleteLeftover(placeOf(queue).groupId, signal, layout.isForeign),
    );
  }

  depth(queue: Queue, signal: AbortSignal): Promise<number> {
    return this.#use(queue, signal, ({ raw }) => new Sizes(raw.jobs, placeOf(queue), signal).count());
  }

  figures(queue: Queue, signal: AbortSignal): Promise<QueueFigures> {
    const hasLetters = queue.rules.deadLetterExchange !== undefined;
    return this.#use(queue, signal, ({ raw }) => new Sizes(raw.jobs, placeOf(queue), signal).figures(hasLetters));
  }

  /** Measures the queue's ready messages for its length limit. Bytes are measured only if the queue limits them. */
  measure(queue: Queue, signal: AbortSignal): Promise<QueueSize> {
    const needsBytes = queue.rules.maxLengthBytes !== undefined;
    return this.#use(queue, signal, ({ raw }) => new Sizes(raw.jobs, placeOf(queue), signal).measure(needsBytes));
  }

  /**
   * Drops the oldest messages while the queue is over its length limit.
   * @returns the remaining size.
   */
  trim(queue: Queue, signal: AbortSignal): Promise<QueueSize> {
    return this.#use(queue, signal, ({ raw }, owner) => dropHead(this.#gateway.ports, raw.jobs, queue, owner, signal));
  }

  purge(queue: Queue, signal: AbortSignal): Promise<number> {
    const { topic, groupId } = placeOf(queue);
    return this.#use(queue, signal, async ({ admin }) => {
      const partitions = await admin.queues.purge(groupId, { topics: [topic], states: ["ready", "delayed"], signal });
      return partitions.reduce((sum, { purged = 0 }) => sum + purged, 0);
    });
  }

  /** Resolves once the messages that a failed node had delivered are back in the queue. */
  async awaitReturns(queue: Queue, signal: AbortSignal): Promise<void> {
    const { ports, topicOf } = this.#gateway;
    const place = placeOf(queue);
    const partitionCount = topicOf(place.topic)?.partitionCount ?? 1;
    await this.#use(queue, signal, ({ raw }) => awaitUnheldJobs(ports, raw.jobs, place, partitionCount, signal));
  }

  async consume(
    caller: BusCaller,
    queue: Queue,
    subscriber: Subscriber,
    { selector, isBrowser, followsGroups = false }: ConsumerOptions,
    signal: AbortSignal,
  ): Promise<Consumer> {
    const { ports, node, topicOf } = this.#gateway;
    const filter = selector === undefined ? undefined : selectorFilterOf(selector);
    const link = { ports, topology: this.#topology, caller, queue, subscriber };
    const { jobs } = (await this.#use(queue, signal, async (varve) => varve)).raw;
    if (isBrowser) {
      const matches = selector === undefined ? undefined : selectorOf(selector);
      const partitionCount = () => topicOf(placeOf(queue).topic)?.partitionCount ?? 1;
      return new Browser({ ...link, jobs, matches, partitionCount, signal: node.signal });
    }
    if (node.signal.aborted) throw translated(node.signal.reason);
    const loop = this.#loopOf(queue, filter);
    const consumer = new GroupConsumer(link, loop, this.#suspects, followsGroups && filter === undefined);
    try {
      await untilAborted(loop.started, signal);
    } catch (error) {
      void consumer.cancel();
      throw translated(error);
    }
    return consumer;
  }

  async get(
    caller: BusCaller,
    queue: Queue,
    signal: AbortSignal,
  ): Promise<{ message: Message; delivery: Delivery } | undefined> {
    const { ports, node, queueNode } = this.#gateway;
    const place = placeOf(queue);
    const { fetchQuota } = caller.session.quotasOf(caller.clientId);
    await awaitQuota(ports.clock, fetchQuota, Infinity, signal);
    return this.#use(queue, signal, async ({ raw: { jobs } }, ifOwner) => {
      const held = queueNode.heldJobsOf(place.groupId, place.topic);
      using _retained = held.retain();
      const take = (waitMs: number) => takeOne(ports, held, { ifOwner, waitMs }, signal);
      let job = await take(0);
      if (job === undefined && place.isShared && (await new Sizes(jobs, place, signal).count()) > 0)
        job = await take(searchMs);
      if (job === undefined) return undefined;
      node.signal.throwIfAborted();
      const delivery = new JobDelivery(held, job.location);
      const message = readMessage(this.#topology, caller, queue, job.record);
      if (message instanceof ExchangeError || signal.aborted) {
        delivery.settle("return");
        throw signal.aborted ? signal.reason : message;
      }
      fetchQuota.charge(consumedBytes(job.record));
      return { message, delivery };
    });
  }

  /**
   * Runs an operation on a queue's group, once this node's acks are stored and its prefetched jobs are
   * requeued. It restores a missing group, and retries retriable errors while the queue exists.
   */
  #use<Result>(
    queue: Queue,
    signal: AbortSignal,
    work: (varve: Varve, owner: string) => Promise<Result>,
  ): Promise<Result> {
    return retrying(this.#gateway.ports.clock, signal, async () => {
      const { node } = this.#gateway;
      const varve = node.connected ?? (await untilAborted(node.client(), signal));
      const { groupId, topic } = placeOf(queue);
      for (const loop of this.#loops.find(queue)?.values() ?? []) loop.giveBack();
      await untilAborted(this.#gateway.queueNode.stored(groupId, topic), signal);
      if (this.#topology.queueById(queue.id) === undefined) throw deletedError(queue);
      try {
        return await work(varve, this.#foreignOwners.get(queue) ?? queue.id);
      } catch (error) {
        if (!hasCode(error, "GROUP_ID_NOT_FOUND")) throw error;
        const owner = await this.#restore(queue, signal);
        if (owner === undefined) throw deletedError(queue);
        return work(varve, owner);
      }
    });
  }

  /**
   * Creates a queue's share group again if an operator has deleted it.
   * @returns its `share.owner`; undefined if the queue was deleted.
   */
  async #restore(queue: Queue, signal: AbortSignal): Promise<string | undefined> {
    const { topic, groupId, isShared } = placeOf(queue);
    const { queueGroups } = this.#gateway;
    const spec: GroupSpec = {
      groupId,
      topic,
      from: "earliest",
      settings: new Map(Object.entries(layout.settingsOf(this.#topology.queueById(queue.id) ?? queue))),
      exists: () => this.#topology.isDeclared(queue, signal),
      // A temporary queue's group id is never reused, and its reaper may have finished.
      orphaned: async () => isShared && this.remove(queue, signal),
    };
    const found = await queueGroups.find(groupId, signal);
    const owner = await queueGroups.open(spec, found, layout.isForeign(found) ? "share" : "merge", signal);
    if (owner === undefined || owner === queue.id) this.#foreignOwners.delete(queue);
    else this.#foreignOwners.set(queue, owner);
    return owner;
  }

  #loopOf(queue: Queue, filter: string | undefined): QueueLoop {
    const { queueNode, node, nodeId } = this.#gateway;
    const { topic, groupId } = placeOf(queue);
    const loops = this.#loops.of(queue);
    const running = loops.get(filter ?? "");
    if (running !== undefined) return running;
    const deleted = () => Promise.reject(new ClusterError("GROUP_ID_NOT_FOUND", deletedError(queue).message));
    const loop: QueueLoop = new QueueLoop({
      node: queueNode,
      topic,
      groupId,
      readAhead: readAheadOf(queue),
      clientId: `amqp gateway of node ${nodeId}`,
      scope: filter,
      ensureTopic: async () => this.#topology.queueById(queue.id) ?? deleted(),
      open: async () => (await this.#restore(queue, node.signal)) ?? deleted(),
      stopped: () => loops.delete(filter ?? ""),
    });
    loops.set(filter ?? "", loop);
    return loop;
  }
}
