// Writes the messages for one topic: creates it, checks each record against its settings, and
// chooses the partition.

import { partitionOfKey, type TopicId } from "@varve/client";
import { type Failure, toFailure } from "@varve/model";
import { RecordRules } from "@varve/record";
import type { Clock } from "@varve/runtime";
import type { KnownTopic } from "../options.ts";
import { publishBacklogBytes } from "./limits.ts";
import { type LaneHost, PartitionLane } from "./partition-lane.ts";
import { type PendingMessage, publishFailure } from "./pending-message.ts";
import type { ProducerSlot } from "./producer-slot.ts";

export interface WriterHost {
  readonly clock: Clock;
  /**
   * Whether records are written to this topic by name (`PublishChannel.write`), instead of being routed by
   * subject. Such records fail independently of each other. See `Publisher.destination`.
   */
  readonly isDirect?: boolean;
  /**
   * A number that changes whenever the metadata does. If writers compared metadata images instead, each idle one
   * would keep an old image in memory.
   */
  metadataVersion(): number;
  topicOf(name: string): KnownTopic | undefined;
  ensure(name: string): Promise<KnownTopic>;
  /**
   * Why every partition of the topic rejects records, if that is so. Without this method, such records wait
   * instead of failing.
   */
  writeRejection?(name: string): Failure | undefined;
  /**
   * Returns the object that owns the node's shared producer and replaces it after a failure. Call it only after
   * `ensure`.
   */
  slot(): ProducerSlot;
}

/** The range of a key's hash. */
const keyHashes = 2 ** 31;

export class TopicWriter implements LaneHost {
  readonly name: string;
  readonly pinnedId: TopicId | undefined;
  readonly clock: Clock;
  readonly isDirect: boolean;
  /** The estimated memory of the topic's messages that are neither stored nor failed yet. */
  bytes = 0;
  readonly #host: WriterHost;
  readonly #lanes: PartitionLane[] = [];
  /** The topic's earlier partition counts, for as long as a lane has messages from before a growth. */
  #formerCounts: number[] = [];
  /** The messages that wait for the topic. Set only while it is being created. */
  #waiting: PendingMessage[] | undefined;
  #metadataVersion: number | undefined;
  #known: { readonly topic: KnownTopic; readonly rules: RecordRules } | undefined;
  #exists = false;
  #checked: { readonly atMs: number | undefined; readonly rejection: Failure | undefined } | undefined;

  constructor(host: WriterHost, name: string, pinnedId?: TopicId) {
    this.#host = host;
    this.name = name;
    this.pinnedId = pinnedId;
    this.clock = host.clock;
    this.isDirect = host.isDirect ?? false;
  }

  /** The broker's error message while it rejects this topic's records because its disk is full; otherwise undefined. */
  get fullDiskCause(): string | undefined {
    return this.#lanes.map((lane) => lane.retryCause).find((cause) => cause?.details?.reason === "disk-full")?.message;
  }

  write(message: PendingMessage): void {
    if (this.#waiting === undefined && this.#known !== undefined && this.#refresh()) this.#place(message);
    else if (this.#waiting !== undefined) this.#waiting.push(message);
    else void this.#create([message]);
  }

  /**
   * Whether the topic's backlog is over its limit, and the message's partition has more than its part of that limit.
   * A stuck partition thus slows down no publisher of another.
   */
  isUnderPressure({ partitionBacklog }: PendingMessage): boolean {
    if (this.bytes <= publishBacklogBytes) return false;
    if (partitionBacklog === undefined) return true;
    return partitionBacklog.bytes > publishBacklogBytes / this.#known!.topic.partitionCount;
  }

  current(): KnownTopic {
    this.#refresh();
    return this.#known!.topic;
  }

  ensure(): Promise<KnownTopic> {
    return this.#host.ensure(this.name);
  }

  placeAgain(messages: readonly PendingMessage[]): void {
    if (!this.#lanes.some(({ held }) => held !== undefined)) this.#formerCounts = [];
    for (const message of messages) {
      message.partitionBacklog!.bytes -= message.bytes;
      message.partitionBacklog = undefined;
      this.#place(message);
    }
  }

  /**
   * Reloads the topic if the metadata has changed.
   * @returns whether the topic exists.
   */
  #refresh(): boolean {
    const version = this.#host.metadataVersion();
    if (version === this.#metadataVersion) return this.#exists;
    const topic = this.#host.topicOf(this.name);
    this.#metadataVersion = version;
    this.#exists = topic !== undefined;
    if (topic !== undefined) this.#use(topic);
    return this.#exists;
  }

  #use(topic: KnownTopic): void {
    const formerCount = this.#known?.topic.partitionCount ?? topic.partitionCount;
    if (formerCount !== topic.partitionCount) {
      const busy = this.#lanes.filter(({ isIdle }) => !isIdle);
      for (const lane of busy) lane.held ??= [];
      if (busy.length > 0) this.#formerCounts.push(formerCount);
    }
    this.#known = { topic, rules: new RecordRules(topic.config, () => this.clock.wallMs()) };
  }

  async #create(waiting: PendingMessage[]): Promise<void> {
    this.#waiting = waiting;
    try {
      const topic = await this.ensure();
      this.#host.slot();
      this.#use(topic);
    } catch (error) {
      const failure = publishFailure(toFailure(error));
      for (const message of waiting.splice(0)) message.owner.failed(message, failure, false);
    }
    this.#waiting = undefined;
    for (const message of waiting) this.#place(message);
  }

  /** Why the topic rejects all records now, if it does. The messages of one millisecond share a check. */
  #rejectionAt(atMs: number | undefined): Failure | undefined {
    if (this.#checked === undefined || this.#checked.atMs !== atMs)
      this.#checked = { atMs, rejection: this.#host.writeRejection?.(this.name) };
    return this.#checked.rejection;
  }

  #place(message: PendingMessage): void {
    const { topic, rules } = this.#known!;
    const { record, owner } = message;
    // The timestamp is this node's own, and needs no check.
    const fault = rules.checkContent(record);
    const failure = fault ?? this.#rejectionAt(record.timestamp);
    if (failure !== undefined) {
      const text = `topic ${this.name} cannot store the message: ${failure.message}`;
      return owner.failed(message, publishFailure({ code: failure.code, message: text }), fault !== undefined);
    }
    const { partitionCount } = topic;
    const affinity = this.isDirect && record.key !== null ? undefined : owner.affinity;
    const isHashed = record.partition === undefined && (partitionCount > 1 || this.#formerCounts.length > 0);
    const hash = isHashed ? (affinity ?? partitionOfKey(record.key ?? "", keyHashes)) : undefined;
    const partition = record.partition ?? (hash ?? 0) % partitionCount;
    this.#lanes[partition] ??= new PartitionLane(this, this.#host.slot());
    const lane = this.#formerLaneOf(hash) ?? this.#lanes[partition]!;
    message.partitionBacklog = lane;
    lane.bytes += message.bytes;
    if (lane.held !== undefined) return void lane.held.push(message);
    // The producer places a keyed record itself, so that the leader can reject it after a growth.
    if (affinity !== undefined || record.key === null) record.partition = partition;
    lane.write(message);
  }

  /** The lane that may still have earlier messages of a key or connection from before a growth, if there is one. */
  #formerLaneOf(hash: number | undefined): PartitionLane | undefined {
    if (hash === undefined) return undefined;
    for (const count of this.#formerCounts) if (this.#lanes[hash % count]?.held) return this.#lanes[hash % count];
    return undefined;
  }
}
