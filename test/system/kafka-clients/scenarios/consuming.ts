// The SDK writes, and a Kafka client reads the same records.

import { expect, test } from "vitest";
import { type Cluster, eventually } from "../cluster.ts";
import type { Driver } from "../drivers/driver.ts";
import { baseTimestamp, numbered, sdkRead, sdkWrite, valuesOf, varied, withOffsets } from "../records.ts";

const quickCompaction = { "cleanup.policy": "compact", "max.compaction.lag.ms": 200, "delete.retention.ms": 0 };

export function testConsuming(cluster: Cluster, driver: Driver): void {
  test("reads the SDK's records in every codec, starting inside a batch", async () => {
    const topic = await cluster.createTopic();
    const batch = [...varied, { key: "", value: "", headers: [], timestamp: baseTimestamp }];
    for (const codec of driver.codecs) await sdkWrite(cluster, topic, batch, codec);
    const expected = withOffsets(driver.codecs.flatMap(() => batch)).slice(7);
    expect(await driver.read(topic, 7, expected.length)).toEqual(expected);
  });

  test("seeks by time into a compressed batch", async () => {
    const topic = await cluster.createTopic();
    for (const from of [0, 10, 20]) await sdkWrite(cluster, topic, numbered(from, from + 10), "gzip");
    expect(await driver.offsetForTime(topic, baseTimestamp - 1)).toBe(0);
    expect(await driver.offsetForTime(topic, baseTimestamp + 14_000)).toBe(14);
    expect(await driver.offsetForTime(topic, baseTimestamp + 14_001)).toBe(15);
  });

  test("reads a compacted topic with long removed ranges at its start, middle and end", async () => {
    const topic = await cluster.createTopic(1, { "segment.bytes": 8192 });
    const kept = numbered(0, 3);
    await writeRemovable(topic);
    await sdkWrite(cluster, topic, kept.slice(0, 1));
    await writeRemovable(topic);
    await sdkWrite(cluster, topic, kept.slice(1, 2));
    await writeRemovable(topic);
    await cluster.sdk.admin.alterConfigs(topic, { set: quickCompaction });
    const expected = [2000, 4001, 6002].map((offset, index) => ({ ...kept[index]!, offset }));
    await eventually(async () => expect(await sdkRead(cluster, topic)).toEqual(expected.slice(0, 2)));

    const member = await driver.join(topic, "compacted", "eager");
    await eventually(async () => expect((await member.state()).values).toEqual(valuesOf(kept.slice(0, 2))));
    await sdkWrite(cluster, topic, kept.slice(2));
    await eventually(async () => expect((await member.state()).values).toEqual(valuesOf(kept)));
    await member.close();
    expect(await driver.read(topic, 0, 3)).toEqual(expected);
    expect(await driver.read(topic, 2500, 2)).toEqual(expected.slice(1));
  });

  /** Writes 2,000 tombstones over several segments. Compaction leaves an empty batch for each producer. */
  async function writeRemovable(topic: string): Promise<void> {
    for (let count = 0; count < 8; count++) {
      await using producer = cluster.sdk.producer({ lingerMs: 1000 });
      for (let index = 0; index < 250; index++) producer.post(topic, { key: "gone", value: null });
      await producer.flush();
    }
  }
}
