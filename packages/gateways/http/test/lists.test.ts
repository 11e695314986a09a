// The lists of queues and groups: their orders, and their figures while a partition does not respond.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { httpClient } from "./http.ts";

test("queues are sorted and paged by their figures, and keep the last ones while none can be measured", async () => {
  await using cluster = await startCluster({ brokers: 3, http: true });
  const varve = await cluster.connect();
  await varve.admin.createTopic({ name: "lone", partitions: 1, replicationFactor: 1 });
  const { leader } = (await varve.admin.describeTopic("lone")).partitions[0]!;
  const call = httpClient(cluster.httpUrls[leader === 1 ? 1 : 0]!);
  const list = async (query: string) => (await call(`GET /v1/queues?${query}`)).json;
  for (const [name, depth] of Object.entries({ a: 1, b: 3, lone: 2 }))
    await varve.queue(name).addBulk(Array(depth).fill({ name: "job" }));

  const deepest = { queues: [{ groupId: "b" }, { groupId: "lone" }], total: 3, next: "2" };
  await expect.poll(() => list("sort=depth&descending=true&limit=2"), { timeout: 30_000 }).toMatchObject(deepest);
  expect(await list("sort=depth&descending=true&after=2")).toMatchObject({ queues: [{ groupId: "a" }], next: null });
  expect(await list("descending=true&limit=1")).toMatchObject({ queues: [{ groupId: "lone" }] });
  expect((await call("GET /v1/queues?sort=depth&after=b")).status).toBe(400);

  cluster.kill(leader!);
  const last = { queues: [{ depth: 2, figuresAgeMs: expect.any(Number) }] };
  await expect.poll(() => list("search=lone&lastKnown=true"), { timeout: 30_000 }).toMatchObject(last);
  expect(await list("search=lone")).toMatchObject({ queues: [{ depth: null }] });
}, 90_000);
