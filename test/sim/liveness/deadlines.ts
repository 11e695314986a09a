// Data with deadlines, which a node whose clock runs ahead would delete, expire or fire.

import type { Varve } from "@varve/client";
import type { NodeId } from "@varve/model";
import { sleep } from "@varve/runtime";
import { canaryTopic, createPlacedTopic } from "./canary.ts";

const hourMs = 3_600_000;
const jobs = `${canaryTopic}.timed`;
const ticks = `${canaryTopic}.ticks`;
/** Several groups and schedules have several coordinators. */
const names = ["a", "b", "c", "d"].map((letter) => `${canaryTopic}.${letter}`);
/** A worker of a healthy cluster has received every due job by then. */
const drainMs = 3_000;

/**
 * Stores the offsets of stopped groups, daily schedules, and on each partition a delayed and an expiring job.
 * @returns a function that describes what has happened to them early, and deletes the schedules.
 */
export async function setDeadlines(
  varve: Varve,
  assignments: readonly (readonly NodeId[])[],
): Promise<() => Promise<readonly string[]>> {
  const { admin } = varve;
  const [working, waiting] = [`${jobs}.working`, `${jobs}.waiting`];
  await createPlacedTopic(varve, jobs, assignments);
  await admin.createTopic({ name: ticks, partitions: 1 });
  for (const queue of [working, waiting]) await admin.queues.create(queue, { topics: [jobs] });
  for (const name of names) {
    await admin.groups.seek(name, "earliest", { topics: [canaryTopic] });
    await admin.schedules.upsert(name, { everyMs: 24 * hourMs, topic: ticks, record: { value: name } });
  }
  for (const partition of assignments.keys()) {
    await varve.send(jobs, { value: "delayed", partition }, { delayMs: hourMs });
    await varve.send(jobs, { value: "expiring", partition }, { expiresInMs: hourMs });
  }
  let earlyCount = 0;
  const unexpired = new Set<number>();
  const work = (group: string) =>
    varve.work(jobs, { group, onError() {} }, (job) => {
      if (job.text() === "delayed") earlyCount += 1;
      else if (group === waiting) unexpired.add(job.partition);
    });
  const worker = work(working);

  return async () => {
    const lateWorker = work(waiting);
    await sleep(varve.raw.ports.clock, drainMs);
    worker.close();
    lateWorker.close();
    await Promise.all([worker, lateWorker]);
    const offsets = await Promise.all(names.map((name) => admin.groups.offsets(name)));
    const [end] = await admin.listOffsets(ticks, "latest");
    for (const name of names) await admin.schedules.delete(name);
    const counts = {
      "delayed jobs ran early": earlyCount,
      "jobs expired early": assignments.length - unexpired.size,
      "stopped groups lost offsets": offsets.filter(({ length }) => length < assignments.length).length,
      "ticks of schedules fired early": end!.offset!,
    };
    return Object.entries(counts).flatMap(([what, count]) => (count > 0 ? `${count} ${what}` : []));
  };
}
