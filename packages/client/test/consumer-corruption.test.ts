// A consumer reports corrupt records, skips them on request, and never hangs.

import type { FetchResult } from "@varve/api";
import { codecs, type Offset } from "@varve/model";
import { BatchBuilder, recordCountOf, stampChecksum } from "@varve/record";
import { expect, test, vi } from "vitest";
import { DamagedRecordsError } from "../src/index.ts";
import { compression, withBroker } from "./broker-fixture.ts";
import { rejection, texts, write } from "./driving.ts";
import { failed } from "./fake-partition.ts";

/** The response of a broker whose log is corrupt from `below` on. */
function cutBelow(result: FetchResult, below: number, from: number): FetchResult {
  if (result.kind !== "batches" || from >= below) return result;
  const chunks = result.chunks.slice(0, 1);
  return { ...result, chunks, byteLength: chunks[0]?.length ?? 0 };
}

test("corruption reported by the broker stops the partition until a seek past it", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    await write(made, 9, 3);
    cluster.onFetch = (entry, fetch) =>
      entry.from >= 3 && entry.from < 6
        ? { ...failed("CORRUPT_MESSAGE", "segment 0 at byte 99"), resumeAt: 6 as Offset }
        : cutBelow(fetch(), 3, entry.from);
    const consumer = varve.consume("orders", { from: "earliest", until: "end" });
    const seen: string[] = [];
    const read = async () => {
      for await (const record of consumer) seen.push(record.text());
    };
    const error = await run(rejection(read()));
    expect(error).toBeInstanceOf(DamagedRecordsError);
    expect(error).toMatchObject({ code: "CORRUPT_MESSAGE", topic: "orders", partition: 0, from: 3, resumeAt: 6 });
    expect(seen).toEqual(["v0", "v1", "v2"]);
    expect(consumer.position(0)).toBe(3);
    await consumer.seek(0, (error as DamagedRecordsError).resumeAt);
    await run(read());
    expect(seen).toEqual(["v0", "v1", "v2", "v6", "v7", "v8"]);
  }));

test("onDamaged is notified of corruption and can skip it", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    await write(made, 9, 3);
    cluster.onFetch = (entry, fetch) =>
      entry.from >= 3 && entry.from < 6
        ? { ...failed("CORRUPT_MESSAGE"), resumeAt: 6 as Offset }
        : cutBelow(fetch(), 3, entry.from);
    expect(await run(texts(varve.consume("orders", { from: "earliest", until: "end", onDamaged: "skip" })))).toEqual([
      "v0",
      "v1",
      "v2",
      "v6",
      "v7",
      "v8",
    ]);
    const told: number[] = [];
    const onDamaged = (error: DamagedRecordsError) => {
      told.push(error.from, error.resumeAt);
      return "skip" as const;
    };
    await run(texts(varve.consume("orders", { from: "earliest", until: "end", onDamaged })));
    expect(told).toEqual([3, 6]);
  }));

test("a batch corrupted in transit is refetched; one corrupted in the log is reported", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    await write(made, 9, 3);
    const flipped = (bytes: Uint8Array): Uint8Array => bytes.map((byte, at) => (at === 70 ? byte ^ 1 : byte));
    let times = 0;
    const corruptSecond = (result: FetchResult): FetchResult => {
      if (result.kind !== "batches") return result;
      times += 1;
      return {
        ...result,
        chunks: result.chunks.map((chunk) =>
          chunk === cluster.partition("orders").batches[1]!.bytes ? flipped(chunk) : chunk,
        ),
      };
    };
    cluster.onFetch = (_entry, fetch) => (times < 1 ? corruptSecond(fetch()) : fetch());
    expect((await run(texts(varve.consume("orders", { from: "earliest", until: "end" })))).length).toBe(9);

    cluster.onFetch = (_entry, fetch) => corruptSecond(fetch());
    const error = await run(rejection(texts(varve.consume("orders", { from: "earliest", until: "end" }))));
    expect(error).toMatchObject({ code: "CORRUPT_MESSAGE", from: 3, resumeAt: 6 });
    expect(
      (await run(texts(varve.consume("orders", { from: "earliest", until: "end", onDamaged: "skip" })))).length,
    ).toBe(6);
  }));

