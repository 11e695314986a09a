// The leader end of a replication stream.

import { CorruptionError, toOffset } from "@varve/model";
import { Allowance, release, retain, slabs } from "@varve/runtime";
import { describe, expect, test } from "vitest";
import {
  coldReadsMax,
  replicationCreditBytesMax,
  replicationEntriesMax,
  replicationMessageBytesMax,
  replicationResponsesMax,
  watermarkDelayMs,
} from "../src/replication/leader-stream.ts";
import { awaitedBytesMax } from "../src/replication/sender-queue.ts";
import { bytesOf, served, state } from "./leader-rig.ts";
import { batchBytes, clientBatch, type LogInMemory } from "./log-in-memory.ts";
import { topicConfig } from "./stream-rig.ts";

describe("batches", () => {
  test("from one event loop turn are sent in one message, uncopied, before the leader syncs", async () => {
    const { held, sent, position, say, append, pass } = served(2);
    say(10_000, position(0, 0, undefined), position(1, 0, undefined));
    await pass();
    expect(bytesOf(sent.take())).toEqual([["0: 0", "1: 0"]]);
    append(0);
    append(1);
    append(0);
    await pass();
    const [message, ...more] = sent.take();
    expect(more).toEqual([]);
    expect(message!.entries).toMatchObject([
      { kind: "batches", leaderEpoch: 5, generation: 1, highWatermark: 0, logStart: 0, byteLength: 2 * batchBytes },
      { kind: "batches", byteLength: batchBytes },
    ]);
    expect(held[0]!.log.durableEnd).toBe(0);
    expect(held[0]!.log.reads).toBe(0);
  });

  test("wait for credit, and then come from the log", async () => {
    const { sent, position, say, append, pass } = served();
    say(batchBytes, position(0, 0, undefined));
    for (let count = 0; count < 3; count += 1) append(0);
    await pass();
    expect(bytesOf(sent.take())).toEqual([[`0: ${batchBytes}`]]);
    say(1);
    await pass();
    expect(bytesOf(sent.take())).toEqual([[`0: ${2 * batchBytes}`]]);
  });

  test("wait while the transport is full", async () => {
    const { sent, stream, position, say, append, pass } = served();
    sent.hasRoom = false;
    say(10_000, position(0, 0, undefined));
    await pass();
    expect(sent.take().length).toBe(1);
    append(0);
    await pass(1_000);
    expect(sent.take()).toEqual([]);
    stream.drained();
    expect(bytesOf(sent.take())).toEqual([[`0: ${batchBytes}`]]);
  });

  test("of a lagging partition are interleaved with others", async () => {
    const { held, sent, position, say, pass } = served(2);
    const large = replicationMessageBytesMax / 2;
    for (const { log } of held) for (let count = 0; count < 4; count += 1) log.appendAsLeader(clientBatch(large), 4, 0);
    say(replicationCreditBytesMax, position(0, 0, undefined), position(1, 0, undefined));
    await pass();
    const quantum = replicationMessageBytesMax;
    const messages = bytesOf(sent.take()).map((entries) => entries.filter((entry) => !entry.endsWith(" 0")));
    expect(messages).toEqual([[`0: ${quantum}`], [`1: ${quantum}`], [`0: ${quantum}`], [`1: ${quantum}`]]);
  });

  test("of a lagging partition are not starved by busy ones", async () => {
    const { held, sent, position, say, append, pass } = served(2);
    held[1]!.log.fill(4, 4, 4);
    say(1, position(0, 0, undefined), position(1, 0, undefined));
    for (let turn = 0; turn < 6; turn += 1) {
      append(0);
      append(0);
      await pass();
      say(1);
    }
    await pass();
    expect(bytesOf(sent.take()).flat()).toContain(`1: ${3 * batchBytes}`);
  });

  test("that exceed the message size are sent alone", async () => {
    const { sent, position, say, append, pass } = served(2);
    say(replicationCreditBytesMax, position(0, 0, undefined), position(1, 0, undefined));
    await pass();
    sent.take();
    append(0);
    append(1, 2 * replicationMessageBytesMax);
    append(0);
    await pass();
    expect(bytesOf(sent.take())).toEqual([
      [`0: ${batchBytes}`],
      [`1: ${2 * replicationMessageBytesMax}`],
      [`0: ${batchBytes}`],
    ]);
  });

  test("on disk are read with bounded concurrency and block no other partition", async () => {
    const { held, sent, position, say, append, pass } = served(coldReadsMax + 3);
    let arrive = () => {};
    const disk = new Promise<void>((resolve) => {
      arrive = resolve;
    });
    const [, ...cold] = held;
    for (const { log } of cold) log.fill(4).disk = disk;
    say(10_000, position(0, 0, undefined), ...cold.map((_, at) => position(at + 1, 0, undefined)));
    append(0);
    await pass();
    expect(bytesOf(sent.take())[0]).toContain(`0: ${batchBytes}`);
    const reads = () => cold.reduce((sum, { log }) => sum + log.reads, 0);
    expect(reads()).toBe(coldReadsMax);
    arrive();
    await pass();
    expect(reads()).toBe(cold.length);
    expect(bytesOf(sent.take()).flat().sort()).toEqual(cold.map((_, at) => `${at + 1}: ${batchBytes}`));
  });

  test("on disk are read one at a time while the node is short of memory", async () => {
    const memory = new Allowance(1);
    const { held, sent, position, say, pass } = served(3, memory);
    const { promise: disk, resolve: arrive } = Promise.withResolvers<void>();
    for (const { log } of held) log.fill(4).disk = disk;
    say(10_000, ...held.map((_, at) => position(at, 0, undefined)));
    await pass();
    sent.take();
    expect(held.map(({ log }) => log.reads)).toEqual([1, 0, 0]);
    expect(memory.held).toBe(topicConfig["max.message.bytes"]);
    arrive();
    await pass();
    expect(bytesOf(sent.take()).flat()).toHaveLength(3);
    expect(memory.held).toBe(0);
  });

  test("on disk are still read when partitions ahead in the queue leave", async () => {
    const { held, position, say, pass } = served(coldReadsMax * 2 + 3);
    const arrivals: (() => void)[] = [];
    for (const { log } of held) log.fill(4).disk = new Promise<void>((resolve) => arrivals.push(resolve));
    say(1, ...held.map((_, at) => position(at, 0, undefined)));
    await pass();
    const reads = () => held.map(({ log }) => log.reads).join("");
    expect(reads()).toBe("11110000000");
    for (let at = 0; at < coldReadsMax; at += 1) {
      // The read exhausts the credit, so the next partition waits for more; then its leadership moves.
      arrivals[at]!();
      await pass();
      say(0, { kind: "leave", id: held[coldReadsMax + at]!.log.id, leaderEpoch: 5, generation: 1 });
      say(batchBytes);
      await pass();
    }
    for (const arrive of arrivals) arrive();
    say(10_000_000);
    await pass();
    expect(reads().slice(-3)).toBe("111");
  });

  test("and watermarks of 1,001 partitions take two messages", async () => {
    const { held, sent, position, say, pass } = served(replicationEntriesMax + 1);
    say(0, ...held.map((_, number) => position(number, 0, undefined)));
    await pass();
    expect(sent.take().map(({ entries }) => entries.length)).toEqual([replicationEntriesMax, 1]);
  });

  test("after a thousand responses still respect the message size", async () => {
    const { held, sent, position, say, append, pass } = served(replicationEntriesMax + 1);
    const last = replicationEntriesMax;
    say(0, position(last, 0, undefined));
    await pass();
    const large = replicationMessageBytesMax - 1_000;
    for (let count = 0; count < 2; count += 1) append(last, large);
    await pass();
    sent.take();
    say(replicationCreditBytesMax, ...held.slice(0, last).map((_, number) => position(number, 0, undefined)));
    await pass();
    const sizes = sent
      .take()
      .flatMap(({ entries }) => entries.map((entry) => (entry.kind === "batches" ? entry.byteLength : 0)));
    expect(sizes.filter((bytes) => bytes > 0)).toEqual([large, large]);
  });

  test("beyond the credit that a follower may add up wait for more", async () => {
    const { sent, position, say, append, pass } = served();
    say(replicationCreditBytesMax, position(0, 0, undefined));
    say(replicationCreditBytesMax);
    await pass();
    sent.take();
    const large = replicationCreditBytesMax / 8;
    for (let count = 0; count < 9; count += 1) append(0, large);
    await pass();
    expect(sent.take().length).toBe(8);
    say(1);
    await pass();
    expect(sent.take().length).toBe(1);
  });

  test("that are corrupt end replication with an error", async () => {
    const { held, sent, position, say, append, pass } = served();
    const { log } = held[0]!;
    log.fill(4, 4);
    const error = new CorruptionError("a.log", 7, "a bit has turned");
    log.read = () => ({ kind: "damaged", error, from: toOffset(0), resumeAt: toOffset(1) });
    say(10_000, position(0, 0, undefined));
    await pass();
    expect(sent.take().at(-1)!.entries).toMatchObject([{ kind: "refused", failure: { code: "CORRUPT_MESSAGE" } }]);
    append(0);
    await pass();
    expect(sent.take()).toEqual([]);
  });
});

