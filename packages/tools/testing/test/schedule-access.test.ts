// Who may see and change a schedule, and what happens when its owner may no longer write.

import { catalogTopicName } from "@varve/model";
import { expect, test } from "vitest";
import { startCluster } from "../src/index.ts";
import { running } from "./running.ts";

test("a schedule is its owner's, and writes only while the owner may", async () => {
  const superUser = { username: "root", password: "root-password" };
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", superUser });
  const admin = running(cluster, (await cluster.connect()).admin);
  await admin.createTopic({ name: "t", partitions: 1 });
  const writer = (user: string) =>
    ({ principal: `User:${user}`, operation: "write", resourceType: "topic", resourceName: "t" }) as const;
  const schedulesOf = async (username: string) => {
    await admin.security.createUser(username, "a-long-password");
    await admin.security.createAcls([writer(username)]);
    const varve = await cluster.connect({ auth: { username, password: "a-long-password" } });
    return running(cluster, varve.admin.schedules);
  };
  const [ada, bob] = [await schedulesOf("ada"), await schedulesOf("bob")];
  const definition = { topic: "t", record: { value: "secret" }, everyMs: 1_000 };
  const writtenIn = async (durationMs: number) => {
    const end = async () => (await admin.listOffsets("t", "latest"))[0]!.offset!;
    await cluster.pass(100);
    const before = await end();
    await cluster.pass(durationMs);
    return (await end()) - before;
  };
  await ada.upsert("s", definition);

  await expect(bob.upsert("s", definition)).rejects.toThrow("belongs to another user; choose another name");
  await expect(bob.describe("s")).rejects.toThrow("belongs to another user; ask for the alter permission");
  for (const call of ["get", "pause", "resume", "run", "delete"] as const)
    await expect(bob[call]("s")).rejects.toMatchObject({ code: "CLUSTER_AUTHORIZATION_FAILED" });
  expect((await bob.list()).schedules).toEqual([]);
  expect((await ada.list()).schedules).toMatchObject([{ name: "s", owner: "ada", state: "active" }]);
  await expect(admin.schedules.upsert("i", { ...definition, topic: catalogTopicName })).rejects.toThrow(
    /internal topic/,
  );

  // A manager without the write permission can stop the schedule, but not make it write.
  await admin.security.deleteAcls({ principal: "User:bob" });
  await admin.security.createAcls([{ principal: "User:bob", operation: "alter", resourceType: "cluster" }]);
  await bob.pause("s");
  for (const call of ["resume", "run"] as const)
    await expect(bob[call]("s")).rejects.toMatchObject({ code: "TOPIC_AUTHORIZATION_FAILED" });
  await ada.resume("s");
  expect(await writtenIn(3_000)).toBe(3);

  await admin.security.deleteAcls({ principal: "User:ada" });
  expect(await writtenIn(3_000)).toBe(0);
  expect((await ada.describe("s")).problem).toMatch(/owner has lost the write permission/);
  await admin.security.createAcls([writer("ada")]);
  expect(await writtenIn(3_000)).toBeGreaterThanOrEqual(3);

  await admin.security.deleteUser("ada");
  await admin.security.createAcls([writer("ada")]);
  expect(await writtenIn(3_000)).toBe(0);
  expect((await admin.schedules.describe("s")).problem).toMatch(/owner's user was removed/);
  await admin.schedules.upsert("s", definition);
  expect(await admin.schedules.describe("s")).toMatchObject({ owner: "root", state: "active" });
});

test("one user cannot use up the cluster's schedules", async () => {
  const superUser = { username: "root", password: "root-password" };
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", superUser });
  const admin = running(cluster, (await cluster.connect()).admin);
  await admin.createTopic({ name: "t", partitions: 1 });
  await admin.security.createUser("ada", "a-long-password");
  await admin.security.createAcls([
    { principal: "User:ada", operation: "write", resourceType: "topic", resourceName: "t" },
  ]);
  const varve = await cluster.connect({ auth: { username: "ada", password: "a-long-password" } });
  const ada = running(cluster, varve.admin.schedules);
  const large = { topic: "t", record: { value: "x".repeat(262_144) }, cron: "@yearly" };
  for (let at = 0; at < 32; at += 1) await ada.upsert(`s${at}`, large);
  await cluster.pass(100);

  await expect(ada.upsert("more", large)).rejects.toThrow("a user may own 12500 schedules or 8388608 bytes");
  await ada.upsert("s0", large);
  await admin.schedules.upsert("other", large);
  await ada.delete("s0");
  await cluster.pass(100);
  await ada.upsert("more", large);
  expect(await ada.describe("more")).toMatchObject({ owner: "ada", state: "active" });
});

test("grants on topics reserve schedule names, and an earlier schedule keeps its name", async () => {
  const superUser = { username: "root", password: "root-password" };
  await using cluster = await startCluster({ brokers: 1, clock: "virtual", superUser });
  const admin = running(cluster, (await cluster.connect()).admin);
  const grant = (user: string, resourceName: string, patternType: "literal" | "prefixed" = "literal") =>
    admin.security.createAcls([
      { principal: `User:${user}`, operation: "write", resourceType: "topic", resourceName, patternType },
    ]);
  await admin.createTopic({ name: "t", partitions: 1 });
  await admin.security.createUser("ada", "a-long-password");
  await grant("ada", "t");
  const auth = { username: "ada", password: "a-long-password" };
  const ada = running(cluster, (await cluster.connect({ auth })).admin.schedules);
  const definition = { topic: "t", record: { value: "tick" }, everyMs: 60_000 };
  await ada.upsert("bill-early", definition);
  await grant("bill", "bill-", "prefixed");
  await grant("mailer", "mail");
  await grant("operator", "*");

  for (const name of ["bill-nightly", "mail:digest"]) {
    await expect(ada.upsert(name, definition)).rejects.toThrow("belongs to another user; choose another name");
    await expect(ada.get(name)).rejects.toThrow("belongs to another user");
  }
  for (const name of ["nightly", "mail", "other:digest", "t:digest", "bill-early"])
    await ada.upsert(name, { ...definition, everyMs: 90_000 });
  expect((await admin.describeHealth()).findings).toMatchObject([{ kind: "shared-name", resources: [{ name: "t" }] }]);

  await grant("ada", "bill-reports");
  await ada.upsert("bill-nightly", definition);
  await expect(ada.upsert("bill-mail:digest", definition)).rejects.toThrow("belongs to another user");
  expect((await ada.list()).schedules).toHaveLength(6);
});
