// A queue whose coordinator has reached its bound on stored state.

import { QueueShard, queueLimits } from "@varve/coordinators";
import { featureLevels } from "@varve/model";
import { afterEach, expect, test, vi } from "vitest";
import { controllerWith, withQueues } from "./queue-rig.ts";

afterEach(() => vi.restoreAllMocks());

test("a full coordinator that reports no fill, as older releases do, stops the reading ahead, and the queue recovers as it drains", () =>
  withQueues(
    async (rig) => {
      vi.spyOn(queueLimits, "queueShardBytesMax", "get").mockReturnValue(2_000);
      vi.spyOn(queueLimits, "guaranteedBlocks", "get").mockReturnValue(4);
      const { writeState } = QueueShard.prototype;
      vi.spyOn(QueueShard.prototype, "writeState").mockImplementation(async function (write) {
        return { ...(await writeState.call(this, write)), fill: 0 };
      });
      const delayed = Array(1_500).fill({ headers: { "varve.deliver.at": rig.clock.wallMs() + 10_000 } });
      await rig.send(delayed);
      await rig.acquire();
      await rig.send([...delayed.slice(0, 300), "last"]);
      await expect(rig.acquire()).rejects.toMatchObject({ code: "COORDINATOR_NOT_AVAILABLE" });
      expect(await rig.values({ groupId: "new", from: "latest" })).toEqual([]);
      expect(rig.warnings).toEqual(["the queue coordinator is full"]);
      expect(await rig.values({ maxRecords: 1_500, maxWaitMs: 20_000 })).toHaveLength(1_500);
      await rig.ack(0, "accept", { lastOffset: 1_499 });
      expect((await rig.values({ maxRecords: 1_500 })).at(-1)).toBe("last");
    },
    { controller: controllerWith(1, featureLevels.packedJobs - 1) },
  ));
