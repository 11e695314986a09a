// A checkpoint omits the records that a resume can build again, and the resume is exact whatever the source has become.

import { ClusterError, type TopicSpec } from "@varve/client";
import { expect, test } from "vitest";
import { planReplay, type ReplaySpec, runReplay, verifyReplay } from "../src/index.ts";
import { defaultSpec, onStage, orders, recordsOf, type Stage } from "./stage.ts";

const dayMs = 86_400_000;
/** With this limit a batch takes 11 orders, so a step is full after 45. */
const smallBatches = { "max.message.bytes": 300 };
const skipping = { skipExpired: true };

async function createTopics({ create }: Stage, source: Partial<TopicSpec> = {}, records = orders(100)): Promise<void> {
  await create("orders", records, { partitions: 1, ...source });
  await create("copy", [], { partitions: source.partitions ?? 1, config: smallBatches });
}

/**
 * Kills a replay as it sends a request, after which it changes no file.
 * @param storedCount the number of earlier requests.
 * @returns a function that delivers the last request.
 */
async function kill({ cluster, ports }: Stage, storedCount: number, spec: Partial<ReplaySpec> = {}) {
  const doomed = await cluster.connect();
  const append = doomed.raw.append.bind(doomed.raw);
  let deliver: (() => Promise<unknown>) | undefined;
  let requestCount = 0;
  doomed.raw.append = async (batches) => {
    if (requestCount++ < storedCount) return append(batches);
    deliver ??= () => append(batches);
    ports.changesLeft = 0;
    throw new Error("killed");
  };
  await expect(runReplay(doomed, { ...defaultSpec, ...spec }, { ports })).rejects.toThrow(/killed|crashed/);
  ports.changesLeft = Number.POSITIVE_INFINITY;
  return deliver!;
}

function checkpointOf({ ports }: Stage) {
  const text = [...ports.files].find(([path]) => path.endsWith("/checkpoint"))![1].bytes.toString("latin1");
  const header = JSON.parse(text.split("\n")[1]!);
  return { ...header, isReduced: "origins" in header.target, recordCount: text.split('{"total"').length - 1 };
}

async function totalsOf({ varve }: Stage, topic = "copy"): Promise<number[]> {
  return (await recordsOf(varve, topic)).map((record) => record.json<{ total: number }>().total);
}

const span = (from: number, until: number) => Array.from({ length: until - from }, (_, at) => from + at);
const deleteBefore = ({ varve }: Stage, before: number, topic = "orders") =>
  varve.admin.deleteRecords(topic, [{ partition: 0, before }]);

test.each([0, 2, 4, 6])("a replay that is killed after %i requests builds the same batches again", (storedCount) =>
  onStage(async (stage) => {
    await createTopics(stage, { partitions: 2 }, orders(300));
    const deliver = await kill(stage, storedCount);
    const { isReduced, recordCount, chunks } = checkpointOf(stage);
    expect({ isReduced, recordCount }).toEqual({ isReduced: true, recordCount: chunks.length });
    expect(await stage.replay()).toMatchObject({ written: 300, plan: { guarantee: "exactly once" } });
    await deliver().catch((error) => expect(error.code).toBe("OUT_OF_ORDER_SEQUENCE_NUMBER"));
    expect(await stage.read("copy")).toEqual(await stage.read("orders"));
    expect(checkpointOf(stage).isReduced).toBe(false);
  }),
);

test.each<[string, TopicSpec["config"], Partial<ReplaySpec>?]>([
  ["the source is compacted", { "cleanup.policy": "compact,delete" }],
  ["the source has a size limit", { "retention.bytes": 1e12 }],
  ["the source allows unclean elections", { "unclean.leader.election.enable": true }],
  ["the source acknowledges before an fsync", { durability: "replicated" }],
  ["retention deletes them within three days", { "retention.ms": 3 * dayMs }],
  ["there is a filter", {}, { where: "offset >= 0" }],
  ["the batches are compressed", {}, { to: { topic: "copy", compression: "gzip" } }],
  ["they end the range", {}, { until: { offset: 20 } }],
])("a checkpoint holds its records if %s", (_, config, spec) =>
  onStage(async (stage) => {
    await createTopics(stage, { config });
    await kill(stage, 0, spec);
    expect(checkpointOf(stage).isReduced).toBe(false);
  }),
);

