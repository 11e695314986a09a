// Delayed jobs that fall due far apart in the log.

import { featureLevels } from "@varve/model";
import { expect, test, vi } from "vitest";
import { controllerWith, withQueues } from "./queue-rig.ts";

test("a scattered job costs one read of its batch, and the reads overlap", () =>
  withQueues(
    async (rig) => {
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
    },
    { controller: controllerWith(1, featureLevels.packedJobs) },
  ));
