// A queue on a broker whose memory budget is full.

import { queueLimits } from "@varve/coordinators";
import { afterEach, expect, test, vi } from "vitest";
import { withQueues } from "./queue-rig.ts";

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
