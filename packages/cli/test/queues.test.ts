// `varve queue`, `varve txn` and `varve produce --delay`, against a real server.

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect, type Varve } from "@varve/client";
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { age } from "../src/terminal/age.ts";
import { directory, server, varve } from "./in-process.ts";

const patience = { timeout: 30_000 };
let client: Varve;

const cli = (line: string) => varve(...line.split(" "));
const json = async (line: string) => JSON.parse((await cli(`${line} --format json`)).out);
const has = (text: string) => expect.stringContaining(text);

/** A queue on a topic of the same name, whose worker has rejected `values` and left. */
async function queueWithDeadLetters(name: string, ...values: readonly string[]): Promise<void> {
  await client.admin.createTopic({ name, partitions: 1, config: { "retention.ms": "1d" } });
  await client.send(
    name,
    values.map((value) => ({ key: "k", value })),
  );
  let left = values.length;
  for await (const job of client.work(name, { group: name })) {
    await job.reject("no such \u001b[2J address");
    if (--left === 0) break;
  }
  await vi.waitFor(
    async () => expect(await json(`queue desc ${name}`)).toMatchObject({ depth: 0, members: [] }),
    patience,
  );
}

function file(content: string): string {
  writeFileSync(join(directory, "jobs.txt"), content);
  return join(directory, "jobs.txt");
}

beforeAll(async () => {
  client = await connect(server.address);
  expect([await json("queue ls"), await json("txn ls")]).toEqual([[], []]);
});

afterAll(() => client.close());

