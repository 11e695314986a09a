// Finds out whether a copy that is far behind has missed a tombstone. It has not if the source still has, for each
// key that is live in the copy, the same record or a later committed one.

import type { LogCopy } from "@varve/broker";
import { latin1Of, type Offset, queueHeaders } from "@varve/model";
import {
  attributesOf,
  baseTimestampOf,
  hasDeleteHorizon,
  isControl,
  isTransactional,
  lastOffsetOf,
  producerIdOf,
  RecordReader,
  readControlBatch,
} from "@varve/record";
import { runInSteps, TimeSlicer } from "@varve/runtime";
import type { MirrorContext } from "../context.ts";
import { batchesOf, type SourceLog } from "./source-log.ts";

interface KeyVersion {
  readonly key: string;
  readonly offset: number;
  readonly isTombstone: boolean;
  readonly timestampMs: number;
  /** The delete horizon of the record's batch, if compaction has set one (KIP-534). */
  readonly horizonMs: number | undefined;
}

const readBytes = 1_048_576;
const bytesPerVersion = 96;

/**
 * Thrown if a mirrored partition's keys cannot be compared with the source's, for example because they
 * exceed the memory limit. A retry would not help.
 */
class Incomparable extends Error {}

/**
 * Checks that a mirrored partition has missed no tombstone, by finding each of its live keys in the source. Reads
 * the whole local log, which must not grow meanwhile, and the source's log until every key has been found.
 * @returns a wall-clock time before which the source compacted no tombstone that the mirror needs. It is 0 if the
 * source lacks a key, or if the logs cannot be compared.
 * @throws {ClusterError}
 */
export async function compareKeys(context: MirrorContext, copy: LogCopy, source: SourceLog): Promise<number> {
  // The source may also have removed the marker that ends such a transaction.
  if ([...copy.partition.log.openTransactions()].length > 0) return 0;
  const { memory, comparedBytesMax } = context.host;
  // The keys of open transactions have a separate limit of the same size.
  memory.held += 2 * comparedBytesMax;
  try {
    const { logStart } = await source.bounds();
    return await findInSource(context, copy, source, await liveKeys(context, copy, logStart));
  } catch (error) {
    if (error instanceof Incomparable) return 0;
    throw error;
  } finally {
    memory.held -= 2 * comparedBytesMax;
  }
}

/**
 * Reads a mirrored partition, and maps each key that is not deleted to the offset of its latest value.
 * Records below the source's start offset are ignored, since the mirror is about to delete them.
 */
async function liveKeys(context: MirrorContext, copy: LogCopy, sourceStart: Offset): Promise<Map<string, number>> {
  const { logStart, logEnd } = copy.partition.log;
  const start = Math.max(logStart, sourceStart) as Offset;
  const live = new Map<string, number>();
  let heldBytes = 0;
  const versions = new CommittedVersions(context, ({ key, offset, isTombstone }) => {
    if (offset < (live.get(key) ?? start)) return;
    heldBytes += costOf(key) * (Number(!isTombstone) - Number(live.has(key)));
    if (heldBytes > context.host.comparedBytesMax) throw new Incomparable();
    if (isTombstone) live.delete(key);
    else live.set(key, offset);
  });
  for (let from = start; from < logEnd;) {
    copy.check();
    const batches = batchesOf(await copy.read(from, readBytes));
    if (batches.length === 0) throw new Incomparable();
    from = await versions.add(batches);
  }
  return live;
}

/**
 * Checks that a mirror's keys still exist in the source: reads the source's log, and removes from
 * `unseen` each key found at the same or a later offset.
 * @returns a wall time as of which the copy has missed no tombstone, or 0 if the source lacks a key.
 */
