// A plan as a contract, and the list of replays in a state directory.

import { expect, test } from "vitest";
import { listReplays, planReplay, type ReplayPlan, type ReplaySpec, verifyReplay } from "../src/index.ts";
import { downgradeCheckpoint } from "./released-checkpoint.ts";
import { defaultSpec, onStage, orders, recordsOf, type Stage } from "./stage.ts";

const where = "value.total >= 6";

/** Makes a plan, and passes it through JSON as a file would. */
async function planOf({ varve, ports }: Stage, spec: Partial<ReplaySpec> = {}): Promise<ReplayPlan> {
  return JSON.parse(JSON.stringify(await planReplay(varve, { ...defaultSpec, ...spec }, { ports })));
}

test("a plan shows the filter and the resolved times, and counts the matches on request", () =>
  onStage(async (stage) => {
    const { cluster, varve, ports } = stage;
    await stage.create("orders", [...orders(10), { value: "no JSON" }]);
    const spec = { ...defaultSpec, from: "-1h", where, rate: 0.001 } as const;
    const plan = await planOf(stage, spec);
    expect(plan).toMatchObject({ selection: { topic: "orders", from: "-1h", where }, total: 11 });
    expect(plan.fromMs).toBeCloseTo(cluster.now() - 3_600_000, -3);
    expect(plan).not.toHaveProperty("untilMs");
    expect(plan).not.toHaveProperty("matches");
    expect(await planReplay(varve, spec, { ports, countMatches: true })).toMatchObject({
      matches: 4,
      warnings: [expect.stringContaining("1 not JSON")],
    });
    expect(await varve.admin.listTopics()).toHaveLength(1);
    expect(ports.directories.size).toBe(0);
  }));

test("a run with a plan writes its range, although time has passed and the topic has more records and partitions", () =>
  onStage(async (stage) => {
    const { cluster, varve, ports } = stage;
    await stage.create("orders", orders(10));
    const spec = { from: "-10s", where } as const;
    const plan = await planOf(stage, spec);
    await cluster.pass(20_000);
    await varve.admin.createPartitions("orders", 5);
    await varve.send("orders", orders(500));
    await stage.interrupt({ ...plan.selection, plan });
    expect(await stage.replay({ ...spec, plan })).toMatchObject({
      written: 4,
      plan: { selection: { where }, fromMs: plan.fromMs },
    });
    expect(await recordsOf(varve, "copy")).toHaveLength(4);
    expect(await verifyReplay(varve, { ...defaultSpec, ...spec }, { ports })).toMatchObject({ equal: true });
    expect((await stage.replay({ ...spec, plan })).plan.status).toBe("finished");
    // The same command without the plan shares the checkpoint, and goes on from its end.
    const { partitions } = (await stage.replay(spec)).plan;
    expect(partitions).toMatchObject([
      ...plan.partitions.map(({ until }) => ({ from: until })),
      ...partitions.slice(plan.partitions.length).map(() => ({ from: 0 })),
    ]);
  }));

test("a plan fails before any write if its records have expired or its topic was created again", () =>
  onStage(async (stage) => {
    const { varve, ports, replay } = stage;
    await stage.create("orders", orders(10), { partitions: 1 });
    const plan = await planOf(stage);
    await varve.admin.deleteRecords("orders", [{ partition: 0, before: 3 }]);
    await expect(replay({ plan })).rejects.toMatchObject({ kind: "expired" });
    expect(ports.directories.size).toBe(0);
    expect(await replay({ plan, skipExpired: true })).toMatchObject({ written: 7, expired: 3 });
    await varve.admin.deleteTopic("copy");
    await varve.admin.deleteTopic("orders");
    await stage.create("orders", orders(10), { partitions: 1 });
    await expect(replay({ plan })).rejects.toMatchObject({ kind: "outdated-plan" });
    expect(await varve.admin.listTopics()).toHaveLength(1);
  }));

test("a plan and a checkpoint must agree, unless the run restarts", () =>
  onStage(async (stage) => {
    const { varve, replay } = stage;
    await stage.create("orders", orders(10));
    const early = await planOf(stage);
    await varve.send("orders", orders(10));
    await stage.interrupt();
    await expect(replay({ plan: early })).rejects.toThrow("another range");
    const resuming = await planOf(stage);
    await expect(replay({ plan: resuming, stateDirectory: "elsewhere" })).rejects.toThrow("no checkpoint");
    expect(await replay({ plan: resuming })).toMatchObject({ written: 20 });
    expect(await replay({ plan: early, restart: true })).toMatchObject({ written: 10 });
  }));

