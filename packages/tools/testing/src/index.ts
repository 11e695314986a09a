// Runs production servers inside a test, on a simulated disk, network and clock. See docs/testing.md.
//
//     await using cluster = await startCluster({ brokers: 3 });
//     const varve = await cluster.connect();
//     await varve.admin.createTopic({ name: "orders", partitions: 3 });
//     cluster.kill(2);                             // like kill -9; restart(2) brings it back with its disk
//     await varve.send("orders", { value: "still accepted" });

export { startCluster } from "./cluster.ts";
export { type DrainOptions, drained } from "./drained.ts";
export type { FakeEvent, FakeStep } from "./fake-steps.ts";
export {
  type FakeAck,
  type FakeJobControls,
  type FakeJobFields,
  type FakeQueueAck,
  type FakeQueueJobControls,
  type FakeQueueJobFields,
  type FakeRecordFields,
  fakeJob,
  fakeRecord,
} from "./fakes.ts";
export type { NodeSettings } from "./node-config.ts";
export type { ClusterOptions, TestCluster } from "./test-cluster.ts";
