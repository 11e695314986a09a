// A node's producers. A name has one producer per partition at a time.

import { FairPool, type Gateway } from "@varve/gateway";
import type { Client, Disconnect } from "../client.ts";
import { PulsarError } from "../errors.ts";
import { KeyedMutex } from "../keyed-mutex.ts";
import type { LedPartition } from "../led-partition.ts";
import { pulsarNodeSendBytesMax } from "../limits.ts";
import { Producer } from "./producer.ts";
import { ProducerLog } from "./producer-log.ts";

export interface ProducerRequest {
  readonly client: Client;
  readonly partition: LedPartition;
  readonly name: string;
  readonly isNamedByUser: boolean;
  readonly maySkip: boolean;
  readonly epoch: number;
  readonly disconnect: Disconnect;
}

export class Producers {
  readonly #memory = new FairPool("bytes of unacknowledged Pulsar messages", pulsarNodeSendBytesMax);
  /** A closed producer stays until its last write has ended. */
  readonly #byName = new Map<string, Producer>();
  readonly #mutex = new KeyedMutex();
  readonly #countDuplicates: (messages: number) => void;

  constructor({ ports }: Gateway) {
    const duplicates = ports.metrics.counter({
      name: "varve_pulsar_duplicates_total",
      help: "Pulsar messages that were confirmed but not stored, because of their sequence id.",
    });
    this.#countDuplicates = (messages) => duplicates.add(messages);
  }

  /** @throws {PulsarError} ProducerBusy */
  open(request: ProducerRequest, signal: AbortSignal): Promise<Producer> {
    const { partition, epoch } = request;
    const key = partition.keyOf(request.name);
    return this.#mutex.run(key, async () => {
      const previous = this.#byName.get(key);
      // The same producer has given up on a connection that this node still takes for alive.
      if (previous !== undefined && !request.isNamedByUser && epoch > previous.epoch)
        previous.disconnect("the producer has reconnected");
      else if (previous?.isClosed === false)
        throw new PulsarError("ProducerBusy", `a producer named ${request.name} is connected to ${partition.name}`);
      await previous?.close();
      const name = new TextEncoder().encode(request.name);
      const log = new ProducerLog(partition, name);
      const last = await log.open(name, signal);
      const closed = () => this.#byName.get(key) === producer && this.#byName.delete(key);
      const shared = { memory: this.#memory, countDuplicates: this.#countDuplicates };
      const producer: Producer = new Producer({ ...request, ...shared, name, log, last, closed });
      this.#byName.set(key, producer);
      return producer;
    });
  }
}
