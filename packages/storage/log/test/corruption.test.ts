// Corruption is reported with file and position; torn writes are not mistaken for it.

import { CorruptionError, type Offset } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { DiskOnly } from "@varve/sim";
import { expect, test } from "vitest";
import { commitAlignmentBytes, frameHeaderBytes } from "../src/journal/frame.ts";
import { append, appendDurably, batch, contents, durable, machine, open, partition, topicConfig } from "./harness.ts";

const journal = "journal/0000.journal";

/** Crashes after four single-frame commits, with no later recovery point. */
async function fourRounds(seed = 1): Promise<DiskOnly> {
  const under = machine(seed);
  await under.run(async (ports) => {
    const log = await (await open(ports)).create(partition(0), "orders", topicConfig);
    for (let round = 0; round < 4; round++) await appendDurably(ports, log, batch(2, 50));
  });
  under.machine.kill("process");
  return under;
}

/** Each commit's position and length. */
function rounds(under: DiskOnly): readonly { readonly at: number; readonly bytes: number }[] {
  const bytes = under.disk.contents(journal);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const found: { at: number; bytes: number }[] = [];
  for (let at = 0; at + frameHeaderBytes < bytes.length; at += commitAlignmentBytes) {
    const length = view.getUint32(at + 4);
    if (length > 0) found.push({ at, bytes: length });
  }
  return found;
}

test("any bit flip in a commit followed by another is reported with file and position", async () => {
  const under = await fourRounds();
  const written = rounds(under);
  expect(written.length).toBeGreaterThanOrEqual(5);
  for (const { at, bytes } of written.slice(0, -1)) {
    for (let position = at; position < at + bytes; position += 3) {
      under.disk.flipBit(journal, position, position % 8);
      const opening = under.run((ports) => open(ports));
      await expect(opening, `bit ${position % 8} of byte ${position}`).rejects.toSatisfy(
        (error) =>
          error instanceof CorruptionError &&
          error.file === journal &&
          error.position <= position &&
          position - error.position < 2 * commitAlignmentBytes,
      );
      under.machine.kill("process");
      under.disk.flipBit(journal, position, position % 8);
    }
  }
  const opened = await under.run(async (ports) => (await open(ports)).get(partition(0))!.logEnd);
  expect(opened).toEqual({ kind: "finished", value: 8 });
});

test("an unreadable journal sector is corruption only where a live frame could be", async () => {
  const written = rounds(await fourRounds());
  const unused = written.at(-1)!.at + 3 * commitAlignmentBytes;
  for (const { at } of written) {
    const under = await fourRounds();
    under.disk.markBadSector(journal, at);
    await expect(under.run((ports) => open(ports))).rejects.toMatchObject({ file: journal, position: at });
  }
  const under = await fourRounds();
  under.disk.markBadSector(journal, unused);
  expect(await under.run(async (ports) => (await open(ports)).get(partition(0))!.logEnd)).toEqual({
    kind: "finished",
    value: 8,
  });
});

test("a failed startup leaves the corrupt journal unchanged", async () => {
  const under = await fourRounds();
  under.disk.flipBit(journal, rounds(under)[1]!.at + 20);
  const before = under.disk.contents(journal);
  for (let attempt = 0; attempt < 3; attempt++) {
    await expect(under.run((ports) => open(ports))).rejects.toBeInstanceOf(CorruptionError);
    under.machine.kill("process");
  }
  expect(under.disk.contents(journal)).toEqual(before);
});

test("corruption in the last commit is treated as a torn write", async () => {
  const under = await fourRounds();
  under.disk.flipBit(journal, rounds(under).at(-1)!.at + 70);
  expect(await under.run(async (ports) => (await open(ports)).get(partition(0))!.logEnd)).toEqual({
    kind: "finished",
    value: 6,
  });
});

test("a frame lost inside the last commit ends the journal, even if later frames survive", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports);
    const logs = await Promise.all(
      [0, 1, 2].map(async (number) => store.create(partition(number), "orders", topicConfig)),
    );
    // One turn, so one commit.
    for (const log of logs) await append(log, batch(1, 30));
    await durable(ports, logs[2]!);
  });
  under.machine.kill("process");
  const { at, bytes } = rounds(under).at(-1)!;
  under.disk.overwrite(journal, at + bytes, new Uint8Array(frameHeaderBytes));
  const ends = await under.run(async (ports) => {
    const store = await open(ports);
    return [0, 1, 2].map((number) => store.get(partition(number))!.logEnd);
  });
  // The journal cannot show that the later batches were synced, but they are intact in the
  // segments.
  expect(ends).toEqual({ kind: "finished", value: [1, 1, 1] });
});

