// A slow link as a lasting condition: transfers finish near link speed, and dead peers are still noticed.

import type { ProducerOptions, Varve } from "@varve/client";
import type { World } from "@varve/sim";
import { expect, test } from "vitest";
import { inSmallCluster, inSmallWorld } from "./small-world.ts";

const megabit = 125;
const topic = { name: "t", partitions: 4, config: { "max.message.bytes": "8MiB" } };

/** Each wire queues up to a megabyte per connection, in front of all other traffic. */
function throttle({ network: { links: wires } }: World, bytesPerMs: number): void {
  wires.faults = { ...wires.faults, bytesPerMs, delayMsMin: 20, packetBytesMax: bytesPerMs * 128 };
}

async function produce(varve: Varve, count: number, bytes: number, options: ProducerOptions = {}): Promise<void> {
  await using producer = varve.producer(options);
  await Promise.all(Array.from({ length: count }, () => producer.send("t", { value: new Uint8Array(bytes) })));
}

async function countOf(records: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of records) count += 1;
  return count;
}

test.each([
  [600, 10_000, megabit],
  [1, 6_000_000, megabit],
  [200, 10_000, megabit / 4],
])("%i records of %i bytes are produced and consumed at nearly %d bytes per ms", (count, bytes, bytesPerMs) =>
  inSmallWorld(1, async ({ world, varve }) => {
    await world.run(varve.admin.createTopic(topic));
    throttle(world, bytesPerMs);
    const limitMs = (1.25 * count * bytes) / bytesPerMs;
    await world.run(produce(varve, count, bytes, { deliveryTimeoutMs: 15_000, extendOnProgress: true }), limitMs);
    const all = { from: "earliest", until: "end" } as const;
    expect(await world.run(countOf(varve.consume("t", all)), limitMs)).toBe(count);
    expect(await world.run(countOf(varve.consume("t", { ...all, group: "g" })), limitMs)).toBe(count);
  }),
);

test("a backlog that takes longer than the default delivery timeout is delivered", () =>
  inSmallWorld(1, async ({ world, varve }) => {
    await world.run(varve.admin.createTopic({ ...topic, partitions: 1 }));
    throttle(world, megabit / 4);
    await world.run(produce(varve, 500, 10_000, { bufferBytes: 500_000 }), 200_000);
    expect(await world.run(varve.admin.listOffsets("t", "latest"))).toMatchObject([{ offset: 500 }]);
  }));

test("a broker that falls silent during an upload fails the send", () =>
  inSmallWorld(1, async ({ world, varve }) => {
    await world.run(varve.admin.createTopic(topic));
    throttle(world, megabit);
    const outcome = produce(varve, 1, 6_000_000, { deliveryTimeoutMs: 5_000, extendOnProgress: true }).catch(
      (error) => error,
    );
    await world.runFor(10_000);
    world.network.cut("client", "broker");
    expect(await world.run(outcome, 26_000)).toMatchObject({ code: "REQUEST_TIMED_OUT", outcome: "unknown" });
  }));

test.each([1, 2, 3])(
  "replicas copy from broker %i at nearly link speed, without disturbing other partitions",
  (leader) =>
    inSmallCluster(1, 3, async ({ world, varve, serverErrors }) => {
      const describe = async (name: string) => (await world.run(varve.admin.describeTopic(name))).partitions;
      await world.run(
        varve.admin.createTopics([
          { name: "t", partitions: 3, replicationFactor: 1 },
          { name: "other", partitions: 3, replicationFactor: 3 },
        ]),
      );
      const partition = (await describe("t")).findIndex((one) => one.leader === leader);
      await world.run(
        varve.send(
          "t",
          Array.from({ length: 400 }, () => ({ value: new Uint8Array(10_000), partition })),
        ),
      );
      const before = await describe("other");
      const { replicas } = before.find((one) => one.leader === leader)!;
      throttle(world, megabit);
      await world.run(varve.admin.reassignPartitions([{ topic: "t", partition, replicas }]));
      await world.runFor((1.25 * 4_000_000) / megabit);
      expect((await describe("t"))[partition]!.inSyncReplicas).toHaveLength(3);
      expect(await describe("other")).toEqual(before);
      expect(serverErrors).toEqual([]);
    }),
);
