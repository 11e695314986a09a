// Checkpoint encoding, validation and atomic replacement.

import { CorruptionError, type Offset, partitionKey } from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  logStartFile,
  readLogStarts,
  readRecoveryPoints,
  recoveryPointFile,
  writeLogStarts,
  writeRecoveryPoints,
} from "../src/directory/checkpoint.ts";
import { machine, partition } from "./harness.ts";
import { scriptCompression } from "./history/batches.ts";

const position = { offset: 1234 as Offset, segmentBase: 1000 as Offset, bytes: 4321 };
const points = {
  generation: { number: 12, salt: 4_000_000_000 },
  floorLsn: 900,
  recoveryPoints: new Map(
    [0, 7].map((number) => [
      partitionKey(partition(number)),
      { id: partition(number), position, coveredLsn: 890 + number },
    ]),
  ),
};

test("recovery points round-trip in Kafka's format", async () => {
  await machine().run(async ({ clock, disk }) => {
    await writeRecoveryPoints({ clock, disk }, points, scriptCompression);
    expect(await readRecoveryPoints(disk, scriptCompression)).toEqual(points);
    const file = await disk.open(recoveryPointFile, "read");
    const bytes = new Uint8Array(file.size);
    await file.read(bytes, 0);
    expect(new TextDecoder().decode(bytes).split("\n").slice(0, 5)).toEqual([
      "1",
      "2",
      "12 4000000000 900",
      "AAAAAAAAAAAAAAAAAAAAAA 0 1234 1000 4321 890",
      "AAAAAAAAAAAAAAAAAAAAAA 7 1234 1000 4321 897",
    ]);
  });
});

test("log starts round-trip, and a missing file reads as empty", async () => {
  await machine().run(async ({ clock, disk }) => {
    expect(await readLogStarts(disk, scriptCompression)).toEqual(new Map());
    const start = { id: partition(3), offset: 55 as Offset, lsn: 66 };
    await writeLogStarts({ clock, disk }, [start], scriptCompression);
    expect(await readLogStarts(disk, scriptCompression)).toEqual(new Map([[partitionKey(start.id), start]]));
  });
});

test("malformed text is reported as corruption, with the file name", async () => {
  await machine().run(async ({ disk }) => {
    const texts = await fc.sample(
      fc.oneof(fc.string({ unit: "binary" }), fc.constantFrom("", "1\n0\n", "1\n1000000000\n1 1 1\n", "0\n0\n\n")),
      15,
    );
    for (const [number, text] of texts.entries()) {
      for (const [path, read] of [
        [recoveryPointFile, readRecoveryPoints],
        [logStartFile, readLogStarts],
      ] as const) {
        if (number > 0) await disk.unlink(path);
        const file = await disk.open(path, "create");
        file.writeSync(new TextEncoder().encode(text), 0);
        await file.close();
        await expect(read(disk, scriptCompression), JSON.stringify(text)).rejects.toSatisfy(
          (error) => error instanceof CorruptionError && error.file === path,
        );
      }
    }
  });
});

test("power loss during a replacement leaves the old or the new checkpoint", async () => {
  for (let effect = 1; effect <= 7; effect++) {
    for (const moment of ["before", "torn", "after"] as const) {
      const under = machine(effect);
      await under.run(({ clock, disk }) => writeRecoveryPoints({ clock, disk }, points, scriptCompression));
      under.disk.dieAt(under.disk.effects + effect, moment, "power");
      await under.run(({ clock, disk }) =>
        writeRecoveryPoints({ clock, disk }, { ...points, floorLsn: 950 }, scriptCompression),
      );
      const found = await under.run(async ({ disk }) => (await readRecoveryPoints(disk, scriptCompression))?.floorLsn);
      expect([900, 950]).toContain(found.kind === "finished" ? found.value : undefined);
    }
  }
});
