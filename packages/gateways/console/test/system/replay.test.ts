// The console's replays and diffs, in a browser against three nodes.

import { execFile } from "node:child_process";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { patience, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { bareEnvironment, varve as program } from "../../../../../test/support/processes/server-process.ts";
import { orders, startNodes } from "./cluster.ts";

const { varve, supervisor, url } = await startNodes();
const open = await startBrowser(url);
await varve.admin.createTopic({ name: "orders", partitions: 3 });
await varve.send("orders", orders(300));

/** Creates a topic with `count` orders, and goes on writing to it until the test ends. */
async function startLiveTopic(name: string, count: number): Promise<void> {
  await varve.admin.createTopic({ name, partitions: 3 });
  await varve.send(name, orders(count));
  let isOver = false;
  const writing = (async () => {
    for (let id = count; !isOver; id += 3) await Promise.all([varve.send(name, orders(3, id)), setTimeout(50)]);
  })();
  onTestFinished(() => {
    isOver = true;
    return writing;
  });
}

const endsOf = async (topic: string) => (await varve.admin.listOffsets(topic, "latest")).map(({ offset }) => offset!);
const sizeOf = async (topic: string) => (await endsOf(topic)).reduce((sum, end) => sum + end, 0);

test.each([
  { source: "recent", filter: 'value.city == "Oslo"' },
  { source: "late", filter: "offset >= 50" },
])("a replay of a live topic with the filter $filter matches its source", async ({ source, filter }) => {
  await startLiveTopic(source, 300);
  await varve.admin.createTopic({ name: `${source}.copy`, partitions: 3 });
  await varve.send(`${source}.copy`, { value: "before the replay" });
  const screen = await open(`/replay?source=${source}&target=${source}.copy&from=-2h&filter=${filter}`);
  await screen.click("Plan");
  await screen.click("Run replay");
  await screen.sees("finished");
  await screen.click("Diff with source");
  await screen.sees("The topics match.");
});

test("a diff shows a stray record in the target of a filtered replay, and calls no empty selection a match", async () => {
  const screen = await open("/replay");
  await screen.fill({
    "Source topic": " orders ",
    "Target topic": "orders.oslo ",
    "Filter (CEL)": 'value.city == "Oslo"',
  });
  await screen.click("Plan");
  await screen.sees("up to 300 records to orders.oslo");
  await screen.screenshotWidths("replay-plan");
  await screen.click("Run replay");
  await screen.sees("finished");
  expect([await screen.figure("Written"), await screen.figure("Filtered out")]).toEqual(["60", "240"]);
  await screen.click("Diff with source");
  await screen.sees("The topics match.");
  await varve.send("orders.oslo", { key: "stray", value: '{"city":"Kyoto"}' });
  await screen.click("Diff with source");
  await screen.sees("The target has 1 extra record.");
  await screen.sees("stray", screen.region("Examples"));
  await screen.screenshotWidths("replay-run-diff");

  await screen.click("Replay");
  await screen.click("Diff");
  await screen.fill({
    "Source topic": "orders",
    "Target topic": "orders.oslo",
    "Filter (CEL)": 'value.city == "Oslo"',
  });
  await screen.click("Compare");
  await screen.sees("stray", screen.region("Examples"));
  await screen.screenshotWidths("replay-diff");
  await expect(screen.runCopiedCommand()).rejects.toMatchObject({ stdout: expect.stringContaining("1 extra") });
  await screen.fill({ "Filter (CEL)": 'value.town == "Oslo"', "Target filter (CEL)": 'value.town == "Oslo"' });
  await screen.click("Compare");
  await screen.sees("There is nothing to compare.");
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
  expect(await screen.figure("Written")).toBe("2");
  expect(await screen.figure("Remaining")).toBe("0");
  run.close();
  await run;
});

test("a range with deleted records runs once the user chooses to skip them", async () => {
  await varve.admin.createTopic({ name: "trimmed", partitions: 1 });
  await varve.send("trimmed", orders(5));
  await varve.admin.deleteRecords("trimmed", [{ partition: 0, before: 2 }]);
  const screen = await open("/replay?source=trimmed&target=trimmed.copy&from=0", /409/);
  await screen.click("Plan");
  await screen.sees("choose to skip deleted records");
  await screen.click("Skip");
  await screen.click("Plan");
  await screen.click("Run replay");
  await screen.sees("finished");
  expect(await screen.figure("Written")).toBe("3");
});

test("a replay that a deletion has failed resumes once the user chooses to skip the records", async () => {
  await varve.admin.createTopic({ name: "purged", partitions: 1 });
  await varve.send("purged", orders(60));
  const screen = await open("/replay?source=purged&target=purged.copy&rate=2", /409/);
  await screen.click("Plan");
  await screen.click("Run replay");
  await expect.poll(() => screen.figure("Written"), patience).not.toBe("0");
  await screen.click("Stop replay");
  await screen.sees("cancelled");
  const written = await sizeOf("purged.copy");
  await varve.admin.deleteRecords("purged", [{ partition: 0, before: 58 }]);
  await screen.click("Resume replay");
  await screen.sees("To continue without these records, choose “Skip deleted records”.");
  await screen.screenshotWidths("replay-failed");
  await screen.click("Skip deleted records");
  await screen.sees("finished");
  expect(await screen.figure("Written")).toBe(`${written + 2}`);
  expect(await screen.figure("Skipped")).toBe(`${58 - written}`);
  expect(await screen.copy("Copy as CLI")).toContain("--skip-expired");
});

test.each([
  { source: "since", range: "from=-1h", count: 4 },
  { source: "between", range: "from=-1h&until=-1m&filter=offset == 1 || offset > 1", count: 2 },
])("the commands of a plan and of its run select the plan's records, with $range", async ({ source, range, count }) => {
  await varve.admin.createTopic({ name: source, partitions: 1 });
  const aged = (minutes: number) => ({ value: "{}", timestamp: Date.now() - minutes * 60_000 });
  await varve.send(source, [90, 30, 80, 20, 0].map(aged));
  const screen = await open(`/replay?source=${source}&target=${source}.copy&${range}`);
  await screen.click("Plan");
  await screen.sees("Plan: up to");
  await varve.send(source, aged(10));
  const planned = await screen.copy("Copy as CLI");
  await screen.click("Run replay");
  await screen.sees("finished");
  expect(await screen.figure("Written")).toBe(`${count}`);
  const command = await screen.copy("Copy as CLI");
  expect(planned.replace(" --yes", "")).toBe(command);
  const script = `varve() { "${process.execPath}" "${program}" "$@"; }\n${command} --count || true`;
  const { stdout } = await promisify(execFile)("sh", ["-c", script], { env: bareEnvironment() });
  expect(stdout).toMatch(new RegExp(`Matches +${count} records`));
});

test("a repair's advice names the console's controls, and its cancel says what it does", async () => {
  await varve.admin.createTopic({ name: "refunds", partitions: 1 });
  await varve.send("refunds", orders(5));
  await Array.fromAsync(varve.consume("refunds", { group: "refunding", from: "earliest", until: "end" }));
  const screen = await open("/replay?source=refunds&group=refunding&target=both&keys=Renew", /400/);
  await screen.click("Plan");
  await screen.sees("A replay needs one target: either a topic or a group.");
  expect(await screen.page.getByRole("alert").textContent()).not.toContain("newKeys");
  await screen.fill({ "Target topic": "" });
  await screen.click("Keep");
  await screen.click("Plan");
  await screen.sees("skips them; “Renew” changes that.");
  await screen.click("Run replay");
  await expect.poll(async () => (await varve.admin.groups.lag("refunding")).lag, patience).toBe(5);
  await screen.click("Cancel repair");
  await screen.sees("cannot be resumed");
  await screen.screenshotWidths("replay-cancel-repair");
  await screen.click("Cancel repair");
  await screen.sees("cancelled");
  await expect.poll(async () => (await varve.admin.groups.lag("refunding")).lag, patience).toBe(0);
});

test("a stopped replay shows what it has written and where, and resumes there", async () => {
  await startLiveTopic("paced", 900);
  const screen = await open("/replay?source=paced&target=paced.copy&rate=200");
  await screen.click("Plan");
  await screen.click("Run replay");
  await expect.poll(() => screen.figure("Written"), patience).not.toBe("0");
  await screen.click("Stop replay");
  await screen.sees("cancelled");
  expect(await screen.figure("Written")).toBe((await sizeOf("paced.copy")).toLocaleString("en"));
  const column = async (at: number) => (await screen.rows(screen.region("Plan"))).map((row) => Number(row[at]));
  expect(await column(4)).toEqual(await endsOf("paced.copy"));
  await screen.screenshotWidths("replay-stopped");
  await screen.click("Resume replay");
  await screen.sees("finished");
  expect(await endsOf("paced.copy")).toEqual(await column(2));
  await screen.click("Replay");
  await screen.click("Runs");
  await screen.sees("paced → paced.copy");
  await screen.screenshot("replay-runs");
});

test("a replay writes each record once although a leader of its source and target is killed", async () => {
  await startLiveTopic("payments", 900);
  const screen = await open("/replay?source=payments&target=payments.copy&rate=200");
  await screen.click("Plan");
  await screen.click("Run replay");
  await expect.poll(() => screen.figure("Written"), patience).not.toBe("0");
  const leadersOf = async (topic: string) =>
    (await varve.admin.describeTopic(topic)).partitions.map(({ leader }) => leader);
  const [inSource, inTarget] = [await leadersOf("payments"), await leadersOf("payments.copy")];
  // Node 1 serves the page and runs the replay.
  await supervisor.kill([2, 3].find((node) => inSource.includes(node) && inTarget.includes(node))!);
  expect(await screen.figure("Remaining")).not.toBe("0");
  await screen.sees("finished");
  expect(await screen.figure("Written")).toBe((await sizeOf("payments.copy")).toLocaleString("en"));
  await screen.click("Diff with source");
  await screen.sees("The topics match.");
});
