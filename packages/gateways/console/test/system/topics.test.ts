// The console's shell, topics and messages, in a browser against three nodes.

import { readFileSync } from "node:fs";
import { createEncoder } from "@varve/client/tooling";
import { expect, onTestFinished, test } from "vitest";
import { patience, type Screen, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { orders, startNodes } from "./cluster.ts";

const { varve, supervisor, url } = await startNodes();
const open = await startBrowser(url);

async function topicWith(name: string, records: Parameters<typeof varve.send>[1], partitions = 1): Promise<void> {
  await varve.admin.createTopic({ name, partitions });
  await varve.send(name, records);
}

/** Writes to a topic until the test ends. */
function keepWriting(topic: string): void {
  const timer = setInterval(() => void varve.send(topic, { value: "later" }).catch(() => {}), 100);
  onTestFinished(() => clearInterval(timer));
}

async function download(screen: Screen, button = "Download") {
  return (await Promise.all([screen.page.waitForEvent("download"), screen.click(button)]))[0];
}

test("an empty cluster is explored with the keyboard, and the theme is remembered", async () => {
  const screen = await open("/", /404/);
  const { page } = screen;
  await screen.sees("No consumer groups to show");
  for (const [key, text] of Object.entries({
    g: "No groups to show",
    q: "No queues to show",
    r: "Source topic",
    t: "No topics to show",
  })) {
    await page.keyboard.type(`g${key}`);
    await screen.sees(text);
  }
  await screen.screenshot("topics-empty");
  await page.keyboard.type("?");
  await screen.sees("Go to Replay");
  await screen.screenshot("shortcuts");
  await page.keyboard.press("Escape");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  await page.keyboard.type("/go");
  await screen.sees("No topic matches “go”");

  await screen.click("Dark");
  await page.goto(`${url}/#/topics/missing`);
  await page.reload();
  await screen.sees("UNKNOWN_TOPIC_OR_PARTITION");
  expect(await page.evaluate(() => getComputedStyle(document.documentElement).colorScheme)).toBe("dark");
  await screen.click("Auto");
  await screen.screenshot("not-found");
});

test("a topic is created, configured and deleted", async () => {
  const screen = await open("/topics", /400|404/);
  await screen.click("Create topic");
  await screen.fill({ Name: "payments", Partitions: "4", "Replication factor": "9", Settings: "retention.ms=2d" });
  await screen.click("Create");
  await screen.sees("INVALID_REPLICATION_FACTOR");
  await screen.screenshot("create-topic");
  await screen.fill({ "Replication factor": "3" });
  await screen.click("Create");
  await screen.sees("New records appear here");

  await screen.click("Partitions");
  await screen.sees("In sync");
  const { partitions } = await varve.admin.describeTopic("payments");
  expect((await screen.rows()).map((row) => row.slice(2, 4))).toEqual(
    partitions.map((one) => [`Node ${one.leader}`, one.replicas.join(", ")]),
  );
  await screen.screenshot("partitions");

  await screen.click("Settings");
  const retention = screen.page
    .getByRole("row")
    .filter({ has: screen.page.getByText("retention.ms", { exact: true }) });
  await screen.sees("2 d", retention);
  await screen.screenshot("settings");
  await retention.getByRole("button").click();
  await screen.fill({ Value: "3h" });
  await screen.runCopiedCommand();
  await screen.screenshot("edit-setting");
  await screen.fill({ Value: "5h" });
  await screen.click("Save");
  await screen.sees("5 h", retention);

  await screen.click("Delete");
  expect(await screen.page.getByRole("button", { name: "Delete topic" }).isDisabled()).toBe(true);
  await screen.fill({ "Type the name to confirm": "payments" });
  await screen.screenshot("delete-topic");
  await screen.click("Delete topic");
  await screen.sees("Deleted topic payments");
  await expect.poll(() => varve.admin.listTopics(), patience).toEqual([]);
});

test("topics are searched and paged", async () => {
  const names = Array.from({ length: 55 }, (_, at) => `sensor-${String(at).padStart(2, "0")}`);
  await Promise.all(names.map((name) => varve.admin.createTopic({ name, partitions: 1, replicationFactor: 1 })));
  const screen = await open("/topics?search=SENSOR");
  const shown = () => expect.poll(async () => (await screen.rows()).map(([name]) => name), patience);
  await screen.sees("55 topics");
  await screen.click("Next");
  await shown().toEqual(names.slice(50));
  await screen.screenshot("topics");
  await screen.click("Previous");
  await shown().toEqual(names.slice(0, 50));
  await varve.send("sensor-52", { value: "21.5" });
  await screen.click("Size");
  await shown().toEqual(["sensor-52", ...names.slice(0, 49)]);
  await screen.fill({ "Search topics": "r-4" });
  await shown().toEqual(names.slice(40, 50));
});

test("the tail follows new records, pauses, and leads to older ones", async () => {
  await topicWith("tailed", orders(3));
  const screen = await open("/topics/tailed");
  const offsets = async () => (await screen.rows()).map((row) => Number(row[2]));
  await screen.sees(/^Live$/);
  await varve.send("tailed", orders(1, 3));
  await expect.poll(offsets, patience).toEqual([3, 2, 1, 0]);
  await screen.click("Pause");
  await varve.send("tailed", orders(1, 4));
  await screen.click("Resume");
  await expect.poll(offsets, patience).toEqual([4, 3, 2, 1, 0]);
});

test.each([
  ["a burst with equal timestamps", 1_200],
  ["a trickle of old and stray timestamps", 150],
])("after %s, Older leads from the tail to every other record once", async (_, batchSize) => {
  const name = `paged-${batchSize}`;
  await varve.admin.createTopic({ name, partitions: 4, config: { "retention.ms": -1 } });
  const screen = await open(`/topics/${name}`);
  const rows = async () => (await screen.rows()).filter((row) => row[4] !== "later").map((row) => Number(row[4]));
  await screen.sees(/^Live$/);
  const values = Array.from({ length: batchSize === 150 ? 450 : batchSize }, (_, at) => at);
  const nowMs = Date.now();
  const timestampOf = (at: number) => (batchSize === 150 ? nowMs - ((at * 7_919) % 1_000) * 60_000 : nowMs);
  for (let start = 0; start < values.length; start += batchSize) {
    const batch = values.slice(start, start + batchSize);
    await varve.send(
      name,
      batch.map((at) => ({ value: String(at), partition: at % 4, timestamp: timestampOf(at) })),
    );
    await expect.poll(rows, patience).toEqual(expect.arrayContaining(batch.slice(-4)));
  }
  await screen.click("Pause");
  keepWriting(name);
  const seen = await rows();
  const older = screen.page.getByRole("button", { name: "Older" });
  while (await older.isEnabled()) {
    const table = (await screen.page.locator("tbody").elementHandle())!;
    await older.click();
    await table.waitForElementState("hidden");
    await screen.sees("newest first");
    seen.push(...(await rows()));
  }
  expect(seen.sort((one, other) => one - other)).toEqual(values);
});

test("a search finds what the table shows of registered records", async () => {
  const status = { name: "status", type: { type: "enum", name: "Status", symbols: ["OPEN", "SHIPPED"] } };
  const text = JSON.stringify({ type: "record", name: "Order", fields: [{ name: "id", type: "long" }, status] });
  await varve.admin.schemas.register("typed-value", { text });
  const encoder = await createEncoder(await varve.admin.schemas.get({ subject: "typed-value" }));
  const values = [
    { id: 4711, status: "OPEN" },
    { id: 8, status: "SHIPPED" },
  ];
  await topicWith(
    "typed",
    values.map((value) => ({ value: encoder.encode(value) })),
  );
  keepWriting("typed");
  const screen = await open("/topics/typed");
  for (const [at, sought] of ["4711", "shipped"].entries()) {
    await screen.fill({ "Search or filter": sought });
    await screen.click("Apply");
    await expect
      .poll(async () => (await screen.rows()).map((row) => row[4]), patience)
      .toEqual([JSON.stringify(values[at])]);
  }
});

test("a search goes on by itself until it has a match, and Apply repeats it", async () => {
  await topicWith("haystack", [{ value: "needle" }]);
  await varve.send("haystack", Array(200).fill({ value: "x".repeat(200_000) }), { compression: "lz4" });
  keepWriting("haystack");
  const screen = await open("/topics/haystack?filter=needle");
  await screen.sees("1 record with “needle”");
  // A change reloads the first page, which has no match.
  await screen.click("Open record 0:0");
  await screen.click("Resend");
  await screen.fill({ Value: "thread" });
  const reload = screen.page.waitForResponse((response) => response.url().includes("/records?"));
  await screen.click("Send");
  await (await reload).finished();
  await screen.sees("Stored in partition 0");
  await screen.sees("1 record with “needle”");
  await screen.fill({ "Jump to": "1" });
  await screen.click("Apply");
  await screen.sees(/^No match in 2\d\d records$/);
  await screen.sees("Try another position");
  await varve.send("haystack", { value: "another needle" });
  await screen.click("Apply");
  await screen.sees("another needle");
});

test("a position is taken as the console prints it, a time of day is rejected, and a deleted record is named", async () => {
  const startMs = Date.now() - 60_000;
  await topicWith(
    "places",
    orders(40).map((record, at) => ({ ...record, partition: 3, timestamp: startMs + at })),
    4,
  );
  keepWriting("places");
  const screen = await open("/topics/places?from=start", /400/);
  const jumpTo = async (typed: string) => {
    await screen.fill({ "Jump to": typed });
    await screen.click("Apply");
  };
  const first = () => expect.poll(async () => (await screen.rows())[0]?.slice(1, 3), patience);
  await jumpTo("3:30");
  await screen.sees("a time needs its date");
  await screen.screenshotWidths("time-of-day");
  await jumpTo(" 3:@30 ");
  await first().toEqual(["3", "30"]);
  await jumpTo(` ${new Date(startMs + 7 + 19_800_000).toISOString().replace("T", " ").replace("Z", " UTC+05:30")} `);
  await first().toEqual(["3", "7"]);

  await screen.click("Open record 3:7");
  const link = await screen.copy("Copy link");
  await varve.admin.deleteRecords("places", [{ partition: 3 }]);
  await screen.page.goto(link);
  await screen.sees("Record 3:7 is deleted");
  await screen.screenshotWidths("deleted-record");
});

test("an export says why it would be empty or incomplete", async () => {
  await topicWith("exported", orders(150));
  keepWriting("exported");
  const screen = await open("/topics/exported", /400/);
  const dialog = screen.page.getByRole("dialog");
  await screen.click("Export");
  for (const [From, Until, message] of [
    ["end", "", "the range has no records"],
    ["3:30", "", "a time needs its date"],
    ["90", "10", "the range has no records"],
  ] as const) {
    await screen.fill({ From, Until });
    await screen.click("Download");
    await screen.sees(message, dialog);
  }
  await screen.fill({ From: " 10 ", Until: " 90 ", "Search or filter": "value.id == 12 || value.totl > 5" });
  await screen.click("Download");
  await screen.sees("79 missing a field", dialog);
  await screen.screenshotWidths("export-warning");
  const file = await download(screen, "Download anyway");
  expect(JSON.parse(readFileSync(await file.path(), "utf8"))).toMatchObject({ offset: 12 });
});

test("records are found by offset, time and filter, and exported", async () => {
  const startMs = Date.parse("2026-05-01T12:00:00Z");
  await varve.admin.createTopic({ name: "history", partitions: 1, config: { "retention.ms": -1 } });
  await varve.send(
    "history",
    orders(250).map((record, at) => ({ ...record, timestamp: startMs + 1_000 * at })),
  );
  const screen = await open("/topics/history?from=42", /400/);
  const firstOffset = () => expect.poll(async () => (await screen.rows())[0]?.[2], patience);
  await firstOffset().toBe("42");
  await screen.click("Newer");
  await firstOffset().toBe("142");
  await screen.page.goBack();
  await firstOffset().toBe("42");
  await screen.fill({ "Jump to": "2026-05-01T12:02:00" });
  await screen.click("Apply");
  await firstOffset().toBe("120");

  await screen.fill({ "Search or filter": 'ID":142,' });
  await screen.click("Apply");
  await screen.sees('1 record with “ID":142,”');
  await screen.fill({ "Search or filter": "value.id >" });
  await screen.click("Apply");
  await screen.sees("Invalid request");
  await screen.screenshot("bad-filter");
  await screen.fill({ "Jump to": "200", "Search or filter": "value.city == 'Oslo' && value.id < 210" });
  await screen.click("Apply");
  await screen.sees("2 records, oldest first");
  const offsetsIn = (lines: string) =>
    lines
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line).offset);
  expect(offsetsIn(await screen.runCopiedCommand())).toEqual([201, 206]);

  await screen.click("Export");
  await screen.screenshot("export");
  const file = await download(screen);
  expect(offsetsIn(readFileSync(await file.path(), "utf8"))).toEqual([201, 206]);
});

