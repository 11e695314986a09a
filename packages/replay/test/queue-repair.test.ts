import type { ConsumerRecord, WorkOptions } from "@varve/client";
import { describe, expect, test } from "vitest";
import { cancelRepair, planReplay, type ReplaySpec } from "../src/index.ts";
import { defaultSpec, onStage, recordsOf, type Stage } from "./stage.ts";

const repair: Partial<ReplaySpec> = { where: "value.bad", to: { group: "billing" } };
const order = (key: string | null, n: number, bad = false) => ({ key, value: JSON.stringify({ n, bad }) });
const numberOf = (record: ConsumerRecord) => record.json<{ n: number }>().n;
const mixed = [order("a", 0), order("a", 1, true), order("b", 2), order(null, 3, true), order("a", 4), order(null, 5)];
const ordered = { orderBy: "key" } as const;
const one = { partitions: 1 };

/** Runs a worker that notes its jobs. */
function start(stage: Stage, options: Partial<WorkOptions> = {}, work?: (job: ConsumerRecord) => unknown) {
  const seen: ConsumerRecord[] = [];
  const worker = stage.varve.work("orders", { group: "billing", from: "earliest", ...options }, async (job) => {
    await work?.(job);
    seen.push(job);
  });
  const stop = () => {
    worker.close();
    return worker;
  };
  return { seen, stop, take: () => seen.splice(0).map(numberOf), [Symbol.asyncDispose]: stop };
}

const sleep = ({ varve }: Stage, ms: number) =>
  new Promise<void>((resolve) => varve.raw.ports.clock.setTimer(ms, resolve));

async function drained(stage: Stage, queue = "billing"): Promise<void> {
  do await sleep(stage, 2_000);
  while ((await stage.varve.admin.queues.describe(queue)).counts.depth > 0);
}

/** Has the queue finish the records, and stops its worker. */
async function finish(stage: Stage, options: Partial<WorkOptions> = {}): Promise<void> {
  await using _worker = start(stage, options);
  await drained(stage);
}

/** Starts a repair, and kills its command once the queue has jobs of it. */
async function abandon(stage: Stage, spec = repair): Promise<void> {
  const stop = new AbortController();
  const onProgress = () => stop.abort(new Error("killed"));
  await expect(stage.replay(spec, { signal: stop.signal, onProgress })).rejects.toThrow("killed");
}

test.for([0, 1])("a job that has overtaken a delayed one of its key is not repaired, from offset %i", (offset) =>
  onStage(async (stage) => {
    await stage.create("orders", [], one);
    await using _billing = start(stage, ordered);
    await stage.varve.send("orders", order("a", 0), { delayMs: 1_000 });
    await stage.varve.send("orders", order("a", 1));
    for (const n of [2, 3]) await stage.varve.send("orders", order("b", n), { delayMs: 1_000 });
    await drained(stage);
    const spec = { ...repair, from: { offset }, where: undefined };
    await expect(stage.replay(spec)).rejects.toThrow('jobs of the keys "a" may have run out of');
    expect(await stage.replay({ ...spec, where: '!(key in ["a"])' })).toMatchObject({ written: 2 });
  }),
);

test.for([
  { fate: "waits", isFirst: true, isRejected: true },
  { fate: "waits", isFirst: false, isRejected: false },
  { fate: "retry", isFirst: true, isRejected: true },
  { fate: "retry", isFirst: false, isRejected: false },
  { fate: "cancel", isFirst: true, isRejected: false },
  { fate: "cancel", isFirst: false, isRejected: false },
])("a repair of a key with a job that is not due: %j", ({ fate, isFirst, isRejected }) =>
  onStage(async (stage) => {
    const queue = stage.varve.queue("mails", { jobs: { send: {} }, orderBy: "key" });
    const seen: unknown[] = [];
    const worker = queue.work({ send: (job) => void seen.push(job.data) });
    if (!isFirst) await queue.add("send", "prompt", { key: "a" });
    const delayed = await queue.add("send", "delayed", { key: "a", delayMs: 3_600_000 });
    if (isFirst) await queue.add("send", "prompt", { key: "a" });
    await sleep(stage, 5_000);
    if (fate !== "waits") await delayed[fate]();
    await sleep(stage, 5_000);
    const before = seen.splice(0);
    const repairing = stage.replay({ topic: "mails", to: { group: "mails" } });
    await (isRejected ? expect(repairing).rejects.toThrow("because of a delay") : repairing);
    expect(before).toHaveLength(fate === "retry" ? 2 : 1);
    expect(seen).toEqual(isRejected ? [] : before);
    worker.close();
    await worker;
  }),
);

