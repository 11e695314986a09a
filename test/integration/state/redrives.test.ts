// Dead letters that are redriven into the inputs of pipelines with state, and into compacted topics.

import { ClusterError, type ConsumerRecord } from "@varve/client";
import { aggregate, joinStreams, joinTable, rebuildState } from "@varve/client/state";
import { OffsetWrites } from "@varve/coordinators";
import { expect, test, vi } from "vitest";
import { type Stage, startStage } from "./stage.ts";

const failures = { deadLetter: "failed", retry: { attempts: 1 }, onError() {} };
const redrive = ({ cluster, varve }: Stage, id: string) =>
  cluster.run(varve.admin.queues.redrive(id, { deadLetterTopic: "failed" }));

function rejecting(isBroken: boolean) {
  return (record: { text(): string | null }) => {
    if (isBroken && record.text() === "bad") throw new Error("a bug");
    return "ada";
  };
}

const cases = ["add", "add behind groupBy", "groupBy"].flatMap((where) =>
  ["redrive rebuild", "rebuild redrive"].map((order) => [where, order] as const),
);

test.each(cases)("a record that fails in %s counts once and in its own window, after %s", async (where, order) => {
  const stage = await startStage({ sales: 1 });
  let counts = new Map<number, number>();
  const start = (isBroken: boolean) => {
    const groupBy = where === "add" ? undefined : rejecting(isBroken && where === "groupBy");
    const check = rejecting(isBroken && where !== "groupBy");
    const windows = { window: { sizeMs: 60_000 }, graceMs: 86_400_000, emit: "update" } as const;
    const options = { id: "sum", topics: "sales", ...failures, ...windows, groupBy, initial: 0 };
    return aggregate(stage.varve, { ...options, add: (count, record) => check(record) && count + 1 }, (result) => {
      counts.set(result.startMs, result.value);
    });
  };
  const run = async (isBroken: boolean) => {
    const pipeline = start(isBroken);
    await stage.settle("sum");
    await stage.stop(pipeline);
  };
  await stage.send(
    "sales",
    ...["good", "bad", "good"].map((value) => ({ key: "ada", value, timestamp: stage.startMs })),
  );
  await run(true);
  expect([...counts]).toEqual([[stage.startMs, 2]]);
  for (const step of order.split(" ")) {
    if (step === "redrive") await redrive(stage, "sum");
    else {
      await stage.cluster.run(rebuildState(stage.varve, "sum"));
      counts = new Map();
    }
    await run(false);
    expect([...counts]).toEqual([[stage.startMs, 3]]);
  }
});

test("redriven records do not let the other input of a join run ahead", async () => {
  const stage = await startStage({ left: 1, right: 1 });
  const at = (second: number, value: string) => ({
    key: `${second}`,
    value,
    timestamp: stage.startMs + second * 1_000,
  });
  const times = { withinMs: 1_000, graceMs: 5_000, idleMs: Number.POSITIVE_INFINITY, until: "end" } as const;
  let pairs = 0;
  const run = (isBroken: boolean) =>
    stage.cluster.run(
      joinStreams(stage.varve, { id: "join", left: "left", right: "right", ...times, ...failures }, (_, right) => {
        rejecting(isBroken)(right);
        pairs += 1;
      }),
    );
  await stage.send("left", at(0, "good"), at(1, "good"));
  await stage.send("right", at(0, "bad"), at(1, "bad"));
  await run(true);
  expect(await redrive(stage, "join")).toMatchObject({ redriven: 2 });
  const later = Array.from({ length: 20 }, (_, index) => at(10 + 10 * index, "good"));
  for (const topic of ["left", "right"]) await stage.send(topic, ...later);
  await run(false);
  expect(pairs).toBe(22);
});

test("a redrive into a compacted topic neither hides nor deletes the key's newer value", async () => {
  const stage = await startStage({ orders: 1 }, { config: { "log.cleaner.backoff.ms": 1_000 } });
  const { cluster, varve } = stage;
  const config = { "cleanup.policy": "compact", "segment.ms": 10_000, "min.cleanable.dirty.ratio": 0 };
  await cluster.run(varve.admin.createTopic({ name: "rows", partitions: 1, config }));
  await stage.send("rows", { key: "a", value: "bad" }, { key: "a", value: "new" });
  await cluster.run(varve.pipeline({ id: "audit", topics: "rows", until: "end", ...failures }, rejecting(true)));
  await redrive(stage, "audit");
  for (const value of ["1", "2"]) {
    await cluster.pass(15_000);
    await stage.send("rows", { key: "other", value });
  }
  await cluster.pass(5_000);
  const stored = varve.consume("rows", { from: "earliest", until: "end", includeRedriven: true });
  expect((await cluster.run(Array.fromAsync(stored, (record) => record.text()))).slice(0, 2)).toEqual(["new", "bad"]);
  await using table = await cluster.run(varve.table("rows"));
  expect(table.get("a")).toBe("new");
  await stage.send("orders", { key: "a", value: "order" });
  const rows: unknown[] = [];
  const options = { id: "join", stream: "orders", table: "rows", until: "end" } as const;
  await cluster.run(joinTable(varve, options, (_, row) => void rows.push(row?.text())));
  expect(rows).toEqual(["new"]);
});

