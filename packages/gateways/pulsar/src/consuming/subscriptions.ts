// Durable subscriptions. Each is a share group with an entry in the catalog, and has a dispatcher on the
// leader of each partition while consumers are connected there.

import type { CatalogTable } from "@varve/api";
import type { BusCaller, GroupSettings, Named, NamedRegistry } from "@varve/gateway";
import { type Offset, uuidToText } from "@varve/model";
import { KeyedMutex } from "@varve/runtime";
import { notAllowed, PulsarError } from "../errors.ts";
import type { LedPartition } from "../led-partition.ts";
import { pulsarNameLengthMax, pulsarSubscriptionsMax, pulsarUnackedMax } from "../limits.ts";
import type { Place } from "../topics.ts";
import type { SubscriptionType } from "../wire/commands.ts";
import { Consumer, type ConsumerRequest } from "./consumer.ts";
import { Dispatcher } from "./dispatcher.ts";
import { QueuePartition } from "./queue-partition.ts";

export const subscriptionsTable: CatalogTable = {
  name: "pulsar-subscriptions",
  shardBy: "table",
  // Each subscription takes a second key, which reserves its group id.
  entriesMax: 2 * pulsarSubscriptionsMax,
  bytesMax: 134_217_728,
};

export interface SubscriptionAttributes {
  /**
   * The partitions from which clients have unsubscribed, which they do one at a time. The share group is deleted
   * once all partitions are listed.
   */
  readonly unsubscribed: readonly number[];
}

export interface ConnectedConsumer {
  readonly subscription: string;
  readonly type: SubscriptionType;
  readonly consumerName: string;
  readonly availablePermits: number;
  readonly unackedMessages: number;
}

type Subscription = Named<SubscriptionAttributes>;

interface Running {
  readonly subscription: Subscription;
  readonly dispatcher: Dispatcher;
  /** Resolves once the dispatcher has ended, and the group no longer lists it. */
  readonly ended: Promise<unknown>;
}

const settings: GroupSettings = { "share.partition.max.record.locks": String(pulsarUnackedMax) };

export class Subscriptions {
  readonly registry: NamedRegistry<SubscriptionAttributes>;
  readonly #running = new Map<string, Running>();
  readonly #mutex = new KeyedMutex();

  constructor(registry: NamedRegistry<SubscriptionAttributes>) {
    this.registry = registry;
  }

  /** Creates the subscription in all partitions, unless it exists. */
  async ensure(
    caller: BusCaller,
    place: Place,
    name: string,
    from: "earliest" | "latest",
    signal: AbortSignal,
  ): Promise<Subscription> {
    if (name === "" || name.length > pulsarNameLengthMax)
      throw notAllowed(`a subscription's name has 1 to ${pulsarNameLengthMax} characters`);
    const { topic, topicId } = place;
    const group = { name: `${topic}.${name}`, from, settings };
    const spec = { topic: { topic, topicId }, group, attributes: { unsubscribed: [] } };
    let { entry, isNew } = await this.registry.create(caller, `${topic}/${name}`, spec, signal);
    if (!isNew && !(await this.registry.repair(entry.name, signal)))
      ({ entry } = await this.registry.create(caller, entry.name, spec, signal));
    if (entry.topicId === topicId) return entry;
    throw new PulsarError("ServiceNotReady", `topic ${topic} was created again`);
  }

  /** Looks up a topic's subscription by name, without checking ACLs. */
  async find({ topic, topicId }: Place, name: string, signal: AbortSignal): Promise<Subscription | undefined> {
    const entry = await this.registry.get(`${topic}/${name}`, signal);
    return entry?.topicId === topicId ? entry : undefined;
  }

  /** The topic's subscriptions that the caller may describe, by the names that clients gave them. */
  async list(caller: BusCaller, { topic, topicId }: Place, signal: AbortSignal): Promise<Map<string, Subscription>> {
    const prefix = `${topic}/`;
    const found = new Map<string, Subscription>();
    for (let after: string | undefined; ;) {
      const { items, more } = await this.registry.list(caller, { prefix, after }, signal);
      for (const entry of items) if (entry.topicId === topicId) found.set(entry.name.slice(prefix.length), entry);
      if (!more) return found;
      after = items.at(-1)?.name;
    }
  }

  connectedTo(partition: LedPartition): ConnectedConsumer[] {
    const prefix = partition.keyOf("");
    const connected: ConnectedConsumer[] = [];
    for (const [key, { dispatcher }] of this.#running) {
      if (!key.startsWith(prefix)) continue;
      const { type, consumers } = dispatcher.assignment;
      for (const { name: consumerName, outbox, unacked } of consumers) {
        const counts = { availablePermits: outbox.credit, unackedMessages: unacked.size };
        connected.push({ subscription: key.slice(prefix.length), type, consumerName, ...counts });
      }
    }
    return connected;
  }

