// The follower end of a replication stream.

import type { FollowerMessage, LeaderEntry, LeaderMessage, PeerStreamEvents } from "@varve/api";
import { ClusterError, toOffset } from "@varve/model";
import { FollowerStream } from "@varve/partition";
import { stampBatch } from "@varve/record";
import { Allowance, release, retain, slabs } from "@varve/runtime";
import { describe, expect, test } from "vitest";
import { replicationOverdraftBytesMax, replicationWindowBytes } from "../src/replication/follower-stream.ts";
import { linkWindowBytesMin } from "../src/replication/link-window.ts";
import { capacityWaitMsMax, positionRetryMsMin } from "../src/replication/replica-fetcher.ts";
import { batchBytes, clientBatch } from "./log-in-memory.ts";
import { partitionOf, SentMessages, stage } from "./stream-rig.ts";

/** Creates `count` partitions that follow broker 2 in epoch 5 over one stream, their logs filled with `epochs`. */
function copying(count = 1, ...epochs: readonly number[]) {
  const { ports, pass } = stage();
  const held = Array.from({ length: count }, (_, number) => partitionOf(number));
  const sent = new SentMessages<FollowerMessage>();
  let events: PeerStreamEvents<LeaderMessage> | undefined;
  const ends: unknown[] = [];
  const available = { bytes: 2 ** 30 };
  const memory = new Allowance(2 ** 30, () => available.bytes);
  const stream = new FollowerStream({
    memory,
    clock: ports.clock,
    logger: ports.logger,
    open: (given) => {
      events = given;
      return sent;
    },
    closed: (error) => ends.push(error),
  });
  for (const { log, partition } of held) {
    log.fill(...epochs);
    stream.follow(partition.follow({ leader: 2, leaderEpoch: 5 })!);
  }
  const hear = (...entries: LeaderEntry[]) => events!.message({ entries });
  /**
   * The fields that identify partition `number` in a stream entry. The partitions report their positions in order,
   * each with the next generation, so the generation is `number + 1` at first.
   */
  const subject = (number: number, generation = number + 1, leaderEpoch = 5) => ({
    id: held[number]!.log.id,
    leaderEpoch,
    generation,
  });
  /** Builds a leader's entry with `batchCount` batches from offset `base` on, in epoch 5 by default. */
  const batches = (
    number: number,
    base: number,
    batchCount: number,
    { generation = number + 1, leaderEpoch = 5, highWatermark = 0, logStart = 0, bytes = batchBytes } = {},
  ): LeaderEntry => {
    const chunks = Array.from({ length: batchCount }, (_, at) => {
      const batch = clientBatch(bytes);
      stampBatch(batch, 0, base + at, leaderEpoch);
      return batch;
    });
    const byteLength = chunks.reduce((bytes, { length }) => bytes + length, 0);
    const marks = { highWatermark: toOffset(highWatermark), logStart: toOffset(logStart) };
    return { kind: "batches", ...subject(number, generation, leaderEpoch), ...marks, chunks, byteLength };
  };
  return {
    available,
    memory,
    held,
    log: held[0]!.log,
    partition: held[0]!.partition,
    sent,
    stream,
    ends,
    hear,
    subject,
    batches,
    pass,
    ports,
  };
}

/** The message that grants the rest of the replication window, once a burst has shown the link to be fast. */
const restOfWindow = { entries: [], creditBytes: replicationWindowBytes - linkWindowBytesMin };

test("sends each log's position and grants the smallest link window", async () => {
  const { sent, pass, subject } = copying(2, 3, 4);
  await pass();
  const position = { kind: "position", lastEpoch: 4, logEnd: 2, durableEnd: 2, logStart: 0 };
  expect(sent.take()).toEqual([
    {
      entries: [
        { ...position, ...subject(0) },
        { ...position, ...subject(1) },
      ],
      creditBytes: linkWindowBytesMin,
    },
  ]);
});

