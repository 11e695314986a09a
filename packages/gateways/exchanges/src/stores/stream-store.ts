// Stream queues: each is a topic of one partition without a share group, which every consumer reads for itself.

import type { BusCaller, Gateway } from "@varve/gateway";
import { untilAborted } from "@varve/runtime";
import type { Consumer, ConsumerOptions, Subscriber } from "../contract.ts";
import { ExchangeError } from "../errors.ts";
import type { Queue, Topology } from "../topology/contract.ts";
import { describe } from "../topology/names.ts";
import type { QueueFigures } from "./contract.ts";
import { deletedError, retrying } from "./group/failures.ts";
import { placeOf, streamTopicConfigOf } from "./group/layout.ts";
import type { QueueTopic } from "./group-store.ts";
import { streamQueryOf } from "./stream/query.ts";
import { StreamReader } from "./stream/reader.ts";

/** The `QueueStore` for stream queues. Each is a topic without a share group, so consuming removes no message. */
export class StreamStore {
  readonly #gateway: Gateway;
  readonly #topology: Topology;

  constructor(gateway: Gateway, topology: Topology) {
    this.#gateway = gateway;
    this.#topology = topology;
  }

  /** Creates the stream's topic, or adopts it with its settings. */
  create(queue: Queue, signal: AbortSignal): Promise<QueueTopic> {
    const config = streamTopicConfigOf(queue.rules.stream!);
    return retrying(this.#gateway.ports.clock, signal, () =>
      this.#topology.topics.ensure(placeOf(queue).topic, config, signal),
    );
  }

  async depth(queue: Queue, signal: AbortSignal): Promise<number> {
    return (await this.figures(queue, signal)).ready;
  }

  async figures(queue: Queue, signal: AbortSignal): Promise<QueueFigures> {
    const start = await this.#offsetOf(queue, "earliest", signal);
    const end = await this.#offsetOf(queue, "latest", signal);
    return { ready: Math.max(0, end - start), unacked: 0, totals: { published: end } };
  }

  purge(queue: Queue): Promise<never> {
    return Promise.reject(unsupported(queue, "purged; its retention removes messages"));
  }

  get(_caller: BusCaller, queue: Queue): Promise<never> {
    return Promise.reject(unsupported(queue, "read with basic.get; start a consumer"));
  }

  async consume(
    caller: BusCaller,
    queue: Queue,
    subscriber: Subscriber,
    options: ConsumerOptions,
    signal: AbortSignal,
  ): Promise<Consumer> {
    const { ports, subscriptions, node } = this.#gateway;
    const { start, matches } = streamQueryOf(options, ports.clock.wallMs());
    const offset = start === "last" ? Math.max(0, (await this.#offsetOf(queue, "latest", signal)) - 1) : 0;
    const query = { topics: [placeOf(queue).topic], partitions: [0], start: start === "last" ? { offset } : start };
    const { principal, permissions } = caller.session;
    const { fetchQuota } = caller.session.quotasOf(caller.clientId);
    const subscription = await retrying(ports.clock, signal, () => {
      if (this.#topology.queueById(queue.id) === undefined) throw deletedError(queue);
      // The reader ends it, so that it outlives this call's signal.
      return subscriptions.open({ principal, permissions, fetchQuota }, query, new AbortController().signal);
    });
    const link = { ports, topology: this.#topology, caller, queue, subscriber };
    return new StreamReader(link, subscription, matches, () => this.#offsetOf(queue, "latest", node.signal));
  }

  #offsetOf(queue: Queue, place: "earliest" | "latest", signal: AbortSignal): Promise<number> {
    const { ports, node } = this.#gateway;
    return retrying(ports.clock, signal, async () => {
      if (this.#topology.queueById(queue.id) === undefined) throw deletedError(queue);
      const { admin } = await untilAborted(node.client(), signal);
      const options = { partitions: [0], isolation: "read-committed", signal } as const;
      return (await admin.listOffsets(placeOf(queue).topic, place, options))[0]?.offset ?? 0;
    });
  }
}

function unsupported({ virtualHost, name }: Queue, action: string): ExchangeError {
  return new ExchangeError(
    "precondition",
    `${describe("queue", virtualHost, name)} is a stream, and cannot be ${action}`,
  );
}