test("a checkpoint holds its records if the user may not see the source's settings", () =>
  onStage(async (stage) => {
    await createTopics(stage);
    await stage.interrupt();
    const { admin } = stage.varve;
    const describeConfigs = admin.describeConfigs.bind(admin);
    const denial = new ClusterError("TOPIC_AUTHORIZATION_FAILED", "denied");
    admin.describeConfigs = (topic) => (topic === "orders" ? Promise.reject(denial) : describeConfigs(topic));
    const forms = new Set<boolean>();
    await stage.replay({}, { onProgress: () => forms.add(checkpointOf(stage).isReduced) });
    expect([...forms]).toEqual([false]);
    expect(await totalsOf(stage)).toEqual(span(0, 100));
  }));

test("a replay that is aborted puts the omitted records into its checkpoint", () =>
  onStage(async (stage) => {
    await createTopics(stage);
    const stop = new AbortController();
    const append = stage.varve.raw.append.bind(stage.varve.raw);
    stage.varve.raw.append = (batches, signal) => {
      stop.abort(new Error("interrupted"));
      return append(batches, signal);
    };
    await expect(stage.replay({}, { signal: stop.signal })).rejects.toThrow("interrupted");
    expect(checkpointOf(stage).isReduced).toBe(false);
    await deleteBefore(stage, checkpointOf(stage).remaining[0].from);
    await stage.replay();
    expect(await totalsOf(stage)).toEqual(span(0, 100));
  }));

test.each([
  { ageDays: 3, retentionMs: 7 * dayMs, isReduced: true },
  { ageDays: 5, retentionMs: 7 * dayMs, isReduced: false },
  { ageDays: 400, retentionMs: -1, isReduced: true },
])("records of $ageDays days, with retention.ms=$retentionMs, are omitted: $isReduced", (row) =>
  onStage(async (stage) => {
    const timestamp = Math.floor(stage.varve.raw.ports.clock.wallMs()) - row.ageDays * dayMs;
    const records = orders(100).map((record) => ({ ...record, timestamp }));
    await createTopics(stage, { config: { "retention.ms": row.retentionMs } }, records);
    await kill(stage, 0);
    expect(checkpointOf(stage).isReduced).toBe(row.isReduced);
  }),
);

test.each([0, 1, 3, 5])("after a kill at request %i, the source may be trimmed to the plan's next offset", (count) =>
  onStage(async (stage) => {
    await createTopics(stage);
    await kill(stage, count);
    expect(checkpointOf(stage).isReduced).toBe(true);
    const { next } = (await planReplay(stage.varve, defaultSpec, stage)).partitions[0]!;
    expect(next).toBeGreaterThanOrEqual((await totalsOf(stage)).length);
    await deleteBefore(stage, next);
    expect(await stage.replay()).toMatchObject({ written: 100, expired: 0 });
    expect(await totalsOf(stage)).toEqual(span(0, 100));
  }),
);

test("a resume succeeds after retention has deleted the start of a step that was about to expire", () =>
  onStage(
    async (stage) => {
      const timestamp = Math.floor(stage.varve.raw.ports.clock.wallMs()) - 5 * dayMs;
      const records = orders(100).map((record, at) => (at < 20 ? { ...record, timestamp } : record));
      await createTopics(stage, { config: { "retention.ms": 7 * dayMs, "segment.ms": 1_000 } }, records.slice(0, 20));
      await stage.cluster.pass(60_000);
      await stage.varve.send("orders", records.slice(20));
      await kill(stage, 0);
      // This retention deletes the first segment alone, as a pause of three days would after a real write.
      await stage.varve.admin.alterConfigs("orders", { set: { "retention.ms": 50_000 } });
      await stage.cluster.pass(3_000);
      expect((await totalsOf(stage, "orders"))[0]).toBe(20);
      await stage.replay();
      expect(await totalsOf(stage)).toEqual(span(0, 100));
    },
    { config: { "log.retention.check.interval.ms": 1_000 } },
  ));

