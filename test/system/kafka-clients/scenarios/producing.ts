// A Kafka client writes, and the SDK reads the same records.

import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { inspect } from "node:util";
import { expect, test } from "vitest";
import { type Cluster, eventually } from "../cluster.ts";
import { type Codec, codecs, type Driver, type TestRecord } from "../drivers/driver.ts";
import { numbered, produce, sdkRead, varied, withOffsets } from "../records.ts";

export function testProducing(cluster: Cluster, driver: Driver): void {
  const expected = withOffsets(varied).map((record) =>
    driver.ignoresTimestamps ? { ...record, timestamp: expect.any(Number) } : record,
  );
  const untilStored = (topic: string) =>
    eventually(async () => expect(await sdkRead(cluster, topic)).toEqual(expected));

  test.for(driver.codecs)("writes headers, tombstones and binary data with codec %s", async (codec) => {
    const topic = await cluster.createTopic();
    await produce(driver, topic, varied, { codec, idempotent: true });
    await untilStored(topic);
    // librdkafka silently sends uncompressed batches unless certain API versions are advertised.
    await eventually(async () => expect(storedCodecs(await cluster.segmentPath(topic, 1))).toContain(codec));
  });

  test.for([0, 1, -1] as const)("writes with acks=%i", async (acks) => {
    const topic = await cluster.createTopic();
    // An acks=0 write is lost if it arrives before the leader is ready.
    await cluster.sdk.admin.listOffsets(topic, "latest");
    await produce(driver, topic, varied, { acks });
    await untilStored(topic);
  });

  test("auto-creates a topic on the first write", async () => {
    await produce(driver, "auto-created", varied, { idempotent: true });
    await untilStored("auto-created");
  });

  test("writes and reads a 3 MB record only where max.message.bytes allows it", async () => {
    const large = [{ ...numbered(0, 1)[0]!, value: "0123456789".repeat(300_000) }];
    const error = await produce(driver, await cluster.createTopic(), large).catch((reason) =>
      inspect(reason, { depth: 8 }),
    );
    expect(error).toMatch(/too.?large/i);

    const topic = await cluster.createTopic(1, { "max.message.bytes": 4_000_000 });
    await produce(driver, topic, large);
    expect(digests(await sdkRead(cluster, topic))).toEqual(digests(large));
    expect(digests(await driver.read(topic, 0, 1))).toEqual(digests(large));
  });
}

/** Keeps large values out of failure messages. */
function digests(records: readonly TestRecord[]): string[] {
  return records.map(({ value }) => hash("sha256", value!));
}

function storedCodecs(segmentPath: string): Codec[] {
  const [lengthAt, lengthEnd, attributesAt] = [8, 12, 21];
  const segment = readFileSync(segmentPath);
  const found: Codec[] = [];
  for (let at = 0; at < segment.length; at += lengthEnd + segment.readInt32BE(at + lengthAt)) {
    found.push(codecs[segment.readInt16BE(at + attributesAt) & 7]!);
  }
  return found;
}
