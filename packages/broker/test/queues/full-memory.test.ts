// A queue on a broker whose memory budget is full.

import { queueLimits } from "@varve/coordinators";
import { featureLevels } from "@varve/model";
import { afterEach, expect, test, vi } from "vitest";
import { controllerWith, withQueues } from "./queue-rig.ts";

afterEach(() => vi.restoreAllMocks());

test("a small queue delivers the due job behind its delayed ones, although other queues have filled the budget", () =>
  withQueues(async (rig) => {
    vi.spyOn(queueLimits, "guaranteedBlocks", "get").mockReturnValue(2);
    await rig.send([{ headers: { "varve.deliver.at": Math.ceil(rig.clock.wallMs()) + 3_600_000 } }]);
    expect(await rig.values()).toEqual([]);
    const heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
    rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
    await rig.sleep(6_000);
    await rig.send([{ value: "due" }]);
    expect(await rig.values()).toEqual(["due"]);
  }));

test("a large queue delivers another key's job behind a stuck key's backlog, although the budget is full", () =>
  withQueues(
    async (rig) => {
      vi.spyOn(queueLimits, "guaranteedBlocks", "get").mockReturnValue(2);
      vi.spyOn(queueLimits, "smallQueueBytesMax", "get").mockReturnValue(16_000);
      await rig.configure({ "share.order": "key" });
      await rig.send(Array(100).fill({ key: "stuck", value: "first" }));
      expect(await rig.values()).toEqual(["first"]);
      const heapBytes = 2 * rig.broker.memory.summary().budgetBytes;
      rig.broker.memory.add("queues", { use: () => ({ heapBytes }) });
      await rig.sleep(6_000);
      for (const round of ["one", "two"]) {
        await rig.send(Array(1_000).fill({ key: "stuck", value: "later" }));
        await rig.send([{ key: round, value: round }]);
        expect(await rig.values()).toEqual([round]);
      }
    },
    { controller: controllerWith(1, featureLevels.packedJobs) },
  ));