test("an exact key selects the page, the live tail and the export", async () => {
  await varve.admin.createTopic({ name: "accounts", partitions: 3, config: { "key.index": true } });
  const send = (value: string) =>
    varve.send(
      "accounts",
      ["acct-7", "acct-70"].map((key) => ({ key, value })),
    );
  await send("opened");
  const screen = await open("/topics/accounts?key=acct");
  await screen.sees("No records with this key");
  await screen.fill({ "Exact key": "acct-7" });
  await screen.click("Apply");
  await screen.sees("1 record, newest first");
  await send("closed");
  await expect.poll(async () => (await screen.rows()).map((row) => row[4]), patience).toEqual(["closed", "opened"]);
  await screen.screenshotWidths("exact-key");
  await screen.click("Export");
  const lines = readFileSync(await (await download(screen)).path(), "utf8")
    .trim()
    .split("\n");
  expect(lines.map((line) => JSON.parse(line).key)).toEqual(["acct-7", "acct-7"]);
  expect(await screen.copy("Copy as CLI")).toContain("--key acct-7");
});

test("a record that contains HTML stays text in every format, and the page cannot be given markup", async () => {
  const html = `<img src="/x" onerror="document.title='run'"><script>document.title="run"</script>`;
  const json = `{"note":${JSON.stringify(html)},"id":12345678901234567890}`;
  await topicWith("markup", [
    { value: Uint8Array.of(0, 255, 65) },
    { value: json },
    { key: html, value: html, headers: { [html]: html } },
  ]);
  const screen = await open("/topics/markup");
  const { page } = screen;
  const value = () => expect.poll(() => screen.region("Value").locator("pre").textContent(), patience);
  await screen.click("Open record 0:2");
  await value().toBe(html);
  expect((await screen.rows())[0]!.slice(3)).toEqual([html, html]);
  expect(await page.locator("main img, main script").count()).toBe(0);
  await screen.screenshot("record-html");
  await page.keyboard.press("ArrowDown");
  await value().toBe(`{\n  "note": ${JSON.stringify(html)},\n  "id": 12345678901234567890\n}`);
  await screen.click("Text");
  await value().toBe(json);
  await screen.click("Hex");
  await value().toMatch(/^0000 {2}7b 22 6e 6f/);
  await screen.screenshot("record-hex");
  await screen.click("Open record 0:0");
  await page.goto(await screen.copy("Copy link"));
  await page.reload();
  await value().toMatch(/^0000 {2}00 ff 41 +\.\.A$/);
  expect(await page.title()).toBe("markup · Varve");
  expect((await fetch(url)).headers.get("content-security-policy")).toContain("require-trusted-types-for 'script'");
});

