// Takes a subscription's messages for one pull, stream or push worker, within a number and a size.

import type { BusCaller, PulledJob, PullOptions, Settlement } from "@varve/gateway";
import { subjectOfBytes } from "@varve/model";
import { sleep } from "@varve/runtime";
import { pullMessagesMax } from "../limits.ts";
import { isOfLaterTopic, type Message, toMessage } from "../records.ts";
import type { Registries, Subscription } from "../resources/registries.ts";
import { type Holder, holderSuffix, placeSuffix } from "./ack-id.ts";

export interface ReceiveOptions extends PullOptions {
  /** The most bytes of messages to receive. The first message may exceed it. */
  readonly bytesMax: number;
  readonly holder?: Holder | undefined;
}

/** A message for a subscriber, in a form that can be encoded as a `ReceivedMessage`. */
export interface Delivery {
  readonly ackId: string;
  readonly message: Message;
  /** The number of this delivery attempt, or 0 without a dead-letter policy. */
  readonly deliveryAttempt: number;
  readonly deliveryCount: number;
  readonly receipt: string;
  readonly partition: number;
  readonly offset: number;
  /** The size of the message's data, attributes and ordering key. */
  readonly bytes: number;
}

const attributeOverheadBytes = 12;
/** How often a subscription whose underlying Varve topic was deleted is checked again. */
const orphanWaitMs = 60_000;

export class Receiver {
  readonly #registries: Registries;
  readonly #caller: BusCaller;
  /**
   * The mean size of the last received messages. It limits how many are acquired at once, so that large ones are
   * not acquired by the thousand and then returned.
   */
  #meanBytes = 1;

  constructor(registries: Registries, caller: BusCaller) {
    this.#registries = registries;
    this.#caller = caller;
  }

  /** Receives messages from a subscription. May resolve with none before the wait is over. */
  async receive(subscription: Subscription, options: ReceiveOptions): Promise<readonly Delivery[]> {
    const { gateway, subscriptions } = this.#registries;
    const { bytesMax, holder, signal } = options;
    if (!subscriptions.hasTopic(subscription)) {
      await sleep(gateway.ports.clock, Math.min(options.waitMs, orphanWaitMs), signal).catch(() => {});
      return [];
    }
    const limit = Math.min(options.limit, pullMessagesMax, Math.ceil(bytesMax / this.#meanBytes));
    const jobs = await subscriptions.receive(this.#caller, subscription, { ...options, limit });
    const { isOrdered, deadLetter } = subscription.attributes;
    const deliveries: Delivery[] = [];
    const skipped: PulledJob[] = [];
    const surplus: PulledJob[] = [];
    const lastOffsets = new Map<string, number>();
    const suffix = holderSuffix(holder);
    let totalBytes = 0;
    for (const job of jobs) {
      const { record, receipt, deliveryCount } = job;
      if (isOfLaterTopic(record, subscription)) {
        skipped.push(job);
        continue;
      }
      const message = toMessage(record);
      const bytes = sizeOf(message);
      if (surplus.length > 0 || (deliveries.length > 0 && totalBytes + bytes > bytesMax)) {
        surplus.push(job);
        continue;
      }
      totalBytes += bytes;
      const { partition, offset } = record;
      const key = isOrdered && record.key !== null ? `${partition} ${subjectOfBytes(record.key)}` : undefined;
      let ackId = receipt + suffix;
      if (key !== undefined) {
        ackId += placeSuffix({ partition, offset, previous: lastOffsets.get(key) });
        lastOffsets.set(key, offset);
      }
      const deliveryAttempt = deadLetter ? deliveryCount : 0;
      deliveries.push({ ackId, message, deliveryAttempt, deliveryCount, receipt, partition, offset, bytes });
    }
    if (deliveries.length > 0) this.#meanBytes = Math.max(1, totalBytes / deliveries.length);
    await Promise.all([this.settle(subscription, skipped, "accept"), this.settle(subscription, surplus, "return")]);
    return deliveries;
  }

  /** Acknowledges or returns received messages. If that fails, their locks expire. */
  async settle(
    subscription: Subscription,
    jobs: readonly { readonly receipt: string }[],
    how: "accept" | "return" | Extract<Settlement, { kind: "release" }>,
  ): Promise<void> {
    if (jobs.length === 0) return;
    const receipts = jobs.map(({ receipt }) => receipt);
    await this.#registries.subscriptions.settle(
      this.#caller,
      subscription,
      receipts,
      typeof how === "string" ? { kind: how } : how,
    );
  }
}

/** Estimates a message's size, counting a character as a byte, which is exact for ASCII. */
function sizeOf({ data, attributes, orderingKey }: Message): number {
  let bytes = data.length + orderingKey.length;
  if (attributes.size === 0) return bytes;
  for (const [key, value] of attributes) bytes += key.length + value.length + attributeOverheadBytes;
  return bytes;
}
