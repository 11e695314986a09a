// An action in the console does what its preview or its button shows, once, while the topics are being written to.

import { setTimeout as sleep } from "node:timers/promises";
import { partitionForId } from "@varve/coordinators";
import kafkajs from "kafkajs";
import { describe, expect, onTestFinished, test } from "vitest";
import { patience, type Screen, startBrowser } from "../../../../../test/support/clients/browser.ts";
import { orders, startNodes } from "./cluster.ts";

const { varve, kafkaBootstrap, supervisor, url } = await startNodes({ hasKafka: true });
const { admin } = varve;
const open = await startBrowser(url);

/** Writes to a topic until the test ends. */
function keepWriting(write: () => Promise<unknown>): void {
  let isOver = false;
  const writing = (async () => {
    for (; !isOver; await sleep(100)) await write();
  })();
  onTestFinished(() => {
    isOver = true;
    return writing;
  });
}

/** Creates a topic whose partition 0 has 50 records and grows, and a group of that name at offset 10. */
async function groupAt10(name: string): Promise<void> {
  await admin.createTopic({ name, partitions: 1 });
  await varve.send(name, orders(50));
  await admin.groups.seek(name, { offset: 10 }, { topics: [name] });
  keepWriting(() => varve.send(name, { partition: 0, value: "live" }));
}

const committed = async (group: string) => (await admin.groups.offsets(group)).map(({ offset }) => offset);
const previewed = (screen: Screen) => screen.rows(screen.page.getByRole("dialog"));

async function previewReset(group: string, to: string, expectedFailures?: RegExp): Promise<Screen> {
  const screen = await open(`/groups/${group}`, expectedFailures);
  await screen.click("Reset offsets");
  await screen.fill({ "New position": to });
  await screen.click("Preview");
  await screen.sees("New offset");
  return screen;
}

