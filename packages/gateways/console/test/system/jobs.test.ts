// A queue object's flows, steps, finished jobs and errors, through the console and the commands that it copies.

import { expect, onTestFinished, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { startNodes } from "./cluster.ts";

const { varve, url } = await startNodes();
const open = await startBrowser(url);

test("a failed child is found from the overview and retried, and its parent finishes", async () => {
  const queue = varve.queue("reports", { retry: { attempts: 1 } });
  let isDown = true;
  const worker = queue.work(
    {
      report: async (job) => (await job.children()).map(({ result }) => result).join("+"),
      sales: () => "sales",
      costs: (job) => {
        job.log("asking <b>the ledger</b>");
        if (isDown) throw new Error("the ledger is down");
        return "costs";
      },
    },
    { onError() {} },
  );
  onTestFinished(() => worker.close());
  const flow = await queue.addFlow({ name: "report", id: "may", children: [{ name: "sales" }, { name: "costs" }] });

  const screen = await open("/");
  await screen.sees(/healthy, \d warning/i);
  await screen.sees("Open queue reports");
  await screen.screenshotWidths("overview-warnings");
  await screen.region("Dead letters").getByRole("link", { name: "reports" }).click();
  await screen.click("Open job 0:2");
  await screen.sees("asking <b>the ledger</b>", screen.region("Log"));
  await screen.sees("Waiting for other jobs", screen.region("Flow"));
  await screen.screenshotWidths("flow");
  isDown = false;
  await screen.click("Retry");

  await screen.click("Finished");
  await screen.click("Open job may");
  await screen.sees('"sales+costs"', screen.region("Result"));
  await expect.poll(() => screen.region("Flow").getByText("Accepted").count(), patience).toBe(3);
  await screen.screenshotWidths("finished");
  expect(await flow.result()).toBe("sales+costs");
  expect(await screen.runCopiedCommand()).toMatch(/reports:0:0 +report +may +accepted +1 +\d+ ms/);
  await screen.region("Flow").getByRole("link", { name: "sales" }).click();
  await screen.sees('"sales"', screen.region("Result"));
});

test("dead letters are grouped by error, and a queue in trouble is listed first", async () => {
  await varve.queue("alerts").ready();
  const queue = varve.queue("sync", { retry: { attempts: 1 } });
  let hasFailures = true;
  const sync = (job) => {
    if (hasFailures) throw new Error(job.data < 3 ? `user ${job.data} not found` : "the disk is full");
  };
  const worker = queue.work({ sync }, { onError() {} });
  onTestFinished(() => worker.close());
  await queue.addBulk([0, 1, 2, 3].map((data) => ({ name: "sync", data })));
  await expect.poll(async () => (await queue.counts()).deadLetters, patience).toBe(4);
  hasFailures = false;

  const screen = await open("/queues");
  await expect.poll(async () => (await screen.rows())[0]?.[0], patience).toMatch(/^sync/);
  await screen.screenshotWidths("queues");
  await screen.click("4");
  await screen.page.getByText("Group by error").click();
  const errors = () =>
    expect.poll(async () => (await screen.rows(screen.region("Errors"))).map((row) => row.slice(0, 2)), patience);
  await errors().toEqual([
    [expect.stringMatching(/user … not found/), "3"],
    [expect.stringContaining("the disk is full"), "1"],
  ]);
  await screen.screenshotWidths("errors");
  await screen.fill({ "Search errors": "USER" });
  await errors().toHaveLength(1);
  await screen.click("Retry 3");
  await expect.poll(() => queue.counts(), patience).toMatchObject({ accepted: 3, deadLetters: 1 });

  await screen.click("Settings");
  await screen.sees("retry.attempts");
  await screen.click("Groups");
  await screen.sees("No groups to show");
});

test("a job shows its steps and what it waits for", async () => {
  const queue = varve.queue("shop", { steps: true });
  const worker = queue.work({
    async order(job) {
      await job.step("<b>charge</b>", () => ({ id: "<i>ch_1</i>" }));
      return job.waitFor("shipped", { timeoutMs: 7_200_000 });
    },
  });
  onTestFinished(() => worker.close());
  const job = await queue.add("order", null, { id: "o1" });
  await job.notify("noted", "fragile");

  const screen = await open("/queues/shop/job?id=o1");
  await screen.sees(/Event shipped, timing out in/);
  await screen.sees("<b>charge</b>", screen.region("Steps"));
  await screen.sees('{"id":"<i>ch_1</i>"}', screen.region("Steps"));
  await screen.sees("Not taken", screen.region("Steps"));
  await screen.screenshotWidths("steps");
  await job.notify("shipped", "DHL");
  await screen.sees('"DHL"', screen.region("Steps"));
});
