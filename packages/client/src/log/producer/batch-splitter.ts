// Rebuilds the batches of one partition so that no valid record fails because of its neighbours.
// Only a batch that is certainly not in the log may be split; batch-queue.ts decides that.

import type { Failure } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { type Unit, unitsOf } from "./batch-records.ts";
import { PendingBatch } from "./pending-batch.ts";
import type { QueueOptions } from "./queue-owner.ts";
import { oversizedRecord, recordRuleOf, type SizeLimit, sizeLimitOf } from "./rejections.ts";
import { bytesBoundOf } from "./whole-batch.ts";

/** How long a producer relies on a topic's batch size limit after learning it. The limit may have been raised since. */
const limitAgeMsMax = 300_000;

interface Group {
  readonly units: readonly Unit[];
  readonly failure?: Failure;
}

export class BatchSplitter {
  readonly #options: QueueOptions;
  #limit: SizeLimit | undefined;
  #limitMs = Number.NEGATIVE_INFINITY;

  constructor(options: QueueOptions) {
    this.#options = options;
  }

  /**
   * Remembers the topic's batch size limit, unless a newer one is known.
   * @param asOfMs when the request that revealed the limit was sent.
   */
  setLimit(limit: SizeLimit | undefined, asOfMs: number): void {
    if (limit === undefined || asOfMs < this.#limitMs) return;
    this.#limit = limit;
    this.#limitMs = asOfMs;
  }

  /**
   * Whether a batch must be split or re-encoded before it is sent, because the broker has rejected it or it
   * exceeds the topic's known size limit.
   */
  mustRebuild(batch: PendingBatch): boolean {
    if (batch.isWhole) return false;
    if (batch.rejection !== undefined) return true;
    if (batch.sizeBytes <= this.#bytesMax(batch)) return false;
    // A single record fails locally only by a limit that was read after it was sent.
    return (batch.builder ?? batch).recordCount > 1 || this.#limitMs >= batch.createdMs;
  }

  /**
   * Splits or re-encodes a batch that the broker has rejected, or that exceeds the topic's size limit.
   * @returns the encoded replacement batches in order. Those with a `failure` must be failed instead of sent.
   */
  rebuild(batch: PendingBatch): PendingBatch[] {
    const groups = this.#group(unitsOf(batch, this.#options.compression), batch);
    return groups.flatMap((group) => this.#pack(group, batch));
  }

  #bytesMax({ createdMs }: PendingBatch): number {
    return createdMs - this.#limitMs < limitAgeMsMax ? this.#limit!.bytes : Number.POSITIVE_INFINITY;
  }

  #builderFor(bytesTarget: number): BatchBuilder {
    return new BatchBuilder({ bytesTarget, bytesMax: Number.POSITIVE_INFINITY }, this.#options.compression);
  }

  #group(units: readonly Unit[], batch: PendingBatch): readonly Group[] {
    const { rejection } = batch;
    if (rejection === undefined || batch.sizeBytes > this.#bytesMax(batch)) return [{ units }];
    const rule = recordRuleOf(rejection);
    const isBad = (unit: Unit) => rule !== undefined && unit.some(rule.isBrokenBy);
    const first = units.findIndex(isBad);
    if (rule === undefined || first < 0) {
      const half = units.length >> 1;
      return [{ units: units.slice(0, half) }, { units: units.slice(half) }];
    }
    const failure = { code: rejection.code, message: rule.message };
    if (this.#options.stopOnError) {
      return [{ units: units.slice(0, first) }, { units: [units[first]!], failure }, { units: units.slice(first + 1) }];
    }
    return [{ units: units.filter((unit) => !isBad(unit)) }, { units: units.filter(isBad), failure }];
  }

  #pack({ units, failure }: Group, original: PendingBatch): PendingBatch[] {
    const { compression } = this.#options;
    const { codec } = original.format;
    const bytesMax = this.#bytesMax(original);
    const shared = this.#builderFor(bytesMax);
    const parts: PendingBatch[] = [];
    for (let at = 0; at < units.length;) {
      // A flow that may exceed the limit gets a batch of its own, and the broker decides on it.
      const isAlone = !hasSpace(shared, units[at]!, bytesMax);
      const builder = isAlone ? this.#builderFor(Number.POSITIVE_INFINITY) : shared;
      const part = new PendingBatch(
        original.ordinal,
        original.createdMs,
        original.deadlineMs,
        builder,
        0,
        original.generation,
        original.format,
      );
      appendUnit(part, units[at++]!);
      while (!isAlone && at < units.length && hasSpace(builder, units[at]!, bytesMax) && appendUnit(part, units[at]!))
        at += 1;
      part.seal(undefined, codec, compression, this.#options);
      part.chargedBytes = part.sizeBytes;
      part.inDoubtTopicIds = original.inDoubtTopicIds;
      part.failure = failure ?? (this.mustRebuild(part) ? oversizedRecord(part.bytes!, this.#limit!) : undefined);
      parts.push(part);
    }
    return parts;
  }

  /** Returns the broker's rejection, reworded for a batch of one record. */
  explain(batch: PendingBatch, rejection: Failure): Failure {
    if (batch.recordCount > 1) return rejection;
    const limit = sizeLimitOf(rejection);
    if (limit !== undefined) return oversizedRecord(batch.bytes!, limit);
    return { code: rejection.code, message: recordRuleOf(rejection)?.message ?? rejection.message };
  }
}

/**
 * Whether a group of records that must stay together surely fits into the batch being built. Always true for a
 * single record, whose size the builder checks itself.
 */
function hasSpace(builder: BatchBuilder, unit: Unit, bytesMax: number): boolean {
  return unit.length === 1 || builder.sizeBytes + bytesBoundOf(unit) <= bytesMax;
}

/**
 * Appends a group of records that must stay together to a batch that is still being built. If there are several,
 * the caller has checked that they fit.
 * @returns false, and appends nothing, if the builder rejects the first record.
 */
function appendUnit(batch: PendingBatch, unit: Unit): boolean {
  for (const { timestamp, key, value, headers, settled, ticket } of unit) {
    if (!batch.builder!.append(timestamp, key, value, headers)) return false;
    batch.trackRecord(timestamp, settled, ticket, key !== null);
  }
  batch.joinLast(unit.length);
  return true;
}
