// A single-voter log: durability, corruption detection and write failures. Each run writes an entry
// without payload before its first proposal.

import { CorruptionError } from "@varve/model";
import type { DiskOnly } from "@varve/sim";
import { expect, test } from "vitest";
import type { LogEntry, MetadataLog } from "../src/metadata-log.ts";
import { openQuorum } from "../src/quorum/open-quorum.ts";
import { encodeValue, stateKey } from "../src/quorum/stored-values.ts";
import { bytesOf, Listening } from "./log-listener.ts";
import { compression, machineOf, portsOf, type TestPorts } from "./platform.ts";

const options = { nodeId: 3, folder: "controller", voters: [], electionTimeoutMs: 1_000, connect: undefined };

/** Opens the log in a new process on `machine` and runs `script`; what it returns comes back. */
async function withLog<Value>(
  machine: DiskOnly,
  script: (log: MetadataLog, heard: Listening, ports: TestPorts) => Promise<Value>,
): Promise<Value> {
  const outcome = await machine.run(async (bare) => {
    const ports = portsOf(bare);
    const log = await openQuorum(ports, options);
    const heard = new Listening();
    await log.start(heard);
    return script(log, heard, ports);
  });
  if (outcome.kind === "died") throw new Error("the process died unexpectedly");
  return outcome.value;
}

/** Commits a batch for each group of texts. */
async function commit(log: MetadataLog, heard: Listening, ...groups: readonly (readonly string[])[]): Promise<void> {
  for (const group of groups) expect(await log.propose(group.map(bytesOf), heard.term)).toBe("committed");
}

test("a new log leads at once, and delivers what is proposed before it says that it is committed", async () => {
  await withLog(machineOf(1), async (log, heard) => {
    expect(heard.leaderships).toEqual([{ kind: "leader", term: 1 }]);
    await commit(log, heard, ["a"], ["b", "c"]);
    expect(heard.entries.map(({ index, term, payload }) => [index, term, new TextDecoder().decode(payload)])).toEqual([
      [1, 1, ""],
      [2, 1, "a"],
      [3, 1, "b"],
      [4, 1, "c"],
    ]);
  });
});

test("startup syncs only one slot, and a proposal syncs one batch and its slot", async () => {
  const machine = machineOf(1);
  await withLog(machine, (log, heard) => commit(log, heard, ["a"], ["b"]));
  machine.machine.kill("process");
  const synced: string[] = [];
  machine.disk.onEffect = (_, kind, path) => {
    if (kind === "disk.sync" || kind === "store.write") synced.push(path);
  };
  await withLog(machine, async (log, heard) => {
    expect([heard.leaderships, synced]).toEqual([[{ kind: "leader", term: 2 }], ["controller/slot-0"]]);
    await commit(log, heard, ["c"]);
    expect(synced).toEqual(["controller/slot-0", "controller/store", "controller/slot-1"]);
  });
});

test.each(["process", "power"] as const)(
  "after a death (%s) everything that was committed is delivered again, in a later term",
  async (death) => {
    const machine = machineOf(1);
    await withLog(machine, (log, heard) => commit(log, heard, ["a"], ["b", "c"]));
    machine.machine.kill(death, "drop");
    await withLog(machine, async (log, heard) => {
      expect([heard.texts, heard.term]).toEqual([["a", "b", "c"], 2]);
      await commit(log, heard, ["d"]);
    });
    machine.machine.kill(death, "drop");
    await withLog(machine, async (_, heard) => {
      expect(heard.entries.map(({ index, term }) => [index, term])).toEqual([
        [1, 1],
        [2, 1],
        [3, 1],
        [4, 1],
        [5, 2],
        [6, 2],
      ]);
    });
  },
);

test("a log that was closed is opened again, also one that never held anything", async () => {
  const machine = machineOf(1);
  await withLog(machine, (log) => log.close());
  await withLog(machine, async (log, heard) => {
    await commit(log, heard, ["a"]);
    await log.close();
    await log.close();
  });
  expect(await withLog(machine, async (_, heard) => heard.texts)).toEqual(["a"]);
});

test("a proposal for another term, before the start or after the end is rejected and leaves nothing", async () => {
  const machine = machineOf(1);
  await machine.run(async (ports) => {
    const log = await openQuorum(portsOf(ports), options);
    expect(await log.propose([bytesOf("early")], 1)).toBe("refused");
    await log.start(new Listening());
    expect(await log.propose([bytesOf("stale")], 7)).toBe("refused");
    await log.close();
    expect(await log.propose([bytesOf("late")], 1)).toBe("refused");
  });
  expect(await withLog(machine, async (_, heard) => heard.texts)).toEqual([]);
});