test.each(["read-committed", "read-uncommitted"] as const)("a %s step spans transactions", (isolation) =>
  onStage(async (stage) => {
    await createTopics(stage, {}, []);
    for (const [at, records] of Map.groupBy(orders(100), (_, index) => Math.floor(index / 5))) {
      const sending = stage.varve.transaction(async (tx) => {
        await tx.send("orders", records);
        if (at % 3 === 1) throw new Error("aborted");
      });
      await sending.catch((error) => expect(error.message).toBe("aborted"));
    }
    await stage.cluster.pass(500);
    await kill(stage, 1, { isolation });
    expect(checkpointOf(stage).isReduced).toBe(true);
    await stage.replay({ isolation });
    const isRead = (total: number) => isolation === "read-uncommitted" || Math.floor(total / 5) % 3 !== 1;
    expect(await totalsOf(stage)).toEqual(span(0, 100).filter(isRead));
  }),
);

test("a resume does not need deleted records that the target has", () =>
  onStage(async (stage) => {
    await createTopics(stage);
    await kill(stage, 2);
    await deleteBefore(stage, (await totalsOf(stage)).length);
    expect(await stage.replay()).toMatchObject({ written: 100, expired: 0 });
    expect(await totalsOf(stage)).toEqual(span(0, 100));
  }));

test.each([13, 30, 70, 100])(
  "a resume stops if offsets below %i are deleted, and skips only those on request",
  (start) =>
    onStage(async (stage) => {
      await createTopics(stage);
      const deliver = await kill(stage, 1);
      const stored = await totalsOf(stage);
      await deleteBefore(stage, start);
      const message = expect.stringContaining(`offsets ${stored.length + 1} to ${start - 1} of orders-0`);
      await expect(planReplay(stage.varve, defaultSpec, stage)).rejects.toMatchObject({ kind: "expired", message });
      await expect(stage.replay()).rejects.toMatchObject({ kind: "expired", message });
      const result = await stage.replay(skipping);
      await expect(deliver()).rejects.toMatchObject({ code: "OUT_OF_ORDER_SEQUENCE_NUMBER" });
      expect(await totalsOf(stage)).toEqual([...span(0, stored.length + 1), ...span(start, 100)]);
      const copies = await recordsOf(stage.varve, "copy");
      const bytes = copies.reduce((sum, { key, value }) => sum + key!.length + value!.length, 0);
      expect(result).toMatchObject({ written: copies.length, bytes, expired: 100 - copies.length });
    }),
);

test.each([12, 70, 100])("a killed run's request that overtakes the resume's counts (log start %i)", (start) =>
  onStage(async (stage) => {
    await createTopics(stage);
    const deliver = await kill(stage, 1);
    const { until } = checkpointOf(stage).target.origins[1];
    await deleteBefore(stage, start);
    const append = stage.varve.raw.append.bind(stage.varve.raw);
    stage.varve.raw.append = async (batches) => {
      stage.varve.raw.append = append;
      await deliver();
      return append(batches);
    };
    // The checkpoint has the first record of the next batch.
    const expected = span(0, 100).filter((total) => total <= until || total >= start);
    expect(await stage.replay(skipping)).toMatchObject({ written: expected.length, expired: 100 - expected.length });
    expect(await totalsOf(stage)).toEqual(expected);
  }),
);

test("a resume repeats nothing if both topics have deleted the start of the step", () =>
  onStage(async (stage) => {
    await createTopics(stage);
    await kill(stage, 3);
    const storedCount = (await totalsOf(stage)).length;
    await deleteBefore(stage, storedCount, "copy");
    await deleteBefore(stage, storedCount - 2);
    expect(await stage.replay(skipping)).toMatchObject({ written: 100, expired: 0 });
    expect(await totalsOf(stage)).toEqual(span(storedCount, 100));
  }));

