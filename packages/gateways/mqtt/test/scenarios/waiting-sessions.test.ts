// Retention waits for absent sessions that their nodes have no memory to read for.

import { expect, test } from "vitest";
import { drivers } from "../../../../../test/support/protocols/drivers.ts";
import { numbered, Stage } from "../../../../../test/support/protocols/stage.ts";

const stage = await Stage.start(3, { "log.retention.check.interval.ms": 1_000 }, ["mqtt"]);
const { world, varve } = stage;
const mqtt = drivers.find(({ protocol }) => protocol === "mqtt")!;
const mebibyte = 1_048_576;
const noise = new Uint8Array(mebibyte / 4);

/** Leaves a session whose reader takes over a mebibyte, so that a node with a full budget gives it no turn. */
async function leaveLargeSession(): Promise<string> {
  stage.budgetBytes = 2 ** 31;
  await world.runFor(2_000);
  const clientId = stage.name("device");
  const client = await stage.subscriber(mqtt, clientId, { clientId, isPersistent: true });
  for (const at of numbered(50)) await client.subscribe(`${at}${"/x".repeat(199)}`);
  stage.budgetBytes = 600_000;
  await world.runFor(2_000);
  client.wire.destroy();
  await world.runFor(8_000);
  return clientId;
}

/** Writes records that no session awaits, and lets retention run. */
async function flood(mebibytes: number): Promise<void> {
  for (let count = 0; count < 4 * mebibytes; count += 1)
    await stage.run(varve.send("mqtt", { key: "noise", value: noise }));
  await world.runFor(3_000);
}

async function configure(set: Record<string, number | boolean>): Promise<void> {
  await stage.run(varve.admin.alterConfigs("mqtt", { set }));
}

async function offsetAt(position: "earliest" | "latest"): Promise<number> {
  return (await stage.run(varve.admin.listOffsets("mqtt", position)))[0]!.offset;
}

async function retentionFindings(): Promise<string[]> {
  const { findings = [] } = await stage.run(varve.admin.describeHealth());
  return findings.map(({ kind }) => kind).filter((kind) => kind.startsWith("session-"));
}

/** Gives the nodes memory, and waits until retention has deleted the records before `offset`. */
async function releaseUpTo(offset: number): Promise<void> {
  stage.budgetBytes = 2 ** 31;
  for (let step = 0; step < 20 && (await offsetAt("earliest")) <= offset; step += 1) await world.runFor(4_000);
  expect(await offsetAt("earliest")).toBeGreaterThan(offset);
}

/** Publishes a message for the session, and resumes and then ends it. @returns what its client gets. */
async function resume(clientId: string): Promise<string[]> {
  const writer = await stage.publisher(mqtt);
  writer.publish(clientId, "kept");
  await stage.until(() => writer.acks === 1);
  const client = await stage.publisher(mqtt, { clientId, isPersistent: true });
  await stage.settle();
  await stage.publisher(mqtt, { clientId });
  return client.payloads;
}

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
