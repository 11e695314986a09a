// A crashed broker restarts without one partition directory, and I/O at that path stalls.

import { partitionKey } from "@varve/model";
import { expect, test } from "vitest";
import { whyUnhealthy } from "../health.ts";
import { recoverDeletedLog } from "../stalled-directory.ts";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";
import { numbered, readAll, sendAll } from "./steps.ts";

const values = numbered("v", 10);
const stallMs = 60_000;
/** Long enough for a log's first sync, and for the recovery point that follows it. */
const firstSyncMs = 10_000;

/** Writes to a new topic, then kills a broker after `ageMs` and deletes its replica's directory. */
async function deleteDirectory(cluster: SmallCluster, ageMs: number) {
  const { world, servers, varve, observer } = cluster;
  await world.run(varve.admin.createTopic({ name: "other", partitions: 3, replicationFactor: 3 }), 60_000);
  const { topicId } = await world.run(varve.admin.createTopic({ name: "t", replicationFactor: 3 }), 60_000);
  await sendAll(cluster, "t", values);
  await world.runFor(ageMs);
  const key = partitionKey({ topicId, partition: 0 });
  const server = servers[2]!;
  const { disk } = server.node;
  server.kill("process");
  disk.root.set(disk.nextSequence(), key, undefined);
  disk.root.sync(disk.nextSequence());
  const problemElsewhere = () =>
    whyUnhealthy(
      observer,
      () => false,
      (id) => id.topicId === topicId,
    );
  return { server, disk, key, problemElsewhere };
}

test.each([
  { outcome: "restored", ageMs: 0 },
  { outcome: "lost", ageMs: firstSyncMs },
])("a stalled directory of a $outcome log delays no other partition", async ({ outcome, ageMs }) => {
  await inSmallCluster(1, 3, async (cluster) => {
    const { world, serverErrors } = cluster;
    const { server, disk, key, problemElsewhere } = await deleteDirectory(cluster, ageMs);
    expect(await recoverDeletedLog(world, server, key)).toBe(outcome);
    disk.stallDirectory(key, stallMs, "all");
    await world.runUntil(() => problemElsewhere() === undefined, 20_000);
    expect(disk.root.get(key) !== undefined).toBe(outcome === "restored");

    await world.runFor(stallMs);
    await cluster.awaitHealthy();
    expect(await readAll(cluster, "t")).toEqual(values);
    expect(serverErrors).toEqual([]);
  });
});

test("startup waits for a stalled restore from the journal, says so, and keeps the log's records", async () => {
  await inSmallCluster(1, 3, async (cluster) => {
    const { world, serverErrors } = cluster;
    const { server, disk, key } = await deleteDirectory(cluster, 0);
    disk.stallDirectory(key, stallMs, "all");
    await world.runFor(stallMs / 2);
    expect(server.isStarting).toBe(true);
    const warnings = () => server.node.logBook.text().match(/still opening the logs/g)?.length ?? 0;
    expect(warnings()).toBeGreaterThan(1);

    await world.runUntil(() => server.isUp, stallMs);
    const replica = [...server.view!.broker!.partitions()].find(({ id }) => partitionKey(id) === key);
    expect(replica?.log.logEnd).toBe(values.length);
    expect(server.node.logBook.text()).toContain("restored the directories of new partitions");
    const warningsAtStart = warnings();
    await cluster.awaitHealthy();
    await world.runFor(stallMs / 2);
    expect(warnings()).toBe(warningsAtStart);
    expect(serverErrors).toEqual([]);
  });
});
