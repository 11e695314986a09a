// A group remembers the dead-letter topic of its `run` or pipeline.

import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";
import { queueWorld } from "./queue-world.ts";

test("a group keeps the topic of the latest member that named one, without members and through a restart", async () => {
  await using world = await queueWorld();
  const { varve, cluster } = world;
  const described = () => world.run(varve.admin.groups.describe("g"));
  await world.run(varve.admin.createTopic({ name: "orders", partitions: 2 }));
  const older = varve.run("orders", { group: "g", deadLetter: "old.dlq" }, () => {});
  await world.run(older.ready());
  expect(await described()).toMatchObject({ deadLetterTopic: "old.dlq", rebalances: [{ cause: "member-joined" }] });
  const newer = varve.pipeline({ id: "g", topics: "orders", deadLetter: "new.dlq" }, () => {});
  await world.run(newer.ready());
  newer.close();
  await cluster.pass(60_000);
  expect(await described()).toMatchObject({ deadLetterTopic: "new.dlq" });
  older.close();
  await world.run(varve.run("orders", { group: "g", until: "end" }, () => {}));
  await cluster.restart(1);
  expect(await world.run(varve.admin.groups.list())).toEqual([
    { groupId: "g", state: "empty", memberCount: 0, deadLetterTopic: "new.dlq" },
  ]);
});

test("a user who may not describe the topic does not see its name", async () => {
  const superUser = { username: "root", password: "root-password-1" };
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", superUser });
  const root = await cluster.connect();
  await cluster.run(root.admin.createTopic({ name: "orders" }));
  await cluster.run(root.run("orders", { group: "g", deadLetter: "orders.dlq", until: "end" }, () => {}));
  await cluster.run(root.admin.security.createUser("ada", "ada-password-1"));
  const allow = (resourceType: "group" | "topic", resourceName: string) =>
    cluster.run(
      root.admin.security.createAcls([{ principal: "User:ada", operation: "describe", resourceType, resourceName }]),
    );
  await allow("group", "g");
  const { groups } = (await cluster.connect({ auth: { username: "ada", password: "ada-password-1" } })).admin;
  const seen = async () => ({
    described: (await cluster.run(groups.describe("g"))).deadLetterTopic,
    listed: (await cluster.run(groups.list()))[0]!.deadLetterTopic,
  });
  expect(await seen()).toEqual({ described: undefined, listed: undefined });
  await allow("topic", "orders.dlq");
  expect(await seen()).toEqual({ described: "orders.dlq", listed: "orders.dlq" });
});
