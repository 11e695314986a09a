// Drives one batch queue against a model leader. The network guarantees only order within a stream:
// streams can close at any time, and their messages may arrive much later or never.

import type { ProduceResult } from "@varve/api";
import type { Offset, TopicId } from "@varve/model";
import { readRecords } from "@varve/record";
import { Backoff } from "@varve/runtime";
import type { Receipt } from "../src/base/receipt.ts";
import type { DeliveryError } from "../src/index.ts";
import type { BatchFormat } from "../src/log/producer/batch-format.ts";
import { BatchQueue } from "../src/log/producer/batch-queue.ts";
import { BuilderPool } from "../src/log/producer/builder-pool.ts";
import type { Attempt, PendingBatch } from "../src/log/producer/pending-batch.ts";
import { compression } from "./broker-fixture.ts";
import { FakePartition, failed } from "./fake-partition.ts";

/** What the leader does with a message. */
export type LeaderMood =
  "store" | "throttle" | "evicted" | "too-large" | "store-late" | "fail-stored" | "fail-unstored";

interface Message {
  readonly batch: PendingBatch;
  readonly attempt: Attempt;
  /** Shared with the queue while the stream is open, since the transport may read the bytes late. */
  bytes: Uint8Array;
  /** It carries a stale leader epoch. */
  isFenced: boolean;
}

interface Stream {
  isOpen: boolean;
  /** Sent, and not yet read by the leader. */
  readonly toLeader: Message[];
  /** In flight, as far as the producer knows. */
  readonly unanswered: Set<Message>;
  /** Responses in transit. */
  readonly toProducer: { readonly message: Message; readonly result: ProduceResult }[];
}

export interface Outcome {
  readonly error: DeliveryError | undefined;
  readonly receipt: Receipt | undefined;
}

export interface DriverOptions {
  readonly acks?: "leader" | "all";
  readonly isIdempotent?: boolean;
  readonly deliveryTimeoutMs?: number;
  readonly stopOnError?: boolean;
  readonly reportLoss?: boolean;
  readonly firstEpoch?: number;
}

export class QueueDriver {
  readonly partition = new FakePartition();
  readonly outcomes = new Map<string, Outcome>();
  readonly queue: BatchQueue;
  nowMs = 0;
  /** Changing it simulates a recreated topic. */
  log = "AAAAAAAAAAAAAAAAAAAAAQ" as TopicId;
  failure: string | undefined;
  readonly #isIdempotent: boolean;
  readonly #firstEpoch: number;
  readonly #format: BatchFormat;
  readonly #streams: Stream[] = [];
  #stream: Stream = { isOpen: true, toLeader: [], unanswered: new Set(), toProducer: [] };
  #sent = 0;

  constructor(options: DriverOptions = {}) {
    const { acks = "all", isIdempotent = true, deliveryTimeoutMs = 1_000, firstEpoch = 0 } = options;
    this.#format = { acks, codec: "none" };
    this.#firstEpoch = firstEpoch;
    this.#isIdempotent = isIdempotent;
    const entropy = { u32: () => 2 ** 31, bytes: (length: number) => new Uint8Array(length) };
    const builders = new BuilderPool({ bytesTarget: 300, bytesMax: 10_000 }, compression);
    const queueOptions = {
      now: () => this.nowMs,
      generation: () => 0,
      fullDiskTimeoutMs: Number.POSITIVE_INFINITY,
      progressMs: () => Number.NEGATIVE_INFINITY,
      stopOnError: options.stopOnError ?? false,
      reportLoss: options.reportLoss,
      lingerMs: 0,
      deliveryTimeoutMs,
      inFlightMax: 5,
      startHolds: { add() {}, retryAtMs() {} },
      waitReports: { open: () => ({ set() {}, clear() {}, close() {} }) },
      waits: { track: () => ({ retrying() {}, end() {} }) },
      compression,
      backoff: new Backoff(entropy, 10, 100),
      builders,
    } as const;
    this.queue = new BatchQueue("orders", 0, queueOptions, {
      firstEpoch: 0,
      stuckBytes: 0,
      split: () => {},
      charged: () => {},
      settled: () => {},
      leaderSuspected: () => {},
      failed: (failure) => {
        this.failure = failure.message;
      },
    });
    this.#streams.push(this.#stream);
  }

