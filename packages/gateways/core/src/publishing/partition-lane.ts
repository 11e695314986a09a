// Passes one partition's messages to the shared producer, in order.
//
// The producer stops a partition at its first failure, so nothing overtakes a failed message. The lane
// then waits for its other messages to settle, and continues on a new producer. It repeats those that
// failed only because of another's bad record, or because the topic had been deleted.

import { DeliveryError, type Producer, type Receipt, type TopicId } from "@varve/client";
import { type ErrorCode, type Failure, toFailure } from "@varve/model";
import type { Clock } from "@varve/runtime";
import type { KnownTopic } from "../options.ts";
import type { PublishFailure } from "./contract.ts";
import { type PendingMessage, publishFailure } from "./pending-message.ts";
import { type ProducerSlot, recordFaults } from "./producer-slot.ts";

export interface LaneHost {
  readonly name: string;
  readonly pinnedId: TopicId | undefined;
  readonly clock: Clock;
  /** Returns the topic's metadata, as this node last knew it. */
  current(): KnownTopic;
  ensure(): Promise<KnownTopic>;
  /** Chooses lanes again for the messages that a lane has `held`. */
  placeAgain(messages: readonly PendingMessage[]): void;
}

const missingTopic: readonly ErrorCode[] = ["UNKNOWN_TOPIC_OR_PARTITION", "UNKNOWN_TOPIC_ID"];
const retriesMax = 3;

export class PartitionLane {
  /** The estimated memory of the partition's messages that are neither stored nor failed yet. */
  bytes = 0;
  /** After the topic has grown: the messages that wait until this lane's earlier ones have settled. */
  held: PendingMessage[] | undefined;
  readonly #host: LaneHost;
  readonly #slot: ProducerSlot;
  /** The producer that has this partition's messages in flight. */
  #producer: Producer | undefined;
  #inFlight = 0;
  /** The messages that wait for a new producer. Set only while the producer is being replaced. */
  #backlog: PendingMessage[] | undefined;
  #isResuming = false;
  /**
   * The last error and its converted form, cached because a batch's records share an error and creating one is
   * slow.
   */
  #last: { readonly error: unknown; readonly failure: PublishFailure } | undefined;

  constructor(host: LaneHost, slot: ProducerSlot) {
    this.#host = host;
    this.#slot = slot;
  }

  /** Why the messages in flight are being retried, if they are. */
  get retryCause(): Failure | undefined {
    return this.#inFlight > 0 ? this.#producer?.retryCauseOf(this.#host.name) : undefined;
  }

  get isIdle(): boolean {
    return this.#inFlight === 0 && this.#backlog === undefined;
  }

  write(message: PendingMessage): void {
    if (this.#backlog !== undefined || (this.#inFlight > 0 && !this.#slot.holds(this.#producer))) {
      this.#backlog ??= [];
      this.#backlog.push(message);
      return;
    }
    const blocker = message.owner.blockerOf(message);
    if (blocker !== undefined) return message.owner.failed(message, blocker, false);
    this.#inFlight += 1;
    try {
      this.#producer = this.#slot.producerFor(this.#host.name, this.#host.pinnedId);
      this.#producer.post(this.#host.name, message.record, this.#settled.bind(this, message));
    } catch (error) {
      this.#settled(message, error, undefined);
    }
  }

  #settled(message: PendingMessage, error: unknown, receipt: Receipt | undefined): void {
    this.#inFlight -= 1;
    if (receipt === undefined) this.#failed(message, error);
    else {
      const { topic, partition, offset = -1 } = receipt;
      message.owner.stored(message, { topic, topicId: this.#host.current().topicId, partition, offset });
    }
    // An idle lane must not keep a replaced producer, with all its topics, in memory.
    if (this.#inFlight === 0) this.#producer = undefined;
    this.#releaseHeld();
    if (this.#inFlight > 0 || this.#backlog === undefined || this.#isResuming) return;
    this.#isResuming = true;
    this.#host.clock.defer(() => void this.#resume());
  }

  #failed(message: PendingMessage, error: unknown): void {
    this.#backlog ??= [];
    this.#slot.replace(this.#producer);
    const delivery = error instanceof DeliveryError ? error : undefined;
    const failure = this.#failureOf(error, delivery?.outcome === "unknown");
    const isRecordFault = recordFaults.includes(failure.code) && !failure.isUnknown;
    // Any error other than a `DeliveryError` means that the producer did not take the record.
    const mayRetry = !failure.isUnknown && (delivery === undefined || missingTopic.includes(failure.code));
    if (isRecordFault ? delivery?.skipped : mayRetry && message.retries++ < retriesMax) this.#backlog.push(message);
    else message.owner.failed(message, failure, isRecordFault);
  }

  async #resume(): Promise<void> {
    let failure: PublishFailure | undefined;
    try {
      await this.#host.ensure();
    } catch (error) {
      failure = this.#failureOf(error, false);
    }
    const messages = this.#backlog!.sort(bySequence);
    this.#backlog = undefined;
    this.#last = undefined;
    this.#isResuming = false;
    for (const message of messages) {
      if (failure === undefined) this.write(message);
      else message.owner.failed(message, failure, false);
    }
    this.#releaseHeld();
  }

  #releaseHeld(): void {
    const { held } = this;
    if (held === undefined || !this.isIdle) return;
    this.held = undefined;
    this.#host.placeAgain(held.sort(bySequence));
  }

  #failureOf(error: unknown, isUnknown: boolean): PublishFailure {
    const last = this.#last;
    if (last !== undefined && last.error === error) return last.failure;
    this.#last = { error, failure: publishFailure(toFailure(error), isUnknown) };
    return this.#last.failure;
  }
}

function bySequence(one: PendingMessage, other: PendingMessage): number {
  return one.sequence - other.sequence;
}
