// The console's replays and diffs, in a browser against three nodes.

import { expect, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { orders, startNodes } from "./cluster.ts";

const { varve, url } = await startNodes();
const open = await startBrowser(url);
await varve.admin.createTopic({ name: "orders", partitions: 3 });
await varve.send("orders", orders(300));

test("a replay is planned, run and compared with its source", async () => {
  const screen = await open("/replay");
  await screen.fill({
    "Source topic": "orders",
    "Target topic": "orders.oslo",
    "Filter (CEL)": 'value.city == "Oslo"',
  });
  await screen.click("Plan");
  await screen.sees("up to 300 records to orders.oslo");
  await screen.screenshot("replay-plan");
  await screen.click("Run replay");
  await screen.sees("finished");
  expect([await screen.figure("Written"), await screen.figure("Filtered out")]).toEqual(["60", "240"]);
  await screen.click("Diff with source");
  await screen.click("Compare");
  await screen.sees("The topics match.");
  expect(await screen.runCopiedCommand()).toContain("60");

  await varve.send("orders.oslo", { key: "stray", value: '{"city":"Oslo"}' });
  await screen.click("Compare");
  await screen.sees("stray", screen.region("Examples"));
  expect(await screen.figure("Extra")).toBe("1");
  await screen.screenshot("replay-diff");
});

test("a replay runs the plan on screen, with its count of matches", async () => {
  await varve.admin.createTopic({ name: "live", partitions: 1 });
  await varve.send("live", orders(5));
  const screen = await open("/replay?source=live&target=live.copy&from=-1h&filter=offset > 0");
  await screen.click("Plan");
  await screen.click("Count matches");
  await screen.sees("Plan: 4 records to live.copy");
  expect(await screen.figure("Filter")).toBe("offset > 0");
  await screen.screenshot("replay-counted");
  await varve.send("live", orders(500));
  await screen.click("Run replay");
  await screen.sees("finished");
  expect(await screen.figure("Written")).toBe("4");
});

test("a replay of what a group handled is compared with the same records", async () => {
  await varve.admin.createTopic({ name: "quotes", partitions: 1 });
  await varve.send("quotes", orders(5));
  for await (const _ of varve.consume("quotes", { group: "quoting", from: "earliest", until: { offset: 3 } }));
  const screen = await open("/replay?source=quotes&target=quotes.copy&handledBy=quoting");
  await screen.click("Plan");
  await screen.click("Run replay");
  await screen.sees("finished");
  await screen.click("Diff with source");
  await screen.click("Compare");
  await screen.sees("The topics match.");
});

test("a running group is repaired", async () => {
  await varve.admin.createTopic({ name: "invoices", partitions: 1 });
  await varve.send(
    "invoices",
    ["a", "b", "a"].map((key) => ({ key, value: "{}" })),
  );
  const offsets = [];
  const options = { group: "invoicing", from: "earliest" } as const;
  const run = varve.run("invoices", options, ({ offset }) => void offsets.push(offset));
  await expect.poll(async () => (await varve.admin.groups.offsets("invoicing"))[0]?.offset, patience).toBe(3);
  const screen = await open("/replay?source=invoices&group=invoicing&filter=offset == 0");
  await screen.click("Plan");
  await screen.sees("Plan: 1 selected record and 1 later record to group invoicing");
  await screen.screenshot("replay-repair");
  await screen.click("Run replay");
  await screen.sees("finished");
  expect(offsets).toEqual([0, 1, 2, 0, 2]);
  run.close();
  await run;
});

test("a slow replay shows its progress and is stopped", async () => {
  const screen = await open("/replay?source=orders&target=orders.slow&rate=5");
  await screen.click("Plan");
  await screen.click("Run replay");
  await expect.poll(() => screen.figure("Written"), patience).not.toBe("0");
  await screen.screenshot("replay-run");
  await screen.click("Stop replay");
  await screen.sees("cancelled");
  await screen.click("Replay");
  await screen.click("Runs");
  await screen.sees("orders → orders.slow");
  await screen.screenshot("replay-runs");
});
