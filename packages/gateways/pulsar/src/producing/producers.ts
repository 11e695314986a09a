// A node's producers. A name has one producer per partition at a time, and an exclusive producer is alone.

import { FairPool, type Gateway, type LocalBroker } from "@varve/gateway";
import { encodeUtf8, type PartitionId } from "@varve/model";
import { KeyedMutex } from "@varve/runtime";
import { PulsarError } from "../errors.ts";
import type { LedPartition } from "../led-partition.ts";
import { pulsarNodeSendBytesMax } from "../limits.ts";
import type { ClaimRequest, ProducerClaim } from "./claim.ts";
import { PartitionAccess } from "./partition-access.ts";
import { Producer } from "./producer.ts";
import { ProducerLog } from "./producer-log.ts";
import { Succession, serveFirstPartitions } from "./succession.ts";
import type { TopicEpochs } from "./topic-epochs.ts";

export class Producers {
  readonly #memory: FairPool;
  /** The producers by name. A closed producer stays until its last write has ended. */
  readonly #byName = new Map<string, Producer>();
  readonly #mutex = new KeyedMutex();
  readonly #epochMutex = new KeyedMutex();
  readonly #countDuplicates: (messages: number) => void;

  /**
   * The producers' access state, by partition and leader epoch. The log itself rejects the writes of an earlier
   * leader epoch.
   */
  readonly #access = new Map<string, PartitionAccess>();
  readonly #epochs: TopicEpochs;

  constructor({ ports, memory }: Gateway, epochs: TopicEpochs) {
    this.#memory = new FairPool("bytes of unacknowledged Pulsar messages", memory.allowance(pulsarNodeSendBytesMax));
    this.#epochs = epochs;
    const duplicates = ports.metrics.counter({
      name: "varve_pulsar_duplicates_total",
      help: "Pulsar messages that were confirmed but not stored, because of their sequence id.",
    });
    this.#countDuplicates = (messages) => duplicates.add(messages);
  }

  /**
   * Registers a producer's request for access to a partition.
   * @throws {PulsarError} ProducerBusy, ProducerFenced
   */
  claim(request: ClaimRequest): { readonly claim: ProducerClaim; readonly mustWait: boolean } {
    const { partition } = request;
    const key = accessKeyOf(partition);
    const access: PartitionAccess =
      this.#access.get(key) ?? new PartitionAccess(() => this.#access.get(key) === access && this.#access.delete(key));
    if (partition.id.partition > 0) access.succession ??= new Succession(access, partition);
    this.#access.set(key, access);
    const claim = access.claim(request);
    return { claim, mustWait: access.waiting.has(claim) };
  }

  /**
   * Creates the `Producer` for a request (`claim`) that has been given access to its partition. If that fails, the
   * request is closed.
   * @throws {PulsarError} ProducerBusy, ProducerFenced
   */
  async start(claim: ProducerClaim, signal: AbortSignal): Promise<Producer> {
    const { mode, partition, topicEpoch } = claim.request;
    const requireOpen = () => {
      if (claim.isFenced) throw new PulsarError("ProducerFenced", `another producer has taken ${partition.name}`);
      if (claim.isClosed) throw new PulsarError("ServiceNotReady", "it was closed before it was ready");
    };
    let producer: Producer | undefined;
    try {
      if (mode !== "Shared") {
        // A claim that is closed meanwhile must not raise the epoch after its successor has.
        claim.topicEpoch = await this.#epochMutex.run(partition.keyOf(""), async () => {
          await this.#access.get(accessKeyOf(partition))?.drained();
          requireOpen();
          return this.#epochs.acquire(partition, topicEpoch, signal);
        });
      }
      producer = await this.#open(claim.request, signal);
      requireOpen();
      claim.producer = producer;
      return producer;
    } catch (error) {
      await Promise.all([producer?.close(), claim.close()]);
      throw error;
    }
  }

  /** Tells other leaders who has or awaits exclusive access to each partition 0 that this node leads. */
  serveQueues(gateway: Gateway, broker: LocalBroker): Disposable {
    return serveFirstPartitions(gateway, broker, (topicId, epoch) =>
      this.#access.get(accessKeyOf({ id: { topicId, partition: 0 }, epoch })),
    );
  }

  /** The producers that may send to the partition. */
  connectedTo(partition: LedPartition): ClaimRequest[] {
    return [...(this.#access.get(accessKeyOf(partition))?.admitted ?? [])].map(({ request }) => request);
  }

  #open(request: ClaimRequest, signal: AbortSignal): Promise<Producer> {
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
      const name = encodeUtf8(request.name);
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

function accessKeyOf({ id, epoch }: { readonly id: PartitionId; readonly epoch: number }): string {
  return `${id.topicId} ${id.partition} ${epoch}`;
}
