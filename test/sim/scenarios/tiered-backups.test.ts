// The whole cluster is restored from a backup that is older than its bucket.

import { connect } from "@varve/client";
import { expect, test } from "vitest";
import { bootstrapOf } from "../server-plans.ts";
import type { SupervisedServer } from "../supervised-server.ts";
import { type ColdCopy, copyOf, restore } from "./cold-copy.ts";
import { readAll, sendAll, start, stop } from "./steps.ts";
import { inTieredWorld, type TieredWorld, tieredConfig } from "./tiered-world.ts";

const topic = { ...tieredConfig, "local.retention.ms": 8_000, "retention.ms": -1 };

/** Writes 7 records, the last of which is only on disk, takes a backup, and uploads 12 more. */
async function outgrowBackup(tiered: TieredWorld): Promise<readonly ColdCopy[]> {
  const { world, servers, write, awaitHealthy, awaitTiered } = tiered;
  await write(6);
  await awaitTiered();
  await write(1);
  await world.run(Promise.all(servers.map((server) => new Promise<void>((done) => server.stopForGood(done)))), 60_000);
  const copies: ColdCopy[] = [];
  for (const server of servers) copies.push(await copyOf(tiered, server));
  for (const server of servers) server.start();
  await awaitHealthy();
  await write(6);
  const first = tiered.leader();
  // The lost history gets a leader epoch that the restored cluster does not reach.
  await stop(tiered, first);
  await start(tiered, first);
  await awaitHealthy();
  await write(6);
  await awaitTiered();
  await world.runFor(3_000);
  return copies;
}

/** The fixture's client and observer know the lost history, so this replaces them. */
async function restoreAll(tiered: TieredWorld, copies: readonly ColdCopy[]): Promise<TieredWorld> {
  const { world, servers, ports } = tiered;
  for (const server of servers) server.kill("process");
  for (const [at, server] of servers.entries()) await restore(tiered, server, copies[at]!);
  tiered.resetInvariants();
  for (const server of servers) server.start();
  await world.runUntil(() => servers.every(({ isUp }) => isUp), 60_000);
  const varve = await world.run(connect(bootstrapOf(servers), { ports, onWarning: () => {} }));
  return {
    ...tiered,
    varve,
    leader: () => servers.find((server) => tiered.replicaOn(server)?.role === "leader")!,
    findings: async () => ((await world.run(varve.admin.describeHealth())).findings ?? []).map(({ kind }) => kind),
  };
}

const later = Array.from({ length: 15 }, (_, at) => `${"y".repeat(1_000)}${at}`);

test.each([
  { name: "intact", logStart: 0, loses: /^$/ },
  { name: "expired up to the middle of the backup", logStart: 4, loses: /^$/ },
  { name: "without its manifest", logStart: 0, loses: /\.manifest$/ },
])("a restored partition continues from a newer bucket that is $name", ({ logStart, loses }) =>
  inTieredWorld({ topic }, async (tiered) => {
    const { world, varve, written } = tiered;
    const copies = await outgrowBackup(tiered);
    await world.run(varve.admin.deleteRecords("t", [{ partition: 0, before: logStart }]));
    await world.runFor(3_000);
    for (const key of world.objectStore.objects.keys()) if (loses.test(key)) world.objectStore.objects.delete(key);
    const restored = await restoreAll(tiered, copies);
    for (const value of later) await sendAll(restored, "t", [value]);
    await world.runFor(40_000);
    const expected = [...written.slice(logStart), ...later];
    expect(await readAll(restored, "t")).toEqual(expected);
    expect(await restored.findings()).toEqual([]);
    expect(await readCopy(restored, (topicId) => !topicId.startsWith("kept"))).toEqual(expected);
  }),
);

test("a partition keeps its records if the bucket has expired past them, and the bucket's stay restorable", () =>
  inTieredWorld({ topic }, async (tiered) => {
    const { world, varve, written } = tiered;
    const copies = await outgrowBackup(tiered);
    await world.run(varve.admin.deleteRecords("t", [{ partition: 0, before: 14 }]));
    await world.runFor(3_000);
    const restored = await restoreAll(tiered, copies);
    await world.runUntil(() => [...world.objectStore.objects.keys()].some((key) => key.includes("/kept0-")), 60_000);
    // Past the return of the preferred leader, which must first look at the bucket.
    await world.runFor(6_000);
    expect(await restored.findings()).toEqual(["remote-segments-unknown"]);
    for (const value of later) await sendAll(restored, "t", [value]);
    await world.runFor(40_000);
    expect(await readAll(restored, "t")).toEqual([written[6], ...later]);
    expect(await restored.findings()).toEqual(["remote-segments-unknown"]);
    expect(await readCopy(restored, (topicId) => topicId.startsWith("kept0-"))).toEqual(written.slice(14));
  }));

