// Schedules through the console, the REST API under it, and the commands that it copies.

import { expect, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { startNodes } from "./cluster.ts";

const { varve, url } = await startNodes();
const open = await startBrowser(url);
await varve.admin.createTopic({ name: "reports" });

test("a schedule is created, run, paused and deleted, and a blocked one says why", async () => {
  const screen = await open("/schedules", /40[04]/);
  await screen.sees("No schedules to show");
  await screen.click("Create schedule");
  await screen.fill({ Name: "nightly", Topic: "reports", Expression: "0 25 * * *", Value: "<b>all</b>" });
  await screen.sees("has a bad hour");
  await screen.fill({ Expression: "30 2 1 1 *", "Time zone": "Europe/Berlin", Headers: "tenant=a" });
  await screen.sees("First tick");
  await screen.screenshotWidths("create-schedule");
  const command = await screen.copy("Copy as CLI");
  await screen.click("Create");
  await screen.sees("<b>all</b>", screen.region("Definition"));
  expect(command).toContain("schedule upsert nightly --cron '30 2 1 1 *' --time-zone Europe/Berlin --topic reports");
  expect(await screen.rows(screen.region("Next ticks"))).toHaveLength(5);
  await screen.screenshotWidths("schedule");
  await screen.click("Run now");
  await screen.sees("Wrote to reports");
  await screen.click("Pause");
  await screen.sees("No tick is planned");
  expect(await screen.runCopiedCommand()).toContain("nightly  paused, 30 2 1 1 * Europe/Berlin, to topic reports");
  await screen.click("Resume");
  await screen.sees("active");

  await varve.admin.createTopic({ name: "gone" });
  const often = { everyMs: 200, missed: "skip", graceMs: 1_000, record: { value: "ping" } } as const;
  await varve.admin.schedules.upsert("heartbeat", { ...often, topic: "gone" });
  await varve.admin.deleteTopic("gone");
  await expect.poll(async () => (await varve.admin.schedules.get("heartbeat"))?.missedTicks, patience).toBeTruthy();
  await screen.click("Schedules");
  await screen.sees("blocked");
  await screen.screenshotWidths("schedules");
  expect(await screen.runCopiedCommand()).toContain("heartbeat: topic gone was deleted");
  await screen.click("heartbeat");
  await screen.sees("Topic gone was deleted");
  await screen.screenshotWidths("schedule-blocked");
  await screen.click("Delete");
  await screen.click("Delete schedule");
  await screen.sees("Deleted schedule heartbeat");
  expect((await varve.admin.schedules.list()).schedules).toMatchObject([{ name: "nightly" }]);
});