test.each(["aggregation", "pipeline"])("a redrive that fails halfway and is repeated counts once: %s", async (kind) => {
  const stage = await startStage({ sales: 1, out: 1 });
  const { cluster, varve } = stage;
  const run = (isBroken: boolean) => {
    const options = { id: "sum", topics: "sales", until: "end", ...failures } as const;
    const check = rejecting(isBroken);
    const add = (count: number, record: ConsumerRecord) => check(record) && count + 1;
    return cluster.run(
      kind === "pipeline"
        ? varve.pipeline(options, (record, tx) => void (check(record) && tx.send("out", { key: "ada", value: "1" })))
        : aggregate(varve, { ...options, initial: 0, add }, ({ key, value }, tx) => {
            void tx.send("out", { key, value: `${value}` });
          }),
    );
  };
  await stage.send("sales", { key: "ada", value: "bad" });
  await run(true);
  {
    // The copy is stored, and the progress is not.
    using _commits = vi.spyOn(OffsetWrites.prototype, "commitOffsets").mockImplementation(async () => {
      await new Promise<void>((resolve) => varve.raw.ports.clock.setTimer(500, resolve));
      throw new ClusterError("OFFSET_METADATA_TOO_LARGE", "interrupted");
    });
    await expect(redrive(stage, "sum")).rejects.toThrow("interrupted");
  }
  expect(await redrive(stage, "sum")).toMatchObject({ redriven: 1 });
  expect(await redrive(stage, "sum")).toMatchObject({ redriven: 0 });
  await run(false);
  expect(await stage.lines("out")).toEqual(["ada=1"]);
});

test("a redrive whose caller dies before its commit counts once when another caller repeats it", async () => {
  const stage = await startStage({ sales: 1 });
  const seen: unknown[] = [];
  const run = (isBroken: boolean) =>
    stage.cluster.run(
      stage.varve.pipeline({ id: "sum", topics: "sales", until: "end", ...failures }, (record) => {
        seen.push(rejecting(isBroken)(record));
      }),
    );
  await stage.send("sales", { key: "ada", value: "bad" });
  await run(true);
  const dying = await stage.cluster.connect();
  const { commitOffsets } = OffsetWrites.prototype;
  {
    using commits = vi.spyOn(OffsetWrites.prototype, "commitOffsets");
    commits.mockImplementation(async function (this: OffsetWrites, ...request) {
      await new Promise<void>((resolve) => stage.varve.raw.ports.clock.setTimer(500, resolve));
      const outcomes = await commitOffsets.apply(this, request);
      dying.close({ signal: AbortSignal.abort() }).catch(() => {});
      return outcomes;
    });
    await expect(redrive({ ...stage, varve: dying }, "sum")).rejects.toThrow();
  }
  expect(await redrive(stage, "sum")).toMatchObject({ redriven: 1 });
  await run(false);
  expect(seen).toEqual(["ada"]);
});

test("a user without the transactional id still redrives a pipeline's dead letters, with a warning", async () => {
  const stage = await startStage({ sales: 1 }, { superUser: { username: "root", password: "root-password" } });
  const { cluster, varve } = stage;
  await stage.send("sales", { key: "ada", value: "bad" });
  await cluster.run(varve.pipeline({ id: "sum", topics: "sales", until: "end", ...failures }, rejecting(true)));
  const auth = { username: "ops", password: "a-long-password" };
  const allowed = { principal: "User:ops", operation: "all", resourceName: "*" } as const;
  await cluster.run(varve.admin.security.createUser(auth.username, auth.password));
  await cluster.run(
    varve.admin.security.createAcls([
      { ...allowed, resourceType: "topic" },
      { ...allowed, resourceType: "group" },
    ]),
  );
  const warnings: string[] = [];
  const ops = await cluster.connect({ auth, onWarning: (message) => warnings.push(message) });
  expect(await redrive({ ...stage, varve: ops }, "sum")).toMatchObject({ redriven: 1 });
  expect(warnings).toEqual([expect.stringContaining("cannot use transactional id sum.redrive")]);
});
