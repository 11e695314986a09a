// A queue's coordinator hands over while it stores a job's lock.

import { partitionForId } from "@varve/coordinators";
import { queueTopicName } from "@varve/model";
import { expect, test } from "vitest";
import { degrade } from "../faults/gray-failures.ts";
import { inSmallCluster } from "./small-world.ts";

test("a job does not wait for a lock that only the next coordinator has committed", () =>
  inSmallCluster(1, 3, async (cluster) => {
    const { world, observer, varve } = cluster;
    const { admin } = varve;
    await world.run(admin.createTopic({ name: "t", partitions: 3, replicationFactor: 1 }));
    const ran: string[] = [];
    const groups = ["a", "b", "c", "d", "e", "f"];
    for (const group of groups) await world.run(varve.work("t", { group }, () => void ran.push(group)).ready());
    // A job id makes the coordinator track jobs, and so reject a write that its predecessor has stored.
    await world.run(varve.send("t", { value: "first" }, { jobId: "first", keepResult: true }));
    await world.runFor(3_000);
    ran.length = 0;
    const { controllerId } = await world.run(admin.describeCluster());
    const shards = observer.topic(queueTopicName)!.partitions;
    const coordinator = groups
      .map((group) => shards.get(partitionForId(group, shards.size))!.leader!)
      .find((id) => id !== controllerId)!;
    // The partition has one replica, so its leader stays, and sends its write again to the next coordinator.
    const partition = [0, 1, 2].find((at) => observer.topic("t")!.partitions.get(at)!.leader === coordinator)!;
    const follower = [1, 2, 3].find((id) => id !== coordinator && id !== controllerId)!;
    degrade(cluster, observer.server(follower)!, { kind: "slow-fsync", delayMs: 300 });
    await world.run(varve.send("t", { partition, value: "job" }));
    await world.runFor(200);
    await world.run(admin.setDemoted(coordinator, true));
    await world.runFor(5_000);
    expect(ran.toSorted()).toEqual(groups);
  }));
