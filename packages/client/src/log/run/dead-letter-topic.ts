// The topic for records that `run` or a pipeline has given up on, with their origin in headers.

import {
  ClusterError,
  deadLetterCauseLengthMax,
  deadLetterHeaderPrefix,
  deadLetterTopicConfig,
  toFailure,
  topicConfigTable,
  validateTopicName,
} from "@varve/model";
import { describeFailure } from "../../base/errors/describe-failure.ts";
import { HandlerError } from "../../base/errors/errors.ts";
import { producerBounds } from "../../base/options/options.ts";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { Subscription } from "../group/group-options.ts";
import { UntypedProducer } from "../producer/untyped-producer.ts";
import { createTopicIfMissing } from "../topic-setup/create-topic.ts";

/**
 * The batch size limit for dead letters. A record that just fitted its source topic must still fit with the added
 * headers.
 */
const batchBytesMax = Math.min(producerBounds.batchBytesMax.max, topicConfigTable["max.message.bytes"].max);

interface LetterSender {
  send(topic: string, record: ProducerRecord): Promise<unknown>;
}

export class DeadLetterTopic {
  readonly name: string;
  readonly #context: ClientContext;
  readonly #group: string;
  #producer: UntypedProducer | undefined;

  /**
   * Checks the dead-letter topic's name.
   * @throws {ClusterError} If the name is invalid, or `topics` includes it.
   */
  constructor(context: ClientContext, name: string, group: string, topics: Subscription) {
    if (typeof name !== "string") throw new ClusterError("INVALID_CONFIG", "deadLetter must be the name of a topic");
    validateTopicName(name);
    if (topics instanceof RegExp ? name.search(topics) >= 0 : [topics].flat().includes(name))
      throw new ClusterError(
        "INVALID_CONFIG",
        `the subscription includes the dead-letter topic ${name}, so failed records would loop forever`,
      );
    this.name = name;
    this.#context = context;
    this.#group = group;
  }

  async createIfMissing(signal: AbortSignal): Promise<void> {
    const config = { ...deadLetterTopicConfig, "max.message.bytes": batchBytesMax };
    const spec = { name: this.name, config, isDeadLetter: true };
    await createTopicIfMissing(this.#context, spec, "the dead-letter topic needs the write permission", signal);
  }

  /**
   * Writes a record to the dead-letter topic. Resolves when all in-sync replicas have the dead letter.
   * @throws {HandlerError}
   */
  async send(record: ConsumerRecord, error: unknown, attempts: number): Promise<void> {
    try {
      this.#producer ??= new UntypedProducer(this.#context, { batchBytesMax }, () => {});
      await this.sendThrough(this.#producer, record, error, attempts);
    } catch (cause) {
      throw this.writeError(record, cause);
    }
  }

  /**
   * Sends a failed record to the dead-letter topic through `sender`, such as a pipeline's transaction. The send
   * joins the trace of the failed handler call.
   */
  sendThrough(sender: LetterSender, record: ConsumerRecord, error: unknown, attempts: number): Promise<unknown> {
    const { log, tracing } = this.#context;
    log.deadLettered(record, this.#group, this.name);
    return tracing.within(record, () => sender.send(this.name, this.#letterOf(record, error, attempts)));
  }

  #letterOf(record: ConsumerRecord, error: unknown, attempts: number): ProducerRecord {
    const { topic, partition, offset, timestamp, key, value } = record;
    const stack = describeFailure(error);
    const origin = {
      topic,
      partition,
      offset,
      timestamp,
      group: this.#group,
      attempts,
      error: toFailure(error).message.slice(0, deadLetterCauseLengthMax),
      ...(stack !== undefined && { stack }),
    };
    const headers = [
      // A dead letter that was replayed and fails again gets its origin replaced.
      ...record.headers
        .filter((header) => !header.key.startsWith(deadLetterHeaderPrefix))
        .map((header) => [header.key, header.value] as const),
      ...Object.entries(origin).map(([name, field]) => [deadLetterHeaderPrefix + name, String(field)] as const),
    ];
    return { key, value, headers };
  }

  writeError(record: ConsumerRecord, cause: unknown): HandlerError {
    return new HandlerError(record, `cannot write to the dead-letter topic ${this.name}`, cause);
  }

  /**
   * Closes the producer of dead letters, and drops those that are not sent yet. The failed records' offsets are
   * not committed, so those records are delivered again.
   */
  async close(): Promise<void> {
    await this.#producer?.close({ signal: AbortSignal.abort() }).catch(() => {});
  }
}