test("a malformed batch is reported after its valid records, and can be skipped", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    await write(made, 9, 3);
    // The second record of the middle batch claims to be longer than it is.
    const { bytes } = cluster.partition("orders").batches[1]!;
    const recordAt = 61 + 1 + (bytes[61]! >> 1);
    bytes[recordAt] = 0x7e;
    stampChecksum(bytes, 0, compression);
    expect(recordCountOf(bytes, 0)).toBe(3);
    const consumer = varve.consume("orders", { from: "earliest", until: "end" });
    const seen: string[] = [];
    const read = async () => {
      for await (const record of consumer) seen.push(record.text());
    };
    const error = await run(rejection(read()));
    expect(error).toMatchObject({ code: "INVALID_RECORD", from: 4, resumeAt: 6 });
    expect((error as Error).message).toContain("orders-0: the records from offset 4 to 5 cannot be read");
    expect(seen).toEqual(["v0", "v1", "v2", "v3"]);
    expect(consumer.position(0)).toBe(4);
    await consumer.seek(0, 6);
    await run(read());
    expect(seen).toEqual(["v0", "v1", "v2", "v3", "v6", "v7", "v8"]);
    expect(
      (await run(texts(varve.consume("orders", { from: "earliest", until: "end", onDamaged: "skip" })))).length,
    ).toBe(7);
  }));

test("an error from onDamaged ends the loop, and the next loop hits the same corruption", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    await write(made, 6, 3);
    const { bytes } = cluster.partition("orders").batches[0]!;
    // The second record claims to be longer than it is.
    bytes[61 + 1 + (bytes[61]! >> 1)] = 0x7e;
    stampChecksum(bytes, 0, compression);
    const onDamaged = vi
      .fn(() => "skip" as const)
      .mockImplementationOnce(() => {
        throw new Error("not now");
      });
    const consumer = varve.consume("orders", { from: "earliest", until: "end", onDamaged });
    expect(await run(rejection(texts(consumer)))).toMatchObject({ message: "not now" });
    expect(await run(texts(consumer))).toEqual(["v3", "v4", "v5"]);
  }));

test("acknowledged records are readable however compressible they are", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    cluster.batchBytesMax = 5_242_880;
    const producer = varve.producer({
      compression: "zstd",
      batchBytes: 4_194_304,
      batchBytesMax: 5_242_880,
      bufferBytes: 100_000_000,
    });
    await run(producer.send("orders", { value: new Uint8Array(4_000_000) }));
    const consumer = varve.consume("orders", { from: "earliest", until: "end" });
    expect((await run(texts(consumer))).map(({ length }) => length)).toEqual([4_000_000]);
  }));

test("a large batch that a Kafka producer compressed very well is read", () =>
  withBroker(async ({ cluster, run, varve }) => {
    cluster.create("orders");
    const values = Array.from({ length: 4_000 }, (_, at) => String(at).padEnd(1_000));
    const builder = new BatchBuilder({ bytesTarget: 5_000_000, bytesMax: 5_000_000 }, compression);
    for (const value of values) builder.append(0, null, value);
    const plain = builder.finish();
    const batch = Buffer.concat([plain.subarray(0, 61), compression.compress("gzip", plain.subarray(61))]);
    expect(plain.length / batch.length).toBeGreaterThan(100);
    batch.writeInt32BE(batch.length - 12, 8);
    batch.writeInt16BE(codecs.indexOf("gzip"), 21);
    stampChecksum(batch, 0, compression);
    cluster.partition("orders").append(batch);
    expect(await run(texts(varve.consume("orders", { from: "earliest", until: "end" })))).toEqual(values);
  }));

test("a decompression bomb is rejected, not opened", () =>
  withBroker(async (made) => {
    const { cluster, run, varve } = made;
    cluster.create("orders");
    const builder = new BatchBuilder({ bytesTarget: 1_000, bytesMax: 1_000 }, compression);
    builder.append(0, null, "x");
    const bomb = Buffer.concat([
      builder.finish().subarray(0, 61),
      compression.compress("zstd", new Uint8Array(4_000_000)),
    ]);
    bomb.writeInt32BE(bomb.length - 12, 8);
    bomb.writeInt16BE(codecs.indexOf("zstd"), 21);
    stampChecksum(bomb, 0, compression);
    cluster.partition("orders").append(bomb);
    const error = await run(rejection(texts(varve.consume("orders", { from: "earliest", until: "end" }))));
    expect(error).toMatchObject({ code: "INVALID_RECORD", from: 0, resumeAt: 1 });
  }));
