// The checker finds each anomaly when it is planted in a history.

import { expect, test } from "vitest";
import { type AnomalyType, anomalyTable } from "./checker/anomaly.ts";
import { check, strict } from "./checker/check.ts";
import { acknowledgedMin, whyInconclusive } from "./checker/inconclusive.ts";
import { fromNdjson, History, toNdjson } from "./history.ts";
import { HistoryBuilder, sent, withTopic } from "./history-builder.ts";

const planted: readonly (readonly [what: string, finds: readonly AnomalyType[], told: HistoryBuilder])[] = [
  [
    "one offset that gives two values",
    ["inconsistent-offsets"],
    withTopic()
      .send(1, 1, "0:10")
      .step(2, sent(2, 1, "-:20", { outcome: "info" }), "info")
      .assign(3, [1])
      .poll(3, 1, "0:10")
      .assign(4, [1])
      .poll(4, 1, "0:20"),
  ],
  [
    "an acknowledgement of an offset at which another value is read",
    ["inconsistent-offsets", "lost-write"],
    withTopic()
      .send(1, 1, "0:10")
      .step(2, sent(2, 1, "-:20", { outcome: "info" }), "info")
      .assign(3, [1])
      .poll(3, 1, "0:20"),
  ],
  [
    "a value at two offsets",
    ["duplicate", "int-nonmonotonic-poll"],
    withTopic().send(1, 1, "0:10").readAll(1, "0:10 1:10"),
  ],
  [
    "an acknowledged value below one that was read",
    ["lost-write", "offset-gap", "int-poll-skip"],
    withTopic().send(1, 1, "0:10 1:11 2:12").assign(3, [1]).poll(3, 1, "0:10 2:12"),
  ],
  [
    "a read of a failed send",
    ["G1a"],
    withTopic()
      .step(1, sent(1, 1, "-:10", { outcome: "fail" }), "fail")
      .readAll(1, "0:10"),
  ],
  [
    "a value that is read before it is sent",
    ["precommitted-read"],
    withTopic().assign(3, [1]).poll(3, 1, "0:10").send(1, 1, "0:10").readAll(1, "0:10"),
  ],
  [
    "a value before one of another producer that had been acknowledged",
    ["append-below-acked"],
    withTopic().send(1, 1, "1:10").send(2, 1, "0:20").readAll(1, "0:20 1:10"),
  ],
  [
    "a poll that goes back",
    ["offset-gap", "int-nonmonotonic-poll"],
    withTopic().send(1, 1, "0:10 1:11").assign(3, [1]).poll(3, 1, "0:10 1:11 0:10"),
  ],
  [
    "a poll that leaves values out after the one before it",
    ["offset-gap", "poll-skip"],
    withTopic()
      .send(1, 1, "0:10 1:11 2:12")
      .assign(2, [1])
      .poll(2, 1, "0:10 1:11 2:12")
      .assign(3, [1])
      .poll(3, 1, "0:10")
      .poll(3, 1, "2:12"),
  ],
  [
    "a poll that repeats the previous poll's records",
    ["offset-gap", "nonmonotonic-poll"],
    withTopic().send(1, 1, "0:10").assign(3, [1]).poll(3, 1, "0:10").poll(3, 1, "0:10"),
  ],
  [
    "one send in the wrong order",
    ["int-nonmonotonic-send"],
    withTopic().send(1, 1, "1:10 0:11").readAll(1, "0:11 1:10"),
  ],
  [
    "two sends of one producer in the wrong order",
    ["append-below-acked", "nonmonotonic-send"],
    withTopic().send(1, 1, "1:10").send(1, 1, "0:11").readAll(1, "0:11 1:10"),
  ],
  [
    "an acknowledged value that is not there at the end",
    ["unseen", "watermark-below-acked"],
    withTopic().send(1, 1, "0:10").readAll(1, "").topic(2),
  ],
  [
    "an acknowledged value that a power cut took from a durable topic",
    ["unseen", "watermark-below-acked"],
    withTopic().send(1, 1, "0:10").fault("power-cut").readAll(1, ""),
  ],
  [
    "acks=all of a replicated topic, lost in a process crash",
    ["unseen", "watermark-below-acked"],
    new HistoryBuilder()
      .topic(1, { durability: "replicated" })
      .send(1, 1, "0:10")
      .fault("process-death")
      .readAll(1, ""),
  ],
  [
    "acks=all of a replicated topic, lost with one of the two that had it, which died twice",
    ["unseen", "watermark-below-acked"],
    new HistoryBuilder()
      .topic(1, { durability: "replicated", replicas: 3, inSyncMin: 2 })
      .send(1, 1, "0:10")
      .fault("power-cut", "n1")
      .fault("power-cut", "n1")
      .rest()
      .readAll(1, ""),
  ],
  [
    "acks=all of a durable topic, lost with one disk of the two that had it",
    ["unseen", "watermark-below-acked"],
    new HistoryBuilder()
      .topic(1, { replicas: 3, inSyncMin: 2 })
      .send(1, 1, "0:10")
      .fault("disk-lost", "n1")
      .rest()
      .readAll(1, ""),
  ],
  [
    "acks=leader of three replicas, lost while nothing happened to them",
    ["unseen"],
    new HistoryBuilder()
      .topic(1, { replicas: 3, inSyncMin: 2 })
      .rest()
      .send(1, 1, "0:10", { acks: "leader" })
      .readAll(1, ""),
  ],
  ["acks=leader, lost without a crash", ["unseen"], withTopic().send(1, 1, "0:10", { acks: "leader" }).readAll(1, "")],
  ["a value that no producer sent", ["unexpected-read"], withTopic().readAll(1, "0:66")],
  [
    "a value in a partition that it was not sent to",
    ["unexpected-read"],
    withTopic()
      .topic(2)
      .step(1, sent(1, 1, "-:10", { outcome: "info" }), "info")
      .readAll(2, "0:10"),
  ],
  [
    "a value with an unknown outcome that was read and then lost",
    ["lost-consumed"],
    withTopic()
      .step(1, sent(1, 1, "-:10", { outcome: "info" }), "info")
      .assign(2, [1])
      .poll(2, 1, "0:10")
      .fault("power-cut")
      .readAll(1, ""),
  ],
  [
    "a hole, where a crash may only lose a suffix",
    ["hole-below-acked"],
    new HistoryBuilder()
      .topic(1, { durability: "replicated" })
      .send(1, 1, "0:10")
      .send(1, 1, "1:11")
      .fault("power-cut")
      .assign(91, [1], { kind: "offset", offset: 1 })
      .poll(91, 1, "1:11", true),
  ],
  [
    "a record below a log start that had been raised",
    ["resurrected", "wrong-start"],
    withTopic()
      .send(1, 1, "0:10")
      .step(3, { f: "delete-records", key: 1, before: 1, logStart: 1 })
      .assign(4, [1])
      .poll(4, 1, "0:10"),
  ],
  [
    "a record of a deleted topic in the one of the same name",
    ["resurrected"],
    withTopic()
      .send(1, 1, "0:10")
      .step(0, { f: "delete-topic", value: [1] })
      .topic(2, { predecessor: 1 })
      .readAll(2, "0:10"),
  ],
  [
    "a deleted topic that is still read",
    ["resurrected"],
    withTopic()
      .send(1, 1, "0:10")
      .step(0, { f: "delete-topic", value: [1] })
      .assign(4, [1])
      .poll(4, 1, "0:10"),
  ],
  [
    "offsets that jump although no value is known in between",
    ["offset-gap"],
    withTopic().send(1, 1, "0:10 5:11").assign(3, [1]).poll(3, 1, "0:10 5:11"),
  ],
  [
    "a consumer that starts after the offset that it asked for",
    ["wrong-start"],
    withTopic()
      .send(1, 1, "0:10 1:11")
      .assign(2, [1])
      .poll(2, 1, "0:10 1:11")
      .assign(3, [1], { kind: "offset", offset: 0 })
      .poll(3, 1, "1:11"),
  ],
  [
    "a consumer from the start that starts after it",
    ["wrong-start"],
    withTopic()
      .send(1, 1, "0:10 1:11")
      .assign(2, [1])
      .poll(2, 1, "0:10 1:11")
      .assign(3, [1])
      .poll(3, 1, "1:11")
      .bounds(1, 0, 2),
  ],
  [
    "a consumer that starts at the end and receives earlier records",
    ["wrong-start"],
    withTopic().send(1, 1, "0:10").assign(3, [1], { kind: "latest" }).poll(3, 1, "0:10"),
  ],
  [
    "a consumer from a time that passes over a record of that time",
    ["wrong-start"],
    withTopic()
      .send(1, 1, "0:10", { timestampMs: 100 })
      .send(1, 1, "1:11", { timestampMs: 200 })
      .assign(2, [1])
      .poll(2, 1, "0:10 1:11")
      .assign(3, [1], { kind: "timestamp", timestampMs: 100 })
      .poll(3, 1, "1:11"),
  ],
  [
    "a consumer from a time that is given an older record",
    ["wrong-start"],
    withTopic()
      .send(1, 1, "0:10", { timestampMs: 100 })
      .send(1, 1, "1:11", { timestampMs: 200 })
      .assign(3, [1], { kind: "timestamp", timestampMs: 150 })
      .poll(3, 1, "0:10 1:11"),
  ],
  [
    "a deposed leader, which reports an old high watermark",
    ["watermark-below-acked"],
    new HistoryBuilder()
      .topic(1, { replicas: 3, inSyncMin: 2 })
      .send(1, 1, "0:10")
      .fault("isolate")
      .send(1, 1, "1:11")
      .bounds(1, 0, 1),
  ],
  [
    "a consumer from the end of a deposed leader",
    ["wrong-start"],
    new HistoryBuilder()
      .topic(1, { replicas: 3, inSyncMin: 2 })
      .fault("isolate")
      .send(1, 1, "0:10")
      .assign(3, [1], { kind: "latest" })
      .poll(3, 1, "0:10"),
  ],
  ["an end that was not read", ["final-gap"], withTopic().send(1, 1, "0:10").readAll(1, "0:10", 0, 2)],
  ["a high watermark that falls", ["watermark-fell"], withTopic().bounds(1, 0, 3).bounds(1, 0, 2)],
  [
    "a high watermark that falls after a process crash, in a replicated topic",
    ["watermark-fell"],
    new HistoryBuilder().topic(1, { durability: "replicated" }).bounds(1, 0, 3).fault("process-death").bounds(1, 0, 2),
  ],
  [
    "a high watermark of three replicas that falls, and stays there after recovery",
    ["watermark-fell"],
    new HistoryBuilder()
      .topic(1, { replicas: 3, inSyncMin: 2 })
      .bounds(1, 0, 3)
      .fault("isolate")
      .rest()
      .bounds(1, 0, 2),
  ],
  [
    "a high watermark below what was acknowledged",
    ["watermark-below-acked"],
    withTopic().send(1, 1, "0:10 1:11").bounds(1, 0, 1),
  ],
  [
    "a log start that falls",
    ["log-start-fell"],
    withTopic().step(3, { f: "delete-records", key: 1, before: 2, logStart: 2 }).bounds(1, 1, 3),
  ],
  [
    "retention that leaves nothing",
    ["log-start-rose"],
    new HistoryBuilder().topic(1, { isRetained: true }).send(1, 1, "0:10 1:11").bounds(1, 0, 2).bounds(1, 2, 2),
  ],
  ["a log start that rises by itself", ["log-start-rose"], withTopic().bounds(1, 1, 3)],
];

