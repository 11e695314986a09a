// Delivers intents. An intent is a finished batch, stored in the catalog together with the progress
// of its schedules, so every leader of the shard sends the same producer id and sequence.
// A partition has at most one intent at a time.

import type { CatalogChange, HostedTable } from "@varve/api";
import { decodeUtf8, failureOf, type PartitionId, scheduleHeaders } from "@varve/model";
import { BatchBuilder, type BatchProducer, type LogRecord, readRecords, sequencePlus } from "@varve/record";
import { anySignal, sleep } from "@varve/runtime";
import { readBarrier } from "../metadata/read-barrier.ts";
import { sendTicks, staleBatchCodes } from "./append-ticks.ts";
import type { ScheduleContext } from "./context.ts";
import { partitionOfTick } from "./schedule.ts";
import {
  failureCodec,
  failurePrefix,
  type Intent,
  intentCodec,
  intentPrefix,
  type Progress,
  partitionKey,
  progressCodec,
  progressKey,
  progressOf,
  specKey,
} from "./stored.ts";

const firstBackoffMs = 50;
const backoffMsMax = 2_000;
/**
 * How many attempts to deliver an {@link Intent} must fail before that is reported. A change of leader fails
 * an attempt or two.
 */
const quietFailures = 3;
const sequencesMax = 10_000;

/** Called when a partition can take another batch, with the keys of the schedules whose progress has changed. */
type OnFree = (changed: readonly { readonly key: string }[]) => void;

export class Outbox {
  readonly #context: ScheduleContext;
  readonly #table: HostedTable;
  readonly #onFree: OnFree;
  /** The producer id for new batches of scheduled records. No other broker that has run the schedules shares it. */
  #producerId: number | undefined;
  /** The next sequence of `#producerId`, by `partitionKey`. */
  readonly #sequences = new Map<string, number>();
  /** By schedule name, the `partitionKey` to which its ticks are being delivered. */
  readonly #deliveries = new Map<string, string>();

  constructor(context: ScheduleContext, table: HostedTable, onFree: OnFree) {
    this.#context = context;
    this.#table = table;
    this.#onFree = onFree;
  }

  isBusy(partition: string): boolean {
    return this.#table.get(intentPrefix + partition) !== undefined;
  }

  partitionOf(name: string): string | undefined {
    return this.#deliveries.get(name);
  }

  failureOf(id: PartitionId): string | undefined {
    const entry = this.#table.get(failurePrefix + partitionKey(id));
    return entry && failureCodec.decode(entry.value);
  }

  /** Whether a producer id is available for new batches of scheduled records. */
  get isReady(): boolean {
    return this.#producerId !== undefined;
  }

  /**
   * Gets a new producer id for the batches of scheduled records.
   * @throws {ClusterError} if no controller responds.
   */
  async prepare(): Promise<void> {
    const producerId = await this.#context.broker.producerIds.next();
    this.#sequences.clear();
    this.#producerId = producerId;
  }

  /** Gives up the current producer id, because one of its sequences has a gap. `prepare` must then be called again. */
  retireProducer(): void {
    this.#producerId = undefined;
  }

