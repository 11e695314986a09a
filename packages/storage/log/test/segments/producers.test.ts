// Sequence validation, duplicate detection and producer snapshots.

import { toOffset } from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { producerBatchesMax } from "../../src/producers/producer.ts";
import {
  decodeProducerSnapshot,
  encodeProducerSnapshot,
  type RestartPoint,
} from "../../src/producers/producer-snapshot.ts";
import { ProducerTable, producersMax } from "../../src/producers/producers.ts";
import { createSegmentedLog, openSegmentedLog } from "../../src/segmented-log/disk-segmented-log.ts";
import { batchAt, compression, contextOf, logDirectory, machine, topicConfig } from "./harness.ts";

const dayMs = 86_400_000;
const id = 7;

/** A table, and a producer's batches as they come. */
function producing(): {
  table: ProducerTable;
  send: (baseSequence: number, options?: { records?: number; epoch?: number; nowMs?: number }) => string;
} {
  const table = new ProducerTable(compression);
  let offset = 100;
  return {
    table,
    send(baseSequence, { records = 1, epoch = 0, nowMs = 0 } = {}) {
      const batch = batchAt(offset, { records, producer: { id, epoch, baseSequence } });
      const check = table.check(batch, nowMs, dayMs);
      if (check.kind === "refused") return check.failure.code;
      if (check.kind === "duplicate") return `duplicate of ${check.baseOffset} to ${check.lastOffset}`;
      table.note(batch, 0, nowMs);
      offset += records;
      return "new";
    },
  };
}

test("consecutive sequences are accepted from any starting value", () => {
  const { send } = producing();
  expect(send(500, { records: 3 })).toBe("new");
  expect(send(503, { records: 2 })).toBe("new");
  expect(send(505)).toBe("new");
});

test("a duplicate is matched by its sequence range and gets its original offsets", () => {
  const { send } = producing();
  for (const sequence of [0, 3, 6, 9, 12]) expect(send(sequence, { records: 3 })).toBe("new");
  expect(send(0, { records: 3 })).toBe("duplicate of 100 to 102");
  expect(send(12, { records: 3 })).toBe("duplicate of 112 to 114");
  // The same end and another beginning is another batch.
  expect(send(13, { records: 2 })).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
});

