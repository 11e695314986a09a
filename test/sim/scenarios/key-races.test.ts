// What happens to a key's call while its leader reads the log, and what an unusual call may cost.

import { encodeUtf8 } from "@varve/model";
import { BatchBuilder } from "@varve/record";
import { sleep } from "@varve/runtime";
import { grpcCaller } from "@varve/transport-grpc";
import { expect, test, vi } from "vitest";
import { inSmallWorld } from "./small-world.ts";

const { signal } = new AbortController();
const start = { offset: 0, epoch: -1 };

/** Runs `scenario` on a topic with one partition, whose log's reads are counted. */
function withKeys(scenario): Promise<void> {
  return inSmallWorld(1, async ({ world, varve, server, ports, serverErrors }) => {
    const run = <T>(promise: Promise<T>) => world.run(promise, 120_000);
    const { topicId } = await run(varve.admin.createTopic({ name: "t", partitions: 1, config: { "key.index": true } }));
    await run(varve.key("t", "a").read());
    const id = { topicId, partition: 0 };
    const { log } = [...server.view!.broker!.partitions()].find((one) => one.id.topicId === topicId)!;
    const readCommitted = log.readCommitted.bind(log);
    using reads = vi.spyOn(log, "readCommitted");
    const { keys } = grpcCaller({ ...ports, address: "broker:7070", callTimeoutMs: 60_000 });
    const request = (entries, maxWaitMs = 1_000) => ({ topicId: id.topicId, maxWaitMs, entries });
    await scenario({
      world,
      varve,
      run,
      reads,
      /** Makes the result of the next read, or of all, this late. */
      delayRead(delayMs: number, times: "Once" | "" = "Once") {
        reads[`mockImplementation${times}`](async (...args) => {
          const read = await readCommitted(...args);
          await sleep(server.ports!.clock, delayMs);
          return read;
        });
      },
      readKeys: (entries) => run(keys.readKeys(request(entries), signal)),
      appendKeys: (entries, maxWaitMs) => keys.appendKeys(request(entries, maxWaitMs), signal),
      batchOf(key: string, baseSequence: number) {
        const builder = new BatchBuilder({ bytesTarget: 200, bytesMax: 200 }, ports.compression);
        builder.append(ports.clock.wallMs(), key, "v");
        return builder.finish({ producer: { id: -1, epoch: 0, baseSequence } });
      },
    });
    expect(serverErrors).toEqual([]);
  });
}

test("a follower gets a record whose transaction commits while its batch is read", () =>
  withKeys(async ({ world, varve, run, delayRead }) => {
    const end = Promise.withResolvers<void>();
    const committing = varve.transaction((tx) => tx.send("t", { key: "a", value: "1" }).then(() => end.promise));
    await world.runFor(1_000);
    delayRead(1_000);
    const next = varve.key("t", "a").follow().next();
    await world.runFor(200);
    end.resolve();
    await run(committing);
    expect((await world.run(next, 2_000)).value.text()).toBe("1");
  }));

test("a read that waits for a transaction does not search again at each commit of another key", () =>
  withKeys(async ({ world, varve, run, reads }) => {
    const end = Promise.withResolvers<void>();
    const committing = varve.transaction((tx) => tx.send("t", { key: "a", value: "1" }).then(() => end.promise));
    await world.runFor(1_000);
    const next = varve.key("t", "a").follow().next();
    for (let count = 0; count < 20; count++) await run(varve.send("t", { key: "b", value: "other" }));
    end.resolve();
    await run(Promise.all([committing, next]));
    expect(reads).toHaveBeenCalledTimes(2);
  }));

test("a history has no hole if records are deleted while it is read", () =>
  withKeys(async ({ world, varve, run, delayRead }) => {
    for (const value of ["1", "2", "3"]) await run(varve.send("t", { key: "a", value }));
    delayRead(1_000);
    const reading = varve.key("t", "a").read();
    await world.runFor(200);
    await run(varve.admin.deleteRecords("t", [{ partition: 0, before: 2 }]));
    expect((await run(reading)).records.map((record) => record.text())).toEqual(["3"]);
  }));

test("`latest` reads an aborted batch once for many of its records", () =>
  withKeys(async ({ varve, run, reads }) => {
    await run(
      varve.send(
        "t",
        ["0", "1"].map((value) => ({ key: "a", value })),
      ),
    );
    const aborted = Array.from({ length: 400 }, () => ({ key: "a", value: "aborted" }));
    const abort = (tx) => tx.send("t", aborted).then(() => Promise.reject(new Error("no")));
    await expect(run(varve.transaction(abort))).rejects.toThrow("no");
    expect((await run(varve.key("t", "a").latest())).record.text()).toBe("1");
    expect(reads.mock.calls.length).toBeLessThan(10);
  }));

test("one call reads a bounded share of the log, and a client's reads all end", () =>
  withKeys(async ({ varve, run, reads, readKeys }) => {
    const account = varve.key("t", "a");
    await run(account.append([{ value: "first" }, { value: "x".repeat(900_000) }, { value: "last" }]));
    const entry = { key: encodeUtf8("a"), after: undefined, limit: 1, isLatest: false, follows: false };
    const pages = await readKeys(Array(100).fill(entry));
    expect(pages.at(-1).value).toEqual({ records: [], next: start, more: true });
    expect(reads.mock.calls.length).toBeLessThan(50);
    const firsts = await run(Promise.all(Array.from({ length: 60 }, () => account.read({ limit: 1 }))));
    expect(firsts.map(({ records }) => records[0].text())).toEqual(Array(60).fill("first"));
  }));

test("a call's appends search a few at a time, and give up once its time is over", () =>
  withKeys(async ({ world, varve, run, reads, delayRead, appendKeys, batchOf }) => {
    await run(varve.send("t", { key: "a", value: "0" }));
    delayRead(1_000, "");
    const entries = Array.from({ length: 100 }, (_, at) => ({
      batch: batchOf("a", at + 1),
      after: start,
      isUnconditional: true,
    }));
    const appending = appendKeys(entries, 500);
    await world.runFor(500);
    expect(reads).toHaveBeenCalledTimes(8);
    const results = await world.run(appending, 3_000);
    const failures = results.flatMap(({ failure }) => failure?.code ?? []);
    expect(new Set(failures)).toEqual(new Set(["OFFSET_NOT_AVAILABLE"]));
    delayRead(0, "");
    expect((await run(varve.key("t", "a").read())).records).toHaveLength(101 - failures.length);
  }));

test("a batch that is cut short fails only its own entry", () =>
  withKeys(async ({ run, appendKeys, batchOf }) => {
    const batch = batchOf("a", 1);
    const batches = Array.from({ length: batch.length + 1 }, (_, length) => batch.subarray(0, length));
    const results = await run(appendKeys(batches.map((one) => ({ batch: one, after: start, isUnconditional: false }))));
    expect(results.map(({ kind }) => kind)).toEqual([...Array(batch.length).fill("failed"), "ok"]);
  }));
