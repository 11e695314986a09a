// What an operator sees of a pipeline with state: its figures, its restores, and warnings about its topics.

import { keyedState, rebuildState } from "@varve/client/state";
import type { ClusterOptions } from "@varve/testing";
import { expect, test } from "vitest";
import { commitStatuses, runCounter } from "../../support/clients/pipeline-status.ts";
import { startStage } from "./stage.ts";

async function startCounted(options?: ClusterOptions) {
  const stage = await startStage({ clicks: 3, plain: 1 }, options);
  const { cluster, varve } = stage;
  await stage.send("clicks", { key: "ada", value: "click" });
  await cluster.run(runCounter(varve, "count", "clicks"));
  return {
    ...stage,
    admin: varve.admin,
    commit: (...statuses: unknown[]) => cluster.run(commitStatuses(varve, "count", "clicks", statuses)),
    status: async () => (await cluster.run(varve.admin.groups.describe("count"))).pipeline!,
  };
}

test("a pipeline's figures are summed, and misplaced keys are a health warning", async () => {
  const { cluster, admin, commit, status } = await startCounted();
  await commit(
    { streamTimeMs: 9_000, lateRecords: 2, entries: 10, size: 100 },
    { streamTimeMs: 5_000, lateRecords: 1, entries: 5, size: 50, hasMisplacedKeys: true },
  );
  const totals = {
    inputs: ["clicks"],
    streamTimeMs: 5_000,
    lateRecords: 3,
    entries: 15,
    stateBytes: 150,
    hasMisplacedKeys: true,
  };
  expect(await status()).toMatchObject({
    ...totals,
    partitions: [{ entries: 10 }, { entries: 5 }, { entries: undefined }],
  });
  await cluster.run(admin.groups.seek("reader", "latest", { topics: ["clicks"] }));
  expect((await cluster.run(admin.groups.list())).map(({ pipeline }) => pipeline)).toEqual([totals, undefined]);
  await cluster.pass(6_000);
  const { findings } = await cluster.run(admin.describeHealth());
  expect(findings).toMatchObject([{ kind: "pipeline-misplaced-keys", severity: "warning" }]);
});

test("malformed notes and those of another changelog give no figures", async () => {
  const { commit, status } = await startCounted();
  const none = {
    streamTimeMs: undefined,
    lateRecords: undefined,
    entries: undefined,
    stateBytes: undefined,
    hasMisplacedKeys: false,
  };
  await commit("varve-state {", "varve-state null", 'varve-state {"changelog":"old","status":{"entries":1}}');
  expect(await status()).toMatchObject(none);
  await commit(null, 7, { streamTimeMs: 9e15, lateRecords: -1, entries: "1", size: 1e300, hasMisplacedKeys: "no" });
  expect(await status()).toMatchObject(none);
  await commit({ size: Number.MAX_SAFE_INTEGER }, { size: Number.MAX_SAFE_INTEGER });
  expect((await status()).stateBytes).toBe(Number.MAX_SAFE_INTEGER);
});

test("a slow restore shows until it ends, and is no stall", async () => {
  const { cluster, varve, send, status, stop } = await startCounted();
  // An open transaction in the changelog holds the restore back.
  const held = Promise.withResolvers<void>();
  const writing = varve.transaction(
    async (tx) => {
      await tx.send("count.changelog", { partition: 1, key: "kbob", value: "1" });
      await held.promise;
    },
    { timeoutMs: 300_000 },
  );
  await cluster.pass(1_000);
  const pipeline = varve.pipeline({ id: "count", topics: "clicks", state: keyedState() }, () => {});
  await cluster.pass(3_000);
  const { restore, partitions } = await status();
  expect(restore!.total - restore!.done).toBe(1);
  expect(partitions.map((one) => one.restore)).toEqual([undefined, restore, undefined]);
  await send("clicks", { partition: 1, key: "bob", value: "click" });
  await cluster.pass(80_000);
  const { findings } = await cluster.run(varve.admin.describeHealth());
  expect(findings.map(({ kind }) => kind)).not.toContain("group-stalled");
  held.resolve();
  await cluster.run(writing);
  await cluster.pass(3_000);
  expect((await status()).restore).toBeUndefined();
  await stop(pipeline);
});

test("adding partitions to a compacted topic or a pipeline's input needs force, and warns", async () => {
  const { cluster, admin, warnings } = await startCounted();
  await cluster.run(admin.createTopic({ name: "users", partitions: 1, config: { "cleanup.policy": "compact" } }));
  await cluster.pass(6_000);
  await cluster.run(admin.createPartitions("plain", 4));
  for (const name of ["users", "clicks"]) {
    await expect(cluster.run(admin.createPartitions(name, 4))).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
    await cluster.run(admin.createPartitions(name, 4, { force: true }));
  }
  await cluster.run(admin.createPartitions("users", 5, { force: true, warn: false }));
  expect(await cluster.run(admin.partitionWarnings("__consumer_offsets"))).toEqual([]);
  expect(warnings).toEqual([
    expect.stringMatching(/users is compacted.*tombstone/),
    expect.stringMatching(/pipeline count keeps state for clicks.*repartition: true/),
  ]);
  await cluster.pass(6_000);
  for (const warning of warnings) expect(cluster.log(1)).toContain(warning);
});

test("deleting a changelog warns, but not in rebuildState or for an application's topic of such a name", async () => {
  const { cluster, varve, admin, warnings } = await startCounted();
  await cluster.run(admin.createTopic({ name: "users.changelog", config: { "cleanup.policy": "compact" } }));
  const topics = await cluster.run(admin.listTopics());
  expect(topics.flatMap(({ pipeline }) => pipeline ?? [])).toEqual([{ id: "count", role: "changelog" }]);
  await cluster.run(admin.deleteTopic("users.changelog"));
  await cluster.run(rebuildState(varve, "count"));
  await cluster.run(runCounter(varve, "count", "clicks"));
  expect(warnings).toEqual([]);
  await cluster.run(admin.deleteTopic("count.changelog"));
  expect(warnings).toEqual([expect.stringContaining("deleting it loses the state")]);
  expect(cluster.log(1)).toContain(warnings[0]);
});

test("a user sees figures only with the group and its changelog, and adds partitions without them", async () => {
  const { cluster, admin } = await startCounted({ superUser: { username: "admin", password: "admin-secret" } });
  const allow = (operation: "describe" | "alter", resourceType: "topic" | "group", resourceName: string) =>
    cluster.run(admin.security.createAcls([{ principal: "User:ada", operation, resourceType, resourceName }]));
  await cluster.run(admin.security.createUser("ada", "ada-secret"));
  await allow("describe", "group", "count");
  await allow("alter", "topic", "plain");
  const { admin: ada } = await cluster.connect({ auth: { username: "ada", password: "ada-secret" } });
  const seen = async () => ({
    listed: (await ada.groups.list())[0]!.pipeline,
    described: (await ada.groups.describe("count")).pipeline,
  });
  expect(await cluster.run(seen())).toEqual({ listed: undefined, described: undefined });
  await cluster.run(ada.createPartitions("plain", 2));
  await allow("describe", "topic", "count.changelog");
  expect(await cluster.run(seen())).toMatchObject({ listed: { inputs: [] }, described: { inputs: [] } });
});
