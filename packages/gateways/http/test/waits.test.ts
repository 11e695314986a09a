// The cluster and lag routes name a full disk and an open transaction.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { httpClient } from "./http.ts";

test("a cluster whose only disk is full is unavailable", async () => {
  await using cluster = await startCluster({
    brokers: 1,
    http: true,
    config: { "disk.free.bytes": Number.MAX_SAFE_INTEGER },
  });
  expect((await httpClient(cluster.httpUrls[0]!)("GET /v1/cluster")).json).toMatchObject({
    status: "unavailable",
    problems: [{ what: expect.stringContaining("the disk of broker 1") }],
    warnings: [],
  });
});

test("a group's lag names the transaction that holds it back", async () => {
  await using cluster = await startCluster({ brokers: 1, http: true });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "t" });
  await varve.admin.groups.seek("g", "earliest", { topics: ["t"] });
  await varve.transaction(
    async (tx) => {
      await tx.send("t", { value: "open" });
      const { json } = await httpClient(cluster.httpUrls[0]!)("GET /v1/groups/g/lag");
      expect(json).toMatchObject({ lag: 1, notes: [expect.stringContaining("varve txn abort stuck")] });
    },
    { id: "stuck" },
  );
});
