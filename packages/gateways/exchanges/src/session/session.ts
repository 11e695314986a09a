// One connection in one virtual host.

import type { BusCaller } from "@varve/gateway";
import { type Clock, untilAborted } from "@varve/runtime";
import type {
  BindingSpec,
  Consumer,
  ConsumerOptions,
  Delivery,
  ExchangeSpec,
  HostSession,
  QueueCounts,
  QueueDescription,
  QueueSpec,
  Sender,
  SessionOptions,
  Subscriber,
} from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import type { Message } from "../message/message.ts";
import { requireNoUserId, selectorOf } from "../message/selector.ts";
import type { Senders } from "../sending/senders.ts";
import { newReplyAddress, replyQueueOf } from "../stores/exclusive-store.ts";
import { streamConsumerArguments } from "../stores/stream/query.ts";
import { consumerTimeoutArgument, consumerTimeoutOf } from "../topology/arguments.ts";
import { bindingSpecOf, type QueueEntry } from "../topology/entries.ts";
import type { Model } from "../topology/model.ts";
import { notFound, replyName, replyPrefix } from "../topology/names.ts";
import { exchangeErrorOf } from "../topology/tasks.ts";
import { noArguments } from "../topology/values.ts";
import type { Claims } from "./claims.ts";
import { type ConsumerHost, SessionConsumer } from "./consumer.ts";
import { Deliveries } from "./deliveries.ts";
import type { Directory } from "./directory.ts";
import { bind, checkExchange, type Declarer, declareExchange, deleteExchange, unbind } from "./exchange-changes.ts";
import type { LocalConsumers } from "./local-consumers.ts";
import { descriptionOf } from "./queue-storage.ts";
import { closedError, type Queues } from "./queues.ts";

/** The state and services that all AMQP and STOMP sessions of a node share. */
export interface SessionNode {
  readonly model: Model;
  readonly queues: Queues;
  readonly claims: Claims;
  readonly localConsumers: LocalConsumers;
  readonly senders: Senders;
  readonly directory: Directory;
  /** The work of closed sessions that has not finished. */
  readonly closing: Set<Promise<void>>;
}

export class Session implements HostSession, Declarer, ConsumerHost {
  readonly caller: BusCaller;
  readonly virtualHost: string;
  readonly exclusiveIds: Set<string> = new Set();
  readonly consumers: Set<SessionConsumer> = new Set();
  readonly deliveries: Deliveries;
  readonly #node: SessionNode;
  readonly #options: SessionOptions;
  #closed: Promise<void> | undefined;
  #isLost = false;

  constructor(node: SessionNode, caller: BusCaller, virtualHost: string, options: SessionOptions) {
    this.#node = node;
    this.deliveries = new Deliveries(node.model.tasks);
    this.caller = caller;
    this.virtualHost = virtualHost;
    this.#options = options;
  }

  get clock(): Clock {
    return this.#node.model.context.gateway.ports.clock;
  }

  get localConsumers(): LocalConsumers {
    return this.#node.localConsumers;
  }

  get isClosed(): boolean {
    return this.#closed !== undefined;
  }

  declareExchange(exchange: ExchangeSpec): Promise<void> {
    return this.#run("declare the exchange", (signal) => declareExchange(this.#node.model, this, exchange, signal));
  }

  checkExchange(name: string): Promise<void> {
    return this.#run("find the exchange", () => checkExchange(this.#node.model, this, name));
  }

  deleteExchange(name: string, { ifUnused }: { readonly ifUnused: boolean }): Promise<void> {
    return this.#run("delete the exchange", (signal) => deleteExchange(this.#node.model, this, name, ifUnused, signal));
  }

