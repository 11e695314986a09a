// Settles dead letters: a redrive copies them back to where they came from, and a discard does not.
// Progress is never committed before the copies are stored, so a crash loses no job.

import { ClusterError, isQueueHeader, queueHeaders, type TopicId } from "@varve/model";
import { consumerGroupHeader, originHeaders } from "@varve/record";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import { type OffsetSet, offsetsByPartition } from "../../base/records/offset-set.ts";
import { withGrace } from "../../base/retries/deadline.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { keyOf } from "../../connection/routing/partition-ranges.ts";
import { textOf } from "../../log/job-records/job-fields.ts";
import { markFor } from "../../log/job-records/redrive-mark.ts";
import { sqsLettersError } from "../queue-state/gateway-queues.ts";
import type { DeadLetterOptions, DeadLetterOwner } from "./dead-letter-owner.ts";
import { batchesOf, isOutstanding, type LetterPartition, originOf, unsettledPartitions } from "./dead-letters.ts";
import { neededLetters } from "./flow-letters.ts";
import { movedLetters } from "./moved-letters.ts";
import { type RedriveLock, withRedriveLock } from "./redrive-lock.ts";
import { type Copy, RedriveWriter } from "./redrive-writer.ts";

/** How far before a chosen letter other groups' records are settled with it, which keeps the stored ranges few. */
const gapRecordsMax = 1_000;

/** A position in the dead-letter topic, such as the `record` of a listed dead letter. */
export interface LetterPosition {
  readonly partition: number;
  readonly offset: number;
}

export interface DiscardOptions extends DeadLetterOptions {
  /**
   * The most dead letters that one call requeues or discards. The next call continues with the rest.
   * Default: no limit.
   */
  readonly limit?: number | undefined;
  /** Leaves out the dead letters from these offsets on, one per partition, such as those that follow a dry run. */
  readonly endOffsets?: readonly number[] | undefined;
  /** Counts the dead letters that the call would affect, and changes nothing. */
  readonly dryRun?: boolean | undefined;
}

export interface RedriveOptions extends DiscardOptions {
  /**
   * Requeues only the dead letters at these positions. If one is a parent job that cannot run without
   * its failed child jobs, those are requeued too. Dead letters that were already requeued or
   * discarded are skipped.
   */
  readonly letters?: readonly LetterPosition[] | undefined;
  /**
   * Skips dead letters whose original topic the queue no longer reads. Without this option, requeuing
   * stops with an error at the first such record. Skipped records stay in the dead-letter topic, but
   * later calls ignore them.
   */
  readonly skipOrphans?: boolean | undefined;
  /** Makes jobs with steps run all of them again, with the same idempotency keys. By default they continue. */
  readonly restart?: boolean | undefined;
}

export interface RedriveResult {
  readonly deadLetterTopic: string;
  /** How many jobs were put back, or with `dryRun` would be. */
  readonly redriven: number;
  /** How many records in the dead-letter topic were skipped because they belong to other groups. */
  readonly skipped: number;
  /** How many dead letters `skipOrphans` skipped, because the queue no longer reads their original topic. */
  readonly orphans: number;
  /**
   * How many requeued jobs may carry outdated data. These are the jobs with a deduplication id, since a
   * newer job with the same id may already have run. Absent if there are none.
   */
  readonly maybeOutdated?: number;
  /** Whether dead letters remain to be requeued, because the call stopped at its `limit`. */
  readonly more: boolean;
}

export interface DiscardResult {
  readonly deadLetterTopic: string;
  readonly discarded: number;
  /** Whether dead letters remain because the discard stopped at its `limit`. */
  readonly more: boolean;
}

/**
 * When a call that requeues dead letters is aborted, how long it still waits for its writes in flight.
 * That lets it record those dead letters as requeued, so that the next call does not requeue them
 * again.
 */
const graceMs = 5_000;

export async function redrive(
  context: ClientContext,
  owner: DeadLetterOwner,
  options: RedriveOptions,
): Promise<RedriveResult> {
  const { count, deduplicationId, ...result } = await new DeadLetterPass(context, owner, "redrive", options).run();
  if (deduplicationId !== undefined) {
    const jobs = `redriven jobs that had a deduplication id (${result.maybeOutdated}, such as ${JSON.stringify(deduplicationId)})`;
    const advice = "if their data may be outdated, add each again with its current data";
    context.warn(`queue ${owner.groupId}: ${jobs} run even if a newer job with that id has; ${advice}`, {
      group: owner.groupId,
    });
  }
  return { deadLetterTopic: owner.deadLetterTopic, redriven: count, ...result };
}

export async function discard(
  context: ClientContext,
  owner: DeadLetterOwner,
  options: Omit<RedriveOptions, "skipOrphans" | "restart">,
): Promise<DiscardResult> {
  const { count, more } = await new DeadLetterPass(context, owner, "discard", options).run();
  return { deadLetterTopic: owner.deadLetterTopic, discarded: count, more };
}