test("a repair warns if its jobs fail again", () =>
  onStage(async (stage) => {
    await stage.create("orders", mixed, one);
    const options = { deadLetter: "letters", retry: { attempts: 1 }, onError() {} };
    await finish(stage, options);
    await using _billing = start(stage, options, () => Promise.reject(new Error("still wrong")));
    expect((await stage.replay(repair)).warnings).toEqual([expect.stringContaining("has gained dead letters (2)")]);
  }));

test("an ordered queue gets the selected jobs and their keys' later ones, and no other reader does", () =>
  onStage(async (stage) => {
    await stage.create("orders", mixed, one);
    await using billing = start(stage, { ...ordered, concurrency: 1 });
    await using audit = start(stage, { group: "audit" });
    await drained(stage);
    billing.take();
    const plan = await planReplay(stage.varve, { ...defaultSpec, ...repair }, { ports: stage.ports });
    expect(plan.repeats).toEqual({ selected: 2, later: 1 });
    expect(await stage.replay(repair)).toMatchObject({ written: 3, warnings: [] });
    expect(billing.take()).toEqual([1, 3, 4]);
    expect((await stage.replay(repair)).plan.status).toBe("finished");
    await drained(stage);
    expect(billing.take()).toEqual([]);
    expect(audit.seen).toHaveLength(6);
    expect(await recordsOf(stage.varve, "orders")).toHaveLength(6);
  }));

test("an unordered queue gets no later jobs, and an unfinished job only once", () =>
  onStage(async (stage) => {
    await stage.create("orders", mixed, one);
    await finish(stage);
    await stage.varve.send("orders", order("c", 6, true));
    await abandon(stage);
    await using billing = start(stage, { concurrency: 1 });
    expect((await stage.replay(repair)).plan.repeats).toEqual({ selected: 2, later: 0 });
    await drained(stage);
    expect(billing.take()).toEqual([1, 3, 6]);
  }));

test("a key's running job runs again after the repair, and its urgent job waits", () =>
  onStage(async (stage) => {
    await stage.create("orders", [order("a", 0, true), order("a", 1), order("a", 2)], one);
    const gate = Promise.withResolvers<void>();
    await using billing = start(stage, { ...ordered, concurrency: 4 }, (job) => numberOf(job) === 2 && gate.promise);
    await sleep(stage, 2_000);
    await stage.varve.send("orders", { ...order("a", 3), headers: { "varve.priority": "255" } });
    await abandon(stage);
    await sleep(stage, 2_000);
    expect(billing.take()).toEqual([0, 1]);
    gate.resolve();
    await drained(stage);
    const runs = billing.take();
    expect(runs.slice(0, 3)).toEqual([2, 0, 1]);
    expect(runs.slice(3).sort()).toEqual([2, 3]);
  }));

test("the leader adds the later jobs that were finished after the scan", () =>
  onStage(async (stage) => {
    await stage.create("orders", mixed, one);
    await finish(stage, ordered);
    const [place] = (await stage.varve.admin.queues.describe("billing")).partitions;
    const request = { groupId: "billing", action: "reopen", offsets: [0], firstOffsets: [0], scannedEnd: 2 };
    await stage.varve.raw.jobs.change(place!, request as never, new AbortController().signal);
    await using billing = start(stage, ordered);
    await drained(stage);
    expect(billing.take()).toEqual([0, 4]);
  }));

test("keys end on their newest values under load, across a growth and in several calls", () =>
  onStage(async (stage) => {
    let sent = 0;
    const next = (count: number, bad = false) =>
      Array.from({ length: count }, () => order(`k${sent % 200}`, sent++, bad));
    await stage.create("orders", next(10_500, true), one);
    const rows = new Map<string, number>();
    await using billing = start(stage, { ...ordered, concurrency: 100 }, async (job) => {
      rows.set(job.keyText()!, numberOf(job));
      if (numberOf(job) >= 10_500) await sleep(stage, 20);
    });
    await stage.varve.admin.createPartitions("orders", 3);
    await stage.varve.send("orders", next(400));
    await drained(stage);
    billing.take();
    let isRepaired = false;
    let overcountMax = 0;
    const onProgress = ({ written }) => (overcountMax = Math.max(overcountMax, written - billing.seen.length));
    const repairing = stage.replay(repair, { onProgress }).finally(() => (isRepaired = true));
    for (; !isRepaired; await sleep(stage, 20)) await stage.varve.send("orders", next(3));
    await repairing;
    await drained(stage);
    expect(overcountMax).toBe(0);
    expect(billing.take().filter((n) => n < 10_500)).toHaveLength(10_500);
    expect([...rows.values()].filter((n) => n < sent - 200)).toEqual([]);
  }));

