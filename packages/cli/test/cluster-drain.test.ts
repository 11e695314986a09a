// What `varve cluster drain` says about stopping a node that leads nothing.

import { ClusterError } from "@varve/model";
import { expect, test, vi } from "vitest";
import { withCluster } from "../src/connecting/connection.ts";
import { listPartitions } from "../src/queries/list-partitions.ts";
import { varve } from "./in-process.ts";

vi.mock("../src/connecting/connection.ts", { spy: true });
vi.mock("../src/queries/list-partitions.ts", { spy: true });

function drain({ inSyncReplicas = [1, 2], minInSync = 2, isThirdUp = true, isDenied = false }, ...flags: string[]) {
  const brokers = [{ id: 1 }, { id: 2 }, { id: 3, demotedFor: "operator" }];
  const admin = {
    setDraining() {},
    describeCluster: () => ({ brokers }),
    describeHealth: () => ({ brokers, controllers: [1, 2, 3].map((id) => ({ id, isUp: id < 3 || isThirdUp })) }),
    describeConfigs() {
      if (isDenied) throw new ClusterError("TOPIC_AUTHORIZATION_FAILED", "denied");
      return [{ key: "min.insync.replicas", value: String(minInSync) }];
    },
  };
  vi.mocked(withCluster).mockImplementationOnce((_, work) => work({ admin } as never));
  vi.mocked(listPartitions).mockResolvedValue([
    { topic: "t", leader: 2, replicas: [1, 2, 3], inSyncReplicas },
  ] as never);
  return varve("cluster", "drain", "1", ...flags);
}

test.each([
  ["min ISR holds without it", { minInSync: 1 }],
  ["all other replicas are in sync, and no more can be", { inSyncReplicas: [1, 2, 3], minInSync: 3 }],
])("a node can be stopped if %s", async (_, cluster) => {
  expect(await drain(cluster)).toMatchObject({ code: 0, out: "node 1 leads no partitions and can be stopped\n" });
});

test.each([
  [{}, "is not safe to stop: 1 partition would be below min.insync.replicas (out of sync or down: 3; demoted: 3)"],
  [{ minInSync: 1, isThirdUp: false }, "is not safe to stop: the 3 controllers would have no majority (down: 3)"],
  [{ isDenied: true }, "whether it is safe to stop is unknown: denied; check its /stopz"],
])("with %o, the drain succeeds but does not say that the node can be stopped", async (cluster, text) => {
  expect(await drain(cluster)).toMatchObject({ code: 0, out: expect.stringContaining(`, but ${text}`) });
});

test("the JSON of a node that is not safe to stop has no further fields", async () => {
  const { out } = await drain({}, "--format", "json");
  expect(JSON.parse(out)).toEqual({ nodeId: 1, isDraining: true, leads: 0 });
});
