// Absent sessions outlast the topic's retention as long as none of their messages is deleted, also if memory is short.

import { expect, test } from "vitest";
import { drivers } from "../../../../../test/support/protocols/drivers.ts";
import { numbered, Stage } from "../../../../../test/support/protocols/stage.ts";

const stage = await Stage.start(1, { "mqtt.sessions.bytes": 1_000_000 }, ["mqtt"]);
const { world } = stage;
const { admin } = stage.varve;
const mqtt = drivers.find(({ protocol }) => protocol === "mqtt")!;
const lostCount = () => world.node("n1").ports.metrics.value("varve_mqtt_sessions_lost_total");

/** Leaves a session with a filter for its name, and others of 100 levels. */
async function leave(clientId: string, deepCount: number): Promise<void> {
  const client = await stage.subscriber(mqtt, clientId, { clientId, isPersistent: true });
  for (const at of numbered(deepCount)) await client.subscribe(`${at}${"/x".repeat(99)}`);
  client.wire.destroy();
}

async function receivedBy(clientId: string): Promise<string[]> {
  const client = await stage.publisher(mqtt, { clientId, isPersistent: true });
  await stage.settle();
  return client.payloads;
}

/** Publishes what no session awaits. @returns the log's end after it. */
async function publishNoise(): Promise<number> {
  const writer = await stage.publisher(mqtt);
  writer.publish("noise", "v");
  await stage.until(() => writer.acks === 1);
  writer.wire.destroy();
  return (await stage.stored("mqtt", "")).length + deletedCount;
}

let deletedCount = 0;
async function deleteBefore(before: number): Promise<void> {
  await stage.run(admin.deleteRecords("mqtt", [{ partition: 0, before }]));
  deletedCount = before;
}

async function publish(subjects: readonly string[]): Promise<void> {
  const writer = await stage.publisher(mqtt);
  for (const subject of subjects) writer.publish(subject, "kept");
  expect(await stage.until(() => writer.acks === subjects.length)).toBe(true);
}

test("sessions that take turns keep up with a retention of a minute, and health warns of the turns", async () => {
  const names = numbered(16).map((at) => `device${at}`);
  for (const name of names) await leave(name, 10);
  stage.budgetBytes = 1_200_000;
  await world.runFor(10_000);
  const ends: number[] = [];
  for (let step = 0; step < 15; step += 1) {
    ends.push(await publishNoise());
    await world.runFor(10_000);
    if (step >= 6) await deleteBefore(ends[step - 6]!);
  }
  await publish(names);
  const { findings } = await stage.run(admin.describeHealth());
  stage.budgetBytes = 2 ** 31;
  await world.runFor(2_000);
  for (const name of names) expect(await receivedBy(name), name).toEqual(["kept"]);
  expect(lostCount()).toBe(0);
  expect(findings).toContainEqual(expect.objectContaining({ what: expect.stringContaining("they take turns") }));
});

test("a session lasts until its first message is deleted, also if the table is too full to note positions", async () => {
  await leave("late", 0);
  for (const at of numbered(500)) (await stage.publisher(mqtt, { clientId: at, isPersistent: true })).wire.destroy();
  const lostBefore = lostCount();
  await world.runFor(5_000);
  let end = 0;
  for (let count = 0; count < 30; count += 1) end = await publishNoise();
  await publish(["late"]);
  await world.runFor(35_000);
  await deleteBefore(end);
  expect(await receivedBy("late")).toEqual(["kept"]);
  expect(lostCount()).toBe(lostBefore);
});