  declareQueue(spec: QueueSpec): Promise<QueueCounts> {
    return this.#run("declare the queue", async (signal) => {
      const { queue, isNew } = await this.#node.queues.declare(this, spec, false, signal);
      const isAdopted = queue.storage.kind === "topic" && !queue.storage.ownsTopic;
      return isNew && !isAdopted ? { name: queue.name, messages: 0, consumers: 0 } : this.#counts(queue, signal);
    });
  }

  checkQueue(name: string): Promise<QueueCounts> {
    const { queues } = this.#node;
    return this.#run("find the queue", async (signal) => {
      if (isReplyName(name)) return { name, messages: 0, consumers: 1 };
      const queue = await queues.require(this, name, "describe", signal);
      if (!(await queues.use(queue, signal))) throw notFound("queue", this.virtualHost, name);
      return this.#counts(queue, signal);
    });
  }

  describeQueue(name: string): QueueDescription | undefined {
    const queue = this.#node.model.state.queue(this.virtualHost, name);
    return queue && descriptionOf(this.#node.model, queue);
  }

  ensureQueue(name: string): Promise<void> {
    const spec = { name, isDurable: true, isExclusive: false, isAutoDelete: false, arguments: noArguments };
    return this.#run("create the queue", async (signal) => {
      if (name === "") throw new ExchangeError("invalid", "a queue needs a name");
      if (!isReplyName(name)) await this.#node.queues.declare(this, spec, true, signal);
    });
  }

  deleteQueue(name: string, options: { readonly ifUnused: boolean; readonly ifEmpty: boolean }): Promise<number> {
    const { queues, claims } = this.#node;
    return this.#run("delete the queue", (signal) =>
      queues.delete(this, name, { ...options, consumersOf: (queue) => claims.consumersOf(queue) }, signal),
    );
  }

  purgeQueue(name: string): Promise<number> {
    const { queues } = this.#node;
    return this.#run("purge the queue", async (signal) => {
      const queue = await queues.require(this, name, "read", signal);
      return queues.storeOf(queue).purge(queue, signal);
    });
  }

  bind(binding: BindingSpec): Promise<void> {
    return this.#run("bind", (signal) => bind(this.#node.model, this, binding, signal));
  }

  unbind(binding: BindingSpec): Promise<void> {
    return this.#run("unbind", (signal) => unbind(this.#node.model, this, binding, signal));
  }

  bindingsOf(name: string, kind: BindingSpec["destinationKind"] = "queue"): Promise<readonly BindingSpec[]> {
    const { model, queues } = this.#node;
    return this.#run("list the bindings", async (signal) => {
      await (kind === "queue" ? queues.require(this, name, "describe", signal) : checkExchange(model, this, name));
      const id = model.state[kind](this.virtualHost, name)?.id ?? "";
      return [...model.state.bindingsTo(id)].filter((binding) => model.state.isLive(binding)).map(bindingSpecOf);
    });
  }

  sender(): Sender {
    return this.#node.senders.open(this.caller, this.virtualHost, this.#options);
  }

  consume(name: string, subscriber: Subscriber, options: ConsumerOptions): Promise<Consumer> {
    const { queues, claims, model } = this.#node;
    return this.#run("start the consumer", async (signal) => {
      // Validate the selector before the consumer is registered, since unregistering it would delete an
      // auto-delete queue.
      if (options.selector !== undefined) selectorOf(options.selector);
      const queue = await queues.require(this, name, "read", signal);
      const isStream = queue.rules.stream !== undefined;
      const honoured = isStream ? [...streamConsumerArguments] : options.priority === undefined ? [] : ["x-priority"];
      if (consumerTimeoutOf(options.arguments) !== undefined) honoured.push(consumerTimeoutArgument);
      model.warnIgnored(
        "consumer argument",
        options.arguments?.map(([key]) => key).filter((key) => !honoured.includes(key)) ?? [],
      );
      const hasUsers = model.context.config["access.control"] !== "off";
      if (hasUsers && queue.storage.kind !== "exclusive") requireNoUserId(options.selector ?? "");
      if (this.isClosed) throw closedError();
      // The next sole consumer must get the messages of this one, or of a failed node, before later ones.
      const isSole = !options.isBrowser && (queue.rules.isSingleActiveConsumer || options.isExclusive === true);
      const awaitReturns =
        isSole && queue.storage.kind !== "exclusive" && !isStream
          ? (within: AbortSignal) => model.groupStore.awaitReturns(queue, within)
          : undefined;
      const leave = async (hasConsumed: boolean) => {
        if (isSole) await this.settled();
        await claims.leave(queue, consumer, hasConsumed);
      };
      // The consumers of a stream do not compete, so none may yield to another.
      const own = isStream ? { ...options, priority: 0 } : options;
      const consumer: SessionConsumer = new SessionConsumer(this, queue, subscriber, own, leave, awaitReturns);
      await consumer.start(async () => {
        await claims.join(queue, consumer, signal);
        return queues.storeOf(queue).consume(this.caller, queue, consumer, options, signal);
      }, signal);
      return this.#handleOf(consumer);
    });
  }

  get(
    name: string,
    timedOut: (error: ExchangeError) => void = () => {},
  ): Promise<{ message: Message; delivery: Delivery; left: number } | undefined> {
    const { queues } = this.#node;
    return this.#run("get a message", async (signal) => {
      const queue = await queues.require(this, name, "read", signal);
      if (!(await queues.use(queue, signal))) throw notFound("queue", this.virtualHost, name);
      const store = queues.storeOf(queue);
      const found = await store.get(this.caller, queue, signal);
      if (found === undefined) return undefined;
      try {
        const left = await store.depth(queue, signal);
        signal.throwIfAborted();
        if (this.isClosed) throw closedError();
        const delivery = this.deliveries.track(found.delivery, queue, queue.rules.consumerTimeoutMs, timedOut);
        return { message: found.message, delivery, left };
      } catch (error) {
        found.delivery.settle("return");
        throw error;
      }
    });
  }

  consumeReplies(subscriber: Subscriber): Promise<{ readonly address: string; readonly consumer: Consumer }> {
    const { model, queues } = this.#node;
    return this.#run("start the consumer", async (signal) => {
      model.hostRights.require(this.caller, this.virtualHost);
      const address = newReplyAddress(model.context.gateway.ports.entropy);
      const queue = replyQueueOf(this.virtualHost, address)!;
      const store = queues.exclusiveStore;
      const leave = () => model.tasks.runWithRetries("remove a queue", (removing) => store.remove(queue, removing));
      const consumer = new SessionConsumer(this, queue, subscriber, {}, leave);
      consumer.setActive(true);
      await consumer.start(async () => {
        await store.create(queue, signal);
        return store.consume(this.caller, queue, consumer, {}, signal);
      }, signal);
      return { address, consumer: this.#handleOf(consumer) };
    });
  }

  get hasUnsettled(): boolean {
    return this.deliveries.hasUnsettled;
  }

  settled(): Promise<void> {
    return this.#finish(this.deliveries.settled());
  }

  close(): Promise<void> {
    if (this.#closed !== undefined) return this.#closed;
    const { queues, closing } = this.#node;
    this.#node.directory.remove(this);
    const cancels = [...this.consumers].map((consumer) => consumer.cancel());
    const discards = [...this.exclusiveIds].map((id) => queues.discard(id));
    this.deliveries.abandonAll();
    const closed = this.#finish(Promise.all([...cancels, ...discards, this.deliveries.settled()]));
    closing.add(closed);
    void closed.then(() => closing.delete(closed));
    this.#closed = closed;
    return closed;
  }

  lose(): void {
    this.end("this node lost contact with its cluster, so the connection's exclusive queues and consumers ended");
  }

  /** Ends the session, by asking its protocol to close the connection. */
  end(message: string): void {
    if (this.#isLost) return;
    this.#isLost = true;
    this.clock.defer(() => {
      if (!this.isClosed) this.#options.lost(new ExchangeError("unavailable", message));
    });
  }

  #run<Result>(goal: string, work: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    return this.isClosed ? Promise.reject(closedError()) : this.#node.model.tasks.run(goal, work);
  }

  /** Waits for a closing session's work, up to a time limit. The work goes on after that. */
  async #finish(work: Promise<unknown>): Promise<void> {
    await this.#node.model.tasks.run("finish", (signal) => untilAborted(work, signal)).catch(exchangeErrorOf);
  }

  #handleOf(consumer: SessionConsumer): Consumer {
    return {
      wake: () => consumer.wake(),
      drain: () => consumer.drain(),
      cancel: () => this.#finish(consumer.cancel()),
    };
  }

  async #counts(queue: QueueEntry, signal: AbortSignal): Promise<QueueCounts> {
    const { queues, claims } = this.#node;
    const messages = await queues.storeOf(queue).depth(queue, signal);
    return { name: queue.name, messages, consumers: claims.consumersOf(queue) };
  }
}

function isReplyName(name: string): boolean {
  return name === replyName || name.startsWith(replyPrefix);
}
