// Which records a leader keeps as one run.

import { queueHeaders } from "@varve/model";
import { BatchBuilder, readRecords } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { JobBatches } from "../../src/queues/delivery/job-batches.ts";
import { readCommittedRecords } from "../../src/queues/records/committed-records.ts";
import { withQueues } from "./queue-rig.ts";

test.each(["none", "gzip"] as const)("a run ends at a rule, another key or another time (codec %s)", (codec) =>
  withQueues(async (rig) => {
    const nowMs = rig.clock.wallMs();
    const builder = new BatchBuilder({ bytesTarget: 1e6, bytesMax: 1e6 }, nodeCompression);
    const add = (timestampMs: number, key: string | null, ...names: string[]) => {
      const headers = names.map((name) => ({ key: name, value: name === "empty" ? null : "1" }));
      builder.append(timestampMs, key, String(builder.recordCount).repeat(100), headers);
    };
    add(nowMs, null);
    add(nowMs, null, "empty", "varve.priorities", "Varve.priority");
    add(nowMs, null, "empty", queueHeaders.priority, "own");
    add(nowMs, null);
    add(nowMs, "k");
    add(nowMs, "k", "own");
    add(nowMs + 1, "k");
    const batch = builder.finish({ codec });
    const records = [...readRecords(batch, 0, nodeCompression)];
    await rig.sendBatch(batch);
    const { runs } = await readCommittedRecords(rig.partition, rig.partition.led().leadership, 0, nodeCompression);
    expect(runs.map(({ count }) => count)).toEqual([2, 1, 1, 2, 1]);
    expect(runs.flatMap(({ rules }) => rules.map(({ key }) => key))).toEqual([queueHeaders.priority]);
    const singles = runs.flatMap((run) => run.split());
    expect(singles.map((run) => run.copy().record())).toEqual(records);
    const [copied] = new JobBatches(nodeCompression, [], 0).chunksOf([{ recordRuns: singles.slice(1) }], 0);
    expect([...readRecords(copied, 0, nodeCompression)]).toEqual(records.slice(1));
  }),
);
