// Each record is written once despite crashes of the replay, power failures and broker faults.

import { expect, test } from "vitest";
import { planReplay, runReplay, verifyReplay } from "../src/index.ts";
import { defaultSpec, onStage, orders, type Stage } from "./stage.ts";

test.each([
  ["topic", "kill"],
  ["topic", "power failure"],
  ["file", "kill"],
  ["file", "power failure"],
])("a replay into a %s survives a %s at every disk operation", (kind, fault) =>
  onStage(async ({ ports, create, read, replay }) => {
    await create("orders", orders(3), { partitions: 1 });
    const specOf = (name: string) => ({ rate: 50, to: kind === "topic" ? { topic: name } : { file: name } });
    const content = async (name: string) =>
      kind === "topic" ? read(name) : String(ports.files.get(`out/${name}`)!.bytes).split(/^(?=.)/m);
    ports.changesLeft = 1_000;
    await replay(specOf("whole"));
    const operations = 1_000 - ports.changesLeft;
    const expected = await content("whole");
    expect(expected).toHaveLength(3);
    for (let at = 0; at < operations; at += 1) {
      ports.changesLeft = at;
      await expect(replay(specOf(`copy${at}`))).rejects.toThrow("crashed");
      if (fault !== "kill") ports.losePower();
      ports.changesLeft = Number.POSITIVE_INFINITY;
      expect(await replay(specOf(`copy${at}`))).toMatchObject({ written: 3 });
      expect(await content(`copy${at}`)).toEqual(expected);
    }
  }),
);

/** Kills a replay as it sends its first request. @returns a function that delivers that request. */
async function killWhileSending({ cluster, ports }: Stage): Promise<() => Promise<unknown>> {
  const doomed = await cluster.connect();
  const append = doomed.raw.append.bind(doomed.raw);
  const request = Promise.withResolvers<() => Promise<unknown>>();
  doomed.raw.append = async (batches) => {
    request.resolve(() => append(batches));
    throw new Error("killed");
  };
  await expect(runReplay(doomed, defaultSpec, { ports })).rejects.toThrow("killed");
  return request.promise;
}

test("a write of the killed run that arrives after the resume is dropped", () =>
  onStage(async (stage) => {
    await stage.create("orders", orders(30));
    const deliver = await killWhileSending(stage);
    await stage.replay();
    await deliver();
    expect(await stage.read("copy")).toEqual(await stage.read("orders"));
  }));

test("a write of the killed run that is uncommitted during the resume is not repeated", () =>
  onStage(
    async (stage) => {
      await stage.create("orders", orders(30), { partitions: 1, replicationFactor: 3 });
      const deliver = await killWhileSending(stage);
      const leaders = await Promise.all(
        ["orders", "copy"].map(async (name) => (await stage.varve.admin.describeTopic(name)).partitions[0]!.leader),
      );
      stage.cluster.pause([3, 2, 1].find((node) => leaders.every((leader) => leader !== node))!, 3_000);
      const delivered = deliver();
      await stage.cluster.pass(20);
      expect(await stage.read("copy")).toEqual([]);
      await Promise.all([stage.replay(), delivered]);
      expect(await stage.read("copy")).toEqual(await stage.read("orders"));
    },
    { brokers: 3 },
  ));

test("a resume repeats nothing after the producer id has expired and the source is gone", () =>
  onStage(
    async (stage) => {
      await stage.create("orders", orders(60), { partitions: 1 });
      await stage.create("copy", [], { partitions: 1, config: { "max.message.bytes": 600 } });
      const expected = await stage.read("orders");
      await (await killWhileSending(stage))();
      await stage.varve.admin.deleteRecords("orders", [{ partition: 0 }]);
      await stage.cluster.pass(2_000);
      await stage.replay();
      expect(await stage.read("copy")).toEqual(expected);
    },
    { config: { "producer.id.expiration.ms": 1_000 } },
  ));

test("the plan says at least once if the target has deleted the pending batches", () =>
  onStage(async (stage) => {
    await stage.create("orders", orders(5), { partitions: 1 });
    await (await killWhileSending(stage))();
    await stage.varve.admin.deleteRecords("copy", [{ partition: 0 }]);
    expect(await stage.replay()).toMatchObject({ plan: { guarantee: "at least once" } });
  }));

test("a second copy of a running replay is rejected", () =>
  onStage(async ({ cluster, create, read, replay }) => {
    await create("orders", orders(10));
    const first = replay({ rate: 10 });
    await cluster.pass(300);
    await expect(replay({ restart: true })).rejects.toMatchObject({ kind: "locked" });
    await first;
    expect(await read("copy")).toEqual(await read("orders"));
  }));