test("a record is resent as a tombstone, and a topic gains partitions and loses records", async () => {
  await topicWith("stock", [{ key: Uint8Array.of(0, 0, 0, 29), value: "7" }, ...orders(2)]);
  const screen = await open("/topics/stock");
  await screen.click("Open record 0:0");
  await screen.click("Resend");
  await screen.click("Tombstone");
  await screen.click("Send");
  await screen.page.getByRole("dialog").waitFor({ state: "detached" });
  await screen.click("Resume");
  await expect
    .poll(async () => (await screen.rows())[0]!.slice(2), patience)
    .toEqual(["3", "00 00 00 1d", "tombstone"]);
  await screen.click("Open record 0:3");
  await screen.screenshotWidths("tombstone");

  await screen.click("Partitions");
  await screen.click("Add partitions");
  await screen.click("Add 1 partition");
  await screen.sees("Added 1 partition");
  await screen.click("Delete records");
  await screen.fill({ Before: "end" });
  await screen.click("Preview");
  await screen.sees("Delete 4 records");
  await varve.send("stock", { value: "after the preview", partition: 0 });
  await screen.fill({ "Type the topic's name to confirm": "stock" });
  await screen.click("Delete 4 records");
  await expect
    .poll(async () => (await screen.rows()).map((row) => row.slice(6, 8)), patience)
    .toEqual([
      ["4", "5"],
      ["0", "0"],
    ]);
});

