// The console's overview and tail while nodes are killed and restarted.

import { expect, onTestFinished, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { orders, startNodes } from "./cluster.ts";

const { varve, supervisor, url } = await startNodes();
const open = await startBrowser(url);

test("the overview charts traffic, and explains why the cluster is degraded until the node is back", async () => {
  await varve.admin.createTopic({ name: "orders", partitions: 6 });
  const screen = await open("/", /50[34]/);
  await screen.sees("healthy");
  const rate = async () => {
    await varve.send("orders", orders(50));
    return screen.region("Records per second").locator(".u-value").last().textContent();
  };
  await expect.poll(rate, patience).toMatch(/^[1-9]/);

  await supervisor.kill(3);
  await screen.sees("degraded");
  await screen.sees("Down", screen.region("Nodes"));
  await screen.sees("Broker 3 is down. Start it", screen.page.locator(".notice"));
  expect(await screen.figure("Nodes up")).toBe("2 of 3");
  await screen.screenshot("overview-degraded");
  await screen.click("Nodes");
  await screen.sees("Tolerates no failure");
  await screen.click("Security");
  await screen.sees("Access control is off");
  await screen.page.goto(`${url}/#/topics/orders/partitions`);
  await screen.sees("Under-replicated", screen.page.getByRole("table"));

  supervisor.start([3]);
  await screen.click("Overview");
  await screen.sees("healthy");
});

test("the tail continues without a gap or duplicate after the console's own node is killed", async () => {
  await varve.admin.createTopic({ name: "events", partitions: 1 });
  const screen = await open("/topics/events", /net::ERR_|50[34]/);
  const values = () => expect.poll(async () => (await screen.rows()).map((row) => row[4]), patience);
  await screen.sees(/^Live$/);
  await varve.send("events", { value: "before" });
  await values().toEqual(["before"]);

  await supervisor.kill(1);
  await varve.send("events", { value: "during" });
  await screen.sees("Node 1 is not responding");
  await screen.screenshot("disconnected");
  supervisor.start([1]);
  await screen.sees(/^Live$/);
  await varve.send("events", { value: "after" });
  await values().toEqual(["after", "during", "before"]);
  await screen.page.getByText("is not responding").waitFor({ state: "detached" });
});

test("without a majority, the leaders are not shown as known", async () => {
  await varve.admin.createTopic({ name: "payments", partitions: 6 });
  const screen = await open("/", /50[34]/);
  await screen.sees("healthy");
  // The writes may fail while the nodes are gone.
  const writing = setInterval(() => varve.send("payments", orders(1)).catch(() => {}), 100);
  onTestFinished(() => {
    clearInterval(writing);
    supervisor.start([2, 3]);
  });
  await varve.send("payments", orders(1));
  await Promise.all([supervisor.kill(2), supervisor.kill(3)]);
  await screen.sees("unavailable");
  await expect.poll(() => screen.figure("Without a leader"), patience).toBe("Unknown");
  expect(await screen.figure("Under-replicated")).toBe("Unknown");
  await screen.screenshotWidths("overview-no-majority");
  await screen.click("Nodes");
  await screen.sees("No controller responds as the active one");
  expect((await screen.rows(screen.region("Nodes"))).map((row) => row[1])).toEqual(["unknown", "unknown", "unknown"]);
  await screen.screenshotWidths("nodes-no-majority");
  await screen.click("Topics");
  await screen.sees("Unknown", screen.page.getByRole("row", { name: /payments/ }));
  await screen.page.goto(`${url}/#/topics/payments/partitions`);
  await screen.sees("Unknown", screen.page.getByRole("table"));
});
