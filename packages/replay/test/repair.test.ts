import type { ConsumerRecord, RunOptions as GroupOptions } from "@varve/client";
import { describe, expect, test } from "vitest";
import { cancelRepair, planReplay, type ReplaySpec } from "../src/index.ts";
import { defaultSpec, onStage, recordsOf, type Stage } from "./stage.ts";

const repair: Partial<ReplaySpec> = { where: "value.bad", to: { group: "billing" } };
const order = (key: string | null, n: number, bad = false) => ({ key, value: JSON.stringify({ n, bad }) });
const numberOf = (record: ConsumerRecord) => record.json<{ n: number }>().n;

/** Runs a group that notes its records. */
function start(stage: Stage, options: Partial<GroupOptions> = {}, work?: (record: ConsumerRecord) => unknown) {
  const seen: ConsumerRecord[] = [];
  const settings = { group: "billing", from: "earliest", commitIntervalMs: 100, ...options } as const;
  const run = stage.varve.run("orders", settings, async (record) => {
    await work?.(record);
    seen.push(record);
  });
  const stop = () => {
    run.close();
    return run;
  };
  return { seen, stop, take: () => seen.splice(0).map(numberOf), [Symbol.asyncDispose]: stop };
}

const sleep = ({ varve }: Stage, ms: number) =>
  new Promise<void>((resolve) => varve.raw.ports.clock.setTimer(ms, resolve));

async function caughtUp(stage: Stage, group = "billing"): Promise<void> {
  do await sleep(stage, 500);
  while ((await stage.varve.admin.groups.lag(group)).lag > 0);
}

const mixed = [order("a", 0), order("a", 1, true), order("b", 2), order(null, 3, true), order("a", 4), order(null, 5)];

test("a running group gets the selected records and their keys' later ones, and no other reader does", () =>
  onStage(async (stage) => {
    await stage.create("orders", mixed, { partitions: 1 });
    await using billing = start(stage);
    await using audit = start(stage, { group: "audit" });
    await caughtUp(stage);
    const keys = billing.seen.map((record) => record.idempotencyKey);
    billing.take();
    const plan = await planReplay(stage.varve, { ...defaultSpec, ...repair }, { ports: stage.ports });
    expect(plan.repeats).toEqual({ selected: 2, later: 1 });
    expect(await stage.replay(repair)).toMatchObject({ written: 3, warnings: [] });
    expect(billing.seen.map((record) => record.idempotencyKey)).toEqual([keys[1], keys[3], keys[4]]);
    await stage.varve.send("orders", order("b", 6));
    await caughtUp(stage);
    expect(billing.take()).toEqual([1, 3, 4, 6]);
    expect(audit.take()).toEqual([0, 1, 2, 3, 4, 5, 6]);
    expect(await recordsOf(stage.varve, "orders")).toHaveLength(7);
    expect((await stage.varve.admin.groups.offsets("billing"))[0]!.repair).toBeUndefined();
    expect((await stage.replay(repair)).plan.status).toBe("finished");
    await caughtUp(stage);
    expect(billing.take()).toEqual([]);
  }));

test("newKeys gives only the selected records new idempotency keys, and others with each repair", () =>
  onStage(async (stage) => {
    await stage.create("orders", [order("a", 0, true), order("a", 1)], { partitions: 1 });
    await using billing = start(stage);
    await caughtUp(stage);
    for (const _ of [1, 2]) await stage.replay({ ...repair, to: { group: "billing", newKeys: true }, restart: true });
    const keysOf = (n: number) =>
      new Set(billing.seen.filter((one) => numberOf(one) === n).map((one) => one.idempotencyKey));
    expect(keysOf(0).size).toBe(3);
    expect(keysOf(1).size).toBe(1);
  }));

test("a loop over records gets the repair too, also one that was stopped when it was stored", () =>
  onStage(async (stage) => {
    await stage.create("orders", mixed, { partitions: 1 });
    const read = async () =>
      (await Array.fromAsync(stage.varve.consume("orders", { group: "billing", from: "earliest", until: "end" }))).map(
        numberOf,
      );
    await read();
    const running = stage.replay(repair);
    await sleep(stage, 60_000);
    expect((await stage.varve.admin.groups.lag("billing")).lag).toBe(3);
    expect(await read()).toEqual([1, 3, 4]);
    expect((await running).written).toBe(3);
  }));

test("records that were finished ahead of the commit are repaired, and the waiting one is handled once", () =>
  onStage(async (stage) => {
    const records = Array.from({ length: 40 }, (_, n) => order(`k${n}`, n, n % 2 === 1));
    await stage.create("orders", records, { partitions: 1 });
    let isStuck = true;
    const options = { orderBy: "key", concurrency: 4, retry: { attempts: 1_000 }, onError() {} } as const;
    await using billing = start(stage, options, (record) => {
      if (isStuck && numberOf(record) === 4) throw new Error("not yet");
    });
    await sleep(stage, 3_000);
    expect(billing.take()).toHaveLength(39);
    const running = stage.replay({ ...repair, until: { group: "billing" } });
    await sleep(stage, 3_000);
    isStuck = false;
    await running;
    await caughtUp(stage);
    const again = records.map((_, n) => n).filter((n) => n % 2 === 1 || n === 4);
    expect(billing.take().sort((one, other) => one - other)).toEqual(again);
  }));

