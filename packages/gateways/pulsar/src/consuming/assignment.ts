// Decides which consumer of a subscription's partition gets a message. It does no I/O.

import { avalanche, encodeUtf8 } from "@varve/model";
import { PulsarError } from "../errors.ts";
import type { Message } from "../mapping/outgoing.ts";
import type { Command, SubscriptionType } from "../wire/commands.ts";
import { keyHashOf } from "./key-hash.ts";

export interface Candidate {
  readonly name: string;
  /** The consumer's priority level. Lower numbers are served first. */
  readonly priority: number;
  /** A random number that decides which keys belong to this consumer. */
  readonly seed: number;
  /** The hash ranges of a Key_Shared consumer that chooses its keys. Both bounds are inclusive. */
  readonly ranges: NonNullable<Command<"subscribe">["keySharing"]>["ranges"];
  readonly credit: number;
}

const hashRangeSize = 65_536;
const rangesMax = 1_000;
/** The bytes that Pulsar hashes in place of the key of a message that has none. */
const noKey = encodeUtf8("NONE_KEY");

export class Assignment<Consumer extends Candidate> {
  readonly type: SubscriptionType;
  /** Whether one consumer gets all messages in order, as in an Exclusive or Failover subscription. */
  readonly isOrdered: boolean;
  /** The subscription's consumers, by priority and then in the order of their arrival. */
  consumers: readonly Consumer[] = [];
  /** The one consumer that gets the messages of an Exclusive or Failover subscription. */
  active: Consumer | undefined;
  /** The partition's index, or undefined if the topic is not partitioned. */
  readonly #partition: number | undefined;
  /** For each key hash, the consumer that has unacknowledged messages with that hash, and their number. */
  readonly #holders = new Map<number, { readonly consumer: Consumer; count: number }>();
  #turn = 0;

  constructor(type: SubscriptionType, partition: number | undefined) {
    this.type = type;
    this.isOrdered = type === "Exclusive" || type === "Failover";
    this.#partition = partition;
  }

  /** How many more messages the consumers can receive together. */
  get credit(): number {
    return this.isOrdered ? (this.active?.credit ?? 0) : this.consumers.reduce((sum, { credit }) => sum + credit, 0);
  }

  /**
   * Adds a consumer to the subscription.
   * @throws {PulsarError} ConsumerBusy, ConsumerAssignError
   */
  add(consumer: Consumer, type: SubscriptionType): void {
    if (type !== this.type) throw new PulsarError("ConsumerBusy", `the subscription has ${this.type} consumers`);
    if (type === "Exclusive" && this.consumers.length > 0)
      throw new PulsarError("ConsumerBusy", "the subscription has an Exclusive consumer");
    this.#checkRanges(consumer);
    this.#set([...this.consumers, consumer].sort((one, other) => one.priority - other.priority));
  }

  /** Removes a consumer. Call `release` for its messages too. */
  remove(consumer: Consumer): void {
    this.#set(this.consumers.filter((other) => other !== consumer));
  }

  /**
   * Returns a message's key hash; messages with one hash are with one consumer at a time. Undefined if any
   * consumer may have the message.
   */
  hashOf({ key, metadata }: Message): number | undefined {
    if (this.isOrdered) return undefined;
    const isChunk = (metadata.chunkCount ?? 1) > 1;
    const stickyKey = this.type === "Key_Shared" ? (metadata.orderingKey ?? key) : null;
    const isSticky = this.consumers[0]?.ranges !== undefined;
    const bytes = stickyKey ?? (isSticky ? noKey : isChunk ? metadata.chunkedMessageId : undefined);
    return bytes && keyHashOf(bytes);
  }

  /**
   * Chooses the consumer for a message, or returns undefined if it must wait. Later messages with its hash then
   * wait too, until something changes.
   */
  choose({ metadata }: Message, hash: number | undefined): Consumer | undefined {
    if (this.isOrdered) return withCredit(this.active);
    if (hash === undefined) return this.#nextInTurn();
    const holder = this.#holders.get(hash)?.consumer;
    if (this.type === "Shared") return holder === undefined ? this.#nextInTurn() : withCredit(holder);
    // The holder acknowledges no chunk before it has them all.
    if (holder !== undefined && (metadata.chunkIndex ?? 0) > 0) return withCredit(holder);
    const owner = this.#ownerOf(hash);
    return holder === undefined || holder === owner ? withCredit(owner) : undefined;
  }

  hold(hash: number | undefined, consumer: Consumer): void {
    if (hash === undefined) return;
    const holder = this.#holders.get(hash);
    if (holder === undefined) this.#holders.set(hash, { consumer, count: 1 });
    else holder.count += 1;
  }

  release(hash: number | undefined): void {
    if (hash !== undefined && --this.#holders.get(hash)!.count === 0) this.#holders.delete(hash);
  }

  /**
   * Sets the consumers and chooses the active one. As in Pulsar, a topic's partitions are spread over the
   * consumers of the best priority, by name.
   */
  #set(consumers: readonly Consumer[]): void {
    this.consumers = consumers;
    if (!this.isOrdered) return;
    const best = consumers.filter(({ priority }) => priority === consumers[0]!.priority);
    if (this.#partition !== undefined)
      best.sort((one, other) => Number(one.name > other.name) - Number(one.name < other.name));
    this.active = best[(this.#partition ?? 0) % best.length];
  }

  #nextInTurn(): Consumer | undefined {
    const { consumers } = this;
    const first = consumers.findIndex(({ credit }) => credit > 0);
    if (first < 0) return undefined;
    const { priority } = consumers[first]!;
    let at = Math.max(first, this.#turn);
    while (consumers[at]?.priority === priority && consumers[at]!.credit === 0) at += 1;
    if (consumers[at]?.priority !== priority) at = first;
    this.#turn = at + 1;
    return consumers[at];
  }

  /**
   * Finds the consumer that owns a key hash, by rendezvous hashing, so that one that joins or leaves moves only
   * its own keys.
   */
  #ownerOf(hash: number): Consumer | undefined {
    const slot = hash % hashRangeSize;
    let owner: Consumer | undefined;
    for (const consumer of this.consumers) {
      if (consumer.ranges?.some(({ start, end }) => start <= slot && slot <= end)) return consumer;
      if (
        consumer.ranges === undefined &&
        (owner === undefined || avalanche(hash ^ consumer.seed) > avalanche(hash ^ owner.seed))
      )
        owner = consumer;
    }
    return owner;
  }

  #checkRanges({ ranges }: Consumer): void {
    const [other] = this.consumers;
    if (other !== undefined && (other.ranges === undefined) !== (ranges === undefined))
      throw new PulsarError("ConsumerBusy", "the subscription's consumers use another Key_Shared mode");
    if (ranges === undefined) return;
    if (ranges.length === 0 || ranges.length > rangesMax)
      throw new PulsarError("ConsumerAssignError", `a sticky consumer has 1 to ${rangesMax} hash ranges`);
    const all = [...ranges, ...this.consumers.flatMap((consumer) => consumer.ranges ?? [])];
    let free = 0;
    for (const { start, end } of all.sort((one, another) => one.start - another.start)) {
      if (start < free || end < start || end >= hashRangeSize)
        throw new PulsarError(
          "ConsumerAssignError",
          `the hash range ${start} to ${end} is invalid, or overlaps another`,
        );
      free = end + 1;
    }
  }
}

function withCredit<Consumer extends Candidate>(consumer: Consumer | undefined): Consumer | undefined {
  return consumer !== undefined && consumer.credit > 0 ? consumer : undefined;
}
