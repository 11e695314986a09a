// Looking up one job, its progress, and waiting for its result.

import { JobError } from "@varve/client";
import { expect, test } from "vitest";
import { inJobWorld } from "./job-world.ts";

const keep = { keepResult: true };

test("a job can be looked up right after its send, without workers and behind a backlog", () =>
  inJobWorld({}, async ({ varve, run }) => {
    await run(
      varve.send(
        "t",
        Array.from({ length: 2_000 }, () => ({ value: "x".repeat(300), partition: 1 })),
      ),
    );
    const plain = await run(varve.send("t", { value: "plain", partition: 1 }));
    const receipt = await run(
      varve.send("t", { value: "y", partition: 1 }, { jobId: "a", delayMs: 60_000, priority: 7 }),
    );
    expect(await run(varve.job("g", "a").status())).toMatchObject({
      state: "delayed",
      isFinished: false,
      position: { topic: "t", partition: 1, offset: 2_001 },
      deliveryCount: 0,
      dueTimeMs: expect.closeTo(receipt.timestamp + 60_000, -3),
      priority: 7,
    });
    expect(await run(varve.job("g", plain).status())).toMatchObject({ state: "ready", priority: 0 });
    expect(await run(varve.job("g", "b").status())).toMatchObject({ state: "unknown", position: undefined });
    const beyond = varve.job("g", { ...plain, offset: 5_000 });
    expect(await run(beyond.status())).toMatchObject({ state: "unknown" });
    for (const job of [beyond, varve.job("g", "b"), varve.job("g", plain)])
      await expect(run(job.result())).rejects.toMatchObject({ name: "JobError", state: "unknown" });
  }));

test("before its queue exists, a status fails, and a result waits with a warning", () =>
  inJobWorld({ queue: false }, async ({ cluster, varve, run, work, warnings }) => {
    const receipt = await run(varve.send("t", { value: "x" }, { jobId: "a", ...keep }));
    for (const ref of [receipt, "a"])
      await expect(run(varve.job("g", ref).status())).rejects.toThrow("queue g does not exist; check its name");
    const results = Promise.all([varve.job("g", receipt).result(), varve.job("g", "a").result()]);
    await cluster.pass(21_000);
    expect(warnings).toEqual([expect.stringContaining("waiting for the result of a job of queue g")]);
    expect(await run(varve.admin.queues.list())).toEqual([]);
    await work(() => 1);
    expect(await run(results)).toEqual([1, 1]);
  }));

test("a result is JSON, bytes or nothing, also from an accept in a loop", () =>
  inJobWorld({}, async ({ varve, run, work }) => {
    const values = [{ total: 3, lines: ["ä"] }, Uint8Array.of(0, 255), undefined, null, ""];
    const stop = await work((job) => values[Number(job.text())]);
    const receipts = await run(
      varve.send(
        "t",
        values.map((_, at) => ({ value: String(at) })),
        keep,
      ),
    );
    expect(await run(Promise.all(receipts.map((receipt) => varve.job("g", receipt).result())))).toEqual(values);
    await stop();

    const receipt = await run(varve.send("t", { value: "x", headers: { "varve.job.result": "1" } }));
    const loop = async () => {
      for await (const job of varve.work("t", { group: "g" })) return job.accept(20);
    };
    await run(loop());
    expect(await run(varve.job("g", receipt).result({ parse: (result) => Number(result) + 1 }))).toBe(21);
  }));

