// Who may report a wait, and who sees its error.

import type { AclSpec } from "@varve/client";
import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

type Grant = `${AclSpec["operation"]} ${AclSpec["resourceType"]} ${string}`;

const superUser = { username: "admin", password: "admin-secret" };
const stuck = { error: new Error("ada@example.com"), topic: "orders", partition: 0, offset: 0 };

async function setUp() {
  const cluster = await startCluster({ brokers: 1, clock: "virtual", superUser });
  const root = await cluster.connect();
  await cluster.run(root.admin.createTopic({ name: "orders", partitions: 1 }));
  await cluster.run(root.admin.groups.seek("g", "earliest", { topics: ["orders"] }));
  await cluster.run(root.admin.queues.create("q", { topics: ["orders"] }));
  const connectWith = async (username: string, ...grants: Grant[]) => {
    const acls = grants.map((grant) => {
      const [operation, resourceType, resourceName] = grant.split(" ");
      return { principal: `User:${username}`, operation, resourceType, resourceName } as AclSpec;
    });
    await cluster.run(root.admin.security.createUser(username, "user-password"));
    await cluster.run(root.admin.security.createAcls(acls));
    return cluster.connect({ auth: { username, password: "user-password" } });
  };
  return { cluster, root, connectWith, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

test("a wait needs the right to describe its topic, and its error the right to read it", async () => {
  await using world = await setUp();
  const { cluster, root, connectWith } = world;
  root.reportWaits({ kind: "sink", name: "g", topics: ["orders"] }).set("a", stuck);
  root.reportWaits({ kind: "queue", name: "q", topics: ["orders"] }).set("a", { error: stuck.error });
  await cluster.pass(11_500);
  const seenBy = async (username: string, ...grants: Grant[]) => {
    const { admin } = await connectWith(username, "describe cluster kafka-cluster", "describe group *", ...grants);
    const [group, queue, health] = await cluster.run(
      Promise.all([admin.groups.describe("g"), admin.queues.describe("q"), admin.describeHealth()]),
    );
    return {
      described: [...(group.waits ?? []), ...(queue.waits ?? [])].map(({ lastError }) => lastError),
      health: health.findings!.filter(({ kind }) => kind.endsWith("-waiting")).map(({ clientError }) => clientError),
    };
  };
  const texts = ["ada@example.com", "ada@example.com"];
  expect(await seenBy("stranger")).toEqual({ described: [], health: [] });
  expect(await seenBy("monitor", "describe topic orders")).toEqual({
    described: ["", ""],
    health: [undefined, undefined],
  });
  expect(await seenBy("reader", "read topic orders")).toEqual({ described: texts, health: texts });
});

test("a client reports only for the groups that it may join, and the outboxes that it may relay", async () => {
  await using world = await setUp();
  const { cluster, root, connectWith } = world;
  const user = await connectWith("shop", "read group g", "read topic orders", "write topic outbox.shop");
  for (const name of ["g", "foreign"]) user.reportWaits({ kind: "sink", name, topics: ["orders"] }).set("a", stuck);
  user.reportWaits({ kind: "sink", name: "g", topics: [] }).set("a", { ...stuck, topic: "payroll" });
  for (const name of ["shop", "foreign"])
    user.reportWaits({ kind: "relay", name, topics: [] }).set("a", { error: "no such topic", topic: "missing" });
  await cluster.pass(11_500);
  const { findings } = await cluster.run(root.admin.describeHealth());
  expect(findings!.filter(({ kind }) => kind.endsWith("-waiting")).map(({ what }) => what)).toEqual([
    "sink g has waited at orders-0 offset 0 for 11 s",
    "the relay of outbox shop has waited at missing for 11 s",
  ]);
});