describe("beside partitions that catch up outside the ISR", () => {
  const large = replicationMessageBytesMax;

  /** Partition 0 is in sync. The follower lacks three committed batches of each other one. */
  async function catchingUp(count: number, disk?: () => Promise<void>) {
    const rig = served(count + 1);
    const { held, sent, position, say, append, pass } = rig;
    const positions = [position(0, 0, undefined)];
    for (let number = 1; number <= count; number += 1) {
      const { partition, log } = held[number]!;
      partition.configure({ ...topicConfig, "min.insync.replicas": 1 });
      partition.lead({ ...state, partitionEpoch: 1, inSyncReplicas: [1] });
      for (let batch = 0; batch < 3; batch += 1) append(number, large);
      log.syncTo(3);
      expect(partition.highWatermark).toBe(3);
      log.disk = disk?.();
      positions.push(position(number, 0, undefined));
    }
    say(0, ...positions);
    await pass();
    sent.take();
    const grant = async (creditBytes: number) => {
      say(creditBytes);
      await pass();
      return bytesOf(sent.take()).flat();
    };
    return { ...rig, grant };
  }

  test("an in-sync partition gets the next credit", async () => {
    const { append, grant } = await catchingUp(2);
    append(0);
    expect(await grant(batchBytes)).toEqual([`0: ${batchBytes}`]);
    expect(await grant(large)).toEqual([`1: ${large}`]);
  });

  test("an in-sync partition finds credit that they have left", async () => {
    const { append, grant } = await catchingUp(2);
    expect(await grant(large + 2 * batchBytes)).toEqual([`1: ${large}`]);
    append(0);
    expect(await grant(0)).toEqual([`0: ${batchBytes}`]);
  });

  test("an in-sync partition that fills the link still leaves them turns", async () => {
    const { append, grant } = await catchingUp(2);
    for (let batch = 0; batch < 20; batch += 1) append(0, large);
    const ahead = Array.from({ length: awaitedBytesMax / large }, () => `0: ${large}`);
    expect(await grant(2 * (awaitedBytesMax + large))).toEqual([...ahead, `1: ${large}`, ...ahead, `2: ${large}`]);
  });

  test("an in-sync partition gets the next disk read", async () => {
    const arrivals: (() => void)[] = [];
    const { held, append, grant } = await catchingUp(
      coldReadsMax + 2,
      () => new Promise((done) => arrivals.push(done)),
    );
    await grant(replicationCreditBytesMax);
    held[0]!.log.disk = Promise.resolve();
    held[0]!.log.fill(5);
    append(0);
    expect(await grant(0)).toEqual([]);
    arrivals[0]!();
    expect((await grant(0)).slice(0, 2)).toEqual([`1: ${large}`, `0: ${2 * batchBytes}`]);
  });
});

