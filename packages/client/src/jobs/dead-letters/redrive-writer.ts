// Stores a redrive's copies and its progress.
//
// A pipeline counts each record once, so its copies and the progress share a transaction. Queues and other groups
// deliver at least once and may have no transactions in their cluster, so their progress follows their copies.

import type { JobTopic, RedriveTarget } from "@varve/api";
import { ClusterError, type ErrorCode, featureLevels, type Offset, partitionKey, type TopicId } from "@varve/model";
import { attributesOf, batchSize, isTransactional } from "@varve/record";
import type { Receipt } from "../../base/receipt.ts";
import type { ProducerRecord } from "../../base/records/producer-record.ts";
import type { BrokerCall } from "../../connection/brokers/brokers.ts";
import { CoordinatorCalls, transactionCoordinators } from "../../connection/brokers/coordinator-calls.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import type { ConsumedBatch } from "../../log/consumer/consumed-batch.ts";
import type { RedriveRole } from "../../log/producer/send-path.ts";
import { UntypedProducer } from "../../log/producer/untyped-producer.ts";
import { TransactionalProducer } from "../../log/transaction/transactional-producer.ts";
import { type DeadLetterOwner, progressGroupOf } from "./dead-letter-owner.ts";
import { type CommitProgress, sessionTimeoutMs } from "./redrive-lock.ts";

export interface Copy {
  readonly topic: string;
  readonly topicId: TopicId;
  readonly record: ProducerRecord;
}

/**
 * The compression codec for dead letters that are copied back to their original topic. A copy has
 * extra headers, so without compression it might exceed that topic's size limit.
 */
const compression = "gzip";
/**
 * The timeout of the transaction that requeues dead letters. The requeuing client also holds a lock,
 * in the form of a consumer group session. Both have the same timeout, so that they expire together if
 * that client dies.
 */
const timeoutMs = sessionTimeoutMs;
/**
 * The errors after which dead letters are requeued without a transaction. Earlier releases needed no
 * transaction for this, so existing users may lack the permission.
 */
const deniedCodes: readonly ErrorCode[] = ["TRANSACTIONAL_ID_AUTHORIZATION_FAILED", "INVALID_TRANSACTION_TIMEOUT"];

/**
 * Copies dead letters back to their original topics, and then commits an offset that marks them as
 * handled. In the opposite order, a crash would lose jobs. For the dead letters of an exactly-once
 * pipeline, the copies and the commit share a transaction, unless the cluster denies that transaction.
 */
export class RedriveWriter {
  readonly #context: ClientContext;
  readonly #owner: DeadLetterOwner;
  #role: RedriveRole | undefined;
  #producer: UntypedProducer | undefined;
  #transactions: TransactionalProducer | "denied" | undefined;

  constructor(context: ClientContext, owner: DeadLetterOwner) {
    this.#context = context;
    this.#owner = owner;
  }