  /**
   * Finishes a batch with the partition's next sequence numbers, and returns it as an {@link Intent}. If the
   * intent is not stored, call `retireProducer`.
   */
  intentOf(id: PartitionId, records: BatchBuilder): Intent {
    const key = partitionKey(id);
    const producer: BatchProducer = { id: this.#producerId!, epoch: 0, baseSequence: this.#sequences.get(key) ?? 0 };
    this.#sequences.set(key, sequencePlus(producer.baseSequence, records.recordCount));
    return { ...id, batch: records.finish({ producer }) };
  }

  /**
   * Sends an {@link Intent} to its partition. Retries until the batch is written or abandoned, or this broker
   * no longer runs the schedules.
   */
  deliver(intent: Intent, isRetry: boolean): void {
    if (this.#sequences.size > sequencesMax) this.retireProducer();
    this.#deliver(intent, isRetry).catch(failureOf);
  }

  async #deliver(first: Intent, isRetry: boolean): Promise<void> {
    const { broker } = this.#context;
    // Many deliveries share the shard's signal, and Node 20 warns of more than 10 listeners.
    const signal = anySignal([this.#table.signal]);
    const id = { topicId: first.topicId, partition: first.partition };
    let intent = first;
    let isStale = false;
    const ticks = this.#ticksOf(first);
    for (const { name } of ticks) this.#deliveries.set(name, partitionKey(id));
    for (let failures = 0; ; failures += 1) {
      try {
        if (!broker.metadata.image.topics.has(id.topicId)) await readBarrier(broker, signal);
        const count = broker.metadata.image.topics.get(id.topicId)?.partitions.size;
        if (count === undefined) return await this.#abandon(intent, "the topic was deleted");
        if (isStale) intent = await this.#reissue(intent);
        isStale = false;
        // If a growth has moved one of its keys, the leader may ack the batch only as a duplicate.
        const hasMoved = ticks.some(({ name, key }) => partitionOfTick(name, key, count) !== id.partition);
        const request = { id, batch: intent.batch, placedUnder: hasMoved ? count - 1 : count };
        const outcome = await sendTicks(broker, { ...request, isRetry: isRetry || failures > 0 }, signal);
        if (outcome.kind === "ok") return await this.#remove(intent);
        const { code, message } = outcome.failure;
        isStale = staleBatchCodes.includes(code);
        if (!isStale && code !== "FENCED_LEADER_EPOCH") return await this.#abandon(intent, message);
        // The ticks become due again, and the scheduler places them under the new count.
        if (!isStale && hasMoved)
          return await this.#takeBack(intent, (now, tickMs) => ({ lastTickMs: Math.min(now.lastTickMs, tickMs - 1) }));
        if (failures >= quietFailures) await this.report(id, message);
      } catch (error) {
        signal.throwIfAborted();
        const { message } = failureOf(error);
        if (failures >= quietFailures) await this.report(id, message).catch(failureOf);
      }
      await sleep(broker.clock, Math.min(backoffMsMax, firstBackoffMs * 2 ** failures), signal);
    }
  }

  /**
   * Removes an {@link Intent} whose batch is known to be in its partition already. Retries for as long as
   * this broker runs the schedules.
   */
  async discard(intent: Intent): Promise<void> {
    while (await this.#remove(intent).catch(failureOf))
      await sleep(this.#context.broker.clock, backoffMsMax, this.#table.signal);
  }

  async #remove(intent: Intent, changed: ReadonlyMap<string, Progress> = new Map()): Promise<void> {
    const partition = partitionKey(intent);
    const keys = [intentPrefix + partition, failurePrefix + partition].filter((key) => this.#table.get(key));
    const changes = Array.from(changed, ([name, progress]) => putProgress(name, progress));
    await this.#table.write([...keys.map((key) => ({ kind: "delete", key }) as const), ...changes]);
    for (const { name } of this.#ticksOf(intent)) this.#deliveries.delete(name);
    this.#onFree(Array.from(changed.keys(), (name) => ({ key: specKey(name) })));
  }

  /**
   * Rebuilds an {@link Intent} with a new producer id and timestamp, because its partition lacks it and
   * rejects it as it is.
   */
  async #reissue(stale: Intent): Promise<Intent> {
    const { clock, compression, producerIds } = this.#context.broker;
    this.retireProducer();
    const producer = { id: await producerIds.next(), epoch: 0, baseSequence: 0 };
    const bytes = stale.batch.length;
    const builder = new BatchBuilder({ bytesTarget: bytes, bytesMax: bytes }, compression);
    const nowMs = clock.wallMs();
    for (const { key, value, headers } of this.#ticksOf(stale)) builder.append(nowMs, key, value, headers);
    const intent = { ...stale, batch: builder.finish({ producer }) };
    await this.#table.write([putIntent(intent)]);
    return intent;
  }

  /** Gives up a stored batch of scheduled records that can never be written, and counts its firings as missed. */
  async #abandon(intent: Intent, reason: string): Promise<void> {
    await this.#takeBack(intent, ({ missedTicks, lastMissedTickMs }, tickMs) => ({
      missedTicks: missedTicks + 1,
      lastMissedTickMs: Math.max(lastMissedTickMs, tickMs),
    }));
    const count = this.#ticksOf(intent).length;
    this.#context.ticks.add(count, { result: "missed" });
    this.#context.logger.warn("dropped the ticks of schedules", { ticks: count, reason });
  }

  /** Removes a batch that its partition lacks, and applies `undo` to the progress for each of its ticks. */
  async #takeBack(intent: Intent, undo: (progress: Progress, tickMs: number) => Partial<Progress>): Promise<void> {
    this.retireProducer();
    const changed = new Map<string, Progress>();
    for (const { name, tickMs } of this.#ticksOf(intent)) {
      const progress = changed.get(name) ?? progressOf(this.#table.get(progressKey(name)));
      // The schedule may have been deleted, and created again.
      if (this.#table.get(specKey(name)) === undefined || progress.runs === 0) continue;
      changed.set(name, { ...progress, runs: progress.runs - 1, ...undo(progress, tickMs) });
    }
    await this.#remove(intent, changed);
  }

  /** Removes what `report` has stored. Delivering a batch to the partition does so too. */
  async clearFailure(id: PartitionId): Promise<void> {
    if (this.failureOf(id) !== undefined)
      await this.#table.write([{ kind: "delete", key: failurePrefix + partitionKey(id) }]);
  }

  /** Stores why the partition's schedules are blocked. */
  async report(id: PartitionId, cause: string): Promise<void> {
    const name = this.#context.broker.metadata.image.topics.get(id.topicId)?.name ?? id.topicId;
    const message = `writing to ${name}-${id.partition} fails, and is retried: ${cause}`;
    const known = this.failureOf(id);
    if (known === message) return;
    if (known === undefined) this.#context.logger.warn("cannot write the ticks of schedules", { reason: message });
    await this.#table.write([
      { kind: "put", key: failurePrefix + partitionKey(id), value: failureCodec.encode(message) },
    ]);
  }

  #ticksOf({ batch }: Intent): readonly (LogRecord & { readonly name: string; readonly tickMs: number })[] {
    return Array.from(readRecords(batch, 0, this.#context.broker.compression), (record) => {
      const header = (name: string) => decodeUtf8(record.headers.find(({ key }) => key === name)!.value!);
      return { ...record, name: header(scheduleHeaders.name), tickMs: Number(header(scheduleHeaders.tick)) };
    });
  }
}

export function putIntent(intent: Intent): CatalogChange {
  return { kind: "put", key: intentPrefix + partitionKey(intent), value: intentCodec.encode(intent) };
}

export function putProgress(name: string, progress: Progress): CatalogChange {
  return { kind: "put", key: progressKey(name), value: progressCodec.encode(progress) };
}