async function findInSource(
  context: MirrorContext,
  copy: LogCopy,
  source: SourceLog,
  unseen: Map<string, number>,
): Promise<number> {
  const retentionMs = copy.partition.config["delete.retention.ms"];
  let currentAtMs = context.ports.clock.wallMs();
  const versions = new CommittedVersions(context, ({ key, offset, isTombstone, timestampMs, horizonMs }) => {
    if (offset < (unseen.get(key) ?? Number.POSITIVE_INFINITY)) return;
    unseen.delete(key);
    if (!isTombstone) return;
    if (horizonMs !== undefined) currentAtMs = Math.min(currentAtMs, horizonMs - retentionMs);
    // Kafka before 3.1 sets no horizon, and keeps a tombstone by the age of its segment.
    else if (context.mirror.protocol === "kafka") currentAtMs = Math.min(currentAtMs, timestampMs);
  });
  let from: Offset | undefined;
  // The second pass finds the keys that were written again, and compacted, during the first.
  for (let pass = 0; pass < 2 && unseen.size > 0; pass += 1) {
    const { logStart, highWatermark } = await source.bounds();
    from ??= logStart;
    while (from < highWatermark && unseen.size > 0) {
      copy.check();
      from = await versions.add(await source.read(from, highWatermark, readBytes));
    }
  }
  return unseen.size === 0 ? currentAtMs : 0;
}

/** Visits the keyed records of consecutive batches. A transaction's records are visited at its commit marker. */
class CommittedVersions {
  readonly #ports: MirrorContext["ports"];
  readonly #visit: (version: KeyVersion) => void;
  readonly #reader: RecordReader;
  /** The records of each undecided transaction, by producer id. */
  readonly #pending = new Map<number, KeyVersion[]>();
  readonly #pendingBytesMax: number;
  #pendingBytes = 0;

  constructor({ host, ports }: MirrorContext, visit: (version: KeyVersion) => void) {
    this.#ports = ports;
    this.#pendingBytesMax = host.comparedBytesMax;
    this.#visit = visit;
    this.#reader = new RecordReader(ports.compression);
  }

  /** Visits the committed records of the next batches. @returns the offset after the last batch. */
  async add(batches: readonly Uint8Array[]): Promise<Offset> {
    const slicer = new TimeSlicer(this.#ports.clock);
    for (const batch of batches) {
      if (isControl(attributesOf(batch, 0))) this.#endTransaction(batch);
      else await this.#addRecords(batch);
      if (slicer.shouldYield) await slicer.yieldNow();
    }
    return (lastOffsetOf(batches.at(-1)!, 0) + 1) as Offset;
  }

  async #addRecords(batch: Uint8Array): Promise<void> {
    const { clock } = this.#ports;
    const reader = this.#reader;
    const attributes = attributesOf(batch, 0);
    const horizonMs = hasDeleteHorizon(attributes) ? baseTimestampOf(batch, 0) : undefined;
    // Compaction also passes over a batch that it cannot parse.
    if (!(await runInSteps(clock, reader.tryOpen(batch)))) return;
    const addRecord = () => {
      const { offset, isTombstone, timestamp: timestampMs } = reader;
      if (reader.key === null) return;
      // A redriven record supersedes no other record of its key, so it stands only for itself.
      const isRedriven = reader.headers([queueHeaders.onlyGroup]).length > 0;
      const key = isRedriven ? `${offset}` : `:${latin1Of(reader.key)}`;
      const version = { key, offset, isTombstone, timestampMs, horizonMs };
      if (isTransactional(attributes)) this.#hold(producerIdOf(batch, 0), version);
      else this.#visit(version);
    };
    await runInSteps(clock, reader.scan(addRecord));
  }

  #hold(producerId: number, version: KeyVersion): void {
    this.#pendingBytes += costOf(version.key);
    if (this.#pendingBytes > this.#pendingBytesMax) throw new Incomparable();
    if (!this.#pending.has(producerId)) this.#pending.set(producerId, []);
    this.#pending.get(producerId)!.push(version);
  }

  #endTransaction(marker: Uint8Array): void {
    const versions = this.#pending.get(producerIdOf(marker, 0));
    if (versions === undefined) return;
    this.#pending.delete(producerIdOf(marker, 0));
    const isCommit = readControlBatch(marker, 0, this.#ports.compression)[0]?.type === "COMMIT";
    for (const version of versions) {
      this.#pendingBytes -= costOf(version.key);
      if (isCommit) this.#visit(version);
    }
  }
}

function costOf(key: string): number {
  return bytesPerVersion + 2 * key.length;
}
