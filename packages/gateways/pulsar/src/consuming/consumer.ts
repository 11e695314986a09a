// One consumer of a durable subscription's partition.

import type { Client, Disconnect } from "../client.ts";
import { notAllowed } from "../errors.ts";
import type { LedPartition } from "../led-partition.ts";
import { pulsarConsumerUnackedMax } from "../limits.ts";
import type { MessageIds } from "../mapping/message-ids.ts";
import type { Command, SubscriptionType } from "../wire/commands.ts";
import type { Candidate } from "./assignment.ts";
import { Outbox } from "./outbox.ts";
import type { Receiver } from "./receiver.ts";
import { SentBatches } from "./sent-batches.ts";

export interface ConsumerRequest {
  readonly client: Client;
  readonly partition: LedPartition;
  readonly command: Command<"subscribe">;
  readonly type: SubscriptionType;
  readonly disconnect: Disconnect;
}

/** The operations of a consumer that affect its whole subscription. */
export interface SubscriptionActions extends Pick<Receiver, "seek" | "unsubscribe"> {
  /**
   * Checks the consumer's permission again.
   * @throws {ClusterError} once its user may no longer read the subscription.
   */
  authorize(): void;
}

/** What a consumer needs from the dispatcher, which distributes the messages of a subscription's partition. */
export interface ConsumerHost {
  wake(): void;
  acknowledge(consumer: Consumer, offsets: readonly number[]): Promise<void>;
  acknowledgeUpTo(consumer: Consumer, last: number): Promise<void>;
  redeliver(consumer: Consumer, offsets: readonly number[] | undefined): void;
  remove(consumer: Consumer): Promise<void>;
}

/**
 * The fewest permits that a consumer must grant in one FLOW command to be sent batches. A consumer without a
 * receiver queue fails on a batch, and grants its permits one at a time.
 */
const batchGrantMin = 10;

export class Consumer implements Receiver, Candidate {
  readonly outbox: Outbox;
  readonly name: string;
  readonly priority: number;
  readonly seed: number;
  readonly ranges: Candidate["ranges"];
  readonly readerStart = undefined;
  readonly disconnect: Disconnect;
  readonly seek: Receiver["seek"];
  readonly unsubscribe: Receiver["unsubscribe"];
  readonly authorize: SubscriptionActions["authorize"];
  /** The consumer's unacknowledged messages: each one's key hash by its offset, in the order of delivery. */
  readonly unacked = new Map<number, number | undefined>();
  readonly batches: SentBatches = new SentBatches((offset) => this.unacked.has(offset));
  /** Whether a Failover consumer was last told that it is the active one. */
  isActive: boolean | undefined;
  readonly #dispatcher: ConsumerHost;
  readonly #ids: MessageIds;
  readonly #unackedMax: number;
  #closed: Promise<void> | undefined;

  constructor(
    { client, partition, command, type, disconnect }: ConsumerRequest,
    dispatcher: ConsumerHost,
    actions: SubscriptionActions,
  ) {
    const { name = "", priority = 0, keySharing } = command;
    this.outbox = new Outbox(client, partition, command, () => this.wake());
    this.name = name;
    this.priority = priority;
    this.seed = partition.gateway.ports.entropy.u32();
    this.ranges = type === "Key_Shared" && keySharing?.isSticky ? (keySharing.ranges ?? []) : undefined;
    this.disconnect = disconnect;
    this.seek = actions.seek;
    this.unsubscribe = actions.unsubscribe;
    this.authorize = actions.authorize;
    this.#dispatcher = dispatcher;
    this.#ids = partition.messageIds;
    this.#unackedMax = type === "Shared" || type === "Key_Shared" ? pulsarConsumerUnackedMax : Number.POSITIVE_INFINITY;
  }

  get credit(): number {
    return Math.min(this.outbox.credit, this.#unackedMax - this.unacked.size);
  }

  get takesBatches(): boolean {
    return this.outbox.client.acksBatchIndexes && this.outbox.largestGrant >= batchGrantMin;
  }

  /** The permits that the consumer is likely to grant soon. 0 for one that asks for single messages. */
  get expectedCredit(): number {
    const { largestGrant } = this.outbox;
    return largestGrant >= batchGrantMin ? largestGrant : 0;
  }

  wake(): void {
    this.#dispatcher.wake();
  }

  async acknowledge({ isCumulative, messageIds = [] }: Command<"ack">): Promise<void> {
    this.authorize();
    const isIndexed = !isCumulative && this.outbox.client.acksBatchIndexes;
    if (!isIndexed && messageIds.some(({ ackSet }) => ackSet !== undefined))
      throw notAllowed("acknowledge a message by the id that the consumer received, not by that of its batch");
    const offsets = this.batches.acknowledged(this.#ids.own(messageIds));
    if (!isCumulative) return this.#dispatcher.acknowledge(this, offsets);
    if (offsets.length > 0) return this.#dispatcher.acknowledgeUpTo(this, offsets[0]!);
  }

  redeliver(entries: readonly number[] | undefined): void {
    if (entries === undefined) this.batches.clear();
    this.#dispatcher.redeliver(this, entries && this.batches.take(entries));
  }

  close(): Promise<void> {
    this.outbox.close();
    this.#closed ??= this.#dispatcher.remove(this);
    return this.#closed;
  }
}
