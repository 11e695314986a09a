// A generation that a process could have registered is never contradicted by a later history.

import type { Generation } from "@varve/model";
import { nodeCompression } from "@varve/runtime/node";
import type { DiskOnly } from "@varve/sim";
import { expect, test } from "vitest";
import {
  generationHistoryFile,
  generationsMax,
  readGenerations,
  writeGenerations,
} from "../src/directory/generation-history.ts";
import { machine, open } from "./harness.ts";

/** Opens the store and kills the process. Undefined if it crashed before the store was open. */
async function start(under: DiskOnly, hasPeers = true): Promise<readonly Generation[] | undefined> {
  const outcome = await under.run(async (ports) => (await open(ports, { hasPeers })).generations);
  under.machine.kill("process");
  return outcome.kind === "finished" ? outcome.value : undefined;
}

async function numbers(under: DiskOnly): Promise<readonly number[] | undefined> {
  return (await start(under))?.map(({ number }) => number);
}

test.each(["process", "power"] as const)(
  "after a %s crash at any point of a start, the history agrees with earlier ones",
  async (death) => {
    for (const moment of ["before", "torn", "after"] as const) {
      for (let ahead = 1, hasCrashed = true; hasCrashed; ahead++) {
        const under = machine();
        const opened = [(await start(under))!.at(-1)!];
        for (let crashes = 0; crashes < 2; crashes++) {
          under.disk.dieAt(under.disk.effects + ahead, moment, death);
          const generations = await start(under);
          hasCrashed = generations === undefined;
          opened.push(...(generations?.slice(-1) ?? []));
          if (death === "power") under.disk.cutPower();
        }
        under.disk.dieAt(Number.MAX_SAFE_INTEGER, moment, death);
        const history = (await start(under))!;
        expect(history.at(-1)!.number).toBeGreaterThan(opened.at(-1)!.number);
        for (const generation of opened)
          expect(history.find(({ number }) => number === generation.number) ?? generation).toEqual(generation);
      }
    }
  },
);

test("starts that keep no history, as those of an older release, leave a gap", async () => {
  const under = machine();
  await start(under);
  expect([await start(under, false), await start(under, false)]).toEqual([[], []]);
  expect(await numbers(under)).toEqual([1, 3, 4]);
});

test("a full disk does not fail the start, and the next start fills the gap", async () => {
  const under = machine();
  await start(under);
  under.disk.failNext("disk.rename", `${generationHistoryFile}.tmp ${generationHistoryFile}`, "no-space");
  expect(await numbers(under)).toEqual([1, 2]);
  expect(under.machine.logBook.text()).toContain("could not update the generation history");
  expect(await numbers(under)).toEqual([1, 2, 3]);
});

test("a corrupt history is ignored", async () => {
  const under = machine();
  for (let count = 0; count < 3; count++) await start(under);
  under.disk.flipBit(generationHistoryFile, 30);
  expect(await numbers(under)).toEqual([3, 4]);
});

test("the history is bounded, and belongs to one directory id", async () => {
  const generation = (number: number) => ({ number, salt: 7 });
  const stored = Array.from({ length: generationsMax }, (_, at) => generation(at + 1));
  const [checkpointed, current] = [generation(generationsMax), generation(generationsMax + 1)];
  const outcome = await machine().run(async (machinePorts) => {
    const ports = { ...machinePorts, compression: nodeCompression };
    await writeGenerations(ports, "one", stored);
    return [
      await readGenerations(ports, "one", checkpointed, current),
      await readGenerations(ports, "other", checkpointed, current),
    ];
  });
  expect(outcome).toMatchObject({
    value: [
      [...stored.slice(1), current],
      [checkpointed, current],
    ],
  });
});
