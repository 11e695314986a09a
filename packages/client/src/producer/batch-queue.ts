// The batches of one partition, from the first record to the outcome: which may be sent now, and what an answer does to it and to those
// behind it. Pure: it is told the time and what was answered. The numbering's rules are in idempotence.ts, sending is sender.ts's.

import type { ProduceResult, ProducerIdentity } from "@varve/api";
import { errorTable, type Failure, type TopicId } from "@varve/model";
import type { HeaderField, RecordField } from "@varve/record";
import type { DeliveryError, DeliveryOutcome } from "../errors.ts";
import { saysStaleMetadata } from "../stale-metadata.ts";
import { silentMsMax, Trouble } from "../trouble.ts";
import { endsTooSoon, intakeEndMs } from "./batch-intake.ts";
import { BatchSplitter } from "./batch-splitter.ts";
import { isNotAppended, Run, saysGap } from "./idempotence.ts";
import { type Attempt, type BatchNumber, PendingBatch, type Settled } from "./pending-batch.ts";
import type { QueueOptions, QueueOwner } from "./queue-owner.ts";
import { blamesRecords, sizeLimitOf } from "./rejections.ts";
import { deliveryError, lateness, type StoredPlace, skippedError, tellStored } from "./settlement.ts";

/** With nothing stored for so long a partition begins again with one batch in flight: its log may have forgotten the producer. */
export const quietMsMax = 60_000;

export class BatchQueue {
  readonly topic: string;
  readonly partition: number;
  readonly splitter: BatchSplitter;
  readonly #options: QueueOptions;
  readonly #owner: QueueOwner;
  /** Sent under the present run's numbers and not settled, in their order. At most `inFlightMax`. */
  #sent: PendingBatch[] = [];
  /** To be numbered, in order; the last one may take more records. */
  #waiting: PendingBatch[] = [];
  #run: Run | undefined;
  #ordinal = 0;
  #inFlight = 0;
  readonly #trouble: Trouble;
  /** What last kept a batch from being stored; undefined once one was. */
  #hindrance: Failure | undefined;
  /** Where and when a batch was last stored: on that stream the log is known to hold our numbers, so further batches may follow at once. */
  #confirmedOn: object | undefined;
  #confirmedMs = Number.NEGATIVE_INFINITY;
  /** The producer's last ack while this partition was healthy. */
  #progressMs = Number.NEGATIVE_INFINITY;
  /** With `stopOnError`: the first failure. */
  #stoppedBy: Failure | undefined;

  constructor(topic: string, partition: number, options: QueueOptions, owner: QueueOwner) {
    this.topic = topic;
    this.partition = partition;
    this.#options = options;
    this.#owner = owner;
    this.splitter = new BatchSplitter(options);
    this.#trouble = new Trouble(options.backoff);
  }

  /** Whether any record has no outcome yet. */
  get isActive(): boolean {
    return this.#sent.length > 0 || this.#waiting.length > 0;
  }

  /** Whether its leader does not do what it should. */
  get isTroubled(): boolean {
    return this.#trouble.sinceMs !== undefined;
  }

  /** When the oldest batch in flight was sent. */
  get unansweredSinceMs(): number | undefined {
    const first = this.#sent[0];
    return first?.state === "in-flight" ? first.sentMs : undefined;
  }