test("a job that fails while its moved key is being repaired is retried after the repair", () =>
  onStage(async (stage) => {
    const keys = ["a", "b", "c", "d", "e", "f"];
    const send = (n: number, bad = false) =>
      stage.varve.send(
        "orders",
        keys.map((key) => order(key, n, bad)),
      );
    await stage.create("orders", [], one);
    await send(0);
    await stage.varve.admin.createPartitions("orders", 3);
    await send(1, true);
    const reopened = Promise.withResolvers<void>();
    const failed = new Set<string | null>();
    const options = { ...ordered, concurrency: 10, retry: { backoffMs: 0 }, onError() {} };
    await using billing = start(stage, options, async (job) => {
      if (numberOf(job) < 2 || failed.has(job.keyText())) return;
      failed.add(job.keyText());
      await reopened.promise;
      throw new Error("timeout");
    });
    await drained(stage);
    billing.take();
    await send(2);
    await sleep(stage, 2_000);
    await abandon(stage);
    reopened.resolve();
    await drained(stage);
    for (const key of keys) expect(billing.seen.filter((job) => job.keyText() === key).map(numberOf)).toEqual([1, 2]);
  }));

test("a repair survives a broker's crash, also below a purge, and holds back retention", () =>
  onStage(
    async (stage) => {
      await stage.create("orders", mixed, one);
      await finish(stage, ordered);
      await stage.varve.admin.queues.purge("billing");
      await abandon(stage);
      const { partitions } = await stage.varve.admin.describeTopic("orders");
      stage.cluster.kill(partitions[0]!.leader!);
      await sleep(stage, 30_000);
      const { status } = (await stage.varve.admin.queues.describe("billing")).partitions[0]!;
      expect(status).toMatchObject({ reopened: 3, startOffset: 1 });
      await using billing = start(stage, { ...ordered, concurrency: 1 });
      expect((await stage.replay(repair)).written).toBe(3);
      expect(billing.take()).toEqual([1, 3, 4]);
    },
    { brokers: 3 },
  ));

test("a cancel drops the keys that are not begun, and completes the others", () =>
  onStage(async (stage) => {
    const records = [order("a", 0, true), order("a", 1), order("b", 2, true), order("b", 3), order(null, 4, true)];
    await stage.create("orders", [...records, order("a", 5)], one);
    await finish(stage, ordered);
    await abandon(stage);
    const { jobs } = stage.varve.raw;
    await expect(stage.replay({ ...repair, where: "true" })).rejects.toMatchObject({ kind: "locked" });
    const taken = await jobs.take("billing", "orders", { limit: 1, waitMs: 1_000, lockMs: 1_000, from: "earliest" });
    expect(taken).toHaveLength(1);
    const cancel = () => cancelRepair(stage.varve, { topic: "orders", group: "billing" });
    expect(await cancel()).toEqual({ dropped: 3, remaining: 3 });
    await using billing = start(stage, ordered);
    await expect(stage.replay(repair)).rejects.toMatchObject({ kind: "stale" });
    expect(billing.take()).toEqual([0, 1, 5]);
    await expect(cancel()).rejects.toThrow("queue billing is running no repair");
  }));

test("a queue object repeats jobs with ids and deduplication, but no cancelled job", () =>
  onStage(async (stage) => {
    const queue = stage.varve.queue("mails", { jobs: { send: {} } });
    await queue.add("send", 1, { id: "one" });
    await queue.add("send", 2, { deduplication: { id: "same" } });
    await (await queue.add("send", 3)).cancel();
    const seen: unknown[] = [];
    const worker = queue.work({ send: (job) => void seen.push(job.data) });
    await drained(stage, "mails");
    const result = await stage.replay({ topic: "mails", to: { group: "mails" } });
    expect(result).toMatchObject({ written: 2, filtered: 0 });
    expect(seen.sort()).toEqual([1, 1, 2, 2]);
    worker.close();
    await worker;
  }));

