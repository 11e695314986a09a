// The simulated file systems of Windows and macOS.

import { type Disk, sleep } from "@varve/runtime";
import { diskOnly, type FileSystem, heldTooLongCounter } from "@varve/sim";
import { expect, test } from "vitest";
import { turn } from "./platform.ts";

const machine = (fileSystem: FileSystem, seed = 1) => diskOnly({ seed, turn, fileSystem });
const touch = async (disk: Disk, path: string) => (await disk.open(path, "create")).close();

test.each(["case-insensitive", "windows"] as const)("on %s, a name keeps its case and matches any other", (name) =>
  machine(name).run(async ({ disk }) => {
    await disk.makeDirectory("Orders");
    await expect(disk.makeDirectory("orders")).rejects.toMatchObject({ kind: "exists" });
    await touch(disk, "ORDERS/A");
    expect(await disk.list("orders")).toEqual(["A"]);
    await disk.unlink("orders/a");
    expect(await disk.list("Orders")).toEqual([]);
  }),
);

test.each(["con", "AUX.log", "com1", "a.", "a ", "a:b", "a?", "a\\b"])("Windows forbids the name %j", (name) =>
  machine("windows").run(({ disk }) => expect(touch(disk, name)).rejects.toThrow("Windows forbids")),
);

test.each<[string, (disk: Disk) => Promise<void>]>([
  ["removing an open file", (disk) => disk.unlink("d/open")],
  ["renaming an open file", (disk) => disk.rename("d/open", "new")],
  ["replacing an open file", (disk) => disk.rename("closed", "d/open")],
  ["renaming the directory of an open file", (disk) => disk.rename("d", "new")],
])("on Windows, %s fails unless it is closed in time", async (_, change) => {
  const host = machine("windows");
  await host.run(async ({ disk, clock }) => {
    await disk.makeDirectory("d");
    await touch(disk, "closed");
    const file = await disk.open("d/open", "create");
    await expect(change(disk)).rejects.toMatchObject({ kind: "io" });
    await Promise.all([change(disk), sleep(clock, 5_000).then(() => file.close())]);
  });
  expect(host.trace.counts.get(heldTooLongCounter)).toBe(1);
});

test("on Windows, an open store cannot be moved until its process dies", async () => {
  const host = machine("windows");
  await host.run(async ({ disk, openStore }) => {
    await openStore("store");
    await expect(disk.rename("store", "moved")).rejects.toMatchObject({ kind: "io" });
  });
  await host.run(({ disk }) => disk.rename("store", "moved"));
});

test("on Windows, a removal waits for another program", async () => {
  const host = machine("windows");
  await host.run(async ({ disk, clock }) => {
    await touch(disk, "a");
    const startMs = clock.monotonicMs();
    host.disk.heldFiles!.hold(host.disk.file("a"), 5_000);
    await disk.unlink("a");
    expect(clock.monotonicMs() - startMs).toBeGreaterThan(5_000);
  });
});

test("without directory fsync, a power loss keeps a prefix of the volume's changes, up to the last fsync at least", async () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= 40; seed++) {
    const host = machine("windows-no-flush", seed);
    await host.run(async ({ disk }) => {
      await disk.makeDirectory("d");
      await (await disk.open("a", "create")).sync();
      await touch(disk, "d/b");
      await disk.rename("d/b", "c");
    });
    host.kill("power");
    outcomes.add(`${host.disk.root.names()}/${host.disk.directory("d").names()}`);
  }
  expect([...outcomes].sort()).toEqual(["a,c,d/", "a,d/", "a,d/b"]);
});
