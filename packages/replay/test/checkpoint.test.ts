// The checkpoint on real files and through crashes, where large steps overwrite the file that they replaced.

import { linkSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nodeCompression } from "@varve/runtime/node";
import { expect, onTestFinished, test } from "vitest";
import { commitCheckpoint, loadCheckpoint, recoverDirectory, stageCheckpoint } from "../src/checkpoint.ts";
import { nodePorts } from "../src/node/ports.ts";
import { MemoryFiles } from "./memory-files.ts";

const varve = { raw: { ports: { compression: nodeCompression } } };
const largeBytes = 2_000_000;

function openState() {
  const path = mkdtempSync(join(tmpdir(), "varve-checkpoint-"));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const directory = nodePorts.makeDirectory(path);
  async function stage(state, bytes = largeBytes) {
    const checkpoint = { range: { topic: "orders" }, step: { state, chunks: [new Uint8Array(bytes).fill(state)] } };
    await stageCheckpoint(varve, directory, checkpoint);
    return checkpoint;
  }
  return {
    path,
    directory,
    stage,
    save: async (state, bytes) => commitCheckpoint(directory, await stage(state, bytes)),
    load: async (from = directory) => (await loadCheckpoint({ findDirectory: () => from }, path, varve)).step.state,
  };
}

test("a staged step overwrites the replaced file, and leaves the current checkpoint in force", async () => {
  const { path, save, stage, load } = openState();
  await save(1);
  const { ino } = statSync(join(path, "checkpoint"));
  await save(2);
  expect(statSync(join(path, "checkpoint.tmp")).ino).toBe(ino);
  await stage(3);
  expect(await load()).toBe(2);
});

test("a small step leaves no records of earlier steps on disk", async () => {
  const { path, save, load } = openState();
  for (const state of [1, 2, 3]) await save(state);
  await save(4, 0);
  expect(await load()).toBe(4);
  expect(readdirSync(path)).toEqual(["checkpoint"]);
  expect(statSync(join(path, "checkpoint")).size).toBeLessThan(200);
});

test("the link of an interrupted swap never lets a step overwrite the current checkpoint", async () => {
  const { path, directory, save, stage, load } = openState();
  await save(1);
  linkSync(join(path, "checkpoint"), join(path, "exchange.tmp"));
  await recoverDirectory(directory);
  for (const state of [2, 3, 4]) {
    await stage(state);
    expect(await load()).toBe(state - 1);
    await save(state);
  }
  expect(readdirSync(path).sort()).toEqual(["checkpoint", "checkpoint.tmp"]);
});

test("a reader whose file is overwritten meanwhile reads the new checkpoint", async () => {
  const { directory, save, stage, load } = openState();
  await save(1);
  await save(2);
  const replaced = [await directory.open("checkpoint.tmp", "read")];
  await stage(3, 2 * largeBytes);
  expect(await load({ open: async (name, mode) => replaced.pop() ?? directory.open(name, mode) })).toBe(2);
});

test.each(["kill", "power failure", "power failure that keeps unsynced writes"])(
  "large steps survive a %s at every disk operation",
  async (fault) => {
    const steps = [0, 1_048_700, 1_048_600, 1_048_800, 0].map((bytes, state) => ({
      range: { topic: "orders" },
      step: { state, chunks: [new Uint8Array(bytes).fill(state)] },
    }));
    let interruptedSwaps = 0;
    for (let at = 0, committed = 0; committed < 3; at += 1) {
      const ports = new MemoryFiles();
      const directory = ports.makeDirectory("state");
      const load = async () => (await loadCheckpoint(ports, "state", varve)).step.state;
      const save = async (...states) => {
        for (const state of states) {
          await stageCheckpoint(varve, directory, steps[state]);
          await commitCheckpoint(directory, steps[state]);
          if (state < 4) committed = state;
        }
      };
      await save(0);
      ports.changesLeft = at;
      await expect(save(1, 2, 3, 4)).rejects.toThrow("crashed");
      ports.changesLeft = Number.POSITIVE_INFINITY;
      if (ports.files.has("state/exchange.tmp")) interruptedSwaps += 1;
      if (fault !== "kill") ports.losePower(fault !== "power failure");
      const resumed = await load();
      expect([committed, committed + 1]).toContain(resumed);

      // The next run's first write must not reach the file that a power failure would bring back.
      await recoverDirectory(directory);
      await stageCheckpoint(varve, directory, steps[4]);
      ports.losePower(true);
      expect(await load()).toBe(resumed);
      await save(4);
      expect([...ports.files.keys()]).toEqual(["state/checkpoint"]);
    }
    expect(interruptedSwaps).toBe(6);
  },
);
