// Backups under load and faults, restored onto another number of nodes under faults. VARVE_FAULT_SEEDS and
// VARVE_FIRST_SEED choose the seeds.

import { expect, test } from "vitest";
import { MemoryStore, site } from "./world.ts";

const firstSeed = Number(process.env.VARVE_FIRST_SEED ?? 1);
const seeds = Array.from({ length: Number(process.env.VARVE_FAULT_SEEDS ?? 2) }, (_, at) => firstSeed + at);
const tableKeys = 7;
const config = {
  "log.cleaner.backoff.ms": 300,
  "offsets.topic.segment.bytes": 16_384,
  "share.coordinator.state.topic.segment.bytes": 16_384,
  "broker.session.timeout.ms": 2_000,
  "broker.heartbeat.interval.ms": 400,
  "controller.quorum.election.timeout.ms": 1_000,
};
const copy = (record, tx) => tx.send("out", { value: record.value });

function randomOf(seed: number) {
  let state = seed * 7_919;
  return (below: number) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
    return (state >>> 8) % below;
  };
}

/** Kills, restarts and pauses one node at a time, until `work` has settled. */
async function amidFaults<T>({ cluster }, nodes: number, random, work: Promise<T>): Promise<T> {
  let isDone = false;
  const done = () => (isDone = true);
  work.then(done, done);
  for (let faults = random(4); faults > 0 && !isDone; faults -= 1) {
    await cluster.pass(random(1_500));
    const node = 1 + random(nodes);
    if (random(4) === 0) cluster.pause(node, random(4_000));
    else {
      cluster.kill(node, random(2) === 0 ? "power" : "process");
      await cluster.pass(random(4_000));
      await cluster.restart(node);
    }
  }
  return cluster.run(work);
}

function startLoad({ varve, sleep }, random) {
  const acked = { inputs: [], transfers: [], jobs: [], table: -1 };
  const finishedJobs = new Set<number>();
  let isRunning = true;
  const loop = async (pauseMs: number, step: (count: number) => Promise<unknown>) => {
    for (let count = 0; isRunning; count += 1)
      await step(count)
        .catch(() => {})
        .then(() => sleep(random(pauseMs)));
  };
  const transfer = (name: string) =>
    varve
      .transaction(async (tx) => {
        for (const topic of ["left", "right"]) await tx.send(topic, { value: name, partition: random(3) });
        if (name.endsWith("3")) throw new Error("abort");
      })
      .then(() => acked.transfers.push(name));
  const queue = varve.queue("jobs");
  const loops = [
    loop(150, (count) =>
      varve
        .send("in", { value: `${count}` })
        .then(({ partition, offset }) => acked.inputs.push({ partition, offset, key: undefined, value: `${count}` })),
    ),
    loop(40, (count) =>
      varve.send("table", { key: `${count % tableKeys}`, value: `${count}` }).then(() => (acked.table = count)),
    ),
    loop(150, (count) => queue.add("job", count).then(() => acked.jobs.push(count))),
    ...["a", "b", "c"].map((writer) => loop(100, (count) => transfer(`${writer}${count}`))),
  ];
  const pipeline = varve.pipeline({ id: "copy", topics: "in" }, copy);
  const worker = queue.work(
    { job: (job) => sleep(random(300)).then(() => void finishedJobs.add(job.data)) },
    { concurrency: 3, onError() {} },
  );
  const stop = () => {
    isRunning = false;
    pipeline.close();
    worker.close();
    return Promise.allSettled([...loops, pipeline, worker]);
  };
  return { acked, finishedJobs, stop };
}

test.each(seeds)("seed %i: the restored cluster is consistent, and has what was acked", async (seed) => {
  const random = randomOf(seed);
  const store = new MemoryStore();
  await using source = await site(store, { brokers: 3, seed, config });
  for (const name of ["in", "out", "left", "right"])
    await source.run(source.admin.createTopic({ name, partitions: 3 }));
  const table = { "cleanup.policy": "compact", "segment.bytes": 4_096, "min.cleanable.dirty.ratio": 0 };
  await source.run(source.admin.createTopic({ name: "table", partitions: 1, config: table }));
  const load = startLoad(source, random);
  // Each request of the backup is late, so that the load moves on between the steps of the cut.
  const { backupCalls } = source.admin;
  const onBroker = backupCalls.onBroker.bind(backupCalls);
  backupCalls.onBroker = (...args) => source.sleep(random(40)).then(() => onBroker(...args));
  let before = load.acked;
  for (let backups = 1 + random(2); backups > 0; backups -= 1) {
    await source.cluster.pass(500 + random(1_500));
    before = structuredClone(load.acked);
    await amidFaults(source, 3, random, source.startBackup());
  }
  const finishedJobs = new Set(load.finishedJobs);
  await source.run(load.stop());

  const nodes = [1, 2, 3, 4][random(4)]!;
  await using target = await site(store, {
    brokers: nodes,
    seed: seed + 1_000_000,
    config,
    startTime: source.cluster.now(),
  });
  const restore = await target.run(target.prepare({ bytesPerSecond: 100_000 }));
  await amidFaults(target, nodes, random, restore.run());
  await target.cluster.pass(5_000);

  const inputs = await target.read("in");
  expect(inputs).toEqual(expect.arrayContaining(before.inputs));
  const valuesOf = async (topic: string) => (await target.read(topic)).map(({ value }) => value).sort();
  const transfers = await valuesOf("left");
  expect(await valuesOf("right")).toEqual(transfers);
  expect(transfers).toEqual(expect.arrayContaining(before.transfers));
  expect(transfers.filter((name) => name.endsWith("3"))).toEqual([]);
  const latest = new Map((await target.read("table")).map(({ key, value }) => [key, Number(value)]));
  const last = Math.max(...latest.values());
  expect(last).toBeGreaterThanOrEqual(before.table);
  expect([...latest.values()].sort((a, b) => b - a)).toEqual(Array.from({ length: tableKeys }, (_, at) => last - at));

  const pipeline = target.varve.pipeline({ id: "copy", topics: "in" }, copy);
  const worker = target.varve
    .queue("jobs")
    .work({ job: (job) => void finishedJobs.add(job.data) }, { concurrency: 50 });
  await target.cluster.drained(["copy", "jobs"], { timeoutMs: 300_000 });
  expect(await valuesOf("out")).toEqual(inputs.map(({ value }) => value).sort());
  const jobs = [...before.jobs, ...(await valuesOf("jobs")).map(Number)];
  expect(jobs.filter((job) => !finishedJobs.has(job))).toEqual([]);
  pipeline.close();
  worker.close();
  await target.run(Promise.all([pipeline, worker]));
});
