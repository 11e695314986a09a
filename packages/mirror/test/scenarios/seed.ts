// One seed: a standby under load and faults, a planned or forced promotion, the old cluster's return, and a switch back.

import { drawFaults, noFaults, Random } from "@varve/sim";
import { expect } from "vitest";
import { createTopics, startLoad } from "../../../backup/test/scenarios/load.ts";
import { twoSiteWorld } from "./world.ts";

const config = {
  "log.cleaner.backoff.ms": 300,
  "share.coordinator.state.topic.segment.bytes": 16_384,
  "log.cleaner.dedupe.buffer.size": 1_048_576,
};
const plainTopics = ["in", "out", "left", "right", "jobs"];

/** @throws unless each promoted cluster is consistent, and has all that its source had promised it. */
export async function runMirrorSeed(seed: number): Promise<void> {
  const draws = new Random(seed, "mirror");
  const random = (below: number) => draws.integer(0, below - 1);
  const { network } = drawFaults(seed);
  using sites = twoSiteWorld(seed, {
    ...noFaults,
    network: { ...noFaults.network, delayMsMean: Math.min(5, network.delayMsMean) },
  });
  const { run, world } = sites;
  const sizes = [
    [3, 3],
    [1, 3],
    [3, 1],
    [1, 1],
  ][random(4)];
  const [a, b] = [
    await sites.site("a", { nodes: sizes[0], config }),
    await sites.site("b", { nodes: sizes[1], config }),
  ];

  async function faults(count: number): Promise<void> {
    for (let left = count; left > 0; left -= 1) {
      await world.runFor(random(1_200));
      const site = [a, b][random(2)];
      const id = site.ids[random(site.ids.length)];
      const kind = random(6);
      if (kind === 0) site.machine(id).pause(random(4_000));
      else if (kind === 1) sites.cut([site.machine(id).name], (site === a ? b : a).hosts);
      else site.machine(id).kill(kind === 2 ? "power" : "process");
      await world.runFor(random(3_000));
      world.network.healAll();
      if (kind > 1) await site.start(id);
    }
  }

  /** A call that a fault interrupts is repeated, as an operator would. */
  async function amidFaults(count: number, call: () => Promise<unknown>): Promise<void> {
    const first = call().then(
      () => true,
      () => false,
    );
    await faults(count);
    if (!(await run(first))) await sites.eventually(() => run(call()));
  }

  const promote = (site, force: boolean) => async () => {
    for (const { name } of await site.mirrors.list()) await site.mirrors.promote(name, { force });
  };

  await createTopics(a);
  const first = await slowLoad(a, random);
  await world.runFor(random(1_500));
  await amidFaults(random(2), () => b.mirrors.create({ name: "dr", from: a.url }));
  await faults(random(3));
  await sites.eventually(async () => expect((await b.status()).behindMs).toBeLessThan(10_000));
  const isForced = random(2) === 0;
  if (isForced) {
    // The site goes link by link, so that the partitions end at different times.
    for (const host of draws.shuffle([...a.hosts, ...b.hosts])) {
      sites.cut([host], a.hosts.includes(host) ? b.hosts : a.hosts);
      await world.runFor(random(800));
    }
    const promoted = promote(b, true)();
    await world.runFor(random(1_000));
    await run(first.stop());
    await run(promoted);
    world.network.healAll();
    await checkSurvivor(a, b);
  } else {
    await run(first.stop());
    await amidFaults(random(3), promote(b, false));
    await checkEqual(a, b);
  }
  await checkResumes(sites, b, first.finishedJobs, !isForced);

  const second = await slowLoad(b, random);
  await amidFaults(random(2), () => a.mirrors.create({ name: "back", from: b.url, discard: true }));
  await faults(random(2));
  await run(second.stop());
  await amidFaults(random(2), promote(a, false));
  await checkEqual(b, a);
  await sites.eventually(() => checkReplicas(a));
}

/** A seed lasts a minute of virtual time, and its cost grows with the load. */
async function slowLoad(site, random) {
  return startLoad({ varve: await site.connectAs(undefined), sleep: (ms: number) => site.sleep(8 * ms) }, random);
}

const latestOf = (records) => new Map(records.map(({ key, offset, value }) => [key, `${offset} ${value}`]));

