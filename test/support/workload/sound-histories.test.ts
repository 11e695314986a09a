// The checker accepts the histories that a correct cluster may produce.

import { expect, test } from "vitest";
import { HistoryBuilder, sent, withTopic } from "./history-builder.ts";

const sound: Record<string, HistoryBuilder> = {
  "nothing at all": new HistoryBuilder(),
  "records that are sent, read while they come, and read again at the end": withTopic()
    .send(1, 1, "0:10 1:11")
    .assign(2, [1])
    .poll(2, 1, "0:10")
    .send(1, 1, "2:12")
    .poll(2, 1, "1:11 2:12")
    .readAll(1, "0:10 1:11 2:12"),
  "a send with an unknown outcome whose record is there": withTopic()
    .step(1, sent(1, 1, "-:10", { outcome: "info" }), "info")
    .readAll(1, "0:10"),
  "a send with an unknown outcome whose record is not there": withTopic()
    .step(1, sent(1, 1, "-:10", { outcome: "info" }), "info")
    .readAll(1, ""),
  "a failed send that left nothing": withTopic()
    .step(1, sent(1, 1, "-:10", { outcome: "fail" }), "fail")
    .readAll(1, ""),
  "two sends of one producer between which another one's record stands": withTopic()
    .begin(1, sent(1, 1, "0:10 2:11"))
    .send(2, 1, "1:20")
    .finish(1, sent(1, 1, "0:10 2:11"))
    .readAll(1, "0:10 1:20 2:11"),
  "a record twice, of a producer that is not idempotent": withTopic()
    .send(1, 1, "1:10", { isIdempotent: false })
    .readAll(1, "0:10 1:10"),
  "acks=leader of a durable topic, lost in a process crash": withTopic()
    .send(1, 1, "0:10")
    .send(1, 1, "1:11", { acks: "leader" })
    .fault("process-death")
    .send(2, 1, "1:20")
    .readAll(1, "0:10 1:20"),
  "the end of a replicated topic, read and then lost in a power cut, and its offsets given to others":
    new HistoryBuilder()
      .topic(1, { durability: "replicated" })
      .send(1, 1, "0:10 1:11 2:12")
      .assign(2, [1])
      .poll(2, 1, "0:10 1:11 2:12")
      .fault("power-cut")
      .send(3, 1, "1:30")
      .readAll(1, "0:10 1:30"),
  "the end of a replicated topic, read and then lost in a power cut, whose reader continues past the reused offsets":
    new HistoryBuilder()
      .topic(1, { durability: "replicated" })
      .assign(2, [1])
      .send(1, 1, "0:10 1:11")
      .poll(2, 1, "0:10 1:11")
      .fault("power-cut")
      .send(3, 1, "1:30 2:31")
      .poll(2, 1, "2:31")
      .step(0, { f: "delete-topic", value: [1] }),
  "the end of a replicated topic, read while it held a record that a power cut later lost": new HistoryBuilder()
    .topic(1, { durability: "replicated" })
    .assign(2, [1])
    .begin(1, sent(1, 1, "-:10"))
    .begin(3, sent(3, 1, "-:30"))
    .poll(2, 1, "0:30 1:10")
    .fault("power-cut")
    .finish(1, sent(1, 1, "0:10"))
    .finish(3, sent(3, 1, "1:30"))
    .readAll(1, "0:10 1:30"),
  "the end of a replicated topic, lost with a record that a send tried twice had also stored before it":
    new HistoryBuilder()
      .topic(1, { durability: "replicated" })
      .begin(1, sent(1, 1, "-:10", { isIdempotent: false }))
      .send(2, 1, "1:20")
      .finish(1, sent(1, 1, "2:10", { isIdempotent: false }))
      .fault("power-cut")
      .readAll(1, "0:10"),
  "records below a log start that was raised on request": withTopic()
    .send(1, 1, "0:10 1:11")
    .step(3, { f: "delete-records", key: 1, before: 1, logStart: 1 })
    .readAll(1, "1:11", 1, 2),
  "records deleted by retention": new HistoryBuilder()
    .topic(1, { isRetained: true })
    .send(1, 1, "0:10 1:11")
    .readAll(1, "1:11", 1, 2),
  "corruption that is reported and skipped": withTopic()
    .send(1, 1, "0:10 1:11 2:12")
    .assign(2, [1])
    .poll(2, 1, "0:10")
    .step(2, { f: "skip", key: 1, corruptFrom: 1, resumeAt: 2 })
    .poll(2, 1, "2:12")
    .assign(91, [1])
    .poll(91, 1, "0:10", true)
    .step(91, { f: "skip", key: 1, corruptFrom: 1, resumeAt: 2 })
    .poll(91, 1, "2:12", true)
    .bounds(1, 0, 3),
  "adjacent corrupt ranges": withTopic()
    .send(1, 1, "0:10 1:11 2:12 3:13")
    .assign(2, [1])
    .poll(2, 1, "0:10")
    .step(2, { f: "skip", key: 1, corruptFrom: 1, resumeAt: 2 })
    .step(2, { f: "skip", key: 1, corruptFrom: 2, resumeAt: 3 })
    .poll(2, 1, "3:13"),
  "a consumer from a timestamp that only corrupt records have": withTopic()
    .send(1, 1, "0:10", { timestampMs: 200 })
    .send(1, 1, "1:11", { timestampMs: 100 })
    .send(1, 1, "2:12", { timestampMs: 300 })
    .assign(2, [1], { kind: "timestamp", timestampMs: 150 })
    .poll(2, 1, "2:12")
    .assign(91, [1])
    .step(91, { f: "skip", key: 1, corruptFrom: 0, resumeAt: 1 })
    .poll(91, 1, "1:11 2:12", true)
    .bounds(1, 0, 3),
  "consumers from the end, an offset and a time": withTopic()
    .send(1, 1, "0:10", { timestampMs: 100 })
    .send(1, 1, "1:11", { timestampMs: 200 })
    .assign(2, [1], { kind: "latest" })
    .assign(3, [1], { kind: "offset", offset: 1 })
    .assign(4, [1], { kind: "timestamp", timestampMs: 150 })
    .send(1, 1, "2:12", { timestampMs: 300 })
    .poll(2, 1, "2:12")
    .poll(3, 1, "1:11 2:12")
    .poll(4, 1, "1:11 2:12"),
  "a topic that is deleted and recreated while a send is in flight, which the new one stores": withTopic()
    .begin(1, sent(1, 1, "-:10"))
    .step(0, { f: "delete-topic", value: [1] })
    .topic(2, { predecessor: 1 })
    .finish(1, sent(1, 1, "0:10"))
    .readAll(2, "0:10"),
  "acks=all of a replicated topic, lost with both nodes that had it": new HistoryBuilder()
    .topic(1, { durability: "replicated", replicas: 3, inSyncMin: 2 })
    .send(1, 1, "0:10")
    .fault("power-cut", "n1")
    .fault("process-death", "n2")
    .rest()
    .readAll(1, ""),
  "acks=all of a durable topic, lost with both disks that had it": new HistoryBuilder()
    .topic(1, { replicas: 3, inSyncMin: 2 })
    .send(1, 1, "0:10")
    .fault("disk-lost", "n1")
    .fault("disk-lost", "n2")
    .rest()
    .readAll(1, ""),
  "acks=leader of three replicas, lost when another one leads, which gives its offset to the next": new HistoryBuilder()
    .topic(1, { replicas: 3, inSyncMin: 2 })
    .rest()
    .send(1, 1, "0:10", { acks: "leader" })
    .fault("isolate")
    .send(1, 1, "0:11")
    .rest()
    .readAll(1, "0:11"),
  "acks=all of a topic with unclean elections, lost while its replicas were cut off": new HistoryBuilder()
    .topic(1, { replicas: 3, inSyncMin: 2, isUnclean: true })
    .rest()
    .send(1, 1, "0:10")
    .fault("isolate")
    .rest()
    .readAll(1, ""),
  "a deposed leader, which still serves deleted records": new HistoryBuilder()
    .topic(1, { replicas: 3, inSyncMin: 2 })
    .rest()
    .send(1, 1, "0:10")
    .fault("isolate")
    .send(1, 1, "1:11 2:12")
    .step(3, { f: "delete-records", key: 1, before: 1, logStart: 1 })
    .bounds(1, 0, 3)
    .assign(2, [1])
    .poll(2, 1, "0:10")
    .rest()
    .readAll(1, "1:11 2:12", 1, 3),
  "an older branch that wins after a second permitted loss": new HistoryBuilder()
    .topic(1, { durability: "replicated" })
    .send(1, 1, "0:10 1:11")
    .fault("power-cut")
    .send(2, 1, "0:20")
    .fault("power-cut")
    .readAll(1, "0:10 1:11"),
  "acks=all of a topic that was turned to replicated, lost in a power cut": withTopic()
    .step(0, { f: "alter-durability", value: [1], durability: "replicated" })
    .send(1, 1, "0:10")
    .fault("power-cut")
    .readAll(1, ""),
};

for (const [name, told] of Object.entries(sound)) {
  test(`accepts ${name}`, () => {
    expect(told.anomalies()).toEqual([]);
  });
}
