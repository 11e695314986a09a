// A timestamp search does not skip over a missing segment.

import { toOffset } from "@varve/model";
import { expect, test } from "vitest";
import { createSegmentedLog, openSegmentedLog } from "../../src/segmented-log/disk-segmented-log.ts";
import { batchAt, contextOf, logDirectory, machine, topicConfig } from "./harness.ts";

const config = topicConfig({});
const zero = toOffset(0);
const timeOf = (offset: number) => 1_000 * (offset + 1);

test.each([
  ["the oldest segment", 0],
  ["a segment in the middle", 3],
])("if %s is missing, a search for a timestamp in it reports corruption", async (_, base) => {
  await machine().run(async (ports) => {
    await ports.disk.makeDirectory(logDirectory);
    const before = await createSegmentedLog(contextOf(ports), logDirectory, config, zero);
    for (let offset = 0; offset < 9; offset++) {
      if (offset % 3 === 0) await before.roll();
      before.appendStamped(batchAt(offset, { timestampMs: timeOf(offset) }));
    }
    const position = await before.sync();
    await before.close();
    await ports.disk.unlink(`${logDirectory}/0000000000000000000${base}.log`);
    const log = await openSegmentedLog(contextOf(ports), logDirectory, config, { kind: "position", position }, zero);
    const resumeAt = toOffset(base + 3);
    expect(await log.findByTime(timeOf(base + 1), log.logEnd)).toMatchObject({ kind: "damaged", from: base, resumeAt });
    expect(log.isCorrupt).toBe(true);
    expect(await log.findByTime(timeOf(7), log.logEnd, resumeAt)).toMatchObject({ kind: "batches", nextOffset: 8 });
  });
});