test("the high watermark travels with batches, and soon without any", async () => {
  const { held, sent, position, progress, say, append, pass } = served();
  say(10_000, position(0, 0, undefined));
  append(0);
  await pass();
  held[0]!.log.syncTo(1);
  say(0, progress(0, 1));
  await pass();
  sent.take();
  append(0);
  await pass();
  expect(sent.take()).toMatchObject([{ entries: [{ highWatermark: 1, byteLength: batchBytes }] }]);
  held[0]!.log.syncTo(2);
  say(0, progress(0, 2));
  await pass(watermarkDelayMs / 2);
  expect(sent.take()).toEqual([]);
  await pass(2 * watermarkDelayMs);
  expect(sent.take()).toMatchObject([{ entries: [{ highWatermark: 2, byteLength: 0 }] }]);
  await pass(10 * watermarkDelayMs);
  expect(sent.take()).toEqual([]);
});

test("on a busy stream, a high watermark joins the batches of another partition", async () => {
  const { held, sent, position, progress, say, append, pass } = served(2);
  say(100_000, position(0, 0, undefined), position(1, 0, undefined));
  append(0);
  await pass();
  held[0]!.log.syncTo(1);
  say(0, progress(0, 1));
  sent.take();
  for (let count = 0; count < 10; count += 1) {
    append(1);
    await pass(watermarkDelayMs / 4);
  }
  const messages = sent.take();
  expect(messages).toHaveLength(10);
  expect(messages.flatMap(({ entries }) => entries.filter(({ id }) => id.partition === 0))).toMatchObject([
    { highWatermark: 1, byteLength: 0 },
  ]);
});

