// The controller on a real disk and LevelDB: acknowledged changes and snapshots survive a restart.

import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { snapshotRecords } from "@varve/metadata";
import { nodeClock, nodeDisk, nodeEntropy, nodeStores } from "@varve/runtime/node";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type Controller, openQuorum, startController } from "../src/index.ts";
import { clusterId, newTopic, onePartition, registration, uuidOf } from "./images.ts";
import { alone, compression, machineOf, patient } from "./platform.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "varve-controller-"));
});
afterEach(() => rm(directory, { recursive: true }));

/** The ports of Node where the disk is concerned; log and metrics go nowhere. */
async function open(snapshotRecordsMin: number): Promise<Controller> {
  const { logger, metrics } = machineOf(1).machine.boot();
  const disk = {
    clock: nodeClock,
    entropy: nodeEntropy(),
    disk: nodeDisk(directory),
    openStore: nodeStores(directory),
    compression,
  };
  const onStorageFailure = (error: Error) => {
    throw error;
  };
  const log = await openQuorum({ ...disk, logger }, { folder: "controller", ...alone });
  const rest = {
    connect: undefined,
    sessionTimeoutMs: 6000,
    clusterId,
    defaults: onePartition,
    snapshotRecordsMin,
    onStorageFailure,
  };
  const controller = startController(log, { ...disk, logger, metrics }, { nodeId: 0, ...rest });
  await controller.whenReady(patient);
  return controller;
}

test.each([1_000_000, 20])(
  "topics, configurations and ids are there again, with a snapshot after %i records",
  async (snapshotRecordsMin) => {
    let records: unknown[] | undefined;
    const blocks = new Set<number>();
    for (let lifetime = 1; lifetime <= 3; lifetime += 1) {
      const controller = await open(snapshotRecordsMin);
      if (records !== undefined) expect([...snapshotRecords(controller.image)]).toEqual(records);
      const { api } = controller;
      await api.registerBroker(registration(0, uuidOf(lifetime)), patient);
      for (let at = 0; at < 10; at += 1) {
        const name = `orders-${lifetime}-${at}`;
        expect(await api.createTopics([newTopic(name, { partitionCount: 2 })], false, patient)).toMatchObject([
          { kind: "ok" },
        ]);
        if (at % 2 === 0) expect(await api.deleteTopics([{ name }], patient)).toMatchObject([{ kind: "ok" }]);
        blocks.add((await api.allocateProducerIds(patient)).first);
      }
      records = [...snapshotRecords(controller.image)];
      await controller.close();
    }
    expect(blocks.size).toBe(30);
    expect((await readdir(join(directory, "controller"))).sort()).toEqual(["slot-0", "slot-1", "store"]);
  },
);

test("a second controller on the same directory is rejected without harming the first", async () => {
  const first = await open(1000);
  await expect(open(1000)).rejects.toMatchObject({ name: "DiskError", kind: "locked" });
  expect(await first.api.allocateProducerIds(patient)).toEqual({ first: 0, count: 1000 });
  await first.close();
});
