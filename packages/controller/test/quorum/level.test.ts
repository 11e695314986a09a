// The metadata log on a real disk and LevelDB: what was committed is there when it is opened again, snapshots included.

import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { nodeClock, nodeDisk, nodeEntropy, nodeStores } from "@varve/runtime/node";
import { afterEach, beforeEach, expect, test } from "vitest";
import { openQuorum, type Quorum } from "../../src/index.ts";
import { bytesOf, Listening } from "../log-listener.ts";
import { compression, machineOf } from "../platform.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "varve-controller-"));
});
afterEach(() => rm(directory, { recursive: true }));

/** The ports of Node where the disk is concerned; the log lines go nowhere. */
function open(): Promise<Quorum> {
  const { logger } = machineOf(1).machine.boot();
  const ports = {
    clock: nodeClock,
    entropy: nodeEntropy(),
    disk: nodeDisk(directory),
    openStore: nodeStores(directory),
    compression,
    logger,
  };
  return openQuorum(ports, { nodeId: 0, folder: "controller", voters: [], electionTimeoutMs: 500, connect: undefined });
}

test.each([1_000_000, 20])(
  "commits of three runs survive, with a snapshot after %i entries",
  async (snapshotEntries) => {
    const expected: string[] = [];
    for (let instance = 1; instance <= 3; instance += 1) {
      const log = await open();
      const heard = new Listening();
      await log.start(heard);
      expect(heard.texts).toEqual(expected);
      for (let number = 0; number < 30; number += 1) {
        const texts = [`${instance}.${number}`, "x".repeat(1_000 * number)];
        expect(await log.propose(texts.map(bytesOf), heard.term)).toBe("committed");
        expected.push(...texts.filter((text) => text !== ""));
        const last = heard.entries.at(-1)!;
        if (last.index % snapshotEntries !== 0) continue;
        await log.saveSnapshot({ index: last.index, term: last.term, parts: heard.texts.map(bytesOf) });
      }
      expect(heard.texts).toEqual(expected);
      await log.close();
    }
    expect((await readdir(join(directory, "controller"))).sort()).toEqual(["slot-0", "slot-1", "store"]);
  },
);

test("a second log on the same directory is rejected without harming the first", async () => {
  const first = await open();
  const heard = new Listening();
  await first.start(heard);
  await expect(open()).rejects.toMatchObject({ name: "DiskError", kind: "locked" });
  expect(await first.propose([bytesOf("a")], heard.term)).toBe("committed");
  await first.close();
});