test("a resume copies what is left of a source that has been compacted since", () =>
  onStage(async (stage) => {
    const records = orders(100).map((record, at) => ({ ...record, key: `k${at % 3 === 0 ? 0 : at}` }));
    await createTopics(stage, {}, records);
    await kill(stage, 1);
    const stored = await totalsOf(stage);
    const set = { "cleanup.policy": "compact", "max.compaction.lag.ms": 5_000 };
    await stage.varve.admin.alterConfigs("orders", { set });
    await stage.cluster.pass(40_000);
    const left = await totalsOf(stage, "orders");
    expect(left).toHaveLength(67);
    const expected = [...span(0, stored.length + 1), ...left.filter((total) => total > stored.length)];
    expect(await stage.replay()).toMatchObject({ written: expected.length });
    expect(await totalsOf(stage)).toEqual(expected);
  }));

test("a resume stops if an unclean election has replaced the step's records, and a restart copies the new ones", () =>
  onStage(
    async (stage) => {
      const { cluster, varve } = stage;
      const config = { "min.insync.replicas": 1 };
      await stage.create("orders", [], { partitions: 1, replicationFactor: 2, config });
      await stage.create("copy", [], { partitions: 1, config: smallBatches });
      const { leader, replicas } = (await varve.admin.describeTopic("orders")).partitions[0]!;
      const follower = replicas.find((node) => node !== leader)!;
      cluster.kill(follower);
      await cluster.pass(15_000);
      await varve.send("orders", orders(100));
      await kill(stage, 1);
      cluster.kill(leader!);
      await cluster.restart(follower);
      await cluster.pass(15_000);
      await varve.admin.electLeaders([{ topic: "orders", partition: 0 }], "unclean");
      await cluster.restart(leader!);
      await varve.send("orders", orders(100));
      const message = expect.stringContaining("no longer hold the records");
      await expect(stage.replay(skipping)).rejects.toMatchObject({ kind: "stale", message });
      await varve.admin.deleteTopic("copy");
      await stage.replay({ restart: true });
      expect(await stage.read("copy")).toEqual(await stage.read("orders"));
    },
    { brokers: 3 },
  ));

test("a resume stops if the source has been recreated", () =>
  onStage(async (stage) => {
    await createTopics(stage);
    await kill(stage, 1);
    await stage.varve.admin.deleteTopic("orders");
    await stage.create("orders", orders(100), { partitions: 1 });
    await expect(stage.replay()).rejects.toMatchObject({ kind: "stale" });
  }));

test("a rebuilt step that is sent in pieces no longer needs its source", () =>
  onStage(async (stage) => {
    await createTopics(stage);
    await kill(stage, 0);
    await stage.varve.admin.alterConfigs("copy", { set: { "max.message.bytes": 150 } });
    await kill(stage, 1);
    await deleteBefore(stage, 30);
    await stage.replay();
    expect(await totalsOf(stage)).toEqual(span(0, 100));
  }));

test.each([
  ["a new replay", undefined],
  ["a resume", 0],
  ["a resume past deleted records", 14],
])("%s survives a power failure at every disk operation", (_, start) =>
  onStage(async (stage) => {
    const { varve, ports } = stage;
    for (let at = 0, isFinished = false; !isFinished; at += 1) {
      const spec = { topic: `orders${at}`, to: { topic: `copy${at}` }, stateDirectory: `state${at}/`, ...skipping };
      await stage.create(spec.topic, orders(60), { partitions: 1 });
      await stage.create(spec.to.topic, [], { partitions: 1, config: smallBatches });
      if (start !== undefined) await kill(stage, 1, spec);
      const stored = await totalsOf(stage, spec.to.topic);
      if (start) await deleteBefore(stage, start, spec.topic);
      ports.changesLeft = at;
      const result = await stage.replay(spec).catch((error) => void expect(error.message).toBe("crashed"));
      isFinished = result !== undefined;
      ports.losePower(at % 2 === 0);
      ports.changesLeft = Number.POSITIVE_INFINITY;
      const expected = start ? [...span(0, stored.length + 1), ...span(start, 60)] : span(0, 60);
      expect(await stage.replay(spec)).toMatchObject({ written: expected.length, expired: 60 - expected.length });
      expect(await totalsOf(stage, spec.to.topic)).toEqual(expected);
      if (!start) expect(await verifyReplay(varve, spec, { ports })).toMatchObject({ equal: true });
    }
  }),
);
