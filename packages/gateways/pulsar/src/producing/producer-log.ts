// Writes the batches of one named producer, and finds its last message again after a reconnection.
//
// The name's hash is an idempotent producer id, so the partition remembers that name's last batch, on every
// replica. The last record of that batch has Pulsar's sequence id. Only the leader's own gateway writes,
// one batch at a time, so no write of an earlier connection can arrive once `open` has read the log.

import type { ProducerTail } from "@varve/gateway";
import { ClusterError, subjectOfBytes } from "@varve/model";
import { type BatchBuilder, crc32c, murmur2, sequencePlus, stampProducer } from "@varve/record";
import type { LedPartition } from "../led-partition.ts";
import { storedMetadataOf } from "../mapping/outgoing.ts";
import type { StoredMetadata } from "../wire/metadata.ts";

/**
 * The lowest Kafka producer id for Pulsar producers: above every id that a controller allocates, and below those
 * of transactional producers.
 */
const firstProducerId = 2 ** 51;
const writeTimeoutMs = 30_000;
const commitWaitMs = 5_000;
const epochMax = 32_767;
/** The most producer epochs that one write may try. */
const attemptsMax = 8;

export class ProducerLog {
  readonly #partition: LedPartition;
  readonly #id: number;
  #epoch = 0;
  #nextSequence = 0;

  constructor(partition: LedPartition, name: Uint8Array) {
    const checksum = crc32c(name, 0, name.length, partition.gateway.ports.compression);
    this.#partition = partition;
    this.#id = firstProducerId + (murmur2(name) >>> 13) * 2 ** 32 + checksum;
  }

  /**
   * Recovers the state of a named producer from the log.
   * @returns its last message, if the log still has it.
   * @throws {ClusterError} a retriable one while that message is not committed.
   */
  async open(name: Uint8Array, signal: AbortSignal): Promise<StoredMetadata | undefined> {
    const { broker, id, epoch } = this.#partition;
    const tail = broker.producerTail(id, epoch, this.#id);
    if (tail === undefined) return undefined;
    this.#epoch = tail.epoch;
    this.#nextSequence = sequencePlus(tail.lastSequence, 1);
    const last = await this.#read(tail, signal);
    return last && subjectOfBytes(last.producerName) === subjectOfBytes(name) ? last : undefined;
  }

  /**
   * Writes a batch, and resolves with its base offset once it is committed.
   * @throws {ClusterError} after which this object is unusable.
   */
  async append(builder: BatchBuilder): Promise<number> {
    const { broker, gateway, id, epoch: leaderEpoch } = this.#partition;
    const count = builder.recordCount;
    const producer = () => ({ id: this.#id, epoch: this.#epoch, baseSequence: this.#nextSequence });
    const batch = builder.finish({ producer: producer() });
    for (let attempt = 1; ; attempt += 1) {
      const entries = [{ id, leaderEpoch, batch }];
      const request = { acks: "all", timeoutMs: writeTimeoutMs, entries } as const;
      const result = (await broker.data.produce(request, gateway.node.signal))[0]!;
      if (result.kind === "stored") {
        this.#nextSequence = sequencePlus(this.#nextSequence, count);
        return result.baseOffset;
      }
      const { code, message } = result.failure;
      if (code !== "UNKNOWN_PRODUCER_ID" || attempt === attemptsMax) throw new ClusterError(code, message);
      // The partition has evicted producers, and takes the batch for a possible retry. It is none.
      this.#epoch = Math.min(epochMax, 2 * this.#epoch + 1);
      this.#nextSequence = 0;
      stampProducer(batch, 0, producer(), gateway.ports.compression);
    }
  }

  async #read({ lastOffset }: ProducerTail, signal: AbortSignal): Promise<StoredMetadata | undefined> {
    const options = { maxBytes: 1, waitMs: commitWaitMs, isUncommitted: true };
    const { records, nextOffset } = await this.#partition.read(lastOffset, options, signal);
    if (nextOffset <= lastOffset)
      throw new ClusterError("OFFSET_NOT_AVAILABLE", "the producer's last messages are not replicated yet");
    const [record] = records;
    return record?.offset === lastOffset ? storedMetadataOf(record)?.stored : undefined;
  }
}
