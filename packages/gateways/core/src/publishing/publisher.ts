// Writes the messages of all connections of a node through one producer. Design: docs/decisions/0025-gateway.md.

import { type ProducerOptions, partitionOfKey, type TopicId } from "@varve/client";
import { producerBounds } from "@varve/client/tooling";
import { InvariantError, type ProtocolName } from "@varve/model";
import type { BusCaller } from "../bus/contract.ts";
import { FairPool } from "../fairness/fair-pool.ts";
import { type NodeClient, shuttingDown } from "../node-client.ts";
import type { GatewayOptions, KnownTopic } from "../options.ts";
import type { BusTopics } from "./bus-topics.ts";
import { Channel, type ChannelHost } from "./channel.ts";
import type { ChannelOptions, Destination, PublishChannel } from "./contract.ts";
import { fullDiskTimeoutMs, publishBytesMax } from "./limits.ts";
import type { PendingMessage } from "./pending-message.ts";
import { ProducerSlot } from "./producer-slot.ts";
import { TopicWriter, type WriterHost } from "./topic-writer.ts";

export interface PublisherOptions extends Pick<GatewayOptions, "ports" | "memory" | "topicOf" | "catalog"> {
  readonly node: NodeClient;
  readonly busTopics: BusTopics;
  readonly routes: Pick<ChannelHost, "route">;
}

const producerOptions = {
  stopOnError: true,
  // The channels bound the memory, so that a full buffer never makes one topic wait for another.
  bufferBytes: producerBounds.bufferBytes.max,
  // A partition takes five batches per fsync, and one partition usually carries all of a protocol.
  batchBytes: 524_288,
};
const busProducerOptions = { ...producerOptions, fullDiskTimeoutMs };
const directProducerOptions = { ...producerOptions, deliveryTimeoutMs: producerBounds.deliveryTimeoutMs.max };
const affinities = 2 ** 30;

export class Publisher {
  readonly #options: PublisherOptions;
  readonly #host: ChannelHost & WriterHost;
  readonly #writers = new Map<string, TopicWriter>();
  readonly #count: (protocol: ProtocolName, result: string, count: number) => void;
  #slot: ProducerSlot | undefined;
  #directSlot: ProducerSlot | undefined;
  #scheduled: Channel[] = [];
  #isReporting = false;
  #anonymousChannels = 0;
  /**
   * The protocol that published the stored messages which the metric has yet to count (`#stored`). They are
   * counted in bulk, since updating the metric costs more than handling a message.
   */
  #storedBy: ProtocolName | undefined;
  #stored = 0;

  constructor(options: PublisherOptions) {
    const { ports, node, busTopics, routes, topicOf, catalog } = options;
    const { clock, metrics } = ports;
    const memory = new FairPool("bytes of unacknowledged messages", options.memory.allowance(publishBytesMax));
    const published = metrics.counter({
      name: "varve_bus_published_total",
      help: "Messages that a protocol's clients published, by `stored` or error code.",
      labels: ["protocol", "result"],
    });
    metrics.gauge(
      { name: "varve_bus_unacknowledged_bytes", help: "Memory of the published messages that await their ack." },
      () => memory.total,
    );
    this.#options = options;
    this.#count = (protocol, result, count) => published.add(count, { protocol, result });
    this.#host = {
      clock,
      memory,
      isClosed: false,
      sequence: 0,
      metadataVersion: versionOf(catalog),
      topicOf,
      route: (protocol, subject) => routes.route(protocol, subject),
      ensure: (name) => busTopics.ensureForWrite(name),
      writeRejection: (name) => busTopics.writeRejection(name),
      slot: () => (this.#slot ??= this.#newSlot(busProducerOptions)),
      writerOf: (topic) => this.#writers.get(topic) ?? this.#addWriter(topic),
      schedule: (channel) => this.#schedule(channel),
      notify: (protocol, message) => this.#notify(protocol, message),
    };
    node.signal.addEventListener("abort", () => {
      this.#host.isClosed = true;
    });
  }

  open(caller: BusCaller, options: ChannelOptions): PublishChannel {
    let affinity: number | undefined;
    // A client with an id keeps its partition, and so its order, when it reconnects.
    if (options.orderBy === "connection")
      affinity = caller.clientId === "" ? this.#anonymousChannels++ : partitionOfKey(caller.clientId, affinities);
    return new Channel(this.#host, caller, options, affinity);
  }

  /**
   * Returns a handle for writing records to a topic with `PublishChannel.write`. The records wait for up to a day
   * while the topic is unavailable or its disk is full. The handle needs no closing.
   * @param ensure called while the topic is missing. If it rejects, the waiting records fail.
   * @param topicId keeps the records out of any other topic of that name.
   */
  destination(topic: string, ensure: () => Promise<KnownTopic>, topicId?: TopicId): Destination {
    const { clock, metadataVersion, topicOf } = this.#host;
    const slot = () => (this.#directSlot ??= this.#newSlot(directProducerOptions));
    return new TopicWriter({ clock, metadataVersion, topicOf, ensure, slot, isDirect: true }, topic, topicId);
  }

  #newSlot(options: ProducerOptions): ProducerSlot {
    const { connected } = this.#options.node;
    if (connected === undefined) throw shuttingDown();
    return new ProducerSlot(connected, options);
  }

  #addWriter(topic: string): TopicWriter {
    const writer = new TopicWriter(this.#host, topic);
    this.#writers.set(topic, writer);
    return writer;
  }

  /**
   * Schedules a channel's callbacks in a microtask, so that the acks leave in the event loop turn in which the
   * broker's response arrived.
   */
  #schedule(channel: Channel): void {
    if (this.#scheduled.push(channel) > 1) return;
    if (this.#isReporting) this.#options.ports.clock.defer(() => this.#report());
    else void Promise.resolve().then(() => this.#report());
  }

  #report(): void {
    const channels = this.#scheduled;
    this.#scheduled = [];
    this.#isReporting = true;
    for (const channel of channels) channel.report();
    this.#isReporting = false;
    this.#flushCount();
  }

  #notify(protocol: ProtocolName, { published, failure, position }: PendingMessage): void {
    if (failure !== undefined) this.#count(protocol, failure.code, 1);
    else {
      if (protocol !== this.#storedBy) this.#flushCount();
      this.#storedBy = protocol;
      this.#stored += 1;
    }
    try {
      published(failure, position);
    } catch (error) {
      if (error instanceof InvariantError) throw error;
      this.#options.ports.logger.error("a connection failed to take an ack", { protocol, error: error as Error });
    }
  }

  #flushCount(): void {
    if (this.#stored > 0) this.#count(this.#storedBy!, "stored", this.#stored);
    this.#stored = 0;
  }
}

/** Returns a function whose result changes whenever `read` returns a different object. */
function versionOf(read: () => object): () => number {
  let last: object | undefined;
  let version = 0;
  return () => {
    const current = read();
    if (current !== last) version += 1;
    last = current;
    return version;
  };
}
