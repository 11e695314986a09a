// Every reader of a tiered topic sees one log, and a failing store affects only remote reads.

import { connect } from "@varve/client";
import { errorName } from "@varve/model";
import { schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { connectWire } from "../../support/clients/wire-client.ts";
import { readAll, sendAll } from "./steps.ts";
import { inTieredWorld, tieredConfig } from "./tiered-world.ts";

test("consumers, look-ups and follower reads cross from the bucket to the disk", () =>
  inTieredWorld({}, async (tiered) => {
    const { world, varve, servers, written, write, awaitTiered, leader, replicaOn } = tiered;
    await write(6);
    await world.runFor(10);
    const timestamp = Math.floor(tiered.ports.clock.wallMs());
    await write(6);
    await awaitTiered();
    await world.runFor(1_000);
    expect(servers.slice(1).map((server) => replicaOn(server)!.log.byteLength)).toEqual([0, 0, 0]);
    await world.run(varve.admin.alterConfigs("t", { set: { "local.retention.ms": -1 } }));
    await write(2);

    expect(await readAll(tiered, "t")).toEqual(written);
    expect(await world.run(varve.admin.listOffsets("t", "earliest"))).toMatchObject([{ offset: 0 }]);
    expect(await world.run(varve.admin.listOffsets("t", { timestamp }))).toMatchObject([{ offset: 6 }]);
    using wire = await world.run(connectWire(tiered.ports.tcp, `${leader().name}:9092`));
    const earliestLocal = { topics: [{ name: "t", partitions: [{ partitionIndex: 0, timestamp: -4 }] }] };
    const { topics } = await world.run(wire.call(schemas.ListOffsets, 8, earliestLocal));
    expect(topics[0]!.partitions).toMatchObject([{ offset: 12 }]);
    const { name: rack, config } = servers.findLast((server) => server !== leader())!;
    const nearby = await world.run(connect(config.listener, { ports: world.node("reader").boot(), rack }));
    expect(await readAll({ world, varve: nearby }, "t")).toEqual(written);
  }));

test("a committed read drops a remote transaction that was aborted in a later segment", () =>
  inTieredWorld({}, async (tiered) => {
    const { world, varve, written, write, awaitTiered, segmentKeys } = tiered;
    const abort = Promise.withResolvers<never>();
    let isSent = false;
    const aborted = varve.transaction(async (tx) => {
      await tx.send("t", { value: "aborted" });
      isSent = true;
      await abort.promise;
    });
    await world.runUntil(() => isSent, 10_000);
    await write(8);
    await world.runFor(3_000);
    expect(segmentKeys()).toEqual([]);
    abort.reject(new Error("roll back"));
    await expect(world.run(aborted)).rejects.toThrow("roll back");
    await world.runFor(500);
    await awaitTiered();
    expect(await readAll(tiered, "t")).toEqual(written);
  }));

test("a Kafka fetch returns the tail at once while its remote partition waits for the store", () =>
  inTieredWorld({}, async (tiered) => {
    const { world, varve, write, awaitTiered, leader, observer } = tiered;
    await write(4);
    await awaitTiered();
    await world.run(varve.admin.createTopic({ name: "tail", replicationFactor: 1 }));
    await world.run(varve.admin.reassignPartitions([{ topic: "tail", partition: 0, replicas: [leader().nodeId] }]));
    await world.runUntil(() => observer.topic("tail")!.partitions.get(0)!.leader === leader().nodeId, 10_000);
    await sendAll(tiered, "tail", ["newest"]);
    using wire = await world.run(connectWire(tiered.ports.tcp, `${leader().name}:9092`));
    const fetch = async (names: readonly string[], maxWaitMs: number) => {
      const topics = names.map((topic) => ({ topic, partitions: [{ fetchOffset: 0, partitionMaxBytes: 100_000 }] }));
      const { responses } = await world.run(wire.call(schemas.Fetch, 11, { maxWaitMs, minBytes: 1, topics }), 30_000);
      return responses.map(({ partitions: [first] }) =>
        first!.errorCode !== 0 ? errorName(first!.errorCode) : first!.records?.[0]?.length ? "records" : "empty",
      );
    };

    world.objectStore.outage = "silent";
    const startedMs = world.nowMs;
    expect(await fetch(["t", "tail"], 5_000)).toEqual(["empty", "records"]);
    expect(world.nowMs - startedMs).toBeLessThan(50);
    world.objectStore.outage = undefined;
    expect(await fetch(["t"], 20_000)).toEqual(["records"]);
    expect(await fetch(["t"], 0)).toEqual(["records"]);
  }));

test.each(["missing", "corrupt"])("a %s object is an error that names it", (fault) =>
  inTieredWorld({}, async (tiered) => {
    const { world, write, awaitTiered, segmentKeys, findings } = tiered;
    await write(10);
    await awaitTiered();
    const key = segmentKeys()[1]!;
    if (fault === "missing") world.objectStore.objects.delete(key);
    else world.objectStore.objects.get(key)!.bytes[100]! ^= 1;
    await expect(readAll(tiered, "t")).rejects.toThrow(key);
    expect(await findings()).toEqual(["remote-segment-corrupt"]);
  }),
);

test("retention keeps unfinished jobs in the bucket, and a worker gets them from there", () =>
  inTieredWorld({ topic: { ...tieredConfig, "retention.ms": 5_000 } }, async (tiered) => {
    const { world, varve, written, write, awaitTiered, segmentKeys } = tiered;
    const ran: string[] = [];
    const work = () => varve.work("t", { group: "g" }, (job) => void ran.push(job.text()));
    const first = work();
    await world.run(first.ready());
    first.close();
    await world.run(first);
    await write(8);
    await awaitTiered();
    await world.runFor(10_000);
    void work();
    await world.runUntil(() => ran.length === written.length, 10_000);
    expect(ran.toSorted()).toEqual(written);
    await world.runUntil(() => segmentKeys().length === 0, 30_000);
  }));

test("a worker gets the local jobs of one partition while those of another wait for the store", () =>
  inTieredWorld({}, async (tiered) => {
    const { world, varve, written, write, awaitTiered, leader, observer } = tiered;
    await write(4);
    await awaitTiered();
    await world.run(varve.admin.alterConfigs("t", { set: { "local.retention.ms": -1 } }));
    await world.run(varve.admin.createPartitions("t", 2));
    await world.run(varve.admin.reassignPartitions([{ topic: "t", partition: 1, replicas: [leader().nodeId] }]));
    await world.runUntil(() => observer.topic("t")!.partitions.get(1)!.leader === leader().nodeId, 10_000);
    await world.run(varve.send("t", { value: "local", partition: 1 }));
    world.objectStore.outage = "silent";
    const ran: string[] = [];
    void varve.work("t", { group: "g" }, (job) => void ran.push(job.text()));
    await world.runUntil(() => ran.length === 1, 3_000);
    world.objectStore.outage = undefined;
    await world.runUntil(() => ran.length === 5, 20_000);
    expect(ran).toEqual(["local", ...written]);
  }));

test("a queue's description names a missing object that holds up its jobs, until it is back", () =>
  inTieredWorld({}, async ({ world, varve, written, write, awaitTiered, segmentKeys }) => {
    await write(10);
    await awaitTiered();
    const key = segmentKeys()[1]!;
    const object = world.objectStore.objects.get(key)!;
    world.objectStore.objects.delete(key);
    let ran = 0;
    const worker = varve.work("t", { group: "g", from: "earliest", onError() {} }, () => void ran++);
    const problems = async () => {
      const { partitions } = await world.run(varve.admin.queues.describe("g"), 60_000);
      return partitions.flatMap(({ status }) => status!.problems);
    };
    await world.runFor(10_000);
    expect(await problems()).toMatchObject([{ kind: "unreadable", what: expect.stringContaining(key) }]);
    world.objectStore.objects.set(key, object);
    await world.runUntil(() => ran === written.length, 60_000);
    expect(await problems()).toEqual([]);
    worker.close();
    await world.run(worker);
  }));
