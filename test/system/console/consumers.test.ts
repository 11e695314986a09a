// The console's groups, queues and replays, in a browser against three nodes.

import { expect, test } from "vitest";
import { patience, startBrowser } from "./browser.ts";
import { orders, startNodes } from "./cluster.ts";

const { varve, url } = await startNodes();
const open = await startBrowser(url);
await varve.admin.createTopic({ name: "orders", partitions: 3 });
await varve.send("orders", orders(300));

test("a group shows its members, lag and rebalances, and is reset after a preview", async () => {
  const group = "billing/<b>eu</b> 100%";
  const consumer = varve.consume("orders", { group, from: "earliest", clientId: "billing-1" });
  const reading = (async () => {
    for await (const record of consumer) expect(record.topic).toBe("orders");
  })();
  const screen = await open("/groups", /409/);
  const lag = () => expect.poll(() => screen.figure("Lag"), patience);
  await screen.sees("stable");
  await screen.screenshot("groups");
  await screen.click(group);
  await screen.sees("orders 0, 1, 2", screen.region("Members"));
  await screen.sees(/join/i, screen.region("Rebalances"));
  await lag().toBe("0");
  await screen.screenshot("group");
  await screen.region("Rebalances").scrollIntoViewIfNeeded();
  await screen.screenshot("group-members");

  await screen.click("Reset offsets");
  await screen.fill({ "New position": "10" });
  await screen.click("Preview");
  await screen.sees("Stop its consumers first");
  await screen.screenshot("reset-offsets");
  await screen.click("Reset 3 offsets");
  await screen.sees("NON_EMPTY_GROUP");
  await consumer.close();
  await reading;
  await screen.click("Reset 3 offsets");
  await lag().toBe("270");
  await screen.region("Lag in records").getByText("270").waitFor();
  expect(await screen.runCopiedCommand()).toContain("270");

  await screen.click("Overview");
  await expect
    .poll(() => screen.rows(screen.region("Worst lag")), patience)
    .toEqual([[group, "empty", "orders", "0", "270"]]);
});

test("a queue shows its depth and dead letters, which are redriven", async () => {
  await varve.admin.createTopic({ name: "mail", partitions: 2 });
  await varve.send(
    "mail",
    ["ada", "bob", "cy"].map((name) => ({ key: `${name}@example.com`, value: '{"template":"welcome"}' })),
  );
  let rejected = 0;
  for await (const job of varve.work("mail", { group: "mailer" })) {
    await job.reject("550 mailbox <full>");
    if (++rejected === 3) break;
  }
  await varve.send("mail", [{ value: "one" }, { value: "two" }]);
  const screen = await open("/queues");
  const depth = () => expect.poll(() => screen.figure("Depth"), patience);
  await screen.sees("mailer");
  await screen.screenshot("queues");
  await screen.click("mailer");
  await depth().toBe("2");
  await screen.screenshot("queue");
  await screen.click("Jobs");
  await screen.sees("2 unfinished jobs");
  await screen.screenshot("queue-jobs");
  await screen.click("Settings");
  await screen.sees("dlq.mailer");
  await screen.screenshot("queue-settings");
  await screen.click("Dead letters");
  await screen.sees("3 dead letters");
  await screen.sees("550 mailbox <full>");
  await screen.screenshot("dead-letters");
  expect(await screen.runCopiedCommand()).toContain("ada@example.com");

  await screen.click("Redrive");
  await screen.sees("Redrive 3 jobs");
  await screen.screenshot("redrive");
  await screen.click("Redrive 3 jobs");
  await screen.sees("No dead letters");
  await screen.click("Status");
  await depth().toBe("5");
});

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