  /** How many records were sent. */
  get sent(): number {
    return this.#sent;
  }

  /** Values in the log, in its order. */
  get values(): readonly string[] {
    const decoder = new TextDecoder();
    return this.partition.batches.flatMap(({ bytes }) =>
      [...readRecords(bytes, 0, compression)].map(({ value }) => decoder.decode(value!)),
    );
  }

  /** Batches written to streams but not yet read by a leader. */
  get underWay(): readonly Uint8Array[] {
    return this.#streams.flatMap(({ toLeader }) => toLeader.map(({ bytes }) => bytes));
  }

  send(acks = this.#format.acks): void {
    const value = `v${this.#sent}`;
    this.#sent += 1;
    const settled = (error, receipt) => {
      if (this.outcomes.has(value)) throw new Error(`${value} has two outcomes`);
      this.outcomes.set(value, { error, receipt });
    };
    const padded = value.padEnd(this.#sent % 3 === 0 ? 150 : 10, ".");
    const format = { ...this.#format, acks };
    this.queue.append({ timestamp: 1, key: null, value: padded, headers: undefined, settled, ticket: 0, format }, 0);
  }

  /** Sends and acks batches one by one, while withholding the oldest response. */
  starveOldest(count: number): void {
    for (let at = 0; at < count; at += 1) {
      if (this.#stream.toProducer.length > 1) this.#respond(this.#stream, 1);
      this.send();
      this.pump();
      this.leaderReads(this.#streams.indexOf(this.#stream), "store");
    }
  }

  /** Sends every sendable batch. */
  pump(): void {
    for (;;) {
      const producer = this.#isIdempotent ? { producerId: 7, producerEpoch: this.#firstEpoch } : undefined;
      const attempt: Attempt = { stream: this.#stream };
      const batch = this.queue.next(this.nowMs, this.log, attempt, producer);
      if (batch === undefined) return;
      const message = { batch, attempt, bytes: batch.bytes!, isFenced: false };
      this.#stream.unanswered.add(message);
      this.#stream.toLeader.push(message);
    }
  }

  /** The leader reads one message of any stream. */
  leaderReads(which: number, mood: LeaderMood): void {
    const streams = this.#streams.filter(({ toLeader }) => toLeader.length > 0);
    const stream = streams[which % streams.length];
    const message = stream?.toLeader.shift();
    if (stream === undefined || message === undefined) return;
    const result = message.isFenced ? failed("FENCED_LEADER_EPOCH") : this.#carryOut(message.bytes, mood);
    if (stream.isOpen) stream.toProducer.push({ message, result });
  }

  /** Delivers a response, not necessarily the oldest. */
  responseArrives(which: number): void {
    const responding = this.#streams.filter(({ isOpen, toProducer }) => isOpen && toProducer.length > 0);
    const stream = responding[which % responding.length];
    if (stream === undefined) return;
    this.#respond(stream, which % stream.toProducer.length);
  }

  #respond(stream: Stream, at: number): void {
    const [respond] = stream.toProducer.splice(at, 1);
    const { message, result } = respond!;
    stream.unanswered.delete(message);
    this.queue.onResponse(this.nowMs, message.batch, result, message.attempt);
  }

  /**
   * Closes the producer's stream.
   * @param isEmptied drops unread messages, which otherwise may still arrive.
   */
  cut(isEmptied: boolean): void {
    const stream = this.#stream;
    stream.isOpen = false;
    for (const message of stream.toLeader) message.bytes = message.bytes.slice();
    const unanswered = [...stream.unanswered];
    stream.unanswered.clear();
    stream.toProducer.length = 0;
    if (isEmptied) stream.toLeader.length = 0;
    this.#stream = { isOpen: true, toLeader: [], unanswered: new Set(), toProducer: [] };
    this.#streams.push(this.#stream);
    for (const { batch, attempt } of unanswered)
      this.queue.lost(this.nowMs, batch, { code: "NETWORK_EXCEPTION", message: "cut" }, attempt);
  }

  /**
   * Tells the producer of an election. Earlier requests may still be processed.
   * @param isElsewhere a new leader on another stream, rather than only a new epoch.
   * @param lostBatches how many batches the new leader lacks.
   */
  move(isElsewhere: boolean, lostBatches: number): void {
    if (lostBatches > 0) {
      this.#forget(lostBatches);
      for (const { toLeader } of this.#streams) for (const message of toLeader) message.isFenced = true;
    }
    if (isElsewhere) {
      this.#stream = { isOpen: true, toLeader: [], unanswered: new Set(), toProducer: [] };
      this.#streams.push(this.#stream);
    }
    this.queue.leaderChanged(this.nowMs);
  }

  /** The leader's machine dies, and with it the newest batches of a log that had not been synced. */
  loseTail(batches: number): void {
    for (const stream of this.#streams) stream.toLeader.length = 0;
    this.cut(true);
    this.#forget(batches);
  }

  pass(milliseconds: number): void {
    this.nowMs += milliseconds;
    this.queue.expire(this.nowMs);
  }

  /** Runs without faults until every record is settled and every late message has arrived. */
  heal(): void {
    for (let round = 0; this.outcomes.size < this.#sent; round += 1) {
      if (round > 10_000)
        throw new Error(`after ${round} rounds ${this.#sent - this.outcomes.size} records have no outcome`);
      this.pump();
      this.leaderReads(round, "store");
      this.responseArrives(0);
      const isQuiet = this.#streams.every(
        ({ isOpen, toLeader, toProducer }) => !isOpen || toLeader.length + toProducer.length === 0,
      );
      if (isQuiet) this.pass(5);
    }
    while (this.#streams.some(({ toLeader }) => toLeader.length > 0)) this.leaderReads(0, "store");
  }

  #forget(batches: number): void {
    if (batches > 0) this.partition.cutTo(this.partition.batches.at(-batches)?.baseOffset ?? 0);
  }

  #carryOut(bytes: Uint8Array, mood: LeaderMood): ProduceResult {
    switch (mood) {
      case "store":
        return this.partition.append(bytes);
      case "throttle":
        return failed("THROTTLING_QUOTA_EXCEEDED");
      case "evicted":
        return failed("UNKNOWN_PRODUCER_ID");
      case "too-large":
        return failed("MESSAGE_TOO_LARGE");
      case "store-late": {
        const result = this.partition.append(bytes);
        return result.kind === "stored" ? failed("REQUEST_TIMED_OUT") : result;
      }
      case "fail-stored": {
        const result = this.partition.append(bytes);
        return result.kind === "stored" ? failed("UNKNOWN_SERVER_ERROR") : result;
      }
      case "fail-unstored":
        return failed("UNKNOWN_SERVER_ERROR");
    }
  }
}

/** Numbers of the values in the log. */
export function numbersIn(driver: QueueDriver): readonly number[] {
  return driver.values.map((value) => Number(value.slice(1).split(".")[0]));
}

/** @returns a reordered pair or a duplicate, if any. */
export function disorder(driver: QueueDriver): string | undefined {
  const numbers = numbersIn(driver);
  for (let at = 1; at < numbers.length; at += 1) {
    if (numbers[at]! <= numbers[at - 1]!)
      return `v${numbers[at]} stands behind v${numbers[at - 1]}: ${numbers.join(" ")}`;
  }
  return undefined;
}

/** @returns a contradiction between the log and the reported outcomes, if any. */
export function violation(driver: QueueDriver): string | undefined {
  const wrongOrder = disorder(driver);
  if (wrongOrder !== undefined) return wrongOrder;
  const numbers = numbersIn(driver);
  const at = new Map(numbers.map((number, offset) => [number, offset as Offset]));
  for (const [value, { error, receipt }] of driver.outcomes) {
    const found = at.get(Number(value.slice(1)));
    if (receipt !== undefined && found === undefined) return `${value} was acknowledged and is not in the log`;
    if (receipt?.offset !== undefined && receipt.offset !== found)
      return `${value} was acknowledged at ${receipt.offset} and stands at ${found}`;
    if (error?.outcome === "refused" && found !== undefined)
      return `${value} was rejected (${error.message}) but is stored at ${found}`;
  }
  return undefined;
}