for (const [what, finds, told] of planted) {
  test(`${finds.join(", ")}: ${what}`, () => {
    expect(told.anomalies()).toEqual([...finds].sort());
  });
}

test("each anomaly of the table but the one that is always allowed is planted above", () => {
  const found = new Set(planted.flatMap(([, finds]) => finds));
  expect(Object.keys(anomalyTable).filter((type) => !found.has(type as AnomalyType))).toEqual(["int-send-skip"]);
});

test("an anomaly that the options allow does not count", () => {
  const { events } = withTopic().bounds(1, 0, 3).bounds(1, 0, 2).history;
  expect(check(events, { ...strict, allowed: ["watermark-fell"] }).isValid).toBe(true);
});

test.for([
  { isIdempotent: false, movedKey: "k", finds: [] },
  { isIdempotent: true, movedKey: "k", finds: ["unexpected-read"] },
  { isIdempotent: false, movedKey: undefined, finds: ["unexpected-read"] },
])("only a growth may leave a copy in another partition, and only without idempotence: %j", ({ finds, ...rules }) => {
  const history = withTopic()
    .topic(2)
    .send(1, 2, "0:10", { isPlaced: true, ...rules });
  expect(history.readAll(1, "0:10").readAll(2, "0:10").anomalies()).toEqual(finds);
});