test("an edited copy keeps its partition and its line ends", async () => {
  await topicWith("mail", [{ value: "To: a\r\n\r\nHello\r\n", partition: 2 }], 8);
  const screen = await open("/topics/mail");
  await screen.click("Open record 2:0");
  await screen.click("Resend");
  await screen.fill({ Value: "To: b\n\nHello\n", Headers: "pad= x " });
  await screen.screenshotWidths("resend");
  await screen.click("Send");
  await screen.sees("Stored in partition 2 at offset 1");
  const { records } = await (await fetch(`${url}/v1/topics/mail/records?from=1`)).json();
  expect(records).toMatchObject([{ value: "To: b\r\n\r\nHello\r\n", headers: [["pad", " x "]] }]);
});

test("the produce dialog and its command store the same record", async () => {
  await topicWith("orders", orders(60), 3);
  const screen = await open("/topics/orders");
  await screen.page.getByRole("row").nth(3).click();
  await screen.screenshot("messages");
  await screen.click("Resume");
  const value = `{"note": "it's $HOME \`id\` \\n",\n "total": 1.50}`;
  await screen.click("Produce");
  await screen.fill({ Key: "-k", Value: value, Headers: "trace=a=b", Partition: "2" });
  await screen.screenshot("produce");
  await screen.runCopiedCommand();
  await screen.click("Send");
  await screen.sees("Stored in partition 2");
  const stored = async () => (await screen.rows()).filter((row) => row[3] === "-k").map((row) => [row[1], row[4]]);
  await expect.poll(stored, patience).toEqual([
    ["2", value],
    ["2", value],
  ]);
});

