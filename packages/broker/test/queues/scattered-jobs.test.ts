// Jobs whose turns come far apart in the log: delayed ones, and those of mixed priorities.

import { RecordReader } from "@varve/record";
import { afterEach, expect, test, vi } from "vitest";
import { RecordCacheBudget } from "../../src/queues/records/record-cache.ts";
import { orders } from "../broker-rig.ts";
import { newEpoch, withQueues } from "./queue-rig.ts";

afterEach(() => vi.restoreAllMocks());

test("a scattered job costs one read of its batch, and the reads overlap", () =>
  withQueues(async (rig) => {
    const dueMs = Math.ceil(rig.clock.wallMs()) + 3_000;
    const job = (value, atMs) => ({ value, headers: { "varve.deliver.at": atMs } });
    const later = Array(49).fill(job("x".repeat(100), dueMs + 3_600_000));
    for (let at = 0; at < 40; at += 1) await rig.send([...later, at % 2 === 0 ? job(`${at}`, dueMs) : later[0]]);
    expect(await rig.values()).toEqual([]);
    const read = rig.partition.readCommitted.bind(rig.partition);
    const reads = { bytes: 0, open: 0, openMax: 0 };
    vi.spyOn(rig.partition, "readCommitted").mockImplementation(async (...request) => {
      reads.openMax = Math.max(reads.openMax, ++reads.open);
      await rig.sleep(10);
      const result = await read(...request);
      reads.open -= 1;
      reads.bytes += result.byteLength;
      return result;
    });
    const values = [];
    while (values.length < 20) values.push(...(await rig.values({ maxWaitMs: 5_000 })));
    expect(values).toEqual(Array.from({ length: 20 }, (_, at) => `${2 * at}`));
    expect(reads.bytes).toBeLessThanOrEqual(rig.partition.log.byteLength / 2);
    expect(reads.openMax).toBeGreaterThan(4);
  }));

test.each(["none", "zstd"])(
  "a pass over a backlog of mixed priorities (%s) serves several, and parses only those",
  (codec) =>
    withQueues(async (rig) => {
      const job = (offset) => ({ value: `${offset}`, headers: { "varve.priority": 1 + (offset % 20) } });
      const offsets = Array.from({ length: 600 }, (_, offset) => offset);
      for (let at = 0; at < 600; at += 200) await rig.send(offsets.slice(at, at + 200).map(job), { codec });
      const values = await rig.values({ maxRecords: 1 });
      // The next leader has no record in its cache, and space for a third of them.
      await rig.commit(newEpoch(orders, 1));
      vi.spyOn(RecordCacheBudget.prototype, "shareBytes", "get").mockReturnValue(120_000);
      const read = vi.spyOn(rig.partition, "readCommitted");
      const parse = vi.spyOn(RecordReader.prototype, "headers");
      while (values.length < 600) values.push(...(await rig.values({ maxRecords: values.length === 1 ? 29 : 30 })));
      expect(values.map(Number)).toEqual(offsets.toSorted((one, other) => (other % 20) - (one % 20)));
      expect(read.mock.calls.length).toBeLessThan(15);
      // The test parses each delivered record once more.
      expect(parse.mock.calls.length).toBeLessThan(3 * 600);
    }),
);
