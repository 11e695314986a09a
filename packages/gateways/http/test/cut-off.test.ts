// A node that is cut off from the cluster fails the requests that need other nodes, and serves the rest.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { httpClient } from "./http.ts";

test("a node that is cut off responds with 503 only where it needs its peers", { timeout: 90_000 }, async () => {
  await using cluster = await startCluster({ brokers: 3, http: true });
  const { admin } = await cluster.connect();
  await admin.createTopic({ name: "replicated" });
  await admin.createTopic({ name: "single", partitions: 3, replicationFactor: 1 });
  const partition = (await admin.describeTopic("single")).partitions.findIndex(({ leader }) => leader === 1);
  const call = httpClient(cluster.httpUrls[0]!);
  const writeLocally = (value: string) => call("POST /v1/topics/single/records", { partition, value });
  await writeLocally("before");

  cluster.partition([1], [2, 3]);
  const [write, read, take] = await Promise.all([
    call("POST /v1/topics/replicated/records", { value: "lost" }),
    call(`GET /v1/topics/single/records?partition=${(partition + 1) % 3}`),
    call("POST /v1/queues/q/take", { topic: "replicated", waitMs: 20_000 }),
  ]);
  const outage = { status: 503, retriable: true, detail: expect.stringContaining("reaches no majority") };
  expect(write.json).toMatchObject({ ...outage, records: [{ outcome: "unknown" }] });
  expect(read.json).toMatchObject(outage);
  expect(take.json).toMatchObject(outage);
  expect((await call("POST /v1/topics", { name: "new" })).json).toMatchObject({ ...outage, outcome: "unknown" });

  expect((await writeLocally("after")).json).toMatchObject({ records: [{ partition, offset: 1 }] });
  expect((await call("GET /v1/topics")).json.topics).toHaveLength(2);
  expect((await call("GET /v1/cluster")).json).toMatchObject({
    status: "unavailable",
    isStale: true,
    problems: [{ what: outage.detail }],
    nodes: [
      { isUp: true, isStateUnknown: false },
      { isUp: false, isStateUnknown: true },
      { isUp: false, isStateUnknown: true },
    ],
  });
});
