// Retention waits for absent sessions that their nodes have no memory to read for.

import { expect, test } from "vitest";
import { mebibyte, mqtt, startWaitingStage } from "./waiting-stage.ts";

const { stage, leaveLargeSession, flood, configure, offsetAt, retentionFindings, releaseUpTo, resume } =
  await startWaitingStage(() => ({ "remote.storage.url": "s3://simulated" }));
const { world, varve } = stage;

test("a size limit waits for a session without a reader, also when the partition's leader or the session's node fails", async () => {
  const clientId = await leaveLargeSession();
  await configure({ "retention.bytes": mebibyte, "segment.bytes": mebibyte });
  await flood(4);
  expect(await offsetAt("earliest")).toBe(0);
  expect(await retentionFindings()).toEqual(["session-retention-overdue"]);
  const { findings = [] } = await stage.run(varve.admin.describeHealth());
  const { brokerId: leader, what } = findings.find(({ kind }) => kind === "session-retention-overdue")!;
  const holder = Number(/sessions that node (\d)/.exec(what)![1]);

  stage.kill(leader!);
  await world.runFor(10_000);
  await stage.run(stage.boot(leader!));
  await world.runFor(5_000);
  expect(await offsetAt("earliest")).toBe(0);

  stage.kill(holder);
  await world.runFor(45_000);
  expect(await offsetAt("earliest")).toBe(0);
  await releaseUpTo(0);
  expect(await retentionFindings()).toEqual([]);
  await stage.run(stage.boot(holder));
  await world.runFor(5_000);
  expect(await resume(clientId)).toEqual(["kept"]);
});

test("retention by age waits too, unless it is strict, and deleteRecords never waits", async () => {
  await configure({ "retention.bytes": -1 });
  const clientId = await leaveLargeSession();
  const cursor = await offsetAt("latest");
  await flood(1);
  await configure({ "retention.ms": 1_000 });
  await world.runFor(5_000);
  expect(await offsetAt("earliest")).toBeLessThanOrEqual(cursor);
  await stage.run(varve.admin.deleteRecords("mqtt", [{ partition: 0, before: cursor + 1 }]));
  await world.runFor(5_000);
  expect(await offsetAt("earliest")).toBe(cursor + 1);
  await configure({ "retention.strict": true });
  await world.runFor(5_000);
  expect(await offsetAt("earliest")).toBe(cursor + 4);

  // A session that has lost records holds nothing once it has had its turn.
  await configure({ "retention.strict": false });
  await flood(1);
  await releaseUpTo(cursor + 4);
  await configure({ "retention.ms": -1 });
  expect(await resume(clientId)).toEqual([]);
});

test("at twice its default size limit the topic rejects writes until the session has had its turn", async () => {
  const clientId = await leaveLargeSession();
  const cursor = await offsetAt("latest");
  await configure({ "retention.bytes": 2 * mebibyte, "retention.bytes.default": 2 * mebibyte });
  await flood(3.5);
  await expect(flood(2)).rejects.toMatchObject({ code: "POLICY_VIOLATION" });
  expect(await retentionFindings()).toEqual(["session-retention-overdue", "session-blocks-writes"]);
  await releaseUpTo(cursor);
  expect(await resume(clientId)).toEqual(["kept"]);
});

async function leaderOfLog(): Promise<number> {
  return (await stage.run(varve.admin.describeTopic("mqtt"))).partitions[0]!.leader!;
}

test("a size limit waits for a session whose client has only just left", async () => {
  await configure({ "retention.bytes": mebibyte });
  await world.runFor(40_000);
  const clientId = await leaveLargeSession(0);
  const cursor = await offsetAt("latest");
  await flood(4);
  await releaseUpTo(cursor);
  expect(await resume(clientId)).toEqual(["kept"]);
});

test("a size limit waits for a session whose node fails while its client is connected", async () => {
  await world.runFor(40_000);
  const clientId = stage.name("device");
  const node = (await leaderOfLog()) === 3 ? 2 : 3;
  await stage.subscriber(mqtt, clientId, { clientId, isPersistent: true, node });
  const cursor = await offsetAt("latest");
  stage.kill(node);
  await flood(4);
  await releaseUpTo(cursor);
  await stage.run(stage.boot(node));
  await world.runFor(5_000);
  expect(await resume(clientId)).toEqual(["kept"]);
});

test("retention advances while a client is connected, and its session then survives its node", async () => {
  const clientId = stage.name("device");
  const node = (await leaderOfLog()) === 3 ? 2 : 3;
  await stage.subscriber(mqtt, clientId, { clientId, isPersistent: true, node });
  // The node's first round of upkeep for the session would otherwise store a cursor after the flood.
  await world.runFor(5_000);
  const cursor = await offsetAt("latest");
  await flood(4, 0);
  for (let step = 0; step < 100 && (await offsetAt("earliest")) <= cursor; step += 1) await world.runFor(100);
  expect(await offsetAt("earliest")).toBeGreaterThan(cursor);
  stage.kill(node);
  await world.runFor(15_000);
  await stage.run(stage.boot(node));
  await world.runFor(5_000);
  expect(await resume(clientId)).toEqual(["kept"]);
});

test("a size limit waits for as long as a returned client's node scans the log", async () => {
  const clientId = await leaveLargeSession();
  const cursor = await offsetAt("latest");
  await flood(4);
  const writer = await stage.publisher(mqtt);
  writer.publish(clientId, "kept");
  await stage.until(() => writer.acks === 1);
  const leader = await leaderOfLog();
  const node = (leader % 3) + 1;
  const heal = world.network.links.drop(
    ({ from, to, bytes }) => from === `n${leader}` && to === `n${node}` && bytes > 10_000,
  );
  stage.nodeBudgets.set(node, 2 ** 31);
  await world.runFor(1_100);
  const client = await stage.publisher(mqtt, { clientId, isPersistent: true, node });
  await world.runFor(100_000);
  const duringScan = { payloads: [...client.payloads], isHeld: (await offsetAt("earliest")) <= cursor };
  heal();
  stage.nodeBudgets.clear();
  await releaseUpTo(cursor);
  expect(duringScan).toEqual({ payloads: [], isHeld: true });
  expect(client.payloads).toEqual(["kept"]);
  await stage.publisher(mqtt, { clientId });
});

test("a connected client that takes no messages does not hold retention back", async () => {
  const clientId = stage.name("device");
  const client = await stage.subscriber(mqtt, clientId, { clientId, isPersistent: true });
  client.wire.pause();
  const writer = await stage.publisher(mqtt);
  for (let count = 0; count < 300; count += 1) writer.publish(clientId, "x".repeat(4_000));
  await stage.until(() => writer.acks === 300);
  const end = await offsetAt("latest");
  await flood(3);
  expect(await offsetAt("earliest")).toBeGreaterThanOrEqual(end);
  await stage.publisher(mqtt, { clientId });
});

test("a tiered topic keeps a session's records in the object store", async () => {
  await configure({ "remote.storage.enable": true, "local.retention.ms": 0 });
  const clientId = await leaveLargeSession(0);
  const cursor = await offsetAt("latest");
  await flood(4);
  await world.runFor(20_000);
  expect(await offsetAt("earliest")).toBeLessThanOrEqual(cursor);
  const { metrics } = world.node(`n${await leaderOfLog()}`).ports;
  expect(metrics.value("varve_remote_bytes")).toBeGreaterThan(2 * mebibyte);
  expect(await retentionFindings()).toEqual(["session-retention-overdue"]);
  await releaseUpTo(cursor);
  expect(await resume(clientId)).toEqual(["kept"]);
});