test("a corrupt or truncated checkpoint is never used", () =>
  onStage(async (stage) => {
    await stage.create("orders", orders(10));
    await killWhileSending(stage);
    const file = [...stage.ports.files.values()][0]!;
    const { bytes } = file;
    for (const broken of [bytes.subarray(0, 0), bytes.subarray(0, -1), bytes.with(60, 0), bytes.with(-3, 1)]) {
      file.bytes = Buffer.from(broken);
      await expect(stage.replay()).rejects.toThrow("is corrupt");
    }
  }));

test.each([1, 2, 3])("broker faults, kills and another writer leave each record once (seed %i)", (seed) =>
  onStage(
    async ({ cluster, varve, ports, create, read, replay }) => {
      await create("orders", orders(200), { replicationFactor: 3 });
      await create("copy", [], { replicationFactor: 3 });
      for (let round = 0; round < 6; round += 1) {
        const stop = new AbortController();
        const running = replay({ rate: 10 }, { signal: stop.signal }).catch((error: unknown) => error);
        await cluster.pass(300 + 17 * seed);
        const node = 1 + ((seed + round) % 3);
        if (round % 2 === 0) cluster.kill(node, "power");
        else
          cluster.partition(
            [1, 2, 3].filter((other) => other !== node),
            [node],
          );
        await cluster.pass(400 * round + 50);
        ports.changesLeft = 0;
        stop.abort(new Error("crashed"));
        expect(await running).toMatchObject({ message: "crashed" });
        ports.changesLeft = Number.POSITIVE_INFINITY;
        cluster.heal();
        if (round % 2 === 0) await cluster.restart(node);
        await varve.send("copy", { value: "foreign" });
      }
      const last = replay({ rate: 100 });
      await cluster.pass(200);
      cluster.kill(seed);
      expect(await last).toMatchObject({ written: 200, plan: { status: "unfinished" } });
      expect((await read("copy")).filter((record) => !record.includes("foreign"))).toEqual(await read("orders"));
      expect(await verifyReplay(varve, defaultSpec, { ports })).toMatchObject({ equal: true });
    },
    { brokers: 3, seed },
  ),
);

test("a finished replay without an end goes on from there, also into new partitions", () =>
  onStage(async ({ varve, ports, create, read, replay, interrupt }) => {
    await create("orders", orders(10));
    const spec = { from: { agoMs: 3_600_000 } };
    expect(await replay(spec)).toMatchObject({ written: 10 });
    expect(await replay(spec)).toMatchObject({ plan: { status: "finished" } });
    await varve.send("orders", orders(5));
    await interrupt(spec);
    expect(await replay(spec)).toMatchObject({ written: 5 });
    expect(await read("copy")).toEqual(await read("orders"));
    expect(await verifyReplay(varve, { ...defaultSpec, ...spec }, { ports })).toMatchObject({
      equal: true,
      sourceRecords: 5,
    });
    await varve.admin.createPartitions("orders", 4);
    await varve.send("orders", { partition: 3, value: "new" });
    expect(await replay(spec)).toMatchObject({ written: 1, plan: { status: "new" } });
    expect(await read("copy")).toHaveLength(16);
  }));

test("a finished replay appends newer records to its file", () =>
  onStage(async ({ varve, ports, create, replay }) => {
    await create("orders", orders(10));
    const spec = { to: { file: "orders.jsonl" } };
    await replay(spec);
    await varve.send("orders", orders(5));
    expect(await replay(spec)).toMatchObject({ written: 5 });
    expect(String(ports.files.get("out/orders.jsonl")!.bytes).trimEnd().split("\n")).toHaveLength(15);
  }));

test("a finished replay with an end, a plan or its source as target does not go on", () =>
  onStage(async ({ varve, ports, create, replay }) => {
    await create("orders", orders(10));
    const plan = await planReplay(varve, defaultSpec, { ports });
    const specs = [{ plan }, { until: "now" as const }, { to: { topic: "orders" } }];
    for (const spec of specs) await replay(spec);
    await varve.send("orders", orders(5));
    for (const spec of specs) expect(await replay(spec)).toMatchObject({ plan: { status: "finished" } });
    const next = await planReplay(varve, defaultSpec, { ports });
    await varve.send("orders", orders(1));
    expect(await replay({ plan: next })).toMatchObject({ written: 15 });
    expect(await replay({ plan: next })).toMatchObject({ plan: { status: "finished" } });
  }));