describe("queue", () => {
  test("dead letters are shown with their cause, and redriven only with --yes", async () => {
    await queueWithDeadLetters("mail", "a", "b", "c");
    expect((await cli("queue peek mail --dead -n 1")).out).toMatch(
      /^TOPIC .*\nmail +0 +0 +1 +no such \\u001b\[2J address +k +a +0:0\n$/,
    );
    expect(await cli("queue redrive mail")).toMatchObject({
      code: 7,
      out: "mail: would redrive 3 jobs from dlq.mail\n",
      err: has("--yes"),
    });
    expect(await cli("queue redrive mail -n 2 --yes")).toMatchObject({
      code: 0,
      out: "mail: redrove 2 jobs from dlq.mail; more are left\n",
    });
    expect(await json("queue peek mail --dead")).toMatchObject([
      { value: "c", state: "dead-lettered", deliveryCount: 1 },
    ]);
    expect(await json("queue redrive mail --yes")).toMatchObject({ redriven: 1, more: false });
    expect(await cli("queue redrive mail")).toMatchObject({ code: 0, out: has("0 jobs") });
    expect(await json("queue peek mail")).toMatchObject(
      ["a", "b", "c"].map((value) => ({
        value,
        deliveryCount: 0,
        headers: [
          ["varve.queue.origin", expect.any(String)],
          ["varve.queue.group", "mail"],
          ["varve.queue.scope", expect.any(String)],
        ],
      })),
    );
  });

  test("desc counts endings and names what holds the queue up", async () => {
    await queueWithDeadLetters("stuck", "a");
    await client.admin.deleteTopic("dlq.stuck");
    await client.transaction(
      async (tx) => {
        await tx.send("stuck", { value: "open" });
        await client.send("stuck", { value: "behind" });
        const { out } = await cli("queue desc stuck");
        expect(out).toMatch(
          /^stuck {2}2 jobs .*\nSo far: 1 failed delivery, 1 dead-lettered\n! .*varve txn abort slow.*\n! the dead-letter topic dlq.stuck .* does not exist/,
        );
        expect(out).toContain("! last error in stuck-0: no such \\u001b[2J address");
      },
      { id: "slow" },
    );
  });

  test("a redrive's plan names the consumer groups beside the queue, and prune lists before it deletes", async () => {
    await queueWithDeadLetters("tmp-1", "a");
    await client.admin.groups.seek("reports", { offset: 0 }, { topics: ["tmp-1"] });
    expect((await cli("queue redrive tmp-1")).out).toContain("These consumer groups read the same topics: reports.");
    expect(await cli("queue prune --prefix tmp-")).toMatchObject({ code: 0, out: "would delete 0 queues\n" });
    expect(await cli("queue prune --prefix tmp- --idle 0")).toMatchObject({
      code: 7,
      out: has("would delete 1 queue"),
    });
    expect(await json("queue prune --prefix tmp- --idle 0 --yes")).toEqual({
      dryRun: false,
      queues: [{ groupId: "tmp-1", depth: 0 }],
    });
    expect((await cli("queue desc tmp-1")).code).toBe(3);
  });

  test("rm warns of a queue that a gateway uses, and deletes it", async () => {
    await client.admin.queues.configure("zeromq", { set: { "share.retry.backoff.ms": "0" } });
    const err = has("warning: queue zeromq is in use by the zeromq gateway");
    expect(await cli("queue rm zeromq")).toMatchObject({ code: 7, err });
    expect(await cli("queue rm zeromq --yes")).toMatchObject({ code: 0, err });
  });

  test("delayed jobs are counted, shown and purged", async () => {
    await queueWithDeadLetters("later", "old");
    expect((await cli(`produce later ${file("x\ny\n")} --delay 2h`)).code).toBe(0);
    expect(await cli(`produce later ${file("z\n")} --delay 400d`)).toMatchObject({
      code: 1,
      err: has("retention.ms=86400000"),
    });
    expect((await cli("queue peek later")).out).toMatch(/delayed for 1h 59m +- +x\n.*y\n$/);
    expect((await cli("queue desc later")).out).toContain("later  2 jobs (0 locked, 2 delayed), 0 workers");
    expect(await cli("queue purge later")).toMatchObject({ code: 7, out: "later: would drop 2 jobs\n" });
    expect(await cli("queue purge later -t latr --yes")).toMatchObject({
      code: 3,
      err: has("does not read topic latr; it reads later"),
    });
    expect(await cli("queue purge later --yes")).toMatchObject({ code: 0, out: "later: dropped 2 jobs\n" });
    expect(await json("queue peek later")).toEqual([]);
  });

  test("produce sends job options, and nothing if one id would stand for several records", async () => {
    await client.admin.createTopic({ name: "sms-out", partitions: 1 });
    expect(await cli("queue create texts sms-out")).toMatchObject({ code: 0, out: "texts reads sms-out\n" });
    expect(await cli(`produce sms-out ${file("a\nb\n")} --job-id x`)).toMatchObject({ code: 1, err: has("line 2") });
    for (const flags of ["--priority 256", "--expires-at 2030-01-01", "--expires-at 2001-01-01T00:00Z"])
      expect(await cli(`produce sms-out ${file("a\n")} ${flags}`)).toMatchObject({ code: 2 });
    expect((await cli(`produce sms-out ${file("a\n")} --job-id x --priority=-3 --expires-in 1h`)).code).toBe(0);
    const envelopes = '{"value":"b","jobId":12345678901234567890,"delayMs":60000}\n{"value":"c","priority":9}\n';
    expect((await cli(`produce sms-out ${file(envelopes)} -i json-envelope --priority 1`)).code).toBe(0);
    expect(await cli(`produce sms-out ${file('{"value":"d","priority":"high"}')} -i json-envelope`)).toMatchObject({
      code: 1,
      err: has("priority must be a number"),
    });
    expect(await json("queue peek texts")).toMatchObject([
      { value: "a", id: "x", priority: -3, expiresAtMs: expect.any(Number) },
      { value: "b", id: "12345678901234567890", priority: 1, state: "delayed" },
      { value: "c", priority: 9 },
    ]);
    expect(await cli("queue peek texts --state ready -n 1")).toMatchObject({
      out: expect.stringMatching(/ID +PRIORITY\n.* x +-3\n$/),
      err: has("--after sms-out:0:0"),
    });
    expect(await json("queue peek texts --state ready --after sms-out:0:0")).toMatchObject([{ value: "c" }]);
    expect((await cli("queue purge texts --state waiting")).code).toBe(2);
    expect((await cli("queue purge texts --state ready --yes")).out).toBe("texts: dropped 2 ready jobs\n");
  });

  test("ls and desc show a pause and the dead letters that are left", async () => {
    await queueWithDeadLetters("push", "a", "b", "c");
    expect((await cli("queue pause psuh")).code).toBe(3);
    expect((await cli("queue pause psuh --key ada")).code).toBe(3);
    expect((await cli("queue pause push --key ada")).code).toBe(0);
    expect((await cli("queue desc push")).out).toMatch(/such as "ada".*`varve queue resume push --key KEY`/);
    expect((await cli("queue resume push --key ada")).code).toBe(0);
    expect((await cli("queue desc push")).out).not.toContain("paused");
    expect((await cli("queue pause push")).code).toBe(0);
    expect((await cli("queue discard push --yes")).code).toBe(2);
    expect(await cli("queue discard push --letter 0:1")).toMatchObject({ code: 7, out: has("would discard 1") });
    expect((await cli("queue discard push --letter 0:1 --yes")).code).toBe(0);
    expect((await cli("queue redrive push --letter 0:1 --yes")).code).toBe(3);
    expect((await cli("queue redrive push --letter 0:1 --letter 0:2 --yes")).code).toBe(6);
    expect((await cli("queue ls")).out).toMatch(/\npush +0 +paused +1 +1 +0 +3\n/);
    expect((await cli("queue desc push")).out).toMatch(/workers, paused\n.*\n! 1 dead letter to redrive or discard/);
    expect(await json("queue resume push")).toEqual({ groupId: "push", isPaused: false });
  });

  test("ls shows rate-limited only while a worker and a job wait", async () => {
    const state = async () => /\ncalls +\d+ +(\S+)/.exec((await cli("queue ls")).out)?.[1];
    await client.admin.createTopic({ name: "calls", partitions: 1 });
    await cli("queue create calls calls");
    await client.admin.queues.setRateLimit("calls", { jobs: 1, intervalMs: 600_000 });
    expect(await state()).toBe("active");
    await client.send("calls", [{ value: "a" }, { value: "b" }]);
    expect(await state()).toBe("active");

    const worker = client.work("calls", { group: "calls" }, () => {});
    await vi.waitFor(async () => expect(await state()).toBe("rate-limited"), patience);
    await cli("queue purge calls --yes");
    expect(await state()).toBe("active");
    worker.close();
    await worker;
  });

  test("one job is described, retried, cancelled and discarded, only with --yes", async () => {
    await queueWithDeadLetters("one", "a", "b");
    await client.send("one", { value: "later" }, { jobId: "l/1", delayMs: 7_200_000 });
    expect((await cli("job desc one l/1")).out).toMatch(/^job l\/1 of one: delayed\n.*one:0:2\n.*\(in 1h 59m\)/s);
    expect((await cli("job desc one --at one:0:0")).out).toMatch(/dead-lettered.*error +no such \\u001b/s);
    for (const [line, code] of [
      ["one nope", 3],
      ["typo l/1", 3],
      ["one", 2],
      ["one --at one:0", 2],
    ] as const)
      expect([line, (await cli(`job desc ${line}`)).code]).toEqual([line, code]);
    expect(await cli("job retry one l/1")).toMatchObject({ code: 7, out: "job l/1 of one would be due now\n" });
    expect(await json("job retry one l/1 --yes")).toMatchObject({ changed: true, outcome: "promoted" });
    expect(await cli("job discard one l/1 --yes")).toMatchObject({ code: 7, err: has("use `varve job cancel`") });
    expect(await cli("job cancel one l/1 --yes")).toMatchObject({ code: 0, out: "job l/1 of one is cancelled\n" });
    expect(await cli("job discard one --at one:0:0 --yes")).toMatchObject({ code: 0, out: has("is discarded") });
    expect(await cli("job retry one --at one:0:1 --yes")).toMatchObject({ code: 0, out: has("is redriven") });
    expect(await cli("job retry one --at one:0:1 --yes")).toMatchObject({ code: 7, err: has("is finished") });
    expect(await json("queue peek one")).toMatchObject([{ value: "b" }]);
  });

  test("config creates a queue and its dead-letter topic, and rm deletes the queue", async () => {
    expect(await cli("queue config sms --set share.ordr=key")).toMatchObject({ code: 2, err: has("share.order") });
    expect(await cli("queue config sms --set errors.deadletterqueue.topic.name=failed --dry-run")).toMatchObject({
      code: 0,
    });
    expect([(await cli("queue config sms")).code, (await cli("topic desc failed")).code]).toEqual([3, 3]);
    expect((await cli("queue config sms --set errors.deadletterqueue.topic.name=failed")).out).toContain(
      "the new queue sms has",
    );
    expect((await cli("topic desc failed")).code).toBe(0);
    expect((await cli("queue config sms")).out).toMatch(/share.order +none +default\n.*topic.name +failed +set/);
    expect((await cli("queue ls")).out).toMatch(/sms +0/);
    expect(await cli("queue rm sms")).toMatchObject({ code: 7, out: has("would be deleted") });
    expect((await cli("queue rm sms --yes")).code).toBe(0);
    expect(await cli("queue rm sms --yes")).toMatchObject({ code: 3, err: has("there is no queue sms") });
  });

  test("a consumer group is not mistaken for a queue", async () => {
    await client.admin.createTopic({ name: "orders", partitions: 1 });
    await client.admin.groups.seek("billing", { offset: 0 }, { topics: ["orders"] });
    expect(await cli("queue desc billing")).toMatchObject({ code: 3, err: has("It is a consumer group") });
  });
});

test("an open transaction is listed, described and aborted", async () => {
  await client.admin.createTopic({ name: "debits", partitions: 1 });
  const transaction = client.transaction(
    async (tx) => {
      await tx.send("debits", { value: "10" });
      expect((await cli("txn ls --open")).out).toMatch(/\npay +Ongoing/);
      expect(await json("txn ls --older-than 1h")).toEqual([]);
      expect((await cli("txn desc pay")).out).toMatch(/^pay {2}Ongoing for .*\n\nTOPIC +PARTITION\ndebits +0\n$/);
      expect(await cli("txn abort pay")).toMatchObject({ code: 7, out: has("in 1 partition") });
      expect(await cli("txn abort pay --yes")).toMatchObject({ code: 0, out: "pay: aborted its transaction\n" });
    },
    { id: "pay" },
  );
  await expect(transaction).rejects.toMatchObject({ code: expect.stringMatching(/PRODUCER|TXN|TRANSACTION/) });
  expect(await json("txn abort pay --yes")).toEqual({ transactionalId: "pay", wasOpen: false, aborted: false });
  expect(await cli("txn desc pya")).toMatchObject({ code: 3, err: has("varve txn ls") });
});

test("an age has at most two units", () => {
  expect([-5, 250, 12_900, 185_000, 7_200_000, 187_260_000].map(age)).toEqual([
    "0ms",
    "250ms",
    "12s",
    "3m 5s",
    "2h",
    "2d 4h",
  ]);
});

test("a queue object's finished jobs, flows and errors are shown, and it is emptied", async () => {
  const queue = client.queue("flows", { retry: { attempts: 1 } });
  const handlers = {
    good: (job) => job.log("half \u001b[2J way"),
    bad: (job) => Promise.reject(new Error(`no user ${job.data}`)),
    all() {},
  };
  const worker = queue.work(handlers, { onError() {} });
  onTestFinished(() => worker.close());
  await queue.addFlow({
    name: "all",
    id: "may",
    children: [{ name: "good" }, { name: "bad", data: 1 }, { name: "bad", data: 2 }],
  });
  await vi.waitFor(async () => expect(await queue.counts()).toMatchObject({ accepted: 1, deadLetters: 2 }), patience);
  expect((await cli("queue finished flows")).out).toMatch(/flows:0:1 +good +- +accepted +1 +\d+ ms/);
  expect((await cli("job flow flows may")).out).toMatch(
    /all +flows:0:0 +blocked.*\n +good .*accepted.*\n +bad .*no user 1/,
  );
  expect((await cli("job desc flows --at flows:0:1")).out).toMatch(/Z half \S+\[2J way/);
  expect((await cli("queue errors flows")).out).toMatch(/\n *2 .* ago +no user …\n$/);
  expect((await cli("queue empty flows")).out).toEqual(has("would drop 1 unfinished job, 2 dead letters"));
  expect(await json("queue empty flows --yes")).toMatchObject({ emptied: true, topics: ["flows"] });
  expect(await queue.counts()).toMatchObject({ depth: 0, deadLetters: 0 });
  expect((await cli("job flow flows --at flows:0:1")).err).toEqual(has("is in no flow"));
});

test("purge and empty do not count the job of an open transaction as dropped", async () => {
  const queue = client.queue("held");
  await queue.add("a", 1);
  await client.transaction(async (tx) => {
    await queue.add("a", 2, { tx });
    const err = has("keeps the jobs of an open transaction");
    await vi.waitFor(async () => expect(await queue.counts()).toMatchObject({ depth: 2 }), patience);
    expect(await cli("queue purge held --yes")).toMatchObject({ code: 0, out: "held: dropped 1 job\n", err });
    const out = "held: dropped 0 unfinished jobs, 0 dead letters and all committed records of held\n";
    expect(await cli("queue empty held --yes")).toMatchObject({ code: 0, out, err });
  });
});

test("purge and empty report the jobs of a queue object's recreated topic as uncounted", async () => {
  await client.queue("renewed").ready();
  const recreate = async () => {
    await client.admin.deleteTopic("renewed");
    await client.admin.createTopic({ name: "renewed", partitions: 1 });
  };
  await recreate();
  expect((await cli("queue purge renewed")).err).toEqual(has("if they exist again: renewed"));
  expect((await cli("queue purge renewed --yes")).out).toEqual(has("the uncounted jobs of 1 partition"));
  await recreate();
  const out = "renewed: dropped the uncounted jobs, 0 dead letters and all records of renewed\n";
  expect(await cli("queue empty renewed --force --yes")).toMatchObject({ code: 0, out });
});

test("a redrive to a recreated topic says how to start the queue there", async () => {
  await queueWithDeadLetters("again", "a");
  await client.admin.deleteTopic("again");
  await client.admin.createTopic({ name: "again", partitions: 1 });
  const { code, err } = await cli("queue redrive again --yes");
  expect(code).toBe(3);
  expect(err).toEqual(has("UNKNOWN_TOPIC_OR_PARTITION: `varve group seek GROUP"));
});