async function checkEqual(source, copy): Promise<void> {
  for (const topic of plainTopics) {
    for (const isolation of ["read-committed", "read-uncommitted"])
      expect(await copy.read(topic, isolation), `${topic}, ${isolation}`).toEqual(await source.read(topic, isolation));
  }
  expect(latestOf(await copy.read("table"))).toEqual(latestOf(await source.read("table")));
  expect(await copy.offsetsOf("copy")).toEqual(await source.offsetsOf("copy"));
}

/** Each log is a prefix of the source's, no transaction is open, and no offset is ahead of what it stands for. */
async function checkSurvivor(source, copy): Promise<void> {
  const ofPartition = (records, partition: number) => records.filter((record) => record.partition === partition);
  for (const topic of plainTopics) {
    const [all, kept] = [await source.read(topic, "read-uncommitted"), await copy.read(topic, "read-uncommitted")];
    for (const partition of new Set(kept.map((record) => record.partition))) {
      const prefix = ofPartition(kept, partition);
      expect(prefix, `${topic}-${partition}`).toEqual(ofPartition(all, partition).slice(0, prefix.length));
    }
    const endsOf = async (isolation) =>
      (await copy.run(copy.admin.listOffsets(topic, "latest", { isolation }))).map(({ offset }) => offset);
    expect(await endsOf("read-committed"), `open transactions in ${topic}`).toEqual(await endsOf("read-uncommitted"));
    expect((await copy.read(topic)).filter(({ value }) => /^[abc]\d*3$/.test(value))).toEqual([]);
  }
  const [inputs, outputs] = [await source.read("in"), new Set((await copy.read("out")).map(({ value }) => value))];
  const copied = await copy.read("in");
  for (const { partition, offset } of await copy.offsetsOf("copy")) {
    const processed = ofPartition(inputs, partition).filter((record) => record.offset < offset);
    expect(ofPartition(copied, partition).length, "inputs below the offset").toBeGreaterThanOrEqual(processed.length);
    expect(
      processed.filter(({ value }) => !outputs.has(value)),
      "processed inputs without output",
    ).toEqual([]);
  }
}

/** The pipeline and the worker reach every record, also those written after the promotion. */
async function checkResumes({ eventually }, site, finishedJobs: Set<number>, isExact: boolean): Promise<void> {
  const { varve, run } = site;
  await run(
    varve.send(
      "in",
      [0, 1, 2].map((partition) => ({ value: `new ${partition}`, partition })),
    ),
  );
  for (const job of [-1, -2, -3]) await run(varve.queue("jobs").add("job", job));
  const pipeline = varve.pipeline({ id: "copy", topics: "in" }, (record, tx) =>
    tx.send("out", { value: record.value }),
  );
  const worker = varve.queue("jobs").work({ job: (job) => void finishedJobs.add(job.data) }, { concurrency: 50 });
  const valuesOf = async (topic: string) => (await site.read(topic)).map(({ value }) => value).sort();
  const [inputs, jobs] = [await valuesOf("in"), (await valuesOf("jobs")).map(Number)];
  await eventually(async () => {
    expect(
      jobs.filter((job) => !finishedJobs.has(job)),
      "unfinished jobs",
    ).toEqual([]);
    const outputs = await valuesOf("out");
    expect(
      inputs.filter((value) => !outputs.includes(value)),
      "inputs without output",
    ).toEqual([]);
  });
  pipeline.close();
  worker.close();
  await run(Promise.all([pipeline, worker]));
  if (isExact) expect(await valuesOf("out")).toEqual(inputs);
}

/** Every replica of an uncompacted partition has the same batches. */
async function checkReplicas({ views, run }): Promise<void> {
  const contents = new Map<string, string>();
  for (const view of views()) {
    for (const { id, log } of view.partitions()) {
      const { name } = view.metadata.image.topics.get(id.topicId);
      if (!plainTopics.includes(name)) continue;
      const chunks = [];
      for (let from = log.logStart; from < log.logEnd; ) {
        const read = await run(Promise.resolve(log.read(from, 1_048_576, log.logEnd)));
        chunks.push(...read.chunks);
        from = read.nextOffset;
      }
      const [key, content] = [`${name}-${id.partition}`, Buffer.concat(chunks).toString("base64")];
      expect(content === (contents.get(key) ?? content), `the replicas of ${key} are equal`).toBe(true);
      contents.set(key, content);
    }
  }
}
