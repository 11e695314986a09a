// A queue whose coordinator has reached its bound on stored state.

import { expect, test, vi } from "vitest";
import { withQueues } from "./queue-rig.ts";

vi.mock("../../../cluster/coordinators/src/queues/limits.ts", async (original) => ({
  ...(await original()),
  queueShardBytesMax: 2_000,
  guaranteedBlocks: 4,
}));

test("a full coordinator stops the reading ahead, and the queue recovers as it drains", () =>
  withQueues(async (rig) => {
    const delayed = Array(1_500).fill({ headers: { "varve.deliver.at": rig.clock.wallMs() + 10_000 } });
    await rig.send(delayed);
    await rig.acquire();
    await rig.send([...delayed.slice(0, 300), "last"]);
    await expect(rig.acquire()).rejects.toMatchObject({ code: "COORDINATOR_NOT_AVAILABLE" });
    await expect(rig.acquire({ groupId: "new" })).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
    expect(rig.warnings).toEqual(["the queue coordinator is full"]);
    expect(await rig.values({ maxRecords: 1_500, maxWaitMs: 20_000 })).toHaveLength(1_500);
    await rig.ack(0, "accept", { lastOffset: 1_499 });
    expect((await rig.values({ maxRecords: 1_500 })).at(-1)).toBe("last");
  }));
