// Stores flows. A batch is stored whole or not at all, so no flow is ever split between two. Flows that
// arrive while a batch is in flight share the next.

import type { ProducerIdentity } from "@varve/api";
import { ClusterError, type Offset, toFailure } from "@varve/model";
import { BatchBuilder, batchHeaderBytes } from "@varve/record";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { knownTopic } from "../../connection/routing/leader-calls.ts";
import { quietMsMax } from "../../log/producer/batch-queue.ts";
import type { RawLog } from "../../log/producer/raw-log.ts";
import { isTooLarge } from "../../log/producer/rejections.ts";
import { type WholeBatch, wholeBatchOf } from "../../log/producer/whole-batch.ts";
import { jobPartition } from "./job-records.ts";

/**
 * The size limit of a flow (a tree of jobs). A flow is stored as one batch, which must fit the default
 * `max.message.bytes`.
 */
export const flowBytesMax = 1_000_000;
/** The sequence number after which the sender gets a new producer id, so that sequences stay within an int32. */
const sequenceMax = 2 ** 30;

interface WaitingFlow extends PromiseWithResolvers<StoredFlow>, WholeBatch {}

export interface StoredFlow {
  /** The offset of the root of a stored tree of jobs. Its descendants follow at consecutive offsets. */
  readonly offset: Offset;
  readonly timestamp: number;
}

/**
 * Writes flows (trees of jobs) to a queue's topic. A partly stored flow would leave a parent waiting
 * forever, so each flow goes whole into one batch. The sender is idle or has one batch in flight, which
 * keeps its sequence numbers in order.
 */
export class FlowSender {
  readonly #context: ClientContext;
  readonly #raw: RawLog;
  readonly #topic: string;
  readonly #waiting: WaitingFlow[] = [];
  /**
   * The idempotent producer's identity and next sequence number. It is dropped after a failed write,
   * since the broker may or may not have advanced the sequence.
   */
  #producer: (ProducerIdentity & { sequence: number; usedMs: number }) | undefined;
  #isSending = false;

  constructor(context: ClientContext, raw: RawLog, topic: string) {
    this.#context = context;
    this.#raw = raw;
    this.#topic = topic;
  }

  /**
   * Checks that the records of a tree of jobs are valid and fit into one batch.
   * @throws {ClusterError} INVALID_RECORD, MESSAGE_TOO_LARGE
   */
  check(flow: readonly ProducerRecord[]): WholeBatch {
    let { records, bytes } = wholeBatchOf(flow);
    // The bound counts three bytes per character.
    if (bytes > flowBytesMax) bytes = this.#build([{ records }]).sizeBytes - batchHeaderBytes;
    if (bytes > flowBytesMax) {
      const problem = `the flow has ${bytes} bytes, and the limit is ${flowBytesMax}`;
      throw new ClusterError("MESSAGE_TOO_LARGE", `queue ${this.#topic}: ${problem}; put large data elsewhere`);
    }
    return { records, bytes };
  }

  /**
   * Stores the records of a tree of jobs at consecutive offsets, all or none.
   * @throws {ClusterError} INVALID_RECORD or MESSAGE_TOO_LARGE; or the error of the write, after which
   *   the records may be stored.
   */
  send(flow: readonly ProducerRecord[]): Promise<StoredFlow> {
    const waiting = { ...Promise.withResolvers<StoredFlow>(), ...this.check(flow) };
    this.#waiting.push(waiting);
    if (!this.#isSending) this.#context.ports.clock.defer(() => void this.#sendAll());
    this.#isSending = true;
    return waiting.promise;
  }

  async #sendAll(): Promise<void> {
    while (this.#waiting.length > 0) {
      let count = 0;
      for (let bytes = 0; count < this.#waiting.length; count += 1) {
        bytes += this.#waiting[count]!.bytes;
        if (bytes > flowBytesMax) break;
      }
      await this.#store(this.#waiting.splice(0, count));
    }
    this.#isSending = false;
  }

  /**
   * Writes several trees of jobs as one batch, or as one batch per tree if that is too large. Settles
   * each tree's promise, and never rejects.
   */
  async #store(flows: readonly WaitingFlow[]): Promise<void> {
    const timestamp = this.#context.ports.clock.wallMs();
    try {
      let offset: number = await this.#append(this.#build(flows, timestamp));
      for (const { records, resolve } of flows) {
        resolve({ offset: offset as Offset, timestamp });
        offset += records.length;
      }
    } catch (error) {
      this.#producer = undefined;
      const isOversized = isTooLarge(toFailure(error));
      for (const flow of flows) {
        if (isOversized && flows.length > 1) await this.#store([flow]);
        else flow.reject(error);
      }
      // Each later batch would wait out the same outage in turn.
      if (!isOversized) for (const { reject } of this.#waiting.splice(0)) reject(error);
    }
  }

  #build(flows: readonly Pick<WaitingFlow, "records">[], timestamp = 0): BatchBuilder {
    const limits = { bytesTarget: Number.POSITIVE_INFINITY, bytesMax: Number.POSITIVE_INFINITY };
    const builder = new BatchBuilder(limits, this.#context.ports.compression);
    for (const { records } of flows)
      for (const { key, value, headers } of records) builder.append(timestamp, key, value, headers);
    return builder;
  }

  async #append(builder: BatchBuilder): Promise<Offset> {
    const context = this.#context;
    const { clock } = context.ports;
    const place = { topic: this.#topic, partition: jobPartition };
    const cached = context.metadata.get(this.#topic);
    const { topicId } =
      cached?.kind === "known"
        ? cached
        : await context.brokers.retry(
            `looking up topic ${this.#topic}`,
            (within) => knownTopic(context, place, within),
            undefined,
          );
    let producer = this.#producer;
    // The broker may have forgotten a quiet producer.
    if (producer === undefined || producer.sequence > sequenceMax || clock.monotonicMs() - producer.usedMs > quietMsMax)
      producer = { ...(await this.#raw.initProducerId()), sequence: 0, usedMs: 0 };
    const { producerId: id, producerEpoch: epoch, sequence: baseSequence } = producer;
    this.#producer = { ...producer, sequence: baseSequence + builder.recordCount, usedMs: clock.monotonicMs() };
    const batch = builder.finish({ producer: { id, epoch, baseSequence } });
    return (await this.#raw.append([{ ...place, topicId, batch }]))[0]!;
  }
}
