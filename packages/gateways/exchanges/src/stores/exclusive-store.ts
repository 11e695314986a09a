// Keeps exclusive and reply queues. Their messages are records of one common topic, and the owner's
// node tracks the rest in memory, since the queues end with their connection.

import type { BusCaller, ProtocolContext, SharedRecord } from "@varve/gateway";
import { failureOf, getOrInsert } from "@varve/model";
import { ThrottledLogger, untilAborted } from "@varve/runtime";
import type { Consumer, ConsumerOptions, Delivery, Subscriber } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import type { Message } from "../message/message.ts";
import { selectorOf } from "../message/selector.ts";
import type { Queue, Topology } from "../topology/contract.ts";
import type { DeadLetter, QueueFigures, TemporaryStore } from "./contract.ts";
import { CommonLog } from "./exclusive/common-log.ts";
import { ExclusiveQueue } from "./exclusive/exclusive-queue.ts";
import type { QueueHost } from "./exclusive/host.ts";

export * from "./exclusive/limits.ts";
export {
  exclusiveTargetsHeader,
  exclusiveTopic,
  newReplyAddress,
  replyQueueOf,
} from "./exclusive/targets.ts";

export interface ExclusiveStoreOptions {
  readonly context: Pick<ProtocolContext, "gateway">;
  readonly topology: Pick<Topology, "checkDelivery" | "messageOf">;
  readonly deadLetter: DeadLetter;
}

const drainMsMax = 30_000;
const logIntervalMs = 10_000;

/**
 * Stores the exclusive and reply queues of this node's connections. A queue exists from `create` until `remove` or
 * shutdown. `create` resolves only once the node reads the topic that all such queues share, so that the queue
 * misses no message.
 */
export class ExclusiveStore implements TemporaryStore {
  readonly #queues = new Map<string, ExclusiveQueue>();
  readonly #host: QueueHost;

  constructor({ context: { gateway }, topology, deadLetter }: ExclusiveStoreOptions) {
    const { clock, metrics } = gateway.ports;
    const { signal } = gateway.node;
    const dropped = metrics.counter({
      name: "varve_exclusive_queue_dropped_total",
      help: "Messages that left an exclusive queue without an ack or a dead letter.",
      labels: ["reason"],
    });
    const decoded = new WeakMap<SharedRecord, Message>();
    const warnings = new ThrottledLogger(gateway.ports, { intervalMs: logIntervalMs });
    const log = new CommonLog(gateway, {
      isUsed: () => this.#queues.size > 0 || this.#host.positions > 0,
      arrived: (id, shared, position) => this.#queues.get(id)?.arrived(shared, position),
      skipped: (cause) => {
        for (const queue of this.#queues.values()) queue.lost(cause);
      },
    });
    this.#host = {
      clock,
      signal,
      log,
      topology,
      deadLetter,
      positions: 0,
      isDraining: () => gateway.queueNode.isDraining,
      messageOf(shared, queue) {
        return getOrInsert(decoded, shared, () => topology.messageOf(shared.record, queue.name));
      },
      schedule: (task) => gateway.subscriptions.feeds.scheduler.schedule("(exclusive queues)", task),
      caughtUp: async () => {
        const deadline = new AbortController();
        const timer = clock.setTimer(drainMsMax, () => deadline.abort(new Error("timed out")));
        await this.#await(log.caughtUp(deadline.signal)).finally(() => timer.cancel());
      },
      dropped: (reason, count) => dropped.add(count, { reason }),
      warn: (message, { virtualHost, name }, cause) =>
        warnings.warn(message, { virtualHost, queue: name, cause }, message),
    };
    signal.addEventListener("abort", () => {
      for (const queue of this.#queues.values()) queue.close(new ExchangeError("unavailable", "this node is stopping"));
      this.#queues.clear();
    });
  }

  /** Creates an exclusive queue in memory. Call it on the node of the connection that owns the queue. */
  async create(queue: Queue, signal: AbortSignal): Promise<void> {
    const isNew = !this.#queues.has(queue.id);
    if (isNew) this.#queues.set(queue.id, new ExclusiveQueue(this.#host, queue));
    try {
      await this.#await(this.#host.log.open(signal));
    } catch (error) {
      if (isNew) await this.remove(queue);
      throw error;
    }
  }

  async remove(queue: Queue): Promise<void> {
    this.#queues.get(queue.id)?.close(deleted(queue));
    this.#queues.delete(queue.id);
  }

  /** Counts an exclusive queue's ready messages. Returns 0 on any node but that of the owning connection. */
  async depth(queue: Queue, signal: AbortSignal): Promise<number> {
    if (this.#queues.has(queue.id)) await this.#await(this.#host.log.caughtUp(signal));
    return this.#queues.get(queue.id)?.depth() ?? 0;
  }

  async figures(queue: Queue, signal: AbortSignal): Promise<QueueFigures> {
    return { ready: await this.depth(queue, signal), unacked: this.#queues.get(queue.id)?.unsettled ?? 0 };
  }

  async purge(queue: Queue, signal: AbortSignal): Promise<number> {
    this.#find(queue);
    await this.#await(this.#host.log.caughtUp(signal));
    return this.#find(queue).purge();
  }

  async consume(caller: BusCaller, queue: Queue, subscriber: Subscriber, options: ConsumerOptions): Promise<Consumer> {
    const selector = options.selector === undefined ? undefined : selectorOf(options.selector);
    return this.#find(queue).attach({ caller, subscriber, selector, role: options.isBrowser ? "browser" : "consumer" });
  }

  async get(
    caller: BusCaller,
    queue: Queue,
    signal: AbortSignal,
  ): Promise<{ message: Message; delivery: Delivery } | undefined> {
    const found = this.#find(queue);
    return new Promise((resolve, reject) => {
      const subscriber: Subscriber = {
        credit: () => (signal.aborted ? 0 : 1),
        deliver(message, delivery) {
          resolve({ message, delivery });
          void reader.cancel();
        },
        cancelled: reject,
      };
      const reader = found.attach({ caller, subscriber, selector: undefined, role: "get" });
      void this.#await(untilAborted(reader.drain(), signal))
        .then(() => resolve(undefined), reject)
        .finally(() => reader.cancel());
    });
  }

  #find(queue: Queue): ExclusiveQueue {
    const found = this.#queues.get(queue.id);
    if (found === undefined) throw deleted(queue);
    return found;
  }

  async #await(waiting: Promise<void>): Promise<void> {
    try {
      await waiting;
    } catch (error) {
      if (error instanceof ExchangeError) throw error;
      const cause = this.#host.log.failure ?? failureOf(error).message;
      throw new ExchangeError("unavailable", `cannot read the topic of exclusive queues: ${cause}`);
    }
  }
}

function deleted({ name }: Queue): ExchangeError {
  return new ExchangeError("not-found", `queue ${name} was deleted`);
}
