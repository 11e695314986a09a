// Rebuilds the batches of one partition so that no valid record fails because of its neighbours.
// Only a batch that is certainly not in the log may be split; batch-queue.ts decides that.

import type { Failure } from "@varve/model";
import { attributesOf, BatchBuilder, codecOf } from "@varve/record";
import { type BatchRecord, recordsOf } from "./batch-records.ts";
import { PendingBatch } from "./pending-batch.ts";
import type { QueueOptions } from "./queue-owner.ts";
import { oversizedRecord, recordRuleOf, type SizeLimit, sizeLimitOf } from "./rejections.ts";

/** A size limit is forgotten after this long, since it may have been raised. */
const limitAgeMsMax = 300_000;

interface Group {
  readonly records: readonly BatchRecord[];
  readonly failure?: Failure;
}

export class BatchSplitter {
  readonly #options: QueueOptions;
  #limit: SizeLimit | undefined;
  #limitMs = Number.NEGATIVE_INFINITY;

  constructor(options: QueueOptions) {
    this.#options = options;
  }

  get isCompressing(): boolean {
    return this.#options.codec !== "none";
  }

  /** @param asOfMs when the request that revealed the limit was sent. */
  setLimit(limit: SizeLimit | undefined, asOfMs: number): void {
    if (limit === undefined || asOfMs < this.#limitMs) return;
    this.#limit = limit;
    this.#limitMs = asOfMs;
  }

  /** Whether the batch cannot be sent as it is. */
  mustRebuild(batch: PendingBatch): boolean {
    if (batch.isWhole) return false;
    if (batch.rejection !== undefined) return true;
    if (batch.sizeBytes <= this.#bytesMax(batch)) return false;
    // A single record fails locally only by a limit that was read after it was sent.
    return (batch.builder ?? batch).recordCount > 1 || this.#limitMs >= batch.createdMs;
  }

  /** Whether a rejected batch was left uncompressed for older readers, and might fit if compressed. */
  mayCompress(batch: PendingBatch): boolean {
    const isUncompressed = this.isCompressing && codecOf(attributesOf(batch.bytes!, 0)) === "none";
    return isUncompressed && this.#limit?.allowsAnyRatio === true && batch.sizeBytes > this.#bytesMax(batch);
  }

  /** @param batch sealed. @returns sealed replacements in order; those with a `failure` are not to be sent. */
  rebuild(batch: PendingBatch): PendingBatch[] {
    const groups = this.#group(recordsOf(batch, this.#options.compression), batch);
    return groups.flatMap((group) => this.#pack(group, batch));
  }

  #bytesMax({ createdMs }: PendingBatch): number {
    return createdMs - this.#limitMs < limitAgeMsMax ? this.#limit!.bytes : Number.POSITIVE_INFINITY;
  }

  #group(records: readonly BatchRecord[], batch: PendingBatch): readonly Group[] {
    const { rejection } = batch;
    if (rejection === undefined || batch.sizeBytes > this.#bytesMax(batch)) return [{ records }];
    const rule = recordRuleOf(rejection);
    const first = rule === undefined ? -1 : records.findIndex(rule.isBrokenBy);
    if (rule === undefined || first < 0) {
      const half = records.length >> 1;
      return [{ records: records.slice(0, half) }, { records: records.slice(half) }];
    }
    const failure = { code: rejection.code, message: rule.message };
    if (this.#options.stopOnError) {
      return [
        { records: records.slice(0, first) },
        { records: [records[first]!], failure },
        { records: records.slice(first + 1) },
      ];
    }
    return [
      { records: records.filter((record) => !rule.isBrokenBy(record)) },
      { records: records.filter(rule.isBrokenBy), failure },
    ];
  }

  #pack({ records, failure }: Group, original: PendingBatch): PendingBatch[] {
    const { codec, compression } = this.#options;
    const builder = new BatchBuilder(
      { bytesTarget: this.#bytesMax(original), bytesMax: Number.POSITIVE_INFINITY },
      compression,
    );
    const uncompressedBytesMax = this.#limit?.allowsAnyRatio === true ? this.#bytesMax(original) : undefined;
    const parts: PendingBatch[] = [];
    for (let at = 0; at < records.length; ) {
      const part = new PendingBatch(
        original.ordinal,
        original.createdMs,
        original.deadlineMs,
        builder,
        0,
        original.generation,
      );
      for (; at < records.length; at += 1) {
        const { timestamp, key, value, headers, settled, ticket } = records[at]!;
        if (!builder.append(timestamp, key, value, headers)) break;
        part.trackRecord(timestamp, settled, ticket);
      }
      part.seal(undefined, codec, compression, this.#options.isTransactional, uncompressedBytesMax);
      part.chargedBytes = part.sizeBytes;
      part.inDoubtTopicIds = original.inDoubtTopicIds;
      part.failure =
        failure ?? (this.mustRebuild(part) ? oversizedRecord(part.bytes!, this.#limit!, codec) : undefined);
      parts.push(part);
    }
    return parts;
  }

  /** The broker's rejection, reworded for a batch of one record. */
  explain(batch: PendingBatch, rejection: Failure): Failure {
    if (batch.recordCount > 1) return rejection;
    const limit = sizeLimitOf(rejection);
    if (limit !== undefined) return oversizedRecord(batch.bytes!, limit, this.#options.codec);
    return { code: rejection.code, message: recordRuleOf(rejection)?.message ?? rejection.message };
  }
}
