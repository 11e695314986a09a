// Writers compete for a few counters, while leaders are killed or frozen and files of the key index are deleted or
// corrupted. `VARVE_TEST_KILLS` sets the number of kills and freezes.

import { closeSync, fstatSync, globSync, mkdtempSync, openSync, readSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ConflictError, connect, DeliveryError, type Varve } from "@varve/client";
import { LocalCluster } from "@varve/local-cluster";
import { ClusterError } from "@varve/model";
import { Random } from "@varve/sim";
import { expect, onTestFinished, test } from "vitest";
import { bareEnvironment, varve as program } from "../../support/processes/server-process.ts";

const kills = Number(process.env.VARVE_TEST_KILLS ?? 2);
const topic = "counters";
const counters = ["a", "b", "c"];
const writerCount = 6;
/** More than an index keeps in memory, so that the counters' records so far end up in a file. */
const fillerCount = 33_000;
const patiently = { timeout: 180_000, interval: 100 };

interface Increment {
  readonly count: number;
  readonly id: string;
}

/** Deletes or corrupts every file of the key indexes. @returns how many there were. */
function breakIndexFiles(directory: string, random: Random): number {
  const paths = globSync(join(directory, "**/*.keyindex"));
  for (const path of paths) {
    if (random.chance(0.5)) rmSync(path, { force: true });
    else flipBits(path, random);
  }
  return paths.length;
}

/** Flips a bit in each page. A lookup reads only one. */
function flipBits(path: string, random: Random): void {
  let file: number;
  try {
    file = openSync(path, "r+");
  } catch (error) {
    // A merge may have replaced it.
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return;
    throw error;
  }
  const byte = new Uint8Array(1);
  for (let position = random.below(4_096); position < fstatSync(file).size; position += 4_096) {
    readSync(file, byte, 0, 1, position);
    writeSync(file, Uint8Array.of(byte[0]! ^ 1), 0, 1, position);
  }
  closeSync(file);
}

test(`counters lose and repeat nothing through ${kills} kills and freezes`, {
  timeout: 600_000 + kills * 60_000,
}, async ({ signal }) => {
  const directory = mkdtempSync(join(tmpdir(), "varve-keys-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const errors: string[] = [];
  const cluster = await LocalCluster.open({
    folder: directory,
    brokers: 3,
    areRolesApart: false,
    port: 0,
    program: {
      file: process.execPath,
      args: [program],
      environment: { ...bareEnvironment(), VARVE_LOG_LEVEL: "error" },
    },
    isPretty: false,
    tell: (nodeId, event) => event.kind === "line" && errors.push(`node ${nodeId}: ${event.text}`),
    say: (line) => errors.push(line),
  });
  onTestFinished(async () => void (await cluster.stop(60_000)));
  const { supervisor, bootstrap } = cluster;
  supervisor.start();
  await supervisor.whenServing(signal);
  await using varve = await connect(bootstrap, { onWarning() {} });
  await using rival = await connect(bootstrap, { onWarning() {} });
  await varve.admin.createTopic({ name: topic, partitions: 1, config: { "key.index": true } });
  const random = new Random(Date.now());

  const acked = new Map(counters.map((key) => [key, [] as Increment[]]));
  const rejected = new Set<string>();
  const staleReads: string[] = [];
  const ackedCount = () => [...acked.values()].reduce((sum, { length }) => sum + length, 0);
  let isWriting = true;
  onTestFinished(() => {
    isWriting = false;
  });
  async function write(client: Varve, writer: number): Promise<void> {
    for (let attempt = 0; isWriting; attempt += 1) {
      const [key, id] = [random.pick(counters), `${writer}-${attempt}`];
      const counter = client.key(topic, key);
      const countMin = acked.get(key)!.at(-1)?.count ?? 0;
      try {
        const { record, version } = await counter.latest();
        const increment = { count: (record?.json<Increment>().count ?? 0) + 1, id };
        if (increment.count <= countMin) staleReads.push(`${key} before ${countMin}`);
        await counter.append({ value: JSON.stringify(increment) }, { ifUnchanged: version });
        acked.get(key)!.push(increment);
      } catch (error) {
        if (error instanceof ConflictError || (error instanceof DeliveryError && error.outcome === "refused"))
          rejected.add(id);
        else if (!(error instanceof ClusterError && error.retriable)) errors.push(`writer ${writer}: ${error}`);
      }
    }
  }
  const writing = Array.from({ length: writerCount }, (_, writer) => write(writer % 2 === 0 ? varve : rival, writer));
  const followed: Increment[] = [];
  const following = (async () => {
    for await (const record of rival.key(topic, "a").follow()) followed.push(record.json<Increment>());
  })().catch((error: unknown) => errors.push(`the follower: ${error}`));

  const partition = async () => (await varve.admin.describeTopic(topic)).partitions[0]!;
  const awaitAcks = () => expect.poll(ackedCount, patiently).toBeGreaterThan(ackedCount() + 20);
  const history = async (key: string) =>
    (await varve.key(topic, key).read()).records.map((record) => record.json<Increment>());
  const isMiscounted = ({ count }: Increment, at: number) => count !== at + 1;
  let brokenFiles = 0;
  for (let kill = 0; kill < kills; kill += 1) {
    await awaitAcks();
    await varve.send(
      topic,
      Array.from({ length: fillerCount }, (_, at) => ({ key: `${kill}-${at}`, value: "" })),
    );
    await delay(random.integer(200, 500));
    brokenFiles += breakIndexFiles(directory, random);
    const victim = (await partition()).leader!;
    if (kill % 2 === 0) await supervisor.kill(victim);
    else supervisor.pause(victim);
    await awaitAcks();
    if (kill % 2 === 0) supervisor.start([victim]);
    else supervisor.resume(victim);
    await supervisor.whenServing(signal);
    // A node that freezes again and again would stay demoted for up to ten minutes.
    await expect.poll(() => varve.admin.setDemoted(victim, false).then(() => true), patiently).toBe(true);
    await expect.poll(async () => (await partition()).inSyncReplicas, patiently).toHaveLength(3);
    expect((await history(random.pick(counters))).filter(isMiscounted)).toEqual([]);
  }
  isWriting = false;
  await Promise.all(writing);

  for (const key of counters) {
    const stored = await history(key);
    expect({
      miscounted: stored.filter(isMiscounted),
      lost: acked.get(key)!.filter(({ count, id }) => stored[count - 1]?.id !== id),
      rejectedButStored: stored.filter(({ id }) => rejected.has(id)),
    }).toEqual({ miscounted: [], lost: [], rejectedButStored: [] });
    if (key === "a") await expect.poll(() => followed, patiently).toEqual(stored);
  }
  await rival.close();
  await following;
  console.log(`${ackedCount()} increments, ${rejected.size} rejected, ${brokenFiles} broken index files`);
  expect(brokenFiles).toBeGreaterThan(0);
  expect(rejected.size).toBeGreaterThan(0);
  expect(staleReads).toEqual([]);
  expect(errors).toEqual([]);
});
