// Each round of Kafka's cleaner, repeated on Kafka's input: the same records and delete horizons remain.

import { readFileSync } from "node:fs";
import { transactionalProducerId } from "@varve/model";
import {
  buildGapBatch,
  hasDeleteHorizon,
  isTransactional,
  readBatchHeader,
  readRecords,
  stampProducer,
  walkBatches,
} from "@varve/record";
import { expect, test, vi } from "vitest";
import { at, machine } from "../harness.ts";
import { compression, readAll } from "../segments/harness.ts";
import { compact, compacted, openLog } from "./rig.ts";

type Segments = readonly { readonly baseOffset: string; readonly hex: string }[];
type Round = Record<"nowMs" | "firstDirtyOffset" | "firstUncleanableOffset", string> &
  Record<"before" | "after", Segments>;

const cases = readFileSync(new URL("../fixtures/compaction.jsonl", import.meta.url), "utf8")
  .trim()
  .split("\n")
  .map(
    (line) => JSON.parse(line) as { case: number; deleteRetentionMs: string; segmentBytes: number; rounds: Round[] },
  );

function batchesIn(segments: Segments): Uint8Array[] {
  const bytes = Uint8Array.from(Buffer.from(segments.map(({ hex }) => hex).join(""), "hex"));
  const batches: Uint8Array[] = [];
  walkBatches(bytes, (start, size) => batches.push(bytes.slice(start, start + size)));
  // Only ids from the reserved range open transactions.
  for (const batch of batches) {
    const { attributes, producerId, producerEpoch: epoch, baseSequence } = readBatchHeader(batch);
    if (isTransactional(attributes))
      stampProducer(batch, 0, { id: transactionalProducerId(producerId, 0), epoch, baseSequence }, compression);
  }
  return batches;
}

function survivors(batches: readonly Uint8Array[]) {
  return batches.flatMap((batch) => {
    const { attributes, baseTimestamp, producerId, baseSequence } = readBatchHeader(batch);
    const horizon = hasDeleteHorizon(attributes) ? baseTimestamp : undefined;
    const hex = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString("hex");
    return [...readRecords(batch, 0, compression)].map(({ offset, timestamp, key, value }) => ({
      offset,
      timestamp,
      key: hex(key),
      value: hex(value),
      horizon,
      producerId,
      baseSequence,
    }));
  });
}

test.each(cases)("case $case", async ({ deleteRetentionMs, segmentBytes, rounds }) => {
  const config = compacted({ "delete.retention.ms": Number(deleteRetentionMs), "segment.bytes": segmentBytes });
  for (const round of rounds) {
    await machine().run(async (ports) => {
      vi.spyOn(ports.clock, "wallMs").mockReturnValue(Number(round.nowMs));
      const { log } = await openLog(ports, config);
      const bases = round.before.map(({ baseOffset }) => Number(baseOffset));
      // Kafka stops at the last stable offset. Here the active segment begins where it stopped.
      const rolls = bases.filter((base) => base <= Number(round.firstUncleanableOffset));
      for (const batch of batchesIn(round.before)) {
        const header = readBatchHeader(batch);
        const gap = { ...header, baseOffset: log.logEnd, lastOffset: header.baseOffset - 1 };
        if (log.logEnd < header.baseOffset) log.appendAsFollower(buildGapBatch(gap, compression));
        log.appendAsFollower(batch);
        if (rolls.includes(log.logEnd)) await log.segments.roll();
      }
      await log.segments.cleaner.save({ cleanedOffset: at(Number(round.firstDirtyOffset)) });
      await compact(log);
      expect(survivors(await readAll(log, 0, log.logEnd))).toEqual(survivors(batchesIn(round.after)));
    });
  }
});
