// One seed: backups under load and faults, restored onto another number of nodes under faults.

import { checkRecords, checkResumedWork, createTopics, startLoad } from "./load.ts";
import { MemoryStore, site } from "./world.ts";

const config = {
  "log.cleaner.backoff.ms": 300,
  "offsets.topic.segment.bytes": 16_384,
  "share.coordinator.state.topic.segment.bytes": 16_384,
  "broker.session.timeout.ms": 2_000,
  "broker.heartbeat.interval.ms": 400,
  "controller.quorum.election.timeout.ms": 1_000,
};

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

/** @throws unless the restored cluster is consistent, and has what was acked. */
export async function runBackupSeed(seed: number): Promise<void> {
  const random = randomOf(seed);
  const store = new MemoryStore();
  await using source = await site(store, { brokers: 3, seed, config });
  await createTopics(source);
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

  await checkRecords(target, before);
  await checkResumedWork(target, before, finishedJobs);
}
