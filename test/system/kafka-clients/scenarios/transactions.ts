// Transactions: what readers see, committed offsets, and fencing.

import { expect, test } from "vitest";
import { type Cluster, eventually } from "../cluster.ts";
import type { TransactionalDriver } from "../drivers/driver.ts";
import { numbered, sdkRead, sdkWrite, valuesOf } from "../records.ts";

export function testTransactions(cluster: Cluster, driver: TransactionalDriver): void {
  test("read_committed skips an aborted transaction and waits for an open one", async () => {
    const topic = await cluster.createTopic();
    const producer = await driver.transactionalProducer(topic, "visibility");
    for (const [first, end] of [
      [0, producer.commit],
      [5, producer.abort],
      [10, producer.commit],
    ] as const) {
      await producer.begin();
      await producer.send(numbered(first, first + 5));
      await end();
    }
    await producer.begin();
    await producer.send(numbered(15, 20));
    await sdkWrite(cluster, topic, numbered(20, 25));

    const member = await driver.join(topic, "visibility", "eager");
    const committed = valuesOf([...numbered(0, 5), ...numbered(10, 15)]);
    await eventually(async () => expect((await member.state()).values).toEqual(committed));
    await producer.commit();
    const all = [...committed, ...valuesOf(numbered(15, 25))];
    await eventually(async () => expect((await member.state()).values).toEqual(all));
    expect(valuesOf(await sdkRead(cluster, topic))).toEqual(all);
    await member.close();
    await producer.close();
  });

  test("offsets in a transaction take effect only when it commits", async () => {
    const [source, topic, group] = [await cluster.createTopic(), await cluster.createTopic(), "copier"];
    const producer = await driver.transactionalProducer(topic, group);
    for (const [offset, end] of [
      [3, producer.commit],
      [7, producer.abort],
    ] as const) {
      await producer.begin();
      await producer.send(numbered(0, offset));
      await producer.sendOffset(group, source, offset);
      expect(await cluster.committed(group)).not.toContain(offset);
      await end();
      await eventually(async () => expect(await cluster.committed(group)).toEqual([3]));
    }
    await producer.close();

    await sdkWrite(cluster, source, numbered(0, 10));
    const member = await driver.join(source, group, "eager");
    await eventually(async () => expect((await member.state()).values).toEqual(valuesOf(numbered(3, 10))));
    await member.close();
  });

  test("a new producer with the same transactional id fences the old one and aborts its transaction", async () => {
    const topic = await cluster.createTopic();
    const zombie = await driver.transactionalProducer(topic, "fenced");
    await zombie.begin();
    await zombie.send(numbered(0, 5));

    const successor = await driver.transactionalProducer(topic, "fenced");
    await successor.begin();
    await expect(zombie.commit()).rejects.toThrow(/fenced|old epoch/i);
    await successor.send(numbered(5, 10));
    await successor.commit();
    await eventually(async () => expect(valuesOf(await sdkRead(cluster, topic))).toEqual(valuesOf(numbered(5, 10))));
    await zombie.close();
    await successor.close();
  });
}
