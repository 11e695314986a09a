// Retention keeps what a session needs after a restart of the only node, unless that turns MQTT off.

import { expect, test } from "vitest";
import { mebibyte, mqtt, startWaitingStage } from "./waiting-stage.ts";

const { stage, flood, configure, offsetAt, releaseUpTo, resume } = await startWaitingStage(
  () => ({ "log.retention.check.interval.ms": 3_600_000 }),
  1,
);
const checkingOften = { "log.retention.check.interval.ms": 500 };

/** Kills the node while a session's stored cursor is in records that the next retention check finds due. */
async function killWithSessionBehind(): Promise<{ clientId: string; cursor: number }> {
  const clientId = stage.name("device");
  await stage.subscriber(mqtt, clientId, { clientId, isPersistent: true });
  await configure({ "retention.bytes": mebibyte, "segment.bytes": mebibyte });
  const cursor = await offsetAt("latest");
  await flood(3, 0);
  expect(await offsetAt("earliest")).toBeLessThanOrEqual(cursor);
  stage.kill(1);
  return { clientId, cursor };
}

test("a starting node keeps a session's unread records until it serves MQTT", async () => {
  const { clientId, cursor } = await killWithSessionBehind();
  stage.loadMs = 5_000;
  await stage.run(stage.boot(1, checkingOften));
  stage.loadMs = 0;
  expect(await offsetAt("earliest")).toBeLessThanOrEqual(cursor);
  await releaseUpTo(cursor);
  expect(await resume(clientId)).toEqual(["kept"]);
});

test("a node whose MQTT listener has been turned off deletes the records that sessions have not read", async () => {
  const { cursor } = await killWithSessionBehind();
  await stage.run(stage.boot(1, { ...checkingOften, "mqtt.listener": "" }));
  await stage.world.runFor(3_000);
  expect(await offsetAt("earliest")).toBeGreaterThan(cursor);
});