describe("a reset", () => {
  test("shows a preview again if the group has moved since", async () => {
    await groupAt10("moved");
    const screen = await previewReset("moved", "45");
    expect(await previewed(screen)).toEqual([["moved", "0", "10", "45", "0", "35"]]);
    await admin.groups.seek("moved", { offset: 50 });
    await screen.click("Reset 1 offset");
    await screen.sees("The plan has changed");
    expect(await previewed(screen)).toEqual([["moved", "0", "50", "45", "5", "0"]]);
    expect(await committed("moved")).toEqual([50]);
    await screen.screenshotWidths("changed-plan");
    await screen.click("Reset 1 offset");
    await expect.poll(() => committed("moved"), patience).toEqual([45]);
  });

  test("is only previewed by an Enter that is held down", async () => {
    await groupAt10("pressed");
    const screen = await open("/groups/pressed");
    await screen.click("Reset offsets");
    await screen.fill({ "New position": "45" });
    await screen.page.keyboard.down("Enter");
    await screen.sees("New offset");
    await screen.page.locator('button[aria-busy="false"]', { hasText: "Reset 1 offset" }).waitFor();
    await screen.page.keyboard.down("Enter");
    await screen.page.keyboard.up("Enter");
    await screen.click("Cancel");
    expect(await committed("pressed")).toEqual([10]);
  });

  test("counts what it skips in a partition that the group has no offset for", async () => {
    await groupAt10("grown");
    await admin.createPartitions("grown", 2);
    await varve.send("grown", Array(7).fill({ partition: 1, value: "new" }));
    const screen = await previewReset("grown", "end");
    expect((await previewed(screen))[1]).toEqual(["grown", "1", "–", "7", "0", "7"]);
  });

  test("moves one partition alone", async () => {
    await groupAt10("single");
    await admin.createPartitions("single", 2);
    const screen = await previewReset("single", "11");
    await screen.fill({ Partition: "0" });
    await screen.click("Preview");
    await screen.click("Reset 1 offset");
    await expect.poll(() => committed("single"), patience).toEqual([11]);
  });

  test("shows the warning of redriven records, before and after", async () => {
    await groupAt10("redriven");
    let hasFailed = false;
    const options = { group: "redriven", deadLetter: "dlq.redriven", retry: { attempts: 1 }, onError() {} };
    const run = varve.run("redriven", options, ({ offset }) => {
      if (offset !== 20 || hasFailed) return;
      hasFailed = true;
      throw new Error("broken");
    });
    await expect
      .poll(() => hasFailed && admin.queues.countDeadLetters("redriven"), patience)
      .toMatchObject({ count: 1 });
    await admin.queues.redrive("redriven");
    const [{ end }] = (await admin.groups.planSeek("redriven", "latest")).partitions;
    await expect.poll(async () => (await committed("redriven"))[0], patience).toBeGreaterThanOrEqual(end);
    await run.close();
    const screen = await previewReset("redriven", "0");
    await screen.sees(/redriven record/, screen.page.getByRole("dialog"));
    await screen.click("Reset 1 offset");
    await screen.sees(/redriven record/, screen.page.locator(".alerts"));
    await screen.screenshotWidths("alert");
    await screen.click("Dismiss");
    await screen.page.locator(".alerts").waitFor({ state: "detached" });
  });

  test("to a time that would skip records advises the dialog's own controls", async () => {
    await groupAt10("advised");
    const screen = await open("/groups/advised", /400/);
    await screen.click("Reset offsets");
    await screen.fill({ "New position": "-1ms" });
    await screen.click("Preview");
    await screen.sees("choose “Handled since”, and to skip them, “Skip ahead”");
  });

  test("is only previewed by two quick presses of Enter", async () => {
    await groupAt10("twice");
    const screen = await open("/groups/twice");
    await screen.click("Reset offsets");
    await screen.fill({ "New position": "0" });
    // The second press comes as soon as the preview is on screen.
    await screen.page.getByRole("dialog").evaluate((dialog) => {
      const form = dialog.querySelector("form")!;
      const observer = new MutationObserver(() => {
        if (dialog.querySelector("table") === null) return;
        observer.disconnect();
        form.requestSubmit();
      });
      observer.observe(dialog, { childList: true, subtree: true });
      form.requestSubmit();
    });
    await screen.page.locator('dialog button[type="submit"][aria-busy="false"]', { hasText: "Reset 1" }).waitFor();
    expect(await committed("twice")).toEqual([10]);
  });

  test("that fails after its dialog has closed says so", async () => {
    await groupAt10("closed");
    const screen = await previewReset("closed", "0", /net::ERR_/);
    const held = Promise.withResolvers<() => Promise<void>>();
    await screen.page.route("**/seek", (route) =>
      route.request().postDataJSON().dryRun ? route.continue() : held.resolve(() => route.abort()),
    );
    await screen.click("Reset 1 offset");
    const fail = await held.promise;
    await screen.click("Cancel");
    await screen.page.getByRole("dialog").waitFor({ state: "detached" });
    await fail();
    await screen.sees("may have taken effect", screen.page.locator(".alerts"));
  });

  test("moves a group of Kafka clients, once they have stopped", async () => {
    await groupAt10("kafka");
    const kafka = new kafkajs.Kafka({ brokers: kafkaBootstrap!.split(","), clientId: "legacy", logLevel: 0 });
    async function read(offsets: number[]) {
      const consumer = kafka.consumer({ groupId: "kafka", maxWaitTimeInMs: 100 });
      await consumer.subscribe({ topic: "kafka" });
      await consumer.run({ eachMessage: async ({ message }) => void offsets.push(Number(message.offset)) });
      onTestFinished(() => consumer.disconnect());
      await expect.poll(() => offsets.length, patience).toBeGreaterThan(0);
      return consumer;
    }
    const consumer = await read([]);
    const screen = await previewReset("kafka", "3");
    await screen.sees("Stop its consumers first");
    await screen.sees("legacy", screen.region("Members"));
    await varve.send("kafka", orders(5));
    const shown = Number((await previewed(screen))[0]![2]);
    await expect.poll(async () => (await committed("kafka"))[0], patience).toBeGreaterThan(shown);
    await consumer.disconnect();
    await screen.click("Reset 1 offset");
    await screen.sees("The plan has changed");
    await screen.click("Reset 1 offset");
    await screen.page.getByRole("dialog").waitFor({ state: "detached" });
    const offsets: number[] = [];
    await read(offsets);
    expect(offsets[0]).toBe(3);
  });
});