describe("a position", () => {
  const responseTo = async (say: (rig: ReturnType<typeof served>) => void) => {
    const rig = served();
    rig.held[0]!.log.fill(3, 3, 4);
    say(rig);
    await rig.pass();
    return rig.sent.take().flatMap(({ entries }) => entries);
  };

  test("that diverges is corrected and gets no batches", async () => {
    expect(await responseTo(({ say, position }) => say(10_000, position(0, 3, 3)))).toEqual([
      { kind: "diverging", id: expect.anything(), leaderEpoch: 5, generation: 1, epoch: 3, endOffset: 2 },
    ]);
  });

  test("in another epoch than the leader's is rejected", async () => {
    const code = async (epoch: number) =>
      (await responseTo(({ say, position }) => say(10_000, position(0, 3, 4, 1, epoch))))[0];
    expect(await code(4)).toMatchObject({ kind: "refused", leaderEpoch: 4, failure: { code: "FENCED_LEADER_EPOCH" } });
    expect(await code(6)).toMatchObject({ kind: "refused", leaderEpoch: 6, failure: { code: "UNKNOWN_LEADER_EPOCH" } });
  });

  test("of an unknown partition is rejected", async () => {
    const responses = await responseTo(({ say, position }) => say(10_000, position(7, 0, undefined)));
    expect(responses).toMatchObject([{ kind: "refused", failure: { code: "UNKNOWN_TOPIC_OR_PARTITION" } }]);
  });

  test("ends when the leadership does: the follower is told to ask again", async () => {
    const { held, sent, position, say, pass } = served();
    say(10_000, position(0, 0, undefined));
    await pass();
    sent.take();
    held[0]!.partition.follow({ leader: 2, leaderEpoch: 6 });
    await pass();
    expect(sent.take()).toMatchObject([
      { entries: [{ kind: "refused", leaderEpoch: 5, failure: { code: "NOT_LEADER_OR_FOLLOWER" } }] },
    ]);
  });

  test("repeated without reading the responses closes the stream", () => {
    const { sent, position, say } = served();
    const entries = Array.from({ length: 1_000 }, () => position(7, 0, undefined));
    for (let said = 0; said < replicationResponsesMax; said += 1_000) say(0, ...entries);
    expect(sent.end).toBeUndefined();
    say(0, position(7, 0, undefined));
    expect(sent.end).toMatchObject({ code: "THROTTLING_QUOTA_EXCEEDED" });
  });
});

describe("what a follower reports", () => {
  function written() {
    const rig = served();
    const { held, position, say, append } = rig;
    say(10_000, position(0, 0, undefined));
    append(0);
    append(0);
    held[0]!.log.syncTo(2);
    return { ...rig, log: held[0]!.log as LogInMemory, partition: held[0]!.partition };
  }

  test("in another epoch or generation has no effect", () => {
    const { partition, progress, say } = written();
    say(0, progress(0, 2, 1, 4), progress(0, 2, 2), progress(0, 2, 1, 6));
    expect(partition.highWatermark).toBe(0);
    say(0, progress(0, 2));
    expect(partition.highWatermark).toBe(2);
  });

  test("beyond what it was sent ends its stream", () => {
    const { partition, sent, progress, say } = written();
    say(0, progress(0, 3));
    expect(sent.end).toMatchObject({ code: "INVALID_REQUEST" });
    expect(partition.highWatermark).toBe(0);
  });

  test("after its stream closed has no effect", () => {
    const { partition, stream, progress, say } = written();
    stream.close();
    say(0, progress(0, 2));
    expect(partition.highWatermark).toBe(0);
  });

  test("shows whether it can join the ISR", () => {
    const { partition, joining, position, progress, say } = written();
    partition.lead({ ...state, leaderEpoch: 6, partitionEpoch: 1, inSyncReplicas: [1] });
    say(0, position(0, 1, 5, 2, 6));
    const { leadership } = partition.led(undefined);
    expect(leadership.proposeIsr()).toBeUndefined();
    say(0, progress(0, 1, 2, 6));
    expect(leadership.proposeIsr()).toBeUndefined();
    joining.length = 0;
    say(0, position(0, 2, 5, 3, 6));
    expect(joining).toEqual([partition]);
    expect(leadership.proposeIsr()?.members).toEqual([1, 2]);
  });
});

describe("a batch in a slab", () => {
  async function appended() {
    const rig = served();
    rig.say(1e6, rig.position(0, 0, undefined));
    await rig.pass();
    const batch = slabs.take(20_000);
    batch.set(clientBatch(20_000));
    rig.held[0].partition.led(undefined).leadership.append(batch, 0);
    release(batch);
    return { ...rig, batch };
  }

  test("is held until it has been sent", async () => {
    const { sent, batch, pass } = await appended();
    const seen = [];
    sent.send = ({ entries }) => seen.push(entries[0].chunks[0].buffer === batch.buffer, batch.at(-1)) > 0;
    await pass();
    expect(seen).toEqual([true, 0]);
    expect(() => retain(batch)).toThrow("after its last release");
  });

  test("is released if the stream closes first", async () => {
    const { stream, batch, pass } = await appended();
    stream.closed();
    await pass();
    expect(() => retain(batch)).toThrow("after its last release");
  });
});