test("a plan with two relative times keeps its time range, which a checkpoint must share", () =>
  onStage(async (stage) => {
    const { cluster, replay } = stage;
    const minutesAgo = [30, 59, 61, 20];
    const records = orders(4).map((record, at) => ({ ...record, timestamp: cluster.now() - minutesAgo[at]! * 60_000 }));
    await stage.create("orders", records, { partitions: 1 });
    const spec = { from: "-1h", until: "-10m" } as const;
    const plan = await planOf(stage, spec);
    await cluster.pass(120_000);
    expect(await replay(spec)).toMatchObject({ written: 2, plan: { partitions: plan.partitions } });
    await expect(replay({ ...spec, plan })).rejects.toThrow("another range");
    expect(await replay({ ...spec, plan, restart: true })).toMatchObject({ written: 3 });
  }));

test("a plan is rejected for another replay, or if it is malformed", () =>
  onStage(async (stage) => {
    await stage.create("orders", orders(10));
    const plan = await planOf(stage);
    const [first] = plan.partitions;
    const withPartitions = (...partitions: unknown[]) => ({ plan: { ...plan, partitions } });
    for (const spec of [
      { plan, where },
      { plan, to: { topic: "other" } },
      { plan: null },
      { plan: { ...plan, status: undefined } },
      { plan: { ...plan, resolved: undefined } },
      { plan: { ...plan, resolved: { ...plan.resolved, partitionCount: 1e9 } } },
      { plan: { ...plan, resolved: { ...plan.resolved, withheld: [null] } } },
      { plan: { ...plan, resolved: { ...plan.resolved, eras: null } } },
      { plan: { ...plan, resolved: { ...plan.resolved, isolation: "none" } } },
      withPartitions(),
      withPartitions(null),
      withPartitions(first, first),
      withPartitions({ ...first, partition: 3 }),
      withPartitions({ ...first, from: 2, until: 1 }),
      withPartitions({ ...first, from: "0" }),
    ])
      await expect(stage.replay(spec as never)).rejects.toMatchObject({ kind: "invalid" });
    await expect(stage.replay(withPartitions({ ...first, until: 99 }) as never)).rejects.toMatchObject({
      kind: "outdated-plan",
    });
  }));

test("a plan holds no secret of its target", () =>
  onStage(async (stage) => {
    await stage.create("orders", orders(1));
    const to = { url: "http://127.0.0.1/T0/secret0secret0secret0?token=secret", headers: { authorization: "secret" } };
    expect(JSON.stringify(await planOf(stage, { to }))).not.toContain("secret");
  }));

test("the list has each replay's filter, range and counts, also beside an old and a corrupt checkpoint", () =>
  onStage(async (stage) => {
    const { cluster, ports, replay } = stage;
    expect(await listReplays("state", { ports })).toEqual([]);
    await stage.create("orders", orders(10), { partitions: 1 });
    const old = { where: "offset < 9", to: { topic: "old" } };
    await stage.interrupt(old);
    downgradeCheckpoint(ports);
    const { plan: corrupt } = await replay({ to: { topic: "corrupt" } });
    ports.files.get(`${corrupt.checkpoint}/checkpoint`)!.bytes.fill(0, 30, 40);
    const { plan } = await replay({ from: "-1h", where });
    await cluster.pass(60_000);
    const listed = await listReplays("state", { ports });
    expect(listed).toMatchObject([
      {
        status: "finished",
        checkpoint: plan.checkpoint,
        target: "topic copy",
        selection: { where },
        fromMs: plan.fromMs,
        partitions: [{ partition: 0, from: 0, until: 10, next: 10 }],
        written: 4,
        filtered: 6,
      },
      { status: "unfinished", source: "orders", selection: undefined, total: 10, written: 3, remaining: 7 },
      { status: "unreadable", checkpoint: corrupt.checkpoint, error: expect.stringContaining("corrupt") },
    ]);
    await replay(old);
    expect((await listReplays("state", { ports }))[0]).toMatchObject({ selection: { where: old.where }, written: 9 });
  }));
