// QoS 2 messages while their topic gains partitions.

import { partitionOfKey } from "@varve/client";
import { growthsPassed } from "@varve/record";
import { expect, test } from "vitest";
import { numbers, onThreeNodes, persistent, publishOf } from "../../../packages/gateways/mqtt/test/scenarios/world.ts";

test("a QoS 2 message is stored once, and never past a growth point in its former partition", () =>
  onThreeNodes(async ({ connect, world, varve }, ...nodes) => {
    const counts = [1, 5, 12];
    const clients = [];
    for (const id of numbers(0, 9)) clients.push(await connect(nodes[Number(id) % 3]!, id, persistent));
    for (let round = 0; round < 20; round += 1) {
      const count = { 5: counts[1], 12: counts[2] }[round];
      const growth = count === undefined ? undefined : varve.admin.createPartitions("mqtt", count, { warn: false });
      for (const [at, client] of clients.entries()) {
        client.send(publishOf(`device/${at}`, String(round), 2, round + 1));
        await world.runFor(2);
      }
      for (const client of clients) expect((await client.next("pubrec")).reasonCode ?? 0).toBeLessThan(0x80);
      await world.run(Promise.resolve(growth));
    }
    const { growths } = await world.run(varve.admin.describeTopic("mqtt"));
    const records = await world.run(Array.fromAsync(varve.consume("mqtt", { from: "earliest", until: "end" })));
    expect(records).toHaveLength(1 + 20 * clients.length);
    const misplaced = records.filter(
      ({ key, partition, offset }) =>
        partition !== partitionOfKey(key!, counts[growthsPassed(growths!, partition, offset)]!),
    );
    expect(misplaced.length).toBe(0);
  }));