  /**
   * Writes copies of dead letters to their original topics, and then commits the progress.
   * @param source the batch that held the dead letters. If an exactly-once pipeline wrote it, the
   *   copies and the commit share a transaction where the cluster allows that.
   */
  async store(
    copies: readonly Copy[],
    source: ConsumedBatch,
    commit: CommitProgress,
    signal: AbortSignal,
  ): Promise<void> {
    if (copies.length === 0) return commit(signal);
    this.#role ??= { marksBatches: await this.#mayHide(copies[0]!.topic, signal) };
    const transactions = this.#owner.kind === "group" && isFromPipeline(source) && (await this.#begin(signal));
    if (transactions) {
      return transactions.run({
        timeoutMs,
        compression,
        signal,
        async body(tx) {
          for (const { topic, record } of copies) if (!tx.post(topic, record)) await tx.ready();
        },
        commitOffsets: (transaction, within) => commit(within, { transaction }),
      });
    }
    await commit(signal, { redriveTargets: await this.#send(copies, signal) });
  }

  /** Closes the producers that requeue dead letters, without waiting for unacknowledged records. Never rejects. */
  async close(): Promise<void> {
    await this.#producer?.close({ signal: AbortSignal.abort() }).catch(() => {});
    if (this.#transactions === undefined || this.#transactions === "denied") return;
    this.#transactions.release();
    await this.#transactions.idle.catch(() => {});
  }

  /** Whether the cluster can hide the copies from Kafka's consumers, and they are not meant for those. */
  async #mayHide(topic: string, signal: AbortSignal): Promise<boolean> {
    if (this.#owner.mayHaveKafkaMembers) return false;
    const describe: BrokerCall<JobTopic> = ({ queues }, within) => queues.prepareJobTopic(topic, 0, within);
    const { featureLevel } = await this.#context.brokers.lookUp(`describing ${topic}`, describe, signal);
    return featureLevel >= featureLevels.repairs;
  }

  /** Writes requeued dead letters to their original topics without a transaction, and returns where they are stored. */
  async #send(copies: readonly Copy[], signal: AbortSignal): Promise<RedriveTarget[]> {
    const options = { compression, stopOnError: true } as const;
    this.#producer ??= new UntypedProducer(this.#context, options, () => {}, undefined, this.#role);
    const targets = new Map<string, RedriveTarget>();
    let firstError: Error | undefined;
    for (const { topic, topicId, record } of copies) {
      const hasSpace = this.#producer.post(topic, record, (error, receipt) => {
        if (receipt === undefined) firstError ??= error;
        else addTarget(targets, topicId, receipt);
      });
      if (!hasSpace) await this.#producer.ready({ signal });
    }
    await this.#producer.flush({ signal });
    if (firstError !== undefined) throw firstError;
    return [...targets.values()];
  }

  /**
   * Initializes the transactional producer that requeues dead letters.
   * @returns undefined, after one warning, if the cluster denies the transactional id or its timeout.
   */
  async #begin(signal: AbortSignal): Promise<TransactionalProducer | undefined> {
    if (this.#transactions === "denied") return undefined;
    const context = this.#context;
    const { groupId } = this.#owner;
    const id = progressGroupOf(groupId);
    this.#transactions ??= new TransactionalProducer(
      {
        ...context,
        transactionCoordinators: new CoordinatorCalls(context.ports.clock, context.brokers, transactionCoordinators),
      },
      id,
      this.#role,
    );
    try {
      await this.#transactions.initialize(timeoutMs, signal);
      return this.#transactions;
    } catch (error) {
      if (!(error instanceof ClusterError && deniedCodes.includes(error.code))) throw error;
      this.#transactions = "denied";
      const risk = `if it is interrupted and repeated, pipeline ${groupId} may count a record twice`;
      context.warn(`the redrive cannot use transactional id ${id} (${error.message}); ${risk}`, { group: groupId });
      return undefined;
    }
  }
}

/** Records in `targets` where a requeued dead letter was stored. The map has one entry per destination partition. */
function addTarget(targets: Map<string, RedriveTarget>, topicId: TopicId, receipt: Receipt): void {
  const id = { topicId, partition: receipt.partition };
  const earlier = targets.get(partitionKey(id));
  const { leaderEpoch } = earlier ?? (receipt as Receipt & { toJSON(): { leaderEpoch: number } }).toJSON();
  // A copy whose offset is unknown may be anywhere in the partition.
  const end = receipt.offset === undefined ? Number.MAX_SAFE_INTEGER : receipt.offset + 1;
  targets.set(partitionKey(id), { id, leaderEpoch, endOffset: Math.max(end, earlier?.endOffset ?? 0) as Offset });
}

/**
 * Whether a pipeline wrote any of these dead letters, as shown by a transactional batch: no other writer
 * of dead letters uses transactions.
 */
function isFromPipeline({ bytes }: ConsumedBatch): boolean {
  for (let at = 0; at < bytes.length; at += batchSize(bytes, at))
    if (isTransactional(attributesOf(bytes, at))) return true;
  return false;
}