test("a job that never ran does not run in a repair, also after many other jobs and a broker's crash", () =>
  onStage(
    async (stage) => {
      const queue = stage.varve.queue("mails", { jobs: { send: {} } });
      await queue.add("send", "purged");
      await queue.purge();
      await queue.add("send", "purged by state", { delayMs: 1_000 });
      await queue.purge({ states: ["delayed"] });
      await (await queue.add("send", "cancelled")).cancel();
      await queue.add("send", "cancelled in a transaction", { id: "late" });
      await stage.varve.transaction((tx) => queue.job("late").cancel({ tx }));
      await queue.add("send", "expired", { expiresInMs: 100 });
      await queue.add("send", "original", { id: "one" });
      await queue.add("send", "repeated id", { id: "one" });
      await queue.add("send", "replaced", { deduplication: { id: "same", mode: "replace" } });
      await queue.add("send", "replacement", { deduplication: { id: "same", mode: "replace" } });
      await queue.add("send", "duplicate", { deduplication: { id: "same" } });
      await queue.addBulk(Array.from({ length: 1_100 }, () => ({ name: "send", data: "other" })));
      await sleep(stage, 2_000);
      const seen: unknown[] = [];
      const worker = queue.work({ send: (job) => void seen.push(job.data) });
      await drained(stage, "mails");
      const before = seen.splice(0).sort();
      expect(new Set(before)).toEqual(new Set(["original", "replacement", "other"]));
      stage.cluster.kill((await stage.varve.admin.describeTopic("mails")).partitions[0]!.leader!);
      await sleep(stage, 30_000);
      const result = await stage.replay({ topic: "mails", to: { group: "mails" } });
      expect(result.plan.repeats).toEqual({ selected: 1_102, later: 0 });
      expect(seen.sort()).toEqual(before);
      worker.close();
      await worker;
    },
    { brokers: 3 },
  ));

test("a purged job of `work` brings back neither itself nor its key's later jobs", () =>
  onStage(async (stage) => {
    await stage.create("orders", [order("a", 0, true)], one);
    await finish(stage, ordered);
    await stage.varve.send("orders", order("b", 1, true));
    await stage.varve.admin.queues.purge("billing");
    await stage.varve.send("orders", order("b", 2));
    await using billing = start(stage, ordered);
    await drained(stage);
    billing.take();
    expect((await stage.replay(repair)).plan.repeats).toEqual({ selected: 1, later: 0 });
    expect(billing.take()).toEqual([0]);
  }));

describe("a queue's repair is rejected", () => {
  test("for records from before the queue's start, and names the offset", () =>
    onStage(async (stage) => {
      await stage.create("orders", mixed, one);
      await using billing = start(stage, { from: "latest" });
      await sleep(stage, 2_000);
      await stage.varve.send("orders", order("a", 6, true));
      await drained(stage);
      await expect(stage.replay(repair)).rejects.toThrow("cannot tell which jobs before offset 6 of partition 0");
      await stage.replay({ ...repair, from: { offset: 6 } });
      expect(billing.take()).toEqual([6, 6]);
    }));

  test("for records that an earlier filter may have excluded", () =>
    onStage(async (stage) => {
      await stage.create("orders", mixed, one);
      await stage.varve.admin.queues.create("billing", {
        topics: ["orders"],
        filter: { header: "kind", equals: "none" },
      });
      await finish(stage);
      await stage.varve.admin.queues.configure("billing", { unset: ["share.filter"] });
      await sleep(stage, 5_000);
      await expect(stage.replay(repair)).rejects.toThrow("cannot tell which jobs before offset 6");
    }));

  test.each([
    ["with new keys", { to: { group: "billing", newKeys: true } }, "keep their idempotency keys"],
    ["with handledBy", { handledBy: "billing" }, "a queue has no history"],
  ])("%s", (_, spec, message) =>
    onStage(async (stage) => {
      await stage.create("orders", mixed, one);
      await finish(stage);
      await expect(stage.replay({ ...repair, ...spec })).rejects.toThrow(message);
    }),
  );
});

test("a completed job runs again although its expiry time has passed", () =>
  onStage(async (stage) => {
    await stage.create("orders", [], one);
    await using billing = start(stage, ordered);
    await stage.varve.send("orders", order("a", 0, true));
    await stage.varve.send("orders", order("a", 1), { expiresInMs: 5_000 });
    await stage.varve.send("orders", order("a", 2));
    await sleep(stage, 10_000);
    expect(billing.take()).toEqual([0, 1, 2]);
    expect(await stage.replay(repair)).toMatchObject({ written: 3 });
    expect(billing.take()).toEqual([0, 1, 2]);
  }));

test("a flow's parent is repaired alone, but not with a child whose old result it would get", () =>
  onStage(async (stage) => {
    const queue = stage.varve.queue("mails");
    const seen: string[] = [];
    const worker = queue.work({ parent: () => void seen.push("parent"), child: () => void seen.push("child") });
    await queue.addFlow({ name: "parent", data: { isParent: true }, children: [{ name: "child", data: {} }] });
    await drained(stage, "mails");
    const spec = { topic: "mails", to: { group: "mails" } };
    await expect(stage.replay(spec)).rejects.toThrow("would get its children's old results");
    expect(await stage.replay({ ...spec, where: "value.isParent" })).toMatchObject({ written: 1 });
    expect(seen).toEqual(["child", "parent", "parent"]);
    worker.close();
    await worker;
  }));
