// Finds the transactions that wrote the tail of a log, before a former primary discards it.

import type { OpenTransaction } from "@varve/api";
import type { LogCopy } from "@varve/broker";
import { failureOf, type Offset } from "@varve/model";
import { attributesOf, isControl, isTransactional, readBatchHeader, walkBatches } from "@varve/record";
import { sleep, TimeSlicer } from "@varve/runtime";
import type { MirrorContext } from "../context.ts";

export interface TailWriters {
  /**
   * Whether the end of the log, which is about to be discarded, may hold part of a transaction. Also true if it
   * cannot be read in full.
   */
  readonly hasTransactions: boolean;
  /**
   * Each producer's last transaction in the part of the log to be discarded. The group offsets that it carries may
   * not be committed yet.
   */
  readonly lastTransactions: readonly OpenTransaction[];
}

const readBytesMax = 1_048_576;
const readAttemptsMax = 3;
const readBackoffMs = 100;

/**
 * Finds the transactions that wrote a log's records from `from` to its end. Open transactions count too, since the
 * source's markers will end them.
 * @throws {ClusterError}
 */
export async function findTailWriters({ ports }: MirrorContext, copy: LogCopy, from: Offset): Promise<TailWriters> {
  const { id, log } = copy.partition;
  const epochs = new Map(Array.from(log.openTransactions(), (producer) => [producer.id, producer.epoch]));
  let hasTransactions = epochs.size > 0 || from < log.logStart;
  let next = Math.max(from, log.logStart);

  function visit(batch: Uint8Array): void {
    const { lastOffset, producerId, producerEpoch } = readBatchHeader(batch);
    const attributes = attributesOf(batch, 0);
    next = lastOffset + 1;
    hasTransactions ||= isTransactional(attributes);
    if (isTransactional(attributes) && !isControl(attributes)) epochs.set(producerId, producerEpoch);
  }

  /**
   * Reads the next batches of the records that are about to be discarded. Returns none if the disk keeps failing,
   * since unreadable records must not block the truncation that removes them.
   */
  async function readNext(): Promise<readonly Uint8Array[]> {
    for (let attempts = 0; attempts < readAttemptsMax; attempts += 1) {
      try {
        return await copy.read(next as Offset, readBytesMax);
      } catch (error) {
        failureOf(error);
        await sleep(ports.clock, readBackoffMs);
        copy.check();
      }
    }
    return [];
  }

  let skipCount = 1;
  const slicer = new TimeSlicer(ports.clock);
  while (next < log.logEnd) {
    copy.check();
    const before = next;
    for (const chunk of await readNext()) walkBatches(chunk, (at, size) => visit(chunk.subarray(at, at + size)));
    if (next > before) skipCount = 1;
    else {
      hasTransactions = true;
      const corrupt = log.corruptOffsets.find((range) => range.from <= before && before < range.below);
      // A disk error does not tell where the log is readable again.
      next = Math.min(corrupt?.below ?? before + skipCount, log.logEnd);
      skipCount *= 2;
      ports.logger.warn("discarding unreadable offsets; the topic's transactional writers go back", {
        partition: `${copy.partition.topicName}-${id.partition}`,
        from: before,
        below: next,
      });
    }
    if (slicer.shouldYield) await slicer.yieldNow();
  }
  return {
    hasTransactions,
    lastTransactions: Array.from(epochs, ([producerId, producerEpoch]) => ({ id, producerId, producerEpoch })),
  };
}