test("under load, with two members, a restart and a growth, every key ends on its newest record", () =>
  onStage(
    async (stage) => {
      const { varve } = stage;
      await stage.create("orders", [order("k0", 0)], { partitions: 2 });
      const state = new Map<string, number>();
      const repaired = new Set<number>();
      let isFixed = false;
      const work = async (record: ConsumerRecord) => {
        await sleep(stage, 5);
        state.set(record.keyText()!, numberOf(record));
        if (isFixed) repaired.add(numberOf(record));
      };
      const member = () => start(stage, { orderBy: "key", concurrency: 2 }, work);
      const members = [member(), member()];
      const newest = new Map<string, number>();
      const bad: number[] = [];
      let [n, isSending] = [0, true];
      const sending = (async () => {
        while (isSending) {
          const key = `k${++n % 23}`;
          if (n < 300 && n % 23 < 10) bad.push(n);
          await varve.send("orders", order(key, n, bad.at(-1) === n));
          newest.set(key, n);
          await sleep(stage, 10);
        }
      })();
      while (n < 350) await sleep(stage, 100);
      await varve.admin.createPartitions("orders", 5);
      while (n < 600) await sleep(stage, 100);
      isFixed = true;
      const running = stage.replay(repair);
      await sleep(stage, 400);
      await members[0]!.stop();
      members[0] = member();
      // Keys that get no further record must end right by the repair alone.
      isSending = false;
      await Promise.all([running, sending]);
      await caughtUp(stage);
      await Promise.all(members.map(({ stop }) => stop()));
      expect(state).toEqual(newest);
      expect(bad.filter((one) => !repaired.has(one))).toEqual([]);
      expect([...repaired].filter((one) => one < 550 && one % 23 >= 10)).toEqual([]);
    },
    { brokers: 3 },
  ));

describe("a slow repair", () => {
  const records = [0, 1].flatMap((round) =>
    Array.from({ length: 10 }, (_, k) => order(`k${k}`, 10 * round + k, round === 0)),
  );

  async function interrupted(stage: Stage) {
    await stage.create("orders", records, { partitions: 1 });
    let delayMs = 0;
    const billing = start(stage, {}, () => sleep(stage, delayMs));
    await caughtUp(stage);
    billing.take();
    delayMs = 1_000;
    await stage.interrupt({ ...repair, rate: undefined });
    return billing;
  }

  test("goes on without the replay, which the same call follows again", () =>
    onStage(async (stage) => {
      await using billing = await interrupted(stage);
      expect(await stage.replay(repair)).toMatchObject({ written: 20, plan: { status: "unfinished" } });
      expect(billing.take()).toEqual(records.map((_, n) => n));
    }));

  test("keeps another one from starting", () =>
    onStage(async (stage) => {
      await using _ = await interrupted(stage);
      await expect(stage.replay({ ...repair, where: "true" })).rejects.toThrow(
        /records of another repair left.*replay cancel/,
      );
    }));

  test("can be cancelled, and then completes the keys that it has begun, and gets the last record of the others", () =>
    onStage(async (stage) => {
      await using billing = await interrupted(stage);
      const following = expect(stage.replay(repair)).rejects.toThrow("it was cancelled");
      const { dropped, remaining } = await cancelRepair(stage.varve, { topic: "orders", group: "billing" });
      await following;
      await caughtUp(stage);
      expect(dropped).toBeGreaterThan(0);
      const begun = Array.from({ length: 10 - dropped }, (_, n) => n);
      expect(remaining).toBe(10);
      expect(billing.take()).toEqual([...begun, ...Array.from({ length: 10 }, (_, n) => n + 10)]);
      await expect(cancelRepair(stage.varve, { topic: "orders", group: "billing" })).rejects.toThrow("no repair");
    }));

  test("ends with a seek, which then repeats every record", () =>
    onStage(async (stage) => {
      await (await interrupted(stage)).stop();
      await stage.varve.admin.groups.seek("billing", "earliest");
      expect((await stage.varve.admin.groups.offsets("billing"))[0]!.repair).toBeUndefined();
    }));
});

