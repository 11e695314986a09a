// The overview shows mirrors while there are any.

import { expect, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { startNodes } from "./cluster.ts";

const { varve, url } = await startNodes();
const { varve: old, bootstrap } = await startNodes({ brokers: 1 });
const open = await startBrowser(url);

test("a mirror appears with the cause of a stopped topic, and goes with its promotion", async () => {
  await old.admin.createTopic({ name: "orders" });
  const screen = await open("/");
  await screen.sees("Worst lag");
  expect(await screen.region("Mirrors").count()).toBe(0);

  await varve.admin.mirrors.create({ name: "legacy", from: `varve://${bootstrap}`, topics: "orders" });
  await screen.sees("copying", screen.region("Mirrors"));
  await old.admin.deleteTopic("orders");
  await screen.sees("Topic orders, ended", screen.region("Mirrors"));
  await screen.screenshotWidths("mirrors");

  await varve.admin.mirrors.promote("legacy", { force: true });
  await expect.poll(() => screen.region("Mirrors").count(), patience).toBe(0);
});