test("progress from one group commit is sent in one message", async () => {
  const { held, sent, hear, batches, pass } = copying(3);
  await pass();
  sent.take();
  hear(batches(0, 0, 1), batches(1, 0, 2), batches(2, 0, 3));
  await pass();
  expect(sent.take()).toEqual([]);
  for (const { log } of held) log.syncTo(log.logEnd);
  await pass();
  const [message, ...more] = sent.take();
  expect(more).toEqual([]);
  expect(message!.entries.map((entry) => entry.kind === "progress" && entry.durableEnd)).toEqual([1, 2, 3]);
});

test("with durability=replicated what was appended is reported at once", async () => {
  const { partition, sent, hear, batches, pass } = copying();
  await partition.configure({ ...partition.config, durability: "replicated" });
  await pass();
  sent.take();
  hear(batches(0, 0, 2));
  await pass();
  expect(sent.take()).toMatchObject([{ entries: [{ kind: "progress", logEnd: 2, durableEnd: 0 }] }]);
});

test("a diverged log is truncated, resends its position and drops stale entries", async () => {
  const { log, sent, hear, subject, batches, pass } = copying(1, 3, 4, 4);
  await pass();
  sent.take();
  hear({ kind: "diverging", ...subject(0), epoch: 3, endOffset: toOffset(2) });
  hear(batches(0, 3, 1));
  await pass();
  expect(log.epochs).toEqual([3]);
  expect(sent.take()).toMatchObject([{ entries: [{ kind: "position", generation: 2, lastEpoch: 3, logEnd: 1 }] }]);
  hear(batches(0, 1, 1), batches(0, 1, 2, { generation: 2 }));
  expect(log.epochs).toEqual([3, 5, 5]);
});

test("a log that ends below the leader's start is reset to it", async () => {
  const { log, sent, hear, subject, pass } = copying(1, 3);
  await pass();
  sent.take();
  hear({ kind: "out-of-range", ...subject(0), logStart: toOffset(40) });
  await pass();
  expect([log.logStart, log.logEnd]).toEqual([40, 40]);
  expect(sent.take()).toMatchObject([
    { entries: [{ kind: "position", generation: 2, lastEpoch: undefined, logEnd: 40 }] },
  ]);
});

test("a partly deleted first batch is appended, then the log start matches the leader's", async () => {
  const { log, hear, subject, batches, pass } = copying(1, 3);
  await pass();
  hear({ kind: "out-of-range", ...subject(0), logStart: toOffset(41) });
  await pass();
  hear(batches(0, 40, 3, { generation: 2, logStart: 41 }));
  await pass();
  expect([log.logStart, log.logEnd]).toEqual([41, 43]);
});

test("never truncates batches of the current leader epoch", async () => {
  const { log, hear, subject, pass } = copying(1, 4, 5);
  await pass();
  hear({ kind: "diverging", ...subject(0), epoch: 4, endOffset: toOffset(1) });
  await pass();
  expect(log.epochs).toEqual([4, 5]);
});

test("sends no position to a leader older than the log", async () => {
  const { sent, pass } = copying(1, 4, 6);
  await pass();
  expect(sent.take()).toEqual([]);
});

test("watermarks are capped at the log end", async () => {
  const { log, partition, hear, batches, pass } = copying();
  await pass();
  hear(batches(0, 0, 3, { highWatermark: 9, logStart: 1 }));
  await pass();
  expect([partition.highWatermark, log.highWatermark, log.logStart]).toEqual([3, 3, 1]);
});