test("a handler that does not return fails the repair after a minute, and the other members go on", () =>
  onStage(async (stage) => {
    await stage.create("orders", [{ ...order("a", 0, true), partition: 0 }], { partitions: 2 });
    const stuck = Promise.withResolvers<void>();
    const member = () => start(stage, {}, (record) => numberOf(record) === 1 && stuck.promise);
    await using one = member();
    await using other = member();
    await sleep(stage, 3_000);
    await stage.varve.send("orders", { ...order("b", 1), partition: 1 });
    await sleep(stage, 500);
    await expect(stage.replay(repair)).rejects.toThrow(/nothing was changed.*has not given up orders-1/);
    await stage.varve.send("orders", { ...order("c", 2), partition: 0 });
    await sleep(stage, 1_000);
    const during = [...one.take(), ...other.take()];
    stuck.resolve();
    expect(during.sort()).toEqual([0, 2]);
  }));

test("a group that cannot be repaired is rejected with what to do instead", () =>
  onStage(async (stage) => {
    const { varve } = stage;
    await stage.create("orders", mixed, { partitions: 1 });
    await expect(stage.replay(repair)).rejects.toThrow("there is no group billing");
    const sink = varve.consume("orders", { group: "billing", from: "earliest", until: "end", positionsIn: "database" });
    await Array.fromAsync(sink);
    await expect(stage.replay(repair)).rejects.toThrow("rewindSink");
    await expect(stage.replay({ ...repair, rate: 5 })).rejects.toThrow("no rate");
  }));

test.for([
  { where: "value.bda", cause: "bda" },
  { where: 'key == "none"', cause: "so nothing is repaired." },
])("a repair whose filter selects nothing is rejected: $where", ({ where, cause }) =>
  onStage(async (stage) => {
    await stage.create("orders", mixed, { partitions: 1 });
    await Array.fromAsync(stage.varve.consume("orders", { group: "billing", from: "earliest", until: "end" }));
    const rejection = { kind: "invalid", message: expect.stringContaining(cause) };
    await expect(stage.replay({ ...repair, where })).rejects.toMatchObject(rejection);
  }),
);

test("a pipeline keeps to the repair's records when a transaction is aborted", () =>
  onStage(async (stage) => {
    const { varve } = stage;
    await stage.create("orders", mixed, { partitions: 1 });
    await varve.admin.createTopic({ name: "out" });
    let failures = 0;
    const options = {
      id: "billing",
      topics: "orders",
      from: "earliest",
      retry: { attempts: 2 },
      onError() {},
    } as const;
    const pipeline = varve.pipeline(options, (record, tx) => {
      void tx.send("out", { value: record.value });
      if (numberOf(record) === 3 && failures-- > 0) throw new Error("once");
    });
    await caughtUp(stage);
    failures = 1;
    await stage.replay(repair);
    pipeline.close();
    await pipeline;
    expect(failures).toBeLessThan(0);
    expect((await recordsOf(varve, "out")).map(numberOf)).toEqual([0, 1, 2, 3, 4, 5, 1, 3, 4]);
  }));

test.each(["a member", "an operator"])("a repair that %s seeks past fails, and the plan of a seek says so", (seeker) =>
  onStage(async (stage) => {
    const { groups } = stage.varve.admin;
    await stage.create("orders", mixed, { partitions: 1 });
    const consume = () => stage.varve.consume("orders", { group: "billing", from: "earliest", until: "end" });
    await Array.fromAsync(consume());
    const running = expect(stage.replay(repair)).rejects.toThrow("may be incomplete");
    await sleep(stage, 1_000);
    const plan = await groups.planSeek("billing", "latest");
    expect(plan.partitions).toMatchObject([{ rereads: 0, skips: 3 }]);
    expect(plan.warnings).toEqual([expect.stringContaining("ends a repair")]);
    expect((await groups.planSeek("billing", { shift: 0 })).partitions).toMatchObject([{ rereads: 2, skips: 0 }]);
    if (seeker === "an operator") await groups.applySeek(plan);
    else {
      const seeking = consume();
      for await (const { offset } of seeking) if (offset === 1) await seeking.seek(0, 5);
    }
    await running;
  }),
);

test("after a member's own seek, the next member skips nothing", () =>
  onStage(async (stage) => {
    await stage.create("orders", [order("a", 0, true), order("b", 1), order("b", 2), order("c", 3, true)], {
      partitions: 1,
    });
    const consume = () => stage.varve.consume("orders", { group: "billing", from: "earliest", until: "end" });
    await Array.fromAsync(consume());
    const running = expect(stage.replay(repair)).rejects.toThrow("may be incomplete");
    await sleep(stage, 1_000);
    const seeking = consume();
    for await (const { offset } of seeking) {
      if (offset === 0) await seeking.seek(0, 1);
      else seeking.close();
    }
    expect((await Array.fromAsync(consume())).map(numberOf)).toEqual([2, 3]);
    await running;
  }));

test("a repair's last progress has its final counts", () =>
  onStage(async (stage) => {
    await stage.create("orders", mixed, { partitions: 1 });
    await using _billing = start(stage);
    await caughtUp(stage);
    const reports: unknown[] = [];
    await stage.replay(repair, { onProgress: (progress) => reports.push(progress) });
    expect(reports.at(-1)).toMatchObject({ total: 3, written: 3, remaining: 0 });
  }));
