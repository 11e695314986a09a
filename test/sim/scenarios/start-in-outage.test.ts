// Readers that start at the end while a node is down. No partition's start may wait for another's, or the reader
// would skip the records that are written meanwhile.

import { type ConsumerRecord, connect, type Varve } from "@varve/client";
import { expect, test } from "vitest";
import { inSmallCluster, type SmallCluster } from "./small-world.ts";

const indexes = [0, 1, 2, 3, 4, 5];

/** Starts each kind of reader, and returns the texts that each has received so far. */
function startReaders(varve: Varve, topics: string[], timestamp: number): Record<string, string[]> {
  const collect = (records: AsyncIterable<ConsumerRecord>) => {
    const texts: string[] = [];
    const loop = async () => {
      for await (const record of records) texts.push(record.text()!);
    };
    loop().catch((error: unknown) => texts.push(String(error)));
    return texts;
  };
  return {
    consumer: collect(varve.consume(topics)),
    group: collect(varve.consume(topics, { group: "new" })),
    consumerFromTime: collect(varve.consume(topics, { from: { timestamp } })),
    groupFromTime: collect(varve.consume(topics, { group: "timed", from: { timestamp } })),
  };
}

/** Creates "healthy" with three replicas and "stuck" with fewer. Returns a client that has seen their leaders. */
async function createTopics({ world, ports }: SmallCluster, replicationFactor: number): Promise<Varve> {
  const varve = await world.run(connect(["n1:7070", "n2:7070", "n3:7070"], { ports, onWarning: () => {} }));
  await world.run(varve.admin.createTopic({ name: "healthy", partitions: 6, replicationFactor: 3 }));
  await world.run(varve.admin.createTopic({ name: "stuck", partitions: 6, replicationFactor }));
  // This creates the groups' own topic while all nodes are up.
  await world.run(varve.admin.groups.seek("other", "earliest", { topics: ["healthy", "stuck"] }));
  for (const partition of indexes) await world.run(varve.send("stuck", { partition, value: "old" }));
  return varve;
}

test.each([
  ["has a pending end", 2],
  ["has no leader", 1],
])("new readers get the healthy partitions' records while another %s", (_, replicationFactor) =>
  inSmallCluster(1, 3, async (cluster) => {
    const { world, servers, observer, ports } = cluster;
    const varve = await createTopics(cluster, replicationFactor);
    const { partitions } = observer.topic("stuck")!;
    const { leader } = partitions.get(5)!;
    const server = servers.find(({ nodeId }) => nodeId === leader)!;
    server.kill("process", 3_600_000);
    await world.runFor(10_000);
    const readers = startReaders(varve, ["stuck", "healthy"], Math.floor(ports.clock.wallMs()));
    await world.runFor(5_000);
    const writable = [
      ...indexes.map((partition) => ({ topic: "healthy", partition })),
      ...indexes
        .filter((partition) => !partitions.get(partition)!.replicas.includes(leader!))
        .map((partition) => ({ topic: "stuck", partition })),
    ];
    const values = writable.map(({ topic, partition }) => `${topic}-${partition}`);
    for (const [at, { topic, partition }] of writable.entries())
      await world.run(cluster.varve.send(topic, { partition, value: values[at]! }));
    await world.runFor(2_000);
    for (const [name, texts] of Object.entries(readers)) expect(texts.toSorted(), name).toEqual(values);

    // A group repeats its lookup after `requestTimeoutMs`.
    await world.runFor(31_000);
    // This send is stored as soon as the partition recovers.
    const waiting = replicationFactor > 1 ? cluster.varve.send("stuck", { partition: 5, value: "waiting" }) : undefined;
    server.start();
    await cluster.awaitHealthy();
    await world.runFor(5_000);
    if (waiting !== undefined) {
      await world.run(waiting);
      for (const [name, texts] of Object.entries(readers))
        expect(texts.slice(values.length), name).toEqual(["waiting"]);
    }
    await world.run(cluster.varve.send("stuck", { partition: 5, value: "new" }));
    await world.runUntil(() => Object.values(readers).every((texts) => texts.includes("new")), 5_000);
  }),
);

test("the lag lists the partitions without a leader at once, and names their node", () =>
  inSmallCluster(1, 3, async (cluster) => {
    const { world, servers, observer } = cluster;
    const { admin } = await createTopics(cluster, 1);
    const { leader } = observer.topic("stuck")!.partitions.get(5)!;
    servers.find(({ nodeId }) => nodeId === leader)!.kill("process", 3_600_000);
    await world.runFor(10_000);
    const { lag, offline, notes } = await world.run(admin.groups.lag("other", { allowOffline: true }), 3_000);
    expect(lag).toBe(4);
    expect(offline).toHaveLength(2);
    expect(offline![1]).toMatchObject({ topic: "stuck", partition: 5, committed: 0, replicas: [leader] });
    expect(notes).toContainEqual(expect.stringMatching(`^stuck-5 has no leader.* start node ${leader},`));
  }));
