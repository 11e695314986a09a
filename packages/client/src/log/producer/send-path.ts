// Builds a producer's accumulator and sender, and connects them to each other.

import type { Failure } from "@varve/model";
import { decompressedBytesMax } from "@varve/record";
import { Backoff } from "@varve/runtime";
import type { DeliveryError } from "../../base/errors/errors.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { Accumulator } from "./accumulator.ts";
import type { BatchQueue } from "./batch-queue.ts";
import { BuilderPool } from "./builder-pool.ts";
import { ProducerId } from "./producer-id.ts";
import type { ProducerSettings } from "./producer-settings.ts";
import { Sender } from "./sender.ts";
import type { TransactionLink } from "./transaction-link.ts";

/** Makes a producer write a redrive's copies. They may exceed `batchBytesMax`, since their originals were compressed. */
export interface RedriveRole {
  /** Whether the batches get the bit that hides them from Kafka's and Pulsar's consumers. */
  readonly marksBatches: boolean;
}

/**
 * The callbacks and options that a producer gives to its accumulator, which batches records, and to its sender,
 * which delivers the batches.
 */
export interface SendPathOptions {
  readonly reportLoss: boolean | undefined;
  readonly transaction: TransactionLink | undefined;
  readonly redrive: RedriveRole | undefined;
  /** Aborts when the producer has closed or failed. */
  readonly ending: AbortSignal;
  /**
   * Returns the monotonic time of the producer's last progress, such as an ack. Delivery timeouts count from no
   * earlier than that.
   */
  readonly progressMs: () => number;
  /**
   * Called when a batch is acknowledged, or a large request is still being uploaded. Either may extend the
   * delivery timeouts.
   */
  readonly progressed: () => void;
  /** Gets the failure of a record that was posted without a callback. */
  readonly unreported: (error: DeliveryError) => void;
  /** Gets a failure that ends the whole producer. */
  readonly failed: (failure: Failure) => void;
}

/** Creates the accumulator, which batches a producer's records, and the sender, which delivers the batches. */
export function createSendPath(
  context: ClientContext,
  settings: ProducerSettings,
  options: SendPathOptions,
): { readonly accumulator: Accumulator; readonly sender: Sender } {
  const { transaction, redrive, progressMs, progressed } = options;
  const { acks, idempotent, stopOnError } = settings;
  const { brokers, metadata, retryBackoffMs, retryBackoffMsMax, unknownTopicMs } = context;
  const { clock, compression, entropy } = context.ports;
  const backoff = new Backoff(entropy, retryBackoffMs, retryBackoffMsMax);
  const bytesMax = redrive === undefined ? settings.batchBytesMax : decompressedBytesMax;
  const builders = new BuilderPool({ bytesTarget: settings.batchBytes, bytesMax }, compression);
  const { lingerMs, deliveryTimeoutMs, inFlightMax, bufferBytes, batchBytes, requestTimeoutMs, requestBytes } =
    settings;
  const now = () => clock.monotonicMs();
  const generation = () => accumulator.flushes.generation;
  const queue = {
    now,
    progressMs,
    stopOnError,
    reportLoss: options.reportLoss,
    isTransactional: transaction !== undefined,
    isRedriven: redrive?.marksBatches === true,
    generation,
    lingerMs,
    deliveryTimeoutMs,
    fullDiskTimeoutMs: settings.fullDiskTimeoutMs,
    inFlightMax,
    compression,
    backoff,
    builders,
    waits: context.waits,
  };
  const accumulator: Accumulator = new Accumulator(
    {
      clock,
      entropy,
      brokers,
      metadata,
      bufferBytes,
      batchBytes,
      deliveryTimeoutMs,
      unknownTopicMs,
      waitingSendsMax: settings.waitingSendsMax,
      stopOnError,
      isTransactional: queue.isTransactional,
      bytesMax,
      compression,
      queue,
      transaction,
    },
    {
      ready: (ready: BatchQueue) => sender.wake(ready),
      leaderChanged: (moved: BatchQueue) => sender.leaderChanged(moved),
      isDisconnected: (address) => sender.isDisconnected(address),
      forgotten: (topic) => sender.forget(topic),
      stored: progressed,
      setDeadline: (timeMs) => sender.setDeadline(timeMs),
      idle: () => sender.cancelTimer(),
      unreported: options.unreported,
      failed: options.failed,
    },
  );
  const producerId =
    acks === "none" || idempotent === false || transaction !== undefined
      ? undefined
      : new ProducerId(clock, brokers, backoff, options.ending, {
          known: () => sender.wakeAll(),
          denied: (failure) => sender.denyAll(failure),
          rejected: options.failed,
        });
  const sender: Sender = new Sender({
    clock,
    backoff,
    brokers,
    metadata,
    startHolds: context.startHolds,
    accumulator,
    requestTimeoutMs,
    requestBytes,
    producerId,
    transaction,
    onUploading: progressed,
  });
  return { accumulator, sender };
}
