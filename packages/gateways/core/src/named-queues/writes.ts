// Writes callers' records to named topics, through the node's publisher.

import type { TopicId } from "@varve/client";
import type { Failure } from "@varve/model";
import type { BusCaller, RecordPosition } from "../bus/contract.ts";
import { gatewayDeliveryMs } from "../limits.ts";
import type { Destination, PublishFailure } from "../publishing/contract.ts";
import { publishFailure } from "../publishing/pending-message.ts";
import type { QueueTopics } from "../queues/storage/queue-topics.ts";
import type { TopicRef } from "../topic-names.ts";
import type { NamedHost } from "./host.ts";
import type { NamedRecord, NamedWriter, NamedWrites } from "./write-contract.ts";

const sweepSizeMin = 64;
/**
 * A backpressure callback that does nothing, for writes that come from a single request and so have no
 * connection to pause. Their memory is bounded by the publisher's buffer pool instead.
 */
const noHold = () => () => {};

export class Writes implements NamedWrites {
  readonly #host: NamedHost;
  readonly #topics: QueueTopics;
  readonly #destinations = new Map<TopicId, Destination>();
  #sweepSize = sweepSizeMin;

  constructor(host: NamedHost, topics: QueueTopics) {
    this.#host = host;
    this.#topics = topics;
  }

  writer(caller: BusCaller, hold: () => () => void): NamedWriter {
    const channel = this.#host.gateway.publisher.open(caller, { orderBy: "connection", hold });
    return {
      write: (topic, record, published) => {
        const { partition, key, value, controlHeaders = [] } = record;
        const headers = controlHeaders.length === 0 ? record.headers : [...record.headers, ...controlHeaders];
        const denial = this.#check(caller, topic, record);
        channel.write(this.#destinationOf(topic), { partition, key, value, headers }, published, denial);
      },
    };
  }

  send(
    caller: BusCaller,
    topic: TopicRef,
    records: readonly NamedRecord[],
  ): Promise<readonly (RecordPosition | PublishFailure)[]> {
    if (records.length === 0) return Promise.resolve([]);
    return new Promise((resolve) => {
      const results: (RecordPosition | PublishFailure)[] = [];
      const timer = this.#host.gateway.ports.clock.setTimer(gatewayDeliveryMs, () => {
        const cause = this.#destinationOf(topic).fullDiskCause ?? "it is unavailable, or the user is over its quota";
        const message = `topic ${topic.topic} sent no ack within ${gatewayDeliveryMs} ms: ${cause}`;
        const timeout = publishFailure({ code: "REQUEST_TIMED_OUT", message }, true);
        resolve(records.map((_, at) => results[at] ?? timeout));
      });
      const writer = this.writer(caller, noHold);
      for (const record of records) {
        writer.write(topic, record, (failure, position) => {
          if (results.push(failure ?? position!) < records.length) return;
          timer.cancel();
          resolve(results);
        });
      }
    });
  }

  #check({ session }: BusCaller, topic: TopicRef, { headers, partition }: NamedRecord): Failure | undefined {
    const denial = session.permissions.check("write", { type: "topic", name: topic.topic });
    if (denial !== undefined) return denial;
    const reserved = headers.find(([name]) => name.startsWith("varve."))?.[0];
    if (reserved !== undefined) {
      const message = `the name ${JSON.stringify(reserved.slice(0, 64))} is reserved, as are all that start with varve.`;
      return { code: "INVALID_RECORD", message };
    }
    if (partition === undefined || partition < (this.#topics.known(topic)?.partitionCount ?? Infinity))
      return undefined;
    return { code: "UNKNOWN_TOPIC_OR_PARTITION", message: `topic ${topic.topic} has no partition ${partition}` };
  }

  #destinationOf({ topic, topicId }: TopicRef): Destination {
    const { publisher, node } = this.#host.gateway;
    let destination = this.#destinations.get(topicId);
    if (destination === undefined) {
      if (this.#destinations.size >= this.#sweepSize) this.#forgetDeleted();
      destination = publisher.destination(topic, () => this.#topics.require({ topic, topicId }, node.signal), topicId);
      this.#destinations.set(topicId, destination);
    }
    return destination;
  }

  #forgetDeleted(): void {
    for (const [topicId, { name }] of this.#destinations)
      if (this.#topics.known({ topic: name, topicId }) === undefined) this.#destinations.delete(topicId);
    this.#sweepSize = Math.max(sweepSizeMin, 2 * this.#destinations.size);
  }
}