test("a result that cannot be kept is reported, and its job does not run again", () =>
  inJobWorld(
    { queue: { "share.result.retention.ms": 2_000 } },
    async ({ cluster, varve, run, work, ran, warnings }) => {
      const values = { large: "x".repeat(300_000), symbol: Symbol(), unasked: Symbol(), old: 1 };
      await work((job) => values[job.text() as keyof typeof values]);
      const send = async (value: string, options: object) =>
        varve.job("g", await run(varve.send("t", { value }, options)));
      await expect(run((await send("large", keep)).result())).rejects.toThrow(
        "succeeded, but has no result: the handler returned 300002 bytes, and the limit is 262144",
      );
      await expect(run((await send("symbol", keep)).result())).rejects.toThrow("cannot be written as JSON");
      await expect(run((await send("unasked", { jobId: "a" })).result())).rejects.toThrow("sent without keepResult");
      const old = await send("old", keep);
      expect(await run(old.result())).toBe(1);
      await cluster.pass(2_100);
      await expect(run(old.result())).rejects.toMatchObject({
        state: "accepted",
        message: expect.stringContaining("share.result.retention.ms"),
      });
      expect(ran).toEqual(Object.keys(values));
      expect(warnings).toEqual([expect.stringContaining("accepted without its result")]);
    },
  ));

test("a waiting sender learns at once of each other ending", () =>
  inJobWorld({}, async ({ cluster, varve, run, work }) => {
    await run(varve.admin.queues.configure("g", { set: { "share.paused": "true" } }));
    const wait = async (value: string, partition: number, options = {}) => {
      const job = varve.job("g", await run(varve.send("t", { value, partition }, { ...keep, ...options })));
      const ending = { job, error: undefined as unknown };
      job.result().catch((error) => (ending.error = error));
      return ending;
    };
    const endings = [await wait("cancel", 0), await wait("expire", 0, { expiresInMs: 500 }), await wait("purge", 1)];
    const failing = await wait("fail", 2);
    await cluster.pass(600);
    await run(endings[0]!.job.cancel());
    await run(varve.admin.queues.purge("g", { partitions: [1] }));
    await run(varve.admin.queues.configure("g", { unset: ["share.paused"] }));
    await work(() => Promise.reject(new Error("boom")), { retry: { attempts: 2, backoffMs: 10 }, deadLetter: false });
    await cluster.pass(500);
    expect(endings.map(({ error }) => error instanceof JobError && error.state)).toEqual([
      "cancelled",
      "expired",
      "removed",
    ]);
    expect(failing.error).toMatchObject({ state: "dropped", status: { deliveryCount: 2, error: "boom" } });
  }));

test("an old receipt leads to its original, but never to a later job with its id", () =>
  inJobWorld({ queue: { "share.deduplication.window.ms": 0 } }, async ({ cluster, varve, run, work }) => {
    const stop = await work();
    const send = (jobId: string, delayMs = 0) => run(varve.send("t", { value: "x" }, { jobId, delayMs }));
    const [old, original, duplicate] = [await send("a"), await send("b", 3_600_000), await send("b")];
    await cluster.pass(500);
    await stop();
    await cluster.pass(130_000);
    const later = await send("a", 3_600_000);
    expect(await run(varve.job("g", old).status())).toMatchObject({ state: "finished" });
    await expect(run(varve.job("g", old).result())).rejects.toMatchObject({ name: "JobError" });
    expect(await run(varve.job("g", old).cancel())).toEqual({ changed: false, outcome: "finished" });
    expect(await run(varve.job("g", later).status())).toMatchObject({ state: "delayed" });
    expect(await run(varve.job("g", duplicate).status())).toMatchObject({
      state: "delayed",
      position: { partition: original.partition, offset: original.offset },
    });
  }));

test("a receipt does not lead to the job that has its position in a new topic of the same name", () =>
  inJobWorld({}, async ({ varve, run, work }) => {
    const send = (jobId: string) => run(varve.send("t", { value: "x", partition: 0 }, { jobId, delayMs: 60_000 }));
    const old = await send("a");
    await run(varve.admin.deleteTopic("t"));
    await run(varve.admin.createTopic({ name: "t", partitions: 1 }));
    await work();
    const other = await send("b");
    expect(other.offset).toBe(old.offset);
    expect(await run(varve.job("g", old).status())).toMatchObject({ state: "unknown" });
    expect(await run(varve.job("g", old).cancel())).toMatchObject({ changed: false });
    expect(await run(varve.job("g", other).status())).toMatchObject({ state: "delayed" });
  }));