test("a snapshot takes the place of the entries up to its index, which the batches after it delete", async () => {
  const machine = machineOf(1);
  await withLog(machine, async (log, heard) => {
    await commit(log, heard, ["a"], ["b"], ["c"]);
    await log.saveSnapshot({ index: 3, term: 1, parts: [bytesOf("a+"), bytesOf("b")] });
    await commit(log, heard, ["d"]);
  });
  await withLog(machine, async (log, heard) => {
    expect([heard.installed?.index, heard.texts]).toEqual([3, ["a+", "b", "c", "d"]]);
    await commit(log, heard, ["e"]);
    await log.saveSnapshot({ index: 7, term: 2, parts: [bytesOf("abcde")] });
    await commit(log, heard, ["f"]);
    await log.close();
  });
  await withLog(machine, async (log, heard) => {
    expect([heard.installed?.index, heard.texts]).toEqual([7, ["abcde", "f"]]);
    await log.close();
  });
  const keys = await machine.run(async ({ openStore }) => {
    const found: string[] = [];
    for await (const [key] of (await openStore("controller/store")).entries("", "~")) found.push(key);
    return found;
  });
  expect(keys).toEqual({
    kind: "finished",
    value: ["entry/0000000000000008", "snapshot/0000000000000007/000000", "state"],
  });
});

test("a snapshot may be saved while a proposal is on its way", async () => {
  const machine = machineOf(1);
  await withLog(machine, async (log, heard) => {
    await commit(log, heard, ["a"]);
    const proposed = log.propose([bytesOf("b")], heard.term);
    await Promise.all([proposed, log.saveSnapshot({ index: 2, term: 1, parts: [bytesOf("A")] })]);
  });
  machine.machine.kill("power", "drop");
  expect(await withLog(machine, async (_, heard) => heard.texts)).toEqual(["A", "b"]);
});

test("a snapshot of what was delivered a moment ago is saved while proposals go on without a pause", async () => {
  const saved: number[] = [];
  let count = 0;
  class Saving extends Listening {
    log: MetadataLog | undefined;
    override committed(entries: readonly LogEntry[]): void {
      super.committed(entries);
      const { index, term } = entries.at(-1)!;
      if (index % 10 === 0)
        void this.log?.saveSnapshot({ index, term, parts: this.texts.map(bytesOf) }).then(() => saved.push(count));
    }
  }
  await machineOf(1).run(async (ports) => {
    const log = await openQuorum(portsOf(ports), options);
    const heard = new Saving();
    heard.log = log;
    await log.start(heard);
    for (; count < 50; count += 1) await commit(log, heard, [`${count}`]);
  });
  expect(saved).toHaveLength(5);
  for (const [at, proposals] of saved.entries()) expect(proposals).toBeLessThan(10 * (at + 1) + 5);
});

/** A log of four batches, closed by the death of its process. */
async function fourBatches(seed = 1): Promise<DiskOnly> {
  const machine = machineOf(seed);
  await withLog(machine, (log, heard) => commit(log, heard, ["a"], ["b"], ["c"], ["d"]));
  machine.machine.kill("process");
  return machine;
}

async function openingFails(machine: DiskOnly, words: string): Promise<void> {
  const opening = machine.run((ports) => openQuorum(portsOf(ports), options));
  await expect(opening).rejects.toThrow(CorruptionError);
  // It fails again, in the same words, and does not repair itself into something else.
  const again = machine.run((ports) => openQuorum(portsOf(ports), options));
  await expect(again).rejects.toThrow(words);
  await expect(again).rejects.toThrow("Restore the whole data directory from a point-in-time backup");
}

test.each([
  [0, "batch 4 was synced, and the store ends at batch 3: it lost what was acknowledged"],
  [1, "entry/0000000000000004 is missing"],
  [3, "entry/0000000000000001 is missing"],
])("a lost batch, %i before the last, is detected", async (fromLast, words) => {
  const machine = await fourBatches();
  expect(machine.machine.stores.loseBatch("controller/store", fromLast)).toBe(true);
  await openingFails(machine, words);
});

test("a lost snapshot is detected, even after the entries before it are deleted", async () => {
  for (const isFollowed of [false, true]) {
    const machine = machineOf(1);
    await withLog(machine, async (log, heard) => {
      await commit(log, heard, ["a"], ["b"]);
      await log.saveSnapshot({ index: 3, term: 1, parts: [bytesOf("ab")] });
      if (isFollowed) await commit(log, heard, ["c"]);
    });
    machine.machine.kill("process");
    // The parts precede the batch that switches to them.
    machine.machine.stores.loseBatch("controller/store", isFollowed ? 2 : 0);
    await openingFails(
      machine,
      isFollowed ? "the snapshot at 3 has 0 parts and should have 1" : "the store ends at batch 2",
    );
  }
});

test("a missing store is not mistaken for a new one", async () => {
  const machine = await fourBatches();
  await machine.run(async ({ disk }) => disk.rename("controller/store", "elsewhere"));
  await openingFails(machine, "batch 4 was synced, and the store is empty");
});

