// Shows that a search by time does not step over a segment that is missing; cluster seed 431 of the simulation did.

import { toOffset } from "@varve/model";
import { expect, test } from "vitest";
import { createSegmentedLog, openSegmentedLog } from "../../src/segments/segmented-log.ts";
import { batchAt, contextOf, folder, machine, topicConfig } from "./harness.ts";

const config = topicConfig({});
const zero = toOffset(0);
const timeOf = (offset: number) => 1_000 * (offset + 1);

test.each([
  ["the oldest segment", 0],
  ["a segment in the middle", 3],
])("where %s is missing, a search for a time in it answers the damage", async (_, base) => {
  await machine().run(async (ports) => {
    await ports.disk.makeFolder(folder);
    const before = await createSegmentedLog(contextOf(ports), folder, config, zero);
    for (let offset = 0; offset < 9; offset++) {
      if (offset % 3 === 0) await before.roll();
      before.appendStamped(batchAt(offset, { timestampMs: timeOf(offset) }));
    }
    const position = await before.sync();
    await before.close();
    await ports.disk.unlink(`${folder}/0000000000000000000${base}.log`);
    const log = await openSegmentedLog(contextOf(ports), folder, config, { kind: "position", position }, zero);
    const resumeAt = toOffset(base + 3);
    expect(await log.findByTime(timeOf(base + 1), log.logEnd)).toMatchObject({ kind: "damaged", from: base, resumeAt });
    expect(log.isDamaged).toBe(true);
    expect(await log.findByTime(timeOf(7), log.logEnd, resumeAt)).toMatchObject({ kind: "batches", nextOffset: 8 });
  });
});