test("deleting the topic ends a wait, also for a user under ACLs", () =>
  inJobWorld({ superUser: { username: "admin", password: "admin-secret" } }, async ({ cluster, varve, run }) => {
    const auth = { username: "sender", password: "sender-secret" };
    const read = { principal: "User:sender", operation: "read", resourceName: "*" } as const;
    await run(varve.admin.security.createUser(auth.username, auth.password));
    await run(
      varve.admin.security.createAcls([
        { ...read, resourceType: "topic" },
        { ...read, resourceType: "group" },
      ]),
    );
    const sender = await cluster.connect({ auth });
    const receipt = await run(varve.send("t", { value: "x" }, keep));
    const waits = Promise.allSettled(
      [varve, sender].map((client) => client.job("g", receipt).result({ timeoutMs: 30_000 })),
    );
    await cluster.pass(500);
    await run(varve.admin.deleteTopic("t"));
    expect(await run(waits)).toMatchObject([
      { reason: { state: "unknown" } },
      { reason: { code: "UNKNOWN_TOPIC_ID" } },
    ]);
  }));

test("a timeout, a signal and closing the client each end a wait", () =>
  inJobWorld({}, async ({ cluster, varve, run }) => {
    const job = varve.job("g", await run(varve.send("t", { value: "x" }, { jobId: "a", ...keep })));
    await expect(run(job.result({ timeoutMs: 12_000 }))).rejects.toMatchObject({
      code: "REQUEST_TIMED_OUT",
      message: expect.stringMatching(
        /^no result of the job at t-\d offset 0 \(id "a"\) of queue g has arrived within 12000 ms$/,
      ),
    });
    const controller = new AbortController();
    const ended = Promise.allSettled([job.result({ signal: controller.signal }), job.result()]);
    await cluster.pass(200);
    controller.abort("enough");
    await run(varve.close());
    expect(await run(ended)).toMatchObject([
      { reason: "enough" },
      { reason: { message: expect.stringContaining("closed") } },
    ]);
  }));

test("progress is coalesced, and its last value always arrives", () =>
  inJobWorld({}, async ({ cluster, varve, run, work, warnings }) => {
    const running: { job: { progress(value: unknown): void }; finish(result: unknown): void }[] = [];
    await work((job) => new Promise((finish) => running.push({ job, finish })));
    const job = varve.job("g", await run(varve.send("t", { value: "x", partition: 0 }, keep)));
    const plain = varve.job("g", await run(varve.send("t", { value: "no id", partition: 0 })));
    const seen: unknown[] = [];
    const result = job.result({ onProgress: (progress) => seen.push(progress) });
    await cluster.pass(200);
    for (let done = 1; done <= 50; done += 1) for (const each of running) each.job.progress({ done });
    await cluster.pass(500);
    for (const each of [job, plain])
      expect(await run(each.status())).toMatchObject({ state: "locked", deliveryCount: 1, progress: { done: 50 } });
    running[0]!.job.progress("x".repeat(5_000));
    await cluster.pass(10);
    expect(warnings).toEqual([expect.stringContaining("at most 4096 bytes: it has 5002")]);

    running[0]!.job.progress({ done: 100 });
    for (const { finish } of running) finish("ok");
    expect(await run(result)).toBe("ok");
    expect(seen).toEqual([{ done: 50 }, { done: 100 }]);
    expect(await run(plain.status())).toMatchObject({ state: "finished", isFinished: true });
  }));

test("more senders than fit into one request each get their own result", () =>
  inJobWorld({}, async ({ varve, run, work }) => {
    const numbers = Array.from({ length: 1_500 }, (_, at) => at);
    const receipts = await run(
      varve.send(
        "t",
        numbers.map((at) => ({ value: String(at) })),
        keep,
      ),
    );
    const results = Promise.all(
      receipts.map((receipt, at) => varve.job("g", at % 30 ? receipt : receipt.jobId!).result()),
    );
    await work((job) => Number(job.text()));
    expect(await run(results)).toEqual(numbers);
  }));