test("a store without its slots is rejected", async () => {
  const machine = await fourBatches();
  await machine.run(async ({ disk }) => {
    await disk.unlink("controller/slot-0");
    await disk.unlink("controller/slot-1");
  });
  await openingFails(machine, "neither controller/slot-0 nor controller/slot-1 is valid");
});

test("stale slots are detected", async () => {
  const machine = machineOf(1);
  await withLog(machine, (log, heard) => commit(log, heard, ["a"]));
  const old = [0, 1].map((number) => machine.disk.contents(`controller/slot-${number}`));
  await withLog(machine, (log, heard) => commit(log, heard, ["b"], ["c"]));
  for (const [number, bytes] of old.entries()) machine.disk.overwrite(`controller/slot-${number}`, 0, bytes);
  await openingFails(machine, "it ends at batch 3, and the slots at 1: the slots are older than the store");
});

test("one corrupt slot is repaired, and two prevent opening", async () => {
  const machine = await fourBatches();
  machine.disk.flipBit("controller/slot-0", 30);
  await withLog(machine, async (log, heard) => {
    expect(heard.texts).toEqual(["a", "b", "c", "d"]);
    await log.close();
  });
  machine.disk.flipBit("controller/slot-1", 5);
  await withLog(machine, (log, heard) => commit(log, heard, ["e"], ["f"]));
  machine.disk.flipBit("controller/slot-0", 63);
  machine.disk.flipBit("controller/slot-1", 63);
  await openingFails(machine, "neither controller/slot-0 nor controller/slot-1 is valid");
});

/** Changes one value of the store in `machine` behind the log's back. */
async function change(
  machine: DiskOnly,
  key: string,
  alter: (value: Uint8Array) => Uint8Array | undefined,
): Promise<void> {
  await machine.run(async ({ openStore }) => {
    const store = await openStore("controller/store");
    const value = alter((await store.get(key)) ?? new Uint8Array());
    await store.write([value === undefined ? { type: "delete", key } : { type: "put", key, value }]);
    await store.close();
  });
}

test("a bit flip in any value is detected and its key reported", async () => {
  for (const key of ["entry/0000000000000002", stateKey]) {
    const machine = await fourBatches();
    await change(machine, key, (value) => value.with(value.length - 1, value.at(-1)! ^ 4));
    await openingFails(machine, `the value of ${key} fails its checksum`);
  }
});

test("misplaced values, missing state and unknown keys are detected", async () => {
  const swapped = await fourBatches();
  let second: Uint8Array | undefined;
  await change(swapped, "entry/0000000000000002", (value) => {
    second = value;
    return value;
  });
  await change(swapped, "entry/0000000000000003", () => second);
  await openingFails(swapped, "the value of entry/0000000000000003 fails its checksum");

  const stateless = await fourBatches();
  await change(stateless, stateKey, () => undefined);
  await openingFails(stateless, "it holds 5 values and no state");

  const strange = await fourBatches();
  await change(strange, "extra", () => encodeValue("extra", 1, new Uint8Array(), compression));
  await openingFails(strange, "unexpected key extra");
});

test("a store that a newer version wrote is left alone", async () => {
  const machine = await fourBatches();
  await change(machine, stateKey, () => encodeValue(stateKey, 4, Uint8Array.of(0, 0, 0, 9), compression));
  const opening = machine.run((ports) => openQuorum(portsOf(ports), options));
  await expect(opening).rejects.toMatchObject({
    code: "UNSUPPORTED_VERSION",
    message: expect.stringContaining("has format 9"),
  });
});

test.each(["controller/store", "controller/slot-1"])(
  "a failed write of %s stops the log for good; a restart has all that was committed",
  async (path) => {
    const machine = machineOf(5);
    await withLog(machine, async (log, heard) => {
      await commit(log, heard, ["a"], ["b"]);
      machine.disk.failNextSync(path);
      await expect(log.propose([bytesOf("c")], heard.term)).rejects.toMatchObject({ kind: "io" });
      expect(heard.leaderships.at(-1)).toMatchObject({ kind: "stopped", error: { kind: "io" } });
      expect(await log.propose([bytesOf("d")], 1)).toBe("refused");
      await log.saveSnapshot({ index: 2, term: 1, parts: [] });
      expect(heard.texts).toEqual(["a", "b"]);
    });
    machine.machine.kill("power", "drop");
    const found = await withLog(machine, async (_, heard) => heard.texts);
    expect(found.slice(0, 2)).toEqual(["a", "b"]);
    expect([[], ["c"]]).toContainEqual(found.slice(2));
  },
);

test("a store that another process holds is not opened, and the slots are closed", async () => {
  const machine = machineOf(1);
  await withLog(machine, async (_, heard, ports) => {
    expect(heard.texts).toEqual([]);
    await expect(openQuorum(ports, options)).rejects.toMatchObject({ kind: "locked" });
  });
});