interface Tally {
  count: number;
  skipped: number;
  orphans: number;
  more: boolean;
  maybeOutdated?: number;
  /**
   * The first deduplication id among the dead letters that this call has requeued. It is quoted in a
   * warning that such jobs may be outdated, since a newer job with the same id may already have run.
   */
  deduplicationId?: string;
}

/**
 * Carries out one call to requeue (`redrive`) or discard a group's dead letters, and commits its
 * progress after each batch. Except in a dry run it holds a cluster-wide lock, so that two callers do
 * not requeue the same records.
 */
class DeadLetterPass {
  readonly #context: ClientContext;
  readonly #owner: DeadLetterOwner;
  readonly #action: "redrive" | "discard";
  readonly #options: RedriveOptions;
  /** The offsets of the dead letters that the caller has chosen, by partition. Undefined chooses all. */
  readonly #chosen: ReadonlyMap<number, OffsetSet> | undefined;
  /**
   * The ids of the topics that the group reads, by name. Dead letters are requeued only to these
   * topics, because the header that names a dead letter's original topic could be forged.
   */
  readonly #topicIds: ReadonlyMap<string, TopicId>;
  readonly #sources: ReadonlySet<string>;
  #hasMoved: (letter: ConsumerRecord) => boolean = () => false;
  readonly #tally: Tally = { count: 0, skipped: 0, orphans: 0, more: false };
  readonly #writer: RedriveWriter;

  constructor(context: ClientContext, owner: DeadLetterOwner, action: "redrive" | "discard", options: RedriveOptions) {
    this.#context = context;
    this.#owner = owner;
    this.#action = action;
    this.#writer = new RedriveWriter(context, owner);
    this.#options = options;
    if (options.endOffsets !== undefined && !options.endOffsets.every?.(Number.isSafeInteger))
      throw new ClusterError("INVALID_CONFIG", "endOffsets lists one offset per partition of the dead-letter topic");
    this.#chosen = options.letters === undefined ? undefined : byPartition(options.letters, owner.deadLetterTopic);
    this.#topicIds = new Map(owner.sources.map(({ topic, topicId }) => [topic, topicId]));
    this.#sources = new Set(owner.sources.map(keyOf));
  }

