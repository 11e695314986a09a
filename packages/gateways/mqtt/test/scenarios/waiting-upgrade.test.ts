// Retention waits for absent sessions only once every node supports that.

import { featureLevels } from "@varve/model";
import { expect, test } from "vitest";
import { mebibyte, startWaitingStage } from "./waiting-stage.ts";

const { stage, leaveLargeSession, flood, configure, offsetAt, retentionFindings, releaseUpTo, resume } =
  await startWaitingStage((node) => (node === "n3" ? { "feature.level.max": featureLevels.sessionHolds - 1 } : {}));

test("while one node is at an older feature level, retention goes on and the session ends", async () => {
  const clientId = await leaveLargeSession();
  await configure({ "retention.bytes": mebibyte, "segment.bytes": mebibyte });
  await flood(4);
  expect(await offsetAt("earliest")).toBeGreaterThan(0);
  expect(await retentionFindings()).toEqual([]);
  await releaseUpTo(0);
  expect(await resume(clientId)).toEqual([]);
});

test("a session that left before the last node's upgrade holds retention back after it", async () => {
  const clientId = await leaveLargeSession();
  const cursor = await offsetAt("latest");
  await stage.stop(3);
  await stage.run(stage.boot(3, { "feature.level.max": featureLevels.sessionHolds }));
  await stage.world.runFor(15_000);
  await flood(4);
  expect(await offsetAt("earliest")).toBeLessThanOrEqual(cursor);
  await releaseUpTo(cursor);
  expect(await resume(clientId)).toEqual(["kept"]);
});
