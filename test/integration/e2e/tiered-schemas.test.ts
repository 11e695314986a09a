// A replay filters Avro records from Confluent's serializer that are only in the object store.

import { Buffer } from "node:buffer";
import { AvroSerializer, SchemaRegistryClient, SerdeType } from "@confluentinc/schemaregistry";
import { runReplay } from "@varve/replay";
import { startCluster } from "@varve/testing";
import { expect, test } from "vitest";

const fields = [
  { name: "id", type: "string" },
  { name: "total", type: "double" },
];
const versions = [fields, [...fields, { name: "currency", type: "string", default: "EUR" }]];

test("a replay filters two versions of Avro records that have left the disks of three brokers", async () => {
  await using cluster = await startCluster({ brokers: 3, tiered: true, enable: ["registry"] });
  const varve = await cluster.connect();
  const { admin } = varve;
  const config = { "remote.storage.enable": true, "segment.ms": 100, "local.retention.ms": 0, "retention.ms": -1 };
  await admin.createTopic({ name: "orders", partitions: 3, config });
  const registry = new SchemaRegistryClient({ baseURLs: [`http://${cluster.protocolAddresses.registry[0]}`] });
  const large: string[] = [];
  for (const [version, fields] of versions.entries()) {
    const schema = JSON.stringify({ type: "record", name: "Order", fields });
    const useSchemaId = await registry.register("orders-value", { schema });
    const serializer = new AvroSerializer(registry, SerdeType.VALUE, { useSchemaId });
    for (const partition of [0, 1, 2]) {
      for (const total of [100, 150]) {
        const value = await serializer.serialize("orders", { id: `o-${version}-${partition}`, total, currency: "CHF" });
        await varve.send("orders", { partition, value });
        if (total > 100) large.push(value.toString("hex"));
      }
    }
  }
  await registry.close();
  const localStarts = async () =>
    (await admin.describeSizes(["orders"]))[0]!.partitions.map(({ tier }) => tier?.localStartOffset);
  await expect.poll(localStarts, { timeout: 20_000 }).toEqual([4, 4, 4]);

  const result = await runReplay(varve, { topic: "orders", where: "value.total > 100", to: { topic: "large" } });
  expect(result).toMatchObject({ written: 6, filtered: 6 });
  const copies = await Array.fromAsync(varve.consume("large", { from: "earliest", until: "latest" }));
  expect(copies.map(({ value }) => Buffer.from(value!).toString("hex")).sort()).toEqual(large.sort());
});