  async run(): Promise<Tally> {
    const { dryRun, signal } = this.#options;
    if (this.#owner.isSqs) throw sqsLettersError(this.#owner.groupId, this.#owner.deadLetterTopic);
    const read = (isStable: boolean) => unsettledPartitions(this.#context, this.#owner, signal, isStable);
    const parts = await read(false);
    if (parts.length > 0) this.#hasMoved = await movedLetters(this.#context, this.#owner, signal);
    try {
      if (dryRun || parts.length === 0) await this.#settleAll(parts, undefined);
      else
        await withRedriveLock(this.#context, this.#owner, signal, async (lock) =>
          this.#settleAll(await read(this.#owner.kind === "group"), lock),
        );
      return this.#tally;
    } finally {
      await this.#writer.close();
    }
  }

  async #settleAll(parts: readonly LetterPartition[], lock: RedriveLock | undefined): Promise<void> {
    const { kind, groupId } = this.#owner;
    const chosen = this.#chosen;
    if (chosen !== undefined && kind === "queue" && this.#action === "redrive") {
      // A redriven parent waits only for the children that are in the queue before it.
      const needed = await neededLetters(this.#context, groupId, parts, chosen, lock?.signal ?? this.#options.signal);
      await this.#settleChosen(parts, needed, lock);
    }
    await this.#settleChosen(parts, chosen, lock);
  }

  async #settleChosen(
    parts: readonly LetterPartition[],
    chosen: ReadonlyMap<number, OffsetSet> | undefined,
    lock: RedriveLock | undefined,
  ): Promise<void> {
    const { endOffsets } = this.#options;
    for (const part of parts) {
      const offsets = chosen?.get(part.partition);
      // Reading on to the letters that were settled earlier lets the committed offset pass them.
      const end = chosen === undefined ? part.end : offsets ? Math.max(offsets.end, part.settled.end) : 0;
      const bound = endOffsets === undefined ? part.end : (endOffsets[part.partition] ?? 0);
      if (!this.#tally.more) await this.#settle(part, offsets, Math.min(end, bound, part.end), lock);
    }
  }

  async #settle(
    part: LetterPartition,
    chosen: OffsetSet | undefined,
    end: number,
    lock: RedriveLock | undefined,
  ): Promise<void> {
    const { limit = Number.POSITIVE_INFINITY, skipOrphans = false } = this.#options;
    const { groupId } = this.#owner;
    const signal = lock?.signal ?? this.#options.signal;
    const tally = this.#tally;
    // No letter from here to the current one stays outstanding. Settling all of that keeps the ranges few.
    let gapStart = 0;
    if (part.settled.floor >= end) return;
    // After a letter that stays outstanding, only the chosen ones and the gaps before them are read.
    const nextAbsent = (offset: number) => {
      const near = chosen === undefined || gapStart === 0 ? 0 : chosen.nextPresent(offset) - gapRecordsMax;
      if (near > offset) gapStart = near;
      return part.settled.nextAbsent(Math.max(offset, near));
    };
    for await (const batch of batchesOf(this.#context, part, 0, { nextAbsent }, signal)) {
      const taken: ConsumerRecord[] = [];
      const before = part.settled.countAbsent(0, part.end);
      let stop: ConsumerRecord | undefined;
      for (const letter of batch.records) {
        if (letter.offset >= end) break;
        if (!isOutstanding(letter, groupId, part)) {
          if (!part.settled.has(letter.offset)) tally.skipped += 1;
          continue;
        }
        if (chosen?.has(letter.offset) === false) {
          if (gapStart === 0) part.settled.add(0, letter.offset);
          gapStart = letter.offset + 1;
          continue;
        }
        const isOrphan = this.#action === "redrive" && !this.#topicIds.has(originOf(letter, "topic") ?? "");
        stop = tally.count + taken.length === limit || (isOrphan && !skipOrphans) ? letter : undefined;
        if (stop !== undefined) break;
        if (isOrphan) tally.orphans += 1;
        else taken.push(letter);
        part.settled.add(gapStart, letter.offset + 1);
      }
      if (gapStart === 0) part.settled.add(0, stop?.offset ?? Math.min(batch.nextOffset, end));
      if (lock !== undefined && part.settled.countAbsent(0, part.end) < before) {
        const commit = lock.prepare(part);
        const copies = this.#action === "redrive" ? taken.map((letter) => this.#copyOf(letter)) : [];
        await withGrace(this.#context.ports.clock, lock.signal, graceMs, "storing the progress", (within) =>
          this.#writer.store(copies, batch, commit, within),
        );
      }
      tally.count += taken.length;
      for (const id of taken.flatMap((letter) => textOf(letter, queueHeaders.formerDeduplicationId) ?? [])) {
        tally.maybeOutdated = (tally.maybeOutdated ?? 0) + 1;
        tally.deduplicationId ??= id;
      }
      tally.more = stop !== undefined;
      if (stop !== undefined && tally.count !== limit) throw orphanError(this.#owner, stop);
      if (stop !== undefined || batch.nextOffset >= end) return;
    }
  }

  /**
   * Makes the record that puts a dead letter back: a new job without delay or expiry, marked so that the
   * topic's other queues, groups and pipelines skip it. It keeps the failed record's idempotency key.
   */
  #copyOf(letter: ConsumerRecord): Copy {
    const topic = originOf(letter, "topic")!;
    const topicId = this.#topicIds.get(topic)!;
    const { key, value } = letter;
    const partition = Number(originOf(letter, "partition"));
    const kept = letter.headers
      .filter(({ key: name }) => !isQueueHeader(name) && name !== consumerGroupHeader)
      .map((header) => [header.key, header.value] as const);
    const offset = Number(originOf(letter, "offset"));
    const timestamp = Number(originOf(letter, "timestamp"));
    // A letter that an application has written may not say where its record was.
    const hasOrigin = [partition, offset, timestamp].every(Number.isSafeInteger);
    const origin = hasOrigin ? originHeaders(letter, topicId, { partition, offset, timestamp }) : [];
    const restart = this.#options.restart ? [[queueHeaders.restart, "1"] as const] : [];
    const record = {
      key,
      value,
      headers: [...kept, ...origin, ...restart, ...markFor(this.#owner, letter, topicId)],
      partition: this.#sources.has(keyOf({ topic, partition })) && !this.#hasMoved(letter) ? partition : undefined,
    };
    return { topic, topicId, record };
  }
}

/**
 * Checks the positions in a `letters` option, and groups their offsets by partition.
 * @throws {ClusterError} INVALID_CONFIG
 */
function byPartition(letters: readonly LetterPosition[], deadLetterTopic: string): ReadonlyMap<number, OffsetSet> {
  const invalid = (problem: string) =>
    new ClusterError("INVALID_CONFIG", `${problem}; letters lists { partition, offset } in ${deadLetterTopic}`);
  if (!Array.isArray(letters)) throw invalid("letters is not a list");
  for (const [at, letter] of letters.entries()) {
    if (![letter?.partition, letter?.offset].every((number) => Number.isSafeInteger(number) && number >= 0))
      throw invalid(`letters[${at}] is not a position`);
    // The position of the failed job would name some other dead letter.
    if (letter.topic !== undefined && letter.topic !== deadLetterTopic)
      throw invalid(`letters[${at}] is in topic ${letter.topic}`);
  }
  return offsetsByPartition(letters);
}

function orphanError({ kind, groupId }: DeadLetterOwner, letter: ConsumerRecord): ClusterError {
  const origin = JSON.stringify((originOf(letter, "topic") ?? "").slice(0, 255));
  const problem = `offset ${letter.offset} of ${keyOf(letter)} came from topic ${origin}, which ${kind} ${groupId} does not read or you may not see`;
  const remedy =
    kind === "group" ? "start the group or seek it in that topic" : "start a worker or create the queue on that topic";
  return new ClusterError(
    "UNKNOWN_TOPIC_OR_PARTITION",
    `${problem}; if the topic was recreated or restored, first ${remedy}; otherwise skipOrphans (--skip-orphans) passes over such dead letters`,
    { details: { reason: "orphaned-letter" } },
  );
}
