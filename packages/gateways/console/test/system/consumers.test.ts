// The console's groups and queues, in a browser against three nodes.

import { expect, onTestFinished, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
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
  await screen.region("Lag in offsets").getByText("270").waitFor();
  expect(await screen.runCopiedCommand()).toContain("270");

  await screen.click("Overview");
  await expect
    .poll(() => screen.rows(screen.region("Worst lag")), patience)
    .toEqual([[group, "empty", "orders", "0", "270"]]);

  await screen.click(group);
  await screen.sees(/orders-0 \d+ → 10/, screen.region("Joins and seeks"));
  await screen.click("Reset offsets");
  await screen.click("Undo last seek");
  await screen.click("Preview");
  await screen.sees("Reset 3 offsets");
  await screen.screenshot("undo-seek");
  await screen.click("Reset 3 offsets");
  await lag().toBe("0");
});

test("a failed job is found from the overview, read with its stack, and retried alone", async () => {
  await varve.admin.createTopic({ name: "mail", partitions: 2 });
  const delivered: string[] = [];
  let isBroken = true;
  function deliverMail(id: string): void {
    if (isBroken) throw new TypeError(`550 mailbox of ${id} is <full>`, { cause: new Error("quota exceeded") });
    delivered.push(id);
  }
  const options = { group: "mailer", retry: { attempts: 1 }, onError: () => {} };
  const worker = varve.work("mail", options, (job) => deliverMail(job.id!));
  onTestFinished(() => worker.close());
  for (const jobId of ["ada", "bob", "cy", "dee"])
    await varve.send("mail", { value: '{"template":"welcome"}' }, { jobId });
  const screen = await open("/");
  const letters = () => expect.poll(async () => (await screen.rows()).map((row) => row[1]).sort(), patience);
  await screen.page.locator('main a[href="#/queues/mailer/dead-letters"]').first().click();
  await letters().toEqual(["ada", "bob", "cy", "dee"]);
  expect(await screen.runCopiedCommand()).toContain("mailbox of bob");
  await screen.click("Open job bob");
  expect(await screen.region("Error").locator("pre").textContent()).toMatch(
    /^TypeError: 550 mailbox of bob is <full>\n +at deliverMail .*consumers\.test\.ts.*quota exceeded/s,
  );
  await screen.screenshot("dead-letter");

  isBroken = false;
  await screen.click("Retry");
  await letters().toEqual(["ada", "cy", "dee"]);
  await expect.poll(() => delivered, patience).toEqual(["bob"]);

  for (const id of ["ada", "dee"]) await screen.page.getByLabel(`Select job ${id}`).check();
  await screen.click("Discard");
  await screen.click("Discard 2 dead letters");
  await letters().toEqual(["cy"]);
  await screen.click("Retry all");
  await screen.click("Retry 1 job");
  await screen.sees("No dead letters");
  await expect.poll(() => delivered, patience).toEqual(["bob", "cy"]);
});

test("jobs are paged by state, run early, cancelled and purged, and one is found with its result", async () => {
  await varve.admin.createTopic({ name: "reports", partitions: 1 });
  const worker = varve.work("reports", { group: "reporter" }, (job) => ({ printed: job.text() }));
  onTestFinished(() => worker.close());
  await worker.ready();
  const screen = await open("/queues/reporter/delayed");
  const names = () => expect.poll(async () => (await screen.rows()).map((row) => row[1]), patience);
  await screen.click("Pause");
  await screen.sees(/^Paused$/);
  await varve.send("reports", { value: "weekly" }, { jobId: "weekly", keepResult: true, delayMs: 7_200_000 });
  await varve.send("reports", orders(52));
  await screen.click("Add job");
  await screen.fill({ Value: "monthly", Delay: "3d", "Job id": "monthly", Priority: "7" });
  await screen.click("Send");
  await names().toEqual(["weekly", "monthly"]);
  expect((await screen.rows()).map((row) => row.slice(-2))).toEqual([
    ["", "due in 2 h"],
    ["7", "due in 3 d"],
  ]);
  await screen.click("Open job monthly");
  await screen.click("Cancel job");
  await screen.click("Cancel 1 job");
  await names().toEqual(["weekly"]);

  await screen.click("Waiting 52");
  await screen.click("Next");
  await names().toEqual(["0:51", "0:52"]);
  await screen.click("Purge");
  await screen.fill({ "Type the queue's name to confirm": "reporter" });
  await screen.click("Purge waiting jobs");
  await screen.sees("Purged 52 waiting jobs");

  await screen.click("Resume");
  await screen.click("Find a job");
  await screen.fill({ "Job id": "weekly" });
  await screen.click("Find");
  await screen.click("Run now");
  await screen.sees('"weekly"', screen.region("Result"));
});

test("a group's dead letter is retried from the group's screen", async () => {
  await varve.admin.createTopic({ name: "refunds", partitions: 1 });
  await varve.send("refunds", { value: "r-1" });
  let attempts = 0;
  const options = { group: "refunder", from: "earliest", retry: { attempts: 1 }, deadLetter: "refunds.dlq" } as const;
  const runner = varve.run("refunds", { ...options, onError: () => {} }, () => {
    if (++attempts === 1) throw new Error("the bank is closed");
  });
  onTestFinished(() => runner.close());
  await expect.poll(() => attempts, patience).toBe(1);
  const overview = await open("/");
  await overview.sees("refunds.dlq", overview.region("Groups with dead letters"));
  const screen = await open("/topics/refunds/consumers");
  await screen.click("refunder");
  await screen.sees("127.0.0.1", screen.region("Members"));
  await screen.click("Dead letters 1");
  await screen.sees("the bank is closed");
  await screen.click("Open job 0:0");
  await screen.click("Retry");
  await expect.poll(() => attempts, patience).toBe(2);
});

test("a stuck sink's error and record are on the overview, and on its group's screen until it goes on", async () => {
  await using consumer = varve.consume("orders", { group: "totals", from: "earliest", positionsIn: "database" });
  await consumer.ready();
  const waits = varve.reportWaits({ kind: "sink", name: "totals", topics: ["orders"] });
  const record = { topic: "orders", partition: 1, offset: 0 };
  const error = new Error("Failed query: insert into `totals`", {
    cause: new Error('column "<b>sum</b>" does not exist'),
  });
  waits.set("orders-1", { error, ...record, sinceMs: Date.now() - 10_000 });
  const text = 'Failed query: insert into `totals`: column "<b>sum</b>" does not exist';
  const screen = await open("/", /400/);
  await screen.sees(/Sink totals has waited at orders-1 offset 0/);
  await screen.sees(text);
  await screen.screenshot("stuck-sink");
  await screen.click("Open group totals");
  await screen.sees(text, screen.region("Stuck"));
  await screen.screenshot("stuck-sink-group");
  await screen.click("Reset offsets");
  await screen.fill({ "New position": "end" });
  await screen.click("Preview");
  await screen.sees(/rewindSink/);
  await screen.click("Cancel");
  waits.close();
  await expect.poll(() => screen.region("Stuck").count(), patience).toBe(0);
});