test("a deletion survives disk errors, further deletions and a leader change", async () => {
  const { log, partition, hear, batches, pass } = copying();
  await pass();
  const raiseLogStart = log.raiseLogStart.bind(log);
  let rejections = 3;
  log.raiseLogStart = async (start) => {
    rejections -= 1;
    if (rejections >= 0) throw new ClusterError("KAFKA_STORAGE_ERROR", "no file is left to open");
    await raiseLogStart(start);
  };
  hear(batches(0, 0, 3, { logStart: 1 }), batches(0, 3, 0, { logStart: 2 }));
  partition.lead({ leader: 1, leaderEpoch: 6, partitionEpoch: 1, replicas: [1, 2], inSyncReplicas: [1, 2] });
  await pass(positionRetryMsMin * 8);
  expect([log.logStart, log.logEnd]).toEqual([2, 3]);
});

describe("a log under backpressure", () => {
  test("buffers batches, withholds their credit and resumes in order", async () => {
    const { log, sent, hear, batches, pass } = copying();
    await pass();
    sent.take();
    let relieve = () => {};
    log.full = new Promise((resolve) => {
      relieve = resolve;
    });
    const count = 4;
    hear(batches(0, 0, count, { bytes: replicationWindowBytes / count }), batches(0, count, 1));
    await pass();
    expect([log.logEnd, sent.take()]).toEqual([0, [restOfWindow]]);
    log.full = undefined;
    relieve();
    await pass();
    expect(log.logEnd).toBe(count + 1);
    expect(sent.take()).toMatchObject([{ entries: [], creditBytes: log.byteLength }]);
  });

  test("grants only its share of the node's memory, and counts what it buffers until the stream ends", async () => {
    const { available, memory, log, sent, hear, batches, pass, stream } = copying();
    available.bytes = replicationWindowBytes / 2;
    memory.sharers += 1;
    await pass();
    log.full = new Promise(() => {});
    hear(batches(0, 0, 1, { bytes: replicationWindowBytes / 4 }));
    await pass();
    expect(sent.take().reduce((sum, { creditBytes }) => sum + creditBytes, 0)).toBe(replicationWindowBytes / 4);
    expect(memory.held).toBe(replicationWindowBytes / 4);
    stream.close();
    expect(memory).toMatchObject({ held: 0, sharers: 1 });
  });

  test("eventually leaves the stream to free its credit, then rejoins", async () => {
    const { log, sent, hear, subject, batches, pass } = copying();
    await pass();
    sent.take();
    let relieve = () => {};
    log.full = new Promise((resolve) => {
      relieve = resolve;
    });
    const held = batches(0, 0, 4, { bytes: replicationWindowBytes / 4 });
    hear(held);
    await pass(capacityWaitMsMax - 100);
    expect(sent.take()).toEqual([restOfWindow]);
    await pass(200);
    expect(sent.take()).toEqual([
      { entries: [{ kind: "leave", ...subject(0) }], creditBytes: held.kind === "batches" && held.byteLength },
    ]);
    log.full = undefined;
    relieve();
    await pass();
    expect(sent.take()).toMatchObject([{ entries: [{ kind: "position", generation: 2, logEnd: 0 }] }]);
  });

  test("bounds what a leader sends: its credit and the largest batch; one more ends the stream", async () => {
    const { log, sent, hear, batches, pass } = copying();
    await pass();
    log.full = new Promise(() => {});
    hear(
      batches(0, 0, 4, { bytes: replicationWindowBytes / 4 }),
      batches(0, 4, 1, { bytes: replicationOverdraftBytesMax }),
    );
    expect(sent.end).toBeUndefined();
    hear(batches(0, 5, 1));
    expect(sent.end).toMatchObject({ code: "INVALID_REQUEST", message: expect.stringContaining("without credit") });
  });

  test("keeps the newest watermarks only, however often they move meanwhile", async () => {
    const { log, hear, batches, pass } = copying();
    await pass();
    let relieve = () => {};
    log.full = new Promise((resolve) => {
      relieve = resolve;
    });
    const learned: number[] = [];
    log.noteHighWatermark = (highWatermark) => learned.push(highWatermark);
    hear(batches(0, 0, 3));
    for (let highWatermark = 1; highWatermark <= 3; highWatermark += 1)
      hear(batches(0, 3, 0, { highWatermark, logStart: highWatermark - 1 }));
    log.full = undefined;
    relieve();
    await pass();
    expect([learned, log.logStart, log.logEnd]).toEqual([[3], 2, 3]);
  });

  test("ignores data from an epoch that has since ended", async () => {
    const { log, partition, hear, batches, pass } = copying();
    await pass();
    let relieve = () => {};
    log.full = new Promise((resolve) => {
      relieve = resolve;
    });
    hear(batches(0, 0, 1));
    partition.lead({ leader: 1, leaderEpoch: 6, partitionEpoch: 1, replicas: [1, 2], inSyncReplicas: [1, 2] });
    log.full = undefined;
    relieve();
    await pass();
    expect(log.logEnd).toBe(0);
  });
});