test("a zeroed journal block is corruption if a later commit exists", async () => {
  for (const { at } of rounds(await fourRounds()).slice(0, -1)) {
    const under = await fourRounds();
    under.disk.overwrite(journal, at, new Uint8Array(commitAlignmentBytes));
    await expect(
      under.run((ports) => open(ports)),
      `block at ${at}`,
    ).rejects.toBeInstanceOf(CorruptionError);
  }
});

test("a read reports a bit flip below the recovery point, and later batches stay readable", async () => {
  const under = machine();
  await under.run(async (ports) => {
    const store = await open(ports, { tailBytesMax: 0 });
    const log = await store.create(partition(0), "orders", topicConfig);
    for (let number = 0; number < 20; number++) await append(log, batch(1, 200));
    await durable(ports, log);
    await store.close();
  });
  const file = "AAAAAAAAAAAAAAAAAAAAAA-0/00000000000000000000.log";
  const size = under.disk.contents(file).length / 20;
  under.disk.flipBit(file, 3 * size + 100, 2);
  const outcome = await under.run(async (ports) => {
    const log = (await open(ports, { tailBytesMax: 0 })).get(partition(0))!;
    const below = await log.read(0 as Offset, 100_000, 3 as Offset);
    const corrupt = await log.read(3 as Offset, 100_000, log.logEnd);
    if (corrupt.kind !== "damaged") throw new Error(`a read of corrupt data returned ${corrupt.kind}`);
    const behind = await log.read(corrupt.resumeAt, 100_000, log.logEnd);
    return {
      below: below.kind,
      error: corrupt.error,
      resumeAt: corrupt.resumeAt,
      behind: behind.kind === "batches" ? behind.nextOffset : behind.kind,
    };
  });
  expect(outcome).toMatchObject({
    kind: "finished",
    value: { below: "batches", error: { file, position: 3 * size }, behind: 20 },
  });
});

test("any bit flip in the recovery point checkpoint is detected before anything is truncated", async () => {
  const under = await fourRounds();
  const name = "recovery-point-offset-checkpoint";
  const { length } = under.disk.contents(name);
  for (let position = 0; position < length; position++) {
    under.disk.flipBit(name, position, position % 8);
    await expect(
      under.run((ports) => open(ports)),
      `byte ${position}`,
    ).rejects.toMatchObject({ name: "CorruptionError", file: name });
    under.machine.kill("process");
    under.disk.flipBit(name, position, position % 8);
  }
});

test("a missing journal fails startup, and an empty one recovers from the segments alone", async () => {
  const under = await fourRounds();
  await under.run(async ({ disk }) => {
    for (const name of await disk.list("journal")) await disk.unlink(`journal/${name}`);
  });
  await expect(under.run((ports) => open(ports))).rejects.toMatchObject({
    name: "CorruptionError",
    file: "journal",
    message: expect.stringContaining("empty file 0000.journal"),
  });
  under.machine.kill("process");
  await under.run(async ({ disk }) => (await disk.open("journal/0000.journal", "create")).close());
  expect(await under.run(async (ports) => (await open(ports)).get(partition(0))!.logEnd)).toEqual({
    kind: "finished",
    value: 8,
  });
});

test("a missing partition directory is reported, not recreated", async () => {
  const under = await fourRounds();
  await under.run(async ({ disk, clock }) => {
    for (const name of await disk.list("AAAAAAAAAAAAAAAAAAAAAA-0"))
      await disk.unlink(`AAAAAAAAAAAAAAAAAAAAAA-0/${name}`);
    await disk.removeDirectory("AAAAAAAAAAAAAAAAAAAAAA-0");
    await sleep(clock, 1);
  });
  await expect(under.run((ports) => open(ports))).rejects.toMatchObject({
    name: "CorruptionError",
    file: "AAAAAAAAAAAAAAAAAAAAAA-0",
  });
});

test("a torn tail is truncated, never reported as corruption", async () => {
  for (let seed = 1; seed <= 60; seed++) {
    const under = machine(seed);
    const kept: number[] = [];
    await under.run(async (ports) => {
      const store = await open(ports);
      const log = await store.create(partition(0), "orders", topicConfig);
      await appendDurably(ports, log, batch(2, 300));
      for (let number = 0; number < seed % 7; number++) await append(log, batch(1, 700));
      kept.push(log.durableEnd, log.logEnd);
    });
    under.machine.kill("power");
    const outcome = await under.run(async (ports) => {
      const log = (await open(ports)).get(partition(0))!;
      return (await contents(log)).at(-1)!.next;
    });
    if (outcome.kind !== "finished") throw new Error("it died");
    expect(outcome.value).toBeGreaterThanOrEqual(kept[0]!);
    expect(outcome.value).toBeLessThanOrEqual(kept[1]!);
  }
});
