// AMQP clients publish, consume, declare and roam while one node after another is killed.

import { expect, test } from "vitest";
import { kills, killsMsMax, runThroughKills } from "../../../../../test/support/protocols/fleet-kills.ts";
import { AmqpFleet } from "../fleet/fleet.ts";
import { amqpParts } from "../fleet/scene.ts";

test(`${kills} kills lose no confirmed message or declaration, and free exclusive queues`, {
  timeout: killsMsMax,
}, async () => {
  const violations: string[] = [];
  const report = (invariant: string, what: string) => violations.push(`${invariant}: ${what}`);
  const fleet = new AmqpFleet({ parts: amqpParts, publishMs: 100, roamMs: 3_000, trueMs: Date.now, report });
  await runThroughKills(fleet, { enable: ["amqp"], topic: "competing", rising: ["locks"] });
  expect(violations).toEqual([]);
  for (const [name, count] of Object.entries(fleet.counts)) expect(count, name).toBeGreaterThan(0);
});