test("a rejected position is resent with backoff", async () => {
  const { sent, hear, subject, pass } = copying();
  await pass();
  sent.take();
  const reject = (generation: number) =>
    hear({ kind: "refused", ...subject(0, generation), failure: { code: "UNKNOWN_LEADER_EPOCH", message: "not yet" } });
  reject(1);
  await pass(positionRetryMsMin + 2);
  expect(sent.take()).toMatchObject([{ entries: [{ kind: "position", generation: 2 }] }]);
  reject(2);
  await pass(positionRetryMsMin + 2);
  expect(sent.take()).toEqual([]);
  await pass(positionRetryMsMin);
  expect(sent.take()).toMatchObject([{ entries: [{ kind: "position", generation: 3 }] }]);
});

test("a partition that is left and followed again in the same epoch resumes with the next generation", async () => {
  const { partition, sent, stream, subject, pass } = copying();
  await pass();
  sent.take();
  stream.leave(partition.id);
  partition.becomeIdle();
  stream.follow(partition.follow({ leader: 2, leaderEpoch: 5 })!);
  await pass();
  expect(sent.take()).toMatchObject([
    {
      entries: [
        { kind: "leave", ...subject(0) },
        { kind: "position", ...subject(0, 2) },
      ],
    },
  ]);
});

test("no generation is used twice on a stream, whichever partitions come and go", async () => {
  const { held, sent, stream, pass } = copying(3);
  await pass();
  stream.leave(held[1]!.partition.id);
  held[1]!.partition.becomeIdle();
  stream.follow(held[1]!.partition.follow({ leader: 2, leaderEpoch: 5 })!);
  await pass();
  const positions = sent.take().flatMap(({ entries }) => entries.filter(({ kind }) => kind === "position"));
  expect(positions.map(({ id, generation }) => [id.partition, generation])).toEqual([
    [0, 1],
    [1, 2],
    [2, 3],
    [1, 4],
  ]);
});

test("reports a close once, and only if the peer closed", async () => {
  const one = copying();
  one.stream.closed(undefined);
  one.stream.closed(undefined);
  expect(one.ends).toEqual([undefined]);
  const other = copying();
  other.stream.close();
  other.stream.closed(undefined);
  expect([other.ends, other.sent.end]).toEqual([[], "orderly"]);
});

test.each(["appended", "dropped"])(
  "a borrowed batch that waits for the log is held until it is %s",
  async (outcome) => {
    const { log, stream, hear, batches, pass } = copying();
    await pass();
    const full = Promise.withResolvers();
    log.full = full.promise;
    const entry = batches(0, 0, 1, { bytes: 20_000 });
    const chunk = slabs.take(20_000);
    chunk.set(entry.chunks[0]);
    hear({ ...entry, chunks: [chunk] });
    release(chunk);
    if (outcome === "dropped") stream.close();
    log.full = undefined;
    full.resolve();
    await pass();
    expect(log.epochs).toEqual(outcome === "appended" ? [5] : []);
    expect(() => retain(chunk)).toThrow("after its last release");
  },
);