test("an export is whole after a leader's failover, and fails visibly if the console's node dies", async () => {
  // The file is large enough that the download outlasts the kill.
  const count = 1_200;
  await varve.admin.createTopic({ name: "archive", partitions: 3 });
  const records = Array.from({ length: count }, (_, at) => ({
    key: String(at),
    value: "x".repeat(100_000),
    partition: at % 3,
  }));
  await varve.send("archive", records, { compression: "lz4" });
  keepWriting("archive");
  const screen = await open("/topics/archive?filter=offset%20%3C%200", /net::ERR_|50[34]/);
  const exportDuringKill = async (nodeId: 1 | 2) => {
    await screen.click("Export");
    await screen.fill({ "Search or filter": "" });
    const file = await download(screen);
    let isDone = false;
    const failure = file.failure().finally(() => (isDone = true));
    await supervisor.kill(nodeId);
    expect(isDone).toBe(false);
    return { file, failure: await failure };
  };
  expect((await varve.admin.describeTopic("archive")).partitions.map(({ leader }) => leader)).toContain(2);
  const { file, failure } = await exportDuringKill(2);
  expect(failure).toBeNull();
  const keys = readFileSync(await file.path(), "utf8")
    .trim()
    .split("\n")
    .flatMap((line) => JSON.parse(line).key ?? []);
  expect(keys.toSorted()).toEqual(records.map(({ key }) => key).toSorted());

  supervisor.start([2]);
  await supervisor.whenServing(AbortSignal.timeout(patience.timeout));
  onTestFinished(() => supervisor.start([1]));
  expect((await exportDuringKill(1)).failure).not.toBeNull();
  await screen.sees("Node 1 is not responding");
}, 120_000);