test("hasHoles allows offset gaps, but not skipping a known value", () => {
  const holes = withTopic().send(1, 1, "0:10 5:11").assign(3, [1]).poll(3, 1, "0:10 5:11").history.events;
  expect(check(holes, { ...strict, hasHoles: true }).isValid).toBe(true);
  const skip = withTopic().send(1, 1, "0:10 2:11 5:12").assign(3, [1]).poll(3, 1, "0:10 5:12").history.events;
  expect(check(skip, { ...strict, hasHoles: true }).anomalies.map(({ type }) => type)).toContain("int-poll-skip");
});

test("a history with too few operations or no read after the last fault is inconclusive", () => {
  const records = (from: number, count: number) =>
    Array.from({ length: count }, (_, at) => `${from + at}:${from + at}`).join(" ");
  const busy = () => withTopic().send(1, 1, records(0, acknowledgedMin)).fault("power-cut");
  expect(whyInconclusive(busy().readAll(1, records(0, acknowledgedMin)).history.events)).toEqual([]);
  expect(whyInconclusive(busy().assign(2, [1]).poll(2, 1, "").bounds(1, 0, acknowledgedMin).history.events)).toEqual([
    "nothing was read after the last fault",
  ]);
  expect(
    whyInconclusive(
      withTopic()
        .send(1, 1, records(0, acknowledgedMin - 1))
        .readAll(1, "0:0").history.events,
    ),
  ).toEqual([`${acknowledgedMin - 1} records were acknowledged, ${acknowledgedMin} are needed`]);
  expect(
    whyInconclusive(
      withTopic().send(1, 1, records(0, acknowledgedMin)).assign(2, [1]).poll(2, 1, "0:0").history.events,
    ),
  ).toEqual(["no list-offsets has succeeded"]);
});

test("a malformed history is rejected", () => {
  const twice = withTopic().send(1, 1, "0:10").send(2, 1, "1:10").history.events;
  expect(() => check(twice)).toThrow("value 10 was sent twice");
  const alone = new History(() => 0);
  alone.add(1, "ok", { f: "assign", value: [], from: { kind: "earliest" } });
  expect(() => check(alone.events)).toThrow("event 0: completes no assign of process 1");
});

test("a history round-trips through NDJSON", () => {
  const { events } = withTopic().send(1, 1, "0:10 -:11").fault("power-cut").readAll(1, "0:10").history;
  expect(fromNdjson(toNdjson(events))).toEqual(events);
});
