// MQTT devices publish, subscribe and roam while one node after another is killed.

import { expect, test } from "vitest";
import { kills, killsMsMax, runThroughKills } from "../../../../../test/support/protocols/fleet-kills.ts";
import { MqttFleet } from "../fleet/fleet.ts";

test(`${kills} kills lose no acked message, retained message, will or session, and QoS 2 repeats none`, {
  timeout: killsMsMax,
}, async () => {
  const violations: string[] = [];
  const report = (invariant: string, what: string) => violations.push(`${invariant}: ${what}`);
  const fleet = new MqttFleet({ publishMs: 20, roamMs: 8_000, report });
  await runThroughKills(fleet, { enable: ["mqtt"], topic: "mqtt" });
  expect(violations).toEqual([]);
  expect(fleet.counts.resumed).toBeGreaterThan(kills);
});