describe("a queue", () => {
  /** Creates a queue object that keeps getting jobs which are due in a day. */
  async function busyQueue(name: string, retry?: object) {
    const queue = varve.queue(name, { retry });
    await queue.ready();
    keepWriting(() => queue.add("later", null, { delayMs: 86_400_000 }));
    return queue;
  }

  test("object gets the name of a job that is added or scheduled", async () => {
    const seen: unknown[] = [];
    const worker = (await busyQueue("named")).work({ greet: ({ data }) => void seen.push(data) });
    onTestFinished(() => worker.close());
    const screen = await open("/queues/named/jobs", /404/);
    await screen.click("Add job");
    await screen.fill({ "Job name": "greet", Value: '"added"' });
    await screen.screenshotWidths("add-named-job");
    await screen.click("Send");
    await expect.poll(() => seen, patience).toEqual(["added"]);

    await screen.click("Schedules");
    await screen.click("Create schedule");
    await screen.fill({ Name: " yearly ", Topic: "named ", Expression: "30 2 1 1 *", "Time zone": " Asia/Tokyo" });
    await screen.fill({ "Job name": "greet", Value: '"scheduled"' });
    await screen.sees("02:30:00 Asia/Tokyo");
    await screen.screenshotWidths("schedule-named-job");
    await screen.click("Create");
    await screen.sees("02:30:00 Asia/Tokyo", screen.region("Next ticks"));
    await screen.page.getByRole("button", { name: "Run now" }).dblclick({ delay: 50 });
    await screen.click("Pause");
    await screen.sees("No tick is planned");
    await expect.poll(() => seen.length, patience).toBeGreaterThan(1);
    expect(await admin.schedules.get("yearly")).toMatchObject({ state: "paused" });
    expect(seen).toEqual(["added", "scheduled"]);
  });

  test("is paused by a double click, and its settings show that", async () => {
    await busyQueue("paused");
    const screen = await open("/queues/paused/settings");
    const setting = async () => (await screen.rows()).find(([key]) => key!.startsWith("share.paused"))?.[1];
    await expect.poll(setting, patience).toMatch(/^false/);
    await screen.page.getByRole("button", { name: "Pause", exact: true }).evaluate((button) => {
      button.click();
      setTimeout(() => button.click(), 150);
    });
    await screen.page.locator('button[aria-busy="false"]', { hasText: "Resume" }).waitFor();
    await expect.poll(setting, patience).toMatch(/^true/);
  });

  test("shows the letters that fail again at once", async () => {
    const queue = await busyQueue("failing", { attempts: 1 });
    let runs = 0;
    const worker = queue.work({ fail: () => Promise.reject(new Error(`broken ${++runs}`)) }, { onError() {} });
    onTestFinished(() => worker.close());
    await queue.addBulk([{ name: "fail" }, { name: "fail" }]);
    const screen = await open("/queues/failing/dead-letters");
    await screen.page.getByText("Group by error").click();
    for (const total of [4, 6]) {
      await screen.click("Retry 2");
      await expect.poll(() => runs, patience).toBe(total);
      await screen.sees(`broken ${total}`);
      await screen.page.waitForResponse(async (response) => {
        const { errors } = response.url().includes("/errors") ? await response.json() : {};
        return errors?.[0]?.letters.length === 2;
      });
    }
  });

  test("discards only the letters of its preview, and says why a discard failed", async () => {
    await admin.createTopic({ name: "spread.letters", partitions: 2 });
    await admin.createTopic({ name: "spread", partitions: 2 });
    const options = { group: "spread", retry: { attempts: 1 }, deadLetter: "spread.letters", onError() {} };
    const worker = varve.work("spread", options, () => Promise.reject(new Error("broken")));
    onTestFinished(() => worker.close());
    const letters = async () =>
      (await admin.queues.deadLetters("spread", { limit: 20 })).jobs.map(({ record }) => record);
    const fail = async (values: readonly string[], total: number) => {
      await varve.send(
        "spread",
        values.map((value, at) => ({ key: value, value, partition: at % 2 })),
      );
      await expect.poll(async () => (await letters()).length, patience).toBe(total);
    };
    await worker.ready;
    await fail(["old 1", "old 2", "old 3", "old 4"], 4);
    const screen = await open("/queues/spread/dead-letters", /503/);
    await screen.click("Discard all");
    await screen.sees("Discard 4 dead letters");
    const later = Array.from({ length: 8 }, (_, at) => `new ${at}`);
    await fail(later, 12);
    expect(new Set((await letters()).map(({ partition }) => partition)).size).toBe(2);
    await screen.click("Discard 4 dead letters");
    await screen.sees("Discarded 4 jobs");
    expect((await letters()).map(({ value }) => Buffer.from(value!).toString()).sort()).toEqual(later);

    await expect.poll(async () => (await screen.rows()).length, patience).toBe(8);
    await screen.page.route("**/discard", (route) => route.fulfill({ status: 503 }));
    await screen.page
      .getByLabel(/^Select job /)
      .first()
      .check();
    await screen.click("Discard");
    await screen.click("Discard 1 dead letter");
    await screen.sees("Check the proxy", screen.page.getByRole("dialog"));
  });

  test("leaves a selected job that has been dead-lettered since, and forgets it", async () => {
    const queue = await busyQueue("late", { attempts: 1 });
    let runs = 0;
    const worker = queue.work({ fail: () => Promise.reject(new Error(`${++runs}`)) }, { onError() {} });
    onTestFinished(() => worker.close());
    const jobs = await queue.addBulk(["a", "b"].map((id) => ({ name: "fail", id, delayMs: 3_600_000 })));
    const screen = await open("/queues/late/delayed");
    await screen.page.getByLabel("Select job a", { exact: true }).check();
    await jobs[0]!.retry();
    await screen.page.getByText("1 selected").waitFor({ state: "detached" });

    await screen.page.getByLabel("Select job b", { exact: true }).check();
    // The list on screen stays as it is.
    await screen.page.route("**/jobs?*", () => {});
    await jobs[1]!.retry();
    await expect.poll(async () => (await queue.counts()).deadLetters, patience).toBe(2);
    await screen.click("Run now");
    await screen.sees("Ended the delay of 0 jobs; 1 was in another state by then");
    expect(runs).toBe(2);
  });

  test("says why it lists none of the jobs behind an open transaction", async () => {
    await admin.createTopic({ name: "held", partitions: 1 });
    await admin.queues.create("held", { topics: ["held"] });
    await varve.transaction(async (transaction) => {
      await transaction.send("held", orders(4));
      const screen = await open("/queues/held/jobs");
      await screen.sees("Waiting 4");
      await screen.sees("behind an open transaction");
      await screen.screenshotWidths("held-jobs");
    });
  });
});

test("a reset is applied although the group's coordinator dies meanwhile", async () => {
  await groupAt10("first");
  const { partitions } = await admin.describeTopic("__consumer_offsets");
  const coordinatorOf = (id: string) => partitions[partitionForId(id, partitions.length)]!.leader!;
  // The console's own node must stay.
  const group = ["a", "b", "c", "d"].find((id) => coordinatorOf(id) !== 1)!;
  await groupAt10(group);
  const screen = await previewReset(group, "5", /50[34]/);
  await screen.page.route("**/seek", async (route) => {
    if (!route.request().postDataJSON().dryRun) await supervisor.kill(coordinatorOf(group));
    await route.continue();
  });
  await screen.click("Reset 1 offset");
  await screen.sees("Reset 1 offset", screen.page.locator(".toast"));
  expect(await committed(group)).toEqual([5]);
});