test("a sequence gap, or a sequence older than the remembered batches, is out of order", () => {
  const { send } = producing();
  for (let sequence = 0; sequence <= producerBatchesMax; sequence++) expect(send(sequence)).toBe("new");
  expect(send(producerBatchesMax + 2)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  expect(send(0)).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  expect(send(1)).toBe("duplicate of 101 to 101");
});

test("sequences wrap to 0", () => {
  const { send } = producing();
  expect(send(2 ** 31 - 2, { records: 4 })).toBe("new");
  expect(send(2)).toBe("new");
  expect(send(2 ** 31 - 2, { records: 4 })).toBe("duplicate of 100 to 103");
});

test("a newer epoch starts at sequence 0 and fences the older one", () => {
  const { send } = producing();
  expect(send(0)).toBe("new");
  expect(send(1, { epoch: 1 })).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER");
  expect(send(0, { epoch: 1 })).toBe("new");
  expect(send(1, { epoch: 0 })).toBe("INVALID_PRODUCER_EPOCH");
  // A batch from the older epoch is not a duplicate of one from the newer epoch.
  expect(send(0, { epoch: 1 })).toBe("duplicate of 101 to 101");
});

test("producers expire by write time, not by record timestamp", () => {
  const { send, table } = producing();
  expect(send(0, { nowMs: 0 })).toBe("new");
  expect(send(0, { nowMs: dayMs - 1 })).toBe("duplicate of 100 to 100");
  expect(send(41, { nowMs: dayMs })).toBe("new");
  expect(table.expire(dayMs + dayMs - 1, dayMs)).toBe(0);
  expect(table.expire(dayMs + dayMs, dayMs)).toBe(1);
  expect(table.size).toBe(0);
});

const restart: RestartPoint = {
  segmentBase: 90,
  bytes: 4_000_000_000,
  firstTimestampMs: -1,
  maxTimestampMs: 1_700_000_000_000,
  maxTimestampOffset: 99,
  indexedTimestampMs: 1_700_000_000_000,
  bytesSinceIndexEntry: 17,
  offsetEntries: 3,
  timeEntries: 2,
  epochs: [
    { epoch: 4, startOffset: 90 as never },
    { epoch: 6, startOffset: 95 as never },
  ],
};

test("a snapshot restores every producer's batches and the restart point", () => {
  const { table, send } = producing();
  for (let sequence = 0; sequence < 12; sequence += 2) send(sequence, { records: 2, nowMs: 77 });
  table.note(batchAt(200, { producer: { id: 3, epoch: 2, baseSequence: 5 } }), 0, 77);
  for (const point of [restart, undefined]) {
    const decoded = decodeProducerSnapshot(encodeProducerSnapshot(table.all(), point, compression), compression, 77);
    expect(decoded).toEqual({ producers: [table.get(3), table.get(id)], restart: point });
  }
});

test("a base snapshot with one batch per producer has no extension", () => {
  const { table } = producing();
  table.note(batchAt(200, { producer: { id: 3, epoch: 2, baseSequence: 5 } }), 0, 0);
  expect(encodeProducerSnapshot(table.all(), undefined, compression).length).toBe(10 + 46);
  expect(encodeProducerSnapshot([], undefined, compression).length).toBe(10);
});

test("a modified or random snapshot is rejected", async () => {
  const { table, send } = producing();
  for (let sequence = 0; sequence < 3; sequence++) send(sequence);
  const snapshot = encodeProducerSnapshot(table.all(), restart, compression);
  await fc.assert(
    fc.property(fc.nat(snapshot.length - 1), fc.integer({ min: 1, max: 255 }), (at, change) => {
      const changed = snapshot.slice();
      changed[at]! ^= change;
      expect(decodeProducerSnapshot(changed, compression, 0)).toBeUndefined();
    }),
  );
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 200 }), (rubbish) => {
      expect(decodeProducerSnapshot(rubbish, compression, 0)).toBeUndefined();
    }),
  );
  for (let length = 0; length < snapshot.length; length++)
    expect(decodeProducerSnapshot(snapshot.slice(0, length), compression, 0)).toBeUndefined();
});

test("a snapshot with a valid checksum but wrong counts is never read past its end", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ minLength: 4, maxLength: 300 }), (rest) => {
      const bytes = new Uint8Array(6 + rest.length);
      bytes[1] = 1;
      bytes.set(rest, 6);
      // Small counts, so that many get past the first check.
      bytes.set([0, 0, 0, bytes[9]! % 4], 6);
      new DataView(bytes.buffer).setUint32(2, compression.crc32c(bytes.subarray(6)));
      const decoded = decodeProducerSnapshot(bytes, compression, 0);
      expect((decoded?.producers.length ?? 0) * 46).toBeLessThanOrEqual(rest.length);
      for (const { lastSequences } of decoded?.producers ?? [])
        expect(lastSequences.length).toBeLessThanOrEqual(producerBatchesMax);
    }),
    { numRuns: 500 },
  );
});

test("eviction order survives a restart", async () => {
  const world = machine();
  await world.run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const log = await createSegmentedLog(contextOf(ports), logDirectory, topicConfig(), toOffset(0));
    const write = (producerId: number, to = log) => {
      const batch = batchAt(to.logEnd, { producer: { id: producerId, epoch: 0, baseSequence: 0 } });
      to.appendStamped(batch);
      return batch;
    };
    for (let producerId = producersMax; producerId > 1; producerId--) write(producerId);
    const last = write(1);
    await log.close();
    const opened = await openSegmentedLog(contextOf(ports), logDirectory, topicConfig(), { kind: "all" }, toOffset(0));
    write(producersMax + 1, opened);
    expect(opened.checkProducer(last, 0).kind).toBe("duplicate");
  });
});