  /**
   * Takes a record. @param settled undefined when nobody waits for it. @param deadlineMs of one that has waited before it came here.
   * @returns whether a batch was begun for it: it is `lastBatch`.
   * @throws {ClusterError} MESSAGE_TOO_LARGE, INVALID_TIMESTAMP: it was not taken.
   */
  append(
    generation: number,
    timestamp: number,
    key: RecordField,
    value: RecordField,
    headers: readonly HeaderField[] | undefined,
    settled: Settled | undefined,
    deadlineMs?: number,
    ticket = 0,
  ): boolean {
    let batch = this.#waiting.at(-1);
    let builder = batch?.builder;
    let isNews = false;
    const isOther = batch === undefined || batch.generation < generation || endsTooSoon(batch, deadlineMs, this.#options);
    if (batch === undefined || builder === undefined || isOther || !builder.append(timestamp, key, value, headers)) {
      batch = this.#open(generation, deadlineMs);
      builder = batch.builder!;
      try {
        builder.append(timestamp, key, value, headers);
      } catch (error) {
        this.#options.builders.put(builder);
        throw error;
      }
      this.#ordinal += 1;
      batch.stoppedBy = this.#stoppedBy;
      this.#waiting.push(batch);
      this.#owner.charged(batch.chargedBytes);
      isNews = true;
    }
    const neededBytes = this.#options.builders.heldBytes(builder);
    if (neededBytes > batch.chargedBytes) {
      this.#owner.charged(neededBytes - batch.chargedBytes);
      batch.chargedBytes = neededBytes;
    }
    batch.expect(timestamp, settled, ticket);
    return isNews;
  }

  /** The last batch, which holds the record that was appended just now. */
  get lastBatch(): PendingBatch | undefined {
    return this.#waiting.at(-1);
  }

  /** An upper bound on the size of the batch that `next` would return. */
  get nextBytes(): number {
    let bytes = this.#waiting[0]?.sizeBytes ?? 0;
    for (const batch of this.#sent) if (batch.state === "resend") bytes = Math.max(bytes, batch.sizeBytes);
    return bytes;
  }

  get firstWaiting(): PendingBatch | undefined {
    return this.#waiting[0];
  }

  /**
   * The next batch to be sent, which then is in flight; undefined when none may be sent now.
   * @param attempt of its own for each call that gives a batch; `answered` and `lost` take it back.
   * @param producer undefined when the producer is not idempotent.
   * @param log where the partition's records go at present.
   */
  next(nowMs: number, log: TopicId, attempt: Attempt, producer: ProducerIdentity | undefined): PendingBatch | undefined {
    if (nowMs < this.#trouble.retryAtMs) return undefined;
    if (this.#run !== undefined && this.#run.log !== log) this.#changeLog(this.#run.log, log);
    if (this.#inFlight >= this.#window(nowMs, attempt.stream, producer !== undefined)) return undefined;
    const again = this.#sent.find(({ state }) => state === "resend");
    if (again !== undefined) return this.#sending(nowMs, again, attempt);
    if (!this.#hasRun(log, producer)) return undefined;
    const batch = this.#waiting[0];
    if (batch === undefined || isDoomed(batch) || !this.#isDue(batch, nowMs)) return undefined;
    if (this.splitter.mustRebuild(batch)) {
      this.#rebuildFirst(batch);
      return this.next(nowMs, log, attempt, producer);
    }
    // The log knows as many as may be in flight: the oldest may have to be sent again, however many behind it are answered.
    if (batch.ordinal - (this.#sent[0]?.ordinal ?? batch.ordinal) >= this.#options.inFlightMax) return undefined;
    this.#waiting.shift();
    this.#seal(batch, this.#run!.number(batch.builder?.recordCount ?? batch.recordCount));
    if (this.#options.acks !== "none") this.#sent.push(batch);
    return this.#sending(nowMs, batch, attempt);
  }

  /** When to ask again although nothing was appended or answered; undefined when nothing is here. */
  wakeMs(nowMs: number): number | undefined {
    const first = this.#sent[0] ?? this.#waiting[0];
    if (first === undefined) return undefined;
    const open = this.#waiting[0];
    const { retryAtMs } = this.#trouble;
    const sentMs = this.unansweredSinceMs;
    if (open !== undefined && isDoomed(open)) return nowMs;
    let wakeMs = Math.min(this.#deadlineMs(first), this.#deadlineMs(open ?? first), intakeEndMs(this.lastBatch, this.#options));
    if (retryAtMs > nowMs) wakeMs = Math.min(wakeMs, retryAtMs);
    if (sentMs !== undefined) wakeMs = Math.min(wakeMs, (sentMs + silentMsMax > nowMs ? sentMs : nowMs) + silentMsMax);
    if (open !== undefined && !this.#isDue(open, nowMs)) wakeMs = Math.min(wakeMs, open.createdMs + this.#options.lingerMs);
    return wakeMs;
  }

  /** Since when another leader is hoped for: this one refuses, is gone, or owes an answer for long. Undefined while all is well. */
  troubledSinceMs(nowMs: number): number | undefined {
    const sentMs = this.unansweredSinceMs;
    if (sentMs !== undefined && nowMs - sentMs >= silentMsMax) this.#lookElsewhere(sentMs);
    return this.#trouble.sinceMs;
  }

  answered(nowMs: number, batch: PendingBatch, result: ProduceResult, attempt: Attempt): void {
    if (!this.#landed(batch, attempt)) return;
    if (result.kind === "failed" && result.failure.code !== "DUPLICATE_SEQUENCE_NUMBER") {
      this.#refused(nowMs, batch, result.failure);
      return;
    }
    this.#confirmedOn = attempt.stream;
    this.#confirmedMs = nowMs;
    this.#run?.stored(batch);
    this.#leave(batch);
    this.#succeed(batch, result.kind === "stored" ? result : undefined);
  }

  /** The stream ended, or gave the answer up, before it came. */
  lost(nowMs: number, batch: PendingBatch, failure: Failure, attempt: Attempt): void {
    if (!this.#landed(batch, attempt)) return;
    batch.isDoubtful = true;
    this.#lookElsewhere(nowMs);
    this.#again(nowMs, batch, failure);
  }

  /** Of a batch of acks "none": it was handed over, and that is all there is to know. */
  handedOver(batch: PendingBatch): void {
    this.#inFlight -= 1;
    this.#succeed(batch, undefined);
  }

  /**
   * The partition has another leader, or the same one in a newer epoch. What the one before has not answered is sent again: it may never
   * answer, and what it says counts no more.
   */
  moved(nowMs: number): void {
    this.#trouble.end();
    this.#confirmedOn = undefined;
    const failure: Failure = { code: "NOT_LEADER_OR_FOLLOWER", message: "another leader was elected before the answer came" };
    for (const batch of this.#sent.filter(({ state }) => state === "in-flight")) {
      // Given up meanwhile, with one before it.
      if (!this.#landed(batch, batch.attempt)) continue;
      batch.isDoubtful = true;
      batch.isLent = true;
      this.#again(nowMs, batch, failure);
    }
  }

  /** Nothing can be sent now, for this reason. @returns whether that is news. */
  unreachable(nowMs: number, failure: Failure): boolean {
    const isNews = !this.isTroubled;
    this.#hindrance = failure;
    this.#lookElsewhere(nowMs);
    return isNews;
  }

  /** Fails what is past its time or must not be sent, and seals a batch that has taken records for long enough. */
  expire(nowMs: number): void {
    if (intakeEndMs(this.lastBatch, this.#options) <= nowMs) this.#seal(this.lastBatch!, undefined);
    for (let first = this.#waiting[0]; first !== undefined && isDoomed(first); first = this.#waiting[0])
      this.#giveUp(first, first.failure ?? first.stoppedBy!);
    const isLate = (batch: PendingBatch) => this.#deadlineMs(batch) <= nowMs;
    const late = [...this.#sent.filter(isLate), ...this.#waiting.filter(isLate)];
    if (late.length === 0) return;
    const failure = lateness(this.#options.deliveryTimeoutMs, this.#hindrance);
    for (const batch of late) this.#giveUp(batch, failure);
  }

  /** Fails everything that is here. */
  failAll(failure: Failure): void {
    for (const batch of [...this.#sent, ...this.#waiting]) this.#giveUp(batch, failure);
  }

  /**
   * The topic was recreated with another partition count.
   * @returns the unacknowledged batches, sealed and in order. The caller places their records again.
   */
  evict(nowMs: number, log: TopicId): readonly PendingBatch[] {
    this.moved(nowMs);
    if (this.#run !== undefined && this.#run.log !== log) this.#changeLog(this.#run.log, log);
    this.#failDoubtfulIn(log);
    const evicted = this.#waiting.filter(({ stoppedBy }) => stoppedBy === undefined);
    this.#waiting = this.#waiting.filter(({ stoppedBy }) => stoppedBy !== undefined);
    for (const batch of evicted) this.#seal(batch, undefined, "none");
    return evicted;
  }

  /** Acks of other partitions extend it only while this one merely waits for its turn. */
  #deadlineMs(batch: PendingBatch): number {
    if (this.#hindrance === undefined) this.#progressMs = this.#options.progressMs();
    return Math.max(batch.deadlineMs, this.#progressMs + this.#options.deliveryTimeoutMs);
  }

  #rebuildFirst(batch: PendingBatch): void {
    this.#seal(batch, undefined, "none");
    const parts = this.splitter.rebuild(batch);
    this.#waiting = parts.concat(this.#waiting.slice(1));
    this.#ordinal = batch.ordinal;
    for (const waiting of this.#waiting) waiting.ordinal = this.#ordinal++;
    batch.release();
    this.#owner.split(batch, parts);
  }

  /** Who leads the partition is to be looked up. */
  #lookElsewhere(sinceMs: number): void {
    if (this.isTroubled) return;
    this.#trouble.begin(sinceMs);
    this.#owner.troubled(this);
  }

  #open(generation: number, deadlineMs: number | undefined): PendingBatch {
    const { builders, deliveryTimeoutMs, now } = this.#options;
    const nowMs = now();
    const builder = builders.take();
    const dueMs = deadlineMs ?? nowMs + deliveryTimeoutMs;
    return new PendingBatch(this.#ordinal, nowMs, dueMs, builder, builders.heldBytes(builder), generation);
  }

  /** How many batches may be in flight: one alone until the log has shown on this stream that it holds our numbers. */
  #window(nowMs: number, stream: object, isIdempotent: boolean): number {
    if (this.#options.acks === "none") return Number.POSITIVE_INFINITY;
    const isConfirmed = this.#confirmedOn === stream && nowMs - this.#confirmedMs <= quietMsMax;
    return isIdempotent && isConfirmed ? this.#options.inFlightMax : 1;
  }

  #isDue(batch: PendingBatch, nowMs: number): boolean {
    const isClosed = batch.builder === undefined || this.#waiting.length > 1;
    return isClosed || batch.generation < this.#options.generation() || nowMs >= batch.createdMs + this.#options.lingerMs;
  }

  /** Begins a run when there is none, or when the last one is broken and over. */
  #hasRun(log: TopicId, producer: ProducerIdentity | undefined): boolean {
    this.#run ??= new Run(log, producer?.producerId, producer?.producerEpoch ?? 0, 0);
    if (!this.#run.isBroken && this.#run.isOf(log, producer?.producerId)) return true;
    if (this.#sent.length > 0) return false;
    const next = this.#run.successor(log, producer?.producerId);
    if (next === undefined) {
      this.#owner.failed({ code: "INVALID_PRODUCER_EPOCH", message: `${this.topic}-${this.partition}: the producer's epochs are used up` });
      return false;
    }
    this.#run = next;
    this.#confirmedOn = undefined;
    return true;
  }

  #seal(batch: PendingBatch, number: BatchNumber | undefined, codec = this.#options.codec): void {
    const { builders, compression } = this.#options;
    const builder = batch.seal(number, codec, compression);
    if (builder === undefined) return;
    builders.put(builder);
    this.#owner.charged(batch.bytes!.length - batch.chargedBytes);
    batch.chargedBytes = batch.bytes!.length;
  }

  #sending(nowMs: number, batch: PendingBatch, attempt: Attempt): PendingBatch {
    batch.begin(attempt, nowMs);
    this.#inFlight += 1;
    return batch;
  }

  /** @returns false when the batch was given up meanwhile, or sent again: what came of that attempt is of no interest any more. */
  #landed(batch: PendingBatch, attempt: Attempt | undefined): boolean {
    if (batch.state !== "in-flight" || batch.attempt !== attempt) return false;
    batch.state = "resend";
    this.#inFlight -= 1;
    return true;
  }

  /** The topic was deleted and created again: what is not answered yet belongs to the new log, whatever came of it in the old one. */
  #changeLog(from: TopicId, to: TopicId): void {
    for (const batch of this.#sent.filter(({ state }) => state === "resend")) {
      if (batch.isDoubtful) batch.doubtfulIn = [...(batch.doubtfulIn ?? []), from];
      this.#takeBack(batch);
    }
    this.#failDoubtfulIn(to);
  }

  /** A log that was wrongly taken for deleted may hold these batches under numbers that are lost. */
  #failDoubtfulIn(to: TopicId): void {
    const failure: Failure = { code: "UNKNOWN_TOPIC_ID", message: "a broker that was behind named another topic before the answer came" };
    for (const batch of this.#waiting.filter(({ doubtfulIn }) => doubtfulIn?.includes(to))) this.#giveUp(batch, failure);
  }

  #refused(nowMs: number, batch: PendingBatch, failure: Failure): void {
    const { code } = failure;
    if (!isNotAppended(code)) batch.isDoubtful = true;
    if (saysGap(code)) this.#gap(nowMs, batch, failure);
    else if (code === "INVALID_PRODUCER_EPOCH") this.#owner.failed(failure);
    else if (errorTable[code].retriable) {
      this.#trouble.holdBack(nowMs);
      if (saysStaleMetadata(code)) this.#lookElsewhere(nowMs);
      this.#again(nowMs, batch, failure);
    } else if (blamesRecords(failure)) this.#rejected(batch, failure);
    else this.#giveUp(batch, failure);
  }

  #rejected(batch: PendingBatch, failure: Failure): void {
    this.splitter.setLimit(sizeLimitOf(failure), batch.sentMs);
    // An unanswered attempt may have been stored under other topic settings.
    const mayBeStored = batch.isDoubtful && this.#run!.resumption(batch) === "resend";
    if (mayBeStored || batch.recordCount === 1) return this.#giveUp(batch, this.splitter.explain(batch, failure));
    batch.rejection = failure;
    this.#confirmedOn = undefined;
    this.#takeBack(batch);
    this.#takeBackWhatMayNotFollow();
  }

  /** The log misses something before this batch. */
  #gap(nowMs: number, batch: PendingBatch, failure: Failure): void {
    const run = this.#run!;
    const isFirst = this.#sent[0] === batch;
    // A broker that evicted this producer's state has lost no records.
    const showsLoss = this.#options.acks === "all" && !run.followsDoubt && failure.code !== "UNKNOWN_PRODUCER_ID";
    if (!isFirst || batch.isOvertaken || run.resumption(batch) === "take-back") {
      // Only the echo of what became of the batch before it: that one is tried again, or was given up and this one gets another number.
      this.#again(nowMs, batch, failure);
    } else if (run.isBehindBreak(batch) || batch.isDoubtful || showsLoss) {
      // Either it is in doubt together with the one before it, or the log has lost what it had acknowledged. Nobody may repeat it unasked.
      run.disagree(batch);
      this.#giveUp(batch, failure);
    } else {
      // What was given up has not come, or a log has lost its newest records, as it may with acks "leader": the rest goes on.
      run.disagree(batch);
      this.#confirmedOn = undefined;
      this.#takeBack(batch);
      this.#takeBackWhatMayNotFollow();
    }
  }

  #again(nowMs: number, batch: PendingBatch, failure: Failure): void {
    this.#hindrance = failure;
    this.#confirmedOn = undefined;
    for (const behind of this.#sent) behind.isOvertaken ||= behind.ordinal > batch.ordinal;
    this.#takeBackWhatMayNotFollow();
    if (batch.deadlineMs <= nowMs) this.expire(nowMs);
  }

  /** Batches behind one that was given up leave the run, unless only their own number is safe. */
  #takeBackWhatMayNotFollow(): void {
    const run = this.#run!;
    for (const batch of this.#sent.filter(({ state }) => state === "resend"))
      if (run.resumption(batch) === "take-back") this.#takeBack(batch);
  }

  #takeBack(batch: PendingBatch): void {
    this.#run!.takeBack(batch);
    this.#leave(batch);
    batch.state = "waiting";
    let at = 0;
    while (at < this.#waiting.length && this.#waiting[at]!.ordinal < batch.ordinal) at += 1;
    this.#waiting.splice(at, 0, batch);
  }

  #leave(batch: PendingBatch): void {
    const at = this.#sent.indexOf(batch);
    if (at >= 0) this.#sent.splice(at, 1);
  }

  #succeed(batch: PendingBatch, stored: StoredPlace): void {
    const waiters = batch.waiters ?? [];
    if (this.#options.acks !== "none" && !batch.isLent) this.#options.builders.recycle(batch.bytes!);
    this.#trouble.end();
    this.#hindrance = undefined;
    this.#release(batch, undefined);
    tellStored(waiters, this, stored);
  }

  #giveUp(batch: PendingBatch, failure: Failure): void {
    if (batch.state === "settled") return;
    if (this.#options.stopOnError && batch.stoppedBy === undefined) {
      this.#stoppedBy ??= failure;
      for (const other of [...this.#sent, ...this.#waiting]) if (other.ordinal > batch.ordinal) other.stoppedBy ??= failure;
    }
    const isInFlight = batch.state === "in-flight";
    const wasNumbered = this.#sent.includes(batch);
    const outcome: DeliveryOutcome = batch.isDoubtful || isInFlight || batch.doubtfulIn !== undefined ? "unknown" : "refused";
    if (isInFlight) this.#inFlight -= 1;
    if (wasNumbered) {
      this.#run!.giveUp(batch, outcome === "refused");
      this.#leave(batch);
      this.#confirmedOn = undefined;
      this.#takeBackWhatMayNotFollow();
    } else {
      const at = this.#waiting.indexOf(batch);
      if (at >= 0) this.#waiting.splice(at, 1);
    }
    // Nobody tries any more, so nobody would learn that it is over.
    if (!this.isActive) this.#trouble.end();
    const error =
      batch.stoppedBy !== undefined && outcome === "refused"
        ? skippedError(this.topic, this.partition, batch.stoppedBy)
        : deliveryError(this, failure, outcome, this.#hindrance);
    const waiters = batch.waiters ?? [];
    this.#release(batch, error);
    for (const { settled } of waiters) settled(error, undefined);
  }

  #release(batch: PendingBatch, error: DeliveryError | undefined): void {
    if (batch.builder !== undefined) this.#options.builders.put(batch.builder);
    batch.release();
    this.#owner.settled(batch, error);
  }
}

function isDoomed(batch: PendingBatch): boolean {
  return batch.failure !== undefined || batch.stoppedBy !== undefined;
}
