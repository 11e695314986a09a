// The first seed of the isolation test. docs/test-suite.md says how to run others, and how to add a row.

import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { recordedOutcomes, runIsolation } from "../isolation/run.ts";
import { gatewaySurfaces } from "../isolation/surfaces/index.ts";

// The limit on simulated time ends a hang.
test("no route, frame or setting lets one tenant read or disturb another", { timeout: 0 }, async () => {
  expect(await runIsolation(1)).toEqual(recordedOutcomes());
});

test("the isolation test knows every gateway", () => {
  const gateways = readdirSync(new URL("../../../packages/gateways", import.meta.url));
  expect(Object.keys(gatewaySurfaces).sort()).toEqual(gateways.sort());
});