  /** Disconnects the consumers of a subscription's partition, and moves it to `offset` if that is given. */
  interrupt(partition: LedPartition, name: string, offset: number | undefined, signal: AbortSignal): Promise<void> {
    const key = partition.keyOf(name);
    return this.#mutex.run(key, async () => {
      const running = this.#running.get(key);
      running?.dispatcher.fail("the admin API is changing the subscription");
      await running?.ended;
      if (offset === undefined) return;
      const subscription = await this.find(partition.place, name, signal);
      if (subscription !== undefined) await this.#reset(partition, subscription, offset, signal);
    });
  }

  subscribe(request: ConsumerRequest, signal: AbortSignal): Promise<Consumer> {
    const { client, partition, command, type } = request;
    const key = partition.keyOf(command.subscription);
    return this.#mutex.run(key, async () => {
      signal.throwIfAborted();
      let running = this.#running.get(key);
      if (running?.dispatcher.partition.isCurrent === false)
        running.dispatcher.fail("the partition's leader has changed");
      if (running === undefined || running.dispatcher.signal.aborted) running = await this.#start(key, request, signal);
      const { subscription, dispatcher } = running;
      const authorize = () => this.registry.require(client.caller, "read", subscription);
      const consumer: Consumer = new Consumer(request, dispatcher, {
        authorize,
        seek: (offset, within) => this.#mutex.run(key, () => this.#seek(key, consumer, running, offset, within)),
        unsubscribe: (isForced, within) =>
          this.#mutex.run(key, () => this.#unsubscribe(key, consumer, running, isForced, within)),
      });
      if (dispatcher.assignment.consumers.length > 0) authorize();
      dispatcher.add(consumer, type);
      return consumer;
    });
  }

  async #start(
    key: string,
    { client, partition, command, type }: ConsumerRequest,
    signal: AbortSignal,
  ): Promise<Running> {
    const { caller } = client;
    const { gateway, place, id } = partition;
    await this.#running.get(key)?.ended;
    const from = command.isFromEarliest ? "earliest" : "latest";
    const subscription = await this.ensure(caller, place, command.subscription, from, signal);
    this.registry.require(caller, "read", subscription);
    const groupId = subscription.groupId!;
    if (subscription.attributes.unsubscribed.includes(id.partition)) {
      await this.#reset(partition, subscription, from === "latest" ? from : 0, signal);
      await this.#update(
        caller,
        subscription,
        (partitions) => partitions.filter((other) => other !== id.partition),
        signal,
      );
    }
    const queue = new QueuePartition(partition, groupId, this.registry.ownerOf(subscription));
    let unsentFrom = Number.POSITIVE_INFINITY;
    try {
      await queue.hold(signal);
      // An earlier dispatcher may have sent any stored message, even one that the queue, after a seek, counts as unread.
      if (type === "Shared") unsentFrom = await partition.end(signal);
    } catch (error) {
      queue.close();
      throw error;
    }
    const dispatcher = new Dispatcher(partition, queue, type, unsentFrom);
    const leave = partition.broker.queues.listMember({
      groupId,
      memberId: uuidToText(gateway.ports.entropy.bytes(16)),
      topicNames: [place.topic],
      clientId: `pulsar gateway of node ${gateway.nodeId}`,
      clientHost: "",
    });
    const ended = dispatcher.ended.then(leave);
    const running = { subscription, dispatcher, ended };
    this.#running.set(key, running);
    void ended.then(() => this.#running.get(key) === running && this.#running.delete(key));
    return running;
  }

  async #seek(key: string, consumer: Consumer, running: Running, offset: number, signal: AbortSignal): Promise<void> {
    this.#requireCurrent(key, consumer, running);
    const { dispatcher, subscription } = running;
    dispatcher.fail("the subscription has sought");
    await dispatcher.ended;
    await this.#reset(dispatcher.partition, subscription, offset, signal);
  }

  async #unsubscribe(
    key: string,
    consumer: Consumer,
    running: Running,
    isForced: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    this.#requireCurrent(key, consumer, running);
    const { dispatcher, subscription } = running;
    const { caller } = consumer.outbox.client;
    const { id, place, gateway } = dispatcher.partition;
    const { partitionCount } = gateway.topicOf(place.topic) ?? place;
    this.registry.require(caller, "delete", subscription);
    if (partitionCount > 1) this.registry.require(caller, "alter", subscription);
    if (dispatcher.assignment.consumers.length > 1 && !isForced)
      throw new PulsarError("ConsumerBusy", "the subscription has other consumers");
    void consumer.close();
    dispatcher.fail("the subscription was deleted");
    try {
      await running.ended;
      const add = (partitions: readonly number[]) => [...new Set([...partitions, id.partition])];
      if (partitionCount === 1 || (await this.#update(caller, subscription, add, signal)) >= partitionCount)
        await this.registry.delete(caller, subscription.name, signal);
    } catch (error) {
      // After an error the client takes its consumer for connected.
      consumer.disconnect("it could not unsubscribe");
      throw error;
    }
  }

  #requireCurrent(key: string, consumer: Consumer, running: Running): void {
    consumer.authorize();
    if (this.#running.get(key) !== running || !running.dispatcher.assignment.consumers.includes(consumer))
      throw new PulsarError("ServiceNotReady", "the consumer was disconnected");
  }

  /**
   * Changes which of a subscription's partitions are unsubscribed.
   * @returns how many then are.
   */
  async #update(
    caller: BusCaller,
    { name }: Subscription,
    change: (unsubscribed: readonly number[]) => readonly number[],
    signal: AbortSignal,
  ): Promise<number> {
    const changed = ({ attributes }: Subscription) => ({
      attributes: { unsubscribed: change(attributes.unsubscribed) },
    });
    return (await this.registry.update(caller, name, changed, signal))?.attributes.unsubscribed.length ?? 0;
  }

  async #reset({ broker, id }: LedPartition, subscription: Subscription, to: number | "latest", signal: AbortSignal) {
    const owner = this.registry.ownerOf(subscription);
    await broker.queues.resetQueue(subscription.groupId!, id, to as Offset | "latest", owner, signal);
  }
}