test("a partition that was written before the store came back keeps the bucket's records restorable", () =>
  inTieredWorld({ topic }, async (tiered) => {
    const { world, written } = tiered;
    const copies = await outgrowBackup(tiered);
    world.objectStore.outage = "failing";
    const restored = await restoreAll(tiered, copies);
    for (const value of later) await sendAll(restored, "t", [value]);
    world.objectStore.outage = undefined;
    await world.runFor(60_000);
    const first = restored.leader();
    await stop(restored, first);
    await start(restored, first);
    await world.runFor(30_000);
    expect(await readAll(restored, "t")).toEqual([...written.slice(0, 7), ...later]);
    expect(await restored.findings()).toEqual(["remote-segments-unknown"]);
    expect(await readCopy(restored, (topicId) => topicId.startsWith("kept0-"))).toEqual(written.slice(6));
    // What is left once an operator has deleted an earlier kept history.
    const { objects } = world.objectStore;
    for (const [key, object] of [...objects].filter(([key]) => key.includes("/kept0-"))) {
      objects.delete(key);
      objects.set(key.replace("/kept0-", "/kept1-"), object);
    }
    await world.runFor(70_000);
    expect(await restored.findings()).toEqual(["remote-segments-unknown"]);
  }));

test("a topic that waits for its restore holds up no rolling restart", () =>
  inTieredWorld({ topic }, async (tiered) => {
    const { world, varve, servers, findings } = tiered;
    const config = { "remote.storage.enable": true, "remote.storage.restore": true };
    await world.run(varve.admin.createTopic({ name: "waiting", replicationFactor: 3, config }), 60_000);
    const problems = (checks) => checks.flatMap(({ problem }) => problem ?? []);
    for (const server of servers) {
      expect(problems(await world.run(server.probes!.stopChecks()))).toEqual([]);
      await stop(tiered, server);
      await start(tiered, server);
      await world.runFor(10_000);
      expect(problems(server.probes!.readiness())).toEqual([]);
    }
    expect(await world.run(varve.admin.describeHealth())).toMatchObject({ underReplicated: { count: 0 } });
    expect(await findings()).toEqual(["topic-restoring"]);
  }));

test("uploads that no manifest lists stay restorable if a leader is elected after their offsets were reused", () =>
  inTieredWorld({ topic }, async (tiered) => {
    const { world, written } = tiered;
    const { objects } = world.objectStore;
    const copies = await outgrowBackup(tiered);
    for (const key of objects.keys()) if (key.endsWith(".manifest")) objects.delete(key);
    world.objectStore.outage = "failing";
    const restored = await restoreAll(tiered, copies);
    for (const value of later) await sendAll(restored, "t", [value]);
    const first = restored.leader();
    await stop(restored, first);
    await start(restored, first);
    world.objectStore.outage = undefined;
    await world.runFor(40_000);
    expect(await readCopy(restored, (topicId) => topicId.startsWith("kept0-"))).toEqual(written.slice(6));
  }));

test("a restored topic keeps its records if its first leader dies before the followers have reset their logs", () =>
  inTieredWorld({}, async (tiered) => {
    const { world, servers, written, write, awaitTiered } = tiered;
    await write(7);
    await awaitTiered();
    await world.runFor(3_000);
    const leadsCopy = ({ view }: SupervisedServer) =>
      [...(view?.broker?.partitions() ?? [])].some(({ topicName, role }) => topicName === "copy" && role === "leader");
    const [source] = await world.run(tiered.varve.admin.archive.list());
    const restoring = tiered.varve.admin.archive.restore(source!, { name: "copy", replicationFactor: 3 });
    await world.runUntil(() => servers.some(leadsCopy), 60_000);
    servers.find(leadsCopy)!.kill("power", 20_000);
    await world.run(restoring, 60_000);
    await sendAll(tiered, "copy", ["later"]);
    expect(await readAll(tiered, "copy")).toEqual([...written, "later"]);
  }));

/** Restores a topic of the bucket as a new one, and reads that. */
async function readCopy(tiered: TieredWorld, isWanted: (topicId: string) => boolean): Promise<string[]> {
  const { world, varve } = tiered;
  const source = (await world.run(varve.admin.archive.list())).find(({ topicId }) => isWanted(topicId))!;
  await world.run(varve.admin.archive.restore(source, { name: "copy", replicationFactor: 3 }), 60_000);
  return readAll(tiered, "copy");
}
