// The counts that `varve cluster demote` prints.

import { expect, test, vi } from "vitest";
import { withCluster } from "../src/connecting/connection.ts";
import { listPartitions } from "../src/queries/list-partitions.ts";
import { varve } from "./in-process.ts";

vi.mock("../src/connecting/connection.ts", { spy: true });
vi.mock("../src/queries/list-partitions.ts", { spy: true });

test("a listing from before the demotion is read again", async () => {
  const onlyCopy = { leader: 2, inSyncReplicas: [2] };
  vi.mocked(withCluster).mockImplementationOnce((_, work) => work({ admin: { setDemoted() {} } } as never));
  vi.mocked(listPartitions)
    .mockResolvedValueOnce([onlyCopy, { leader: 2, inSyncReplicas: [2, 3, 1] }] as never)
    .mockResolvedValueOnce([onlyCopy, { leader: 3, inSyncReplicas: [3, 1] }] as never);
  const { out } = await varve("cluster", "demote", "2", "--format", "json");
  expect(JSON.parse(out)).toEqual({ nodeId: 2, isDemoted: true, leads: 1, inSync: 1 });
});
