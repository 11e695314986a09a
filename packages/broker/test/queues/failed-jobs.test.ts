// Dead letters, and jobs whose records are removed from the log.

import { randomBytes } from "node:crypto";
import { batchHeaderBytes, stampChecksum } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { batchOf, machine, orders, ordersPartition, signal, topicId, topicRecords } from "../broker-rig.ts";
import { controllerWith, dlq, newEpoch, setting, withJobs, withQueues } from "./queue-rig.ts";

const deadLetterTopic = "errors.deadletterqueue.topic.name";
const jobsTotal = (rig, event) => rig.metrics.value("varve_queue_jobs_total", { event });
const lostTotal = (rig, cause) => rig.metrics.value("varve_queue_lost_jobs_total", { cause });

test("rejected, exhausted and malformed jobs become dead letters with their causes", () =>
  withJobs(async (rig) => {
    await rig.configure({
      [deadLetterTopic]: "dlq",
      "share.delivery.count.limit": 1,
      "share.record.lock.duration.ms": 1_000,
    });
    await rig.send([{ value: "malformed", headers: { "varve.deliver.at": "soon" } }, "rejected", "expired"]);
    await rig.acquire();
    await rig.ack(1, "reject", { cause: "no such user" });
    await rig.sleep(2_000);
    // Only a delivery without neighbours can be blamed for its expiry.
    expect(await rig.values()).toEqual(["expired"]);
    await rig.sleep(2_000);
    const letters = await rig.deadLetters();
    expect(
      letters.map(({ value, headers }) => [value, headers["varve.dlq.attempts"], headers["varve.dlq.error"]]),
    ).toEqual([
      ["malformed", "0", 'varve.deliver.at is "soon", not a Unix time in ms'],
      ["rejected", "1", "no such user"],
      ["expired", "2", "the job's lock expired"],
    ]);
    expect(letters[1].headers).toMatchObject({
      "varve.dlq.topic": "orders",
      "varve.dlq.offset": "1",
      "varve.dlq.group": "g",
    });
    expect([await rig.states(), jobsTotal(rig, "dead-lettered"), jobsTotal(rig, "expired")]).toEqual([[], 3, 2]);
    // One reject and two expired locks. The malformed job was never delivered.
    expect(jobsTotal(rig, "failed")).toBe(3);
  }));

test("a job waits for a missing dead-letter topic, across a change of leader", () =>
  withQueues(async (rig) => {
    await rig.configure({ [deadLetterTopic]: "later" });
    await rig.send(["job"]);
    await rig.acquire();
    await rig.ack(0, "reject", { cause: "bad" });
    await rig.commit(newEpoch(orders, 1));
    await rig.sleep(7_000);
    expect(await rig.states()).toEqual(["0 dead"]);
    expect(rig.warnings).toContain("cannot store dead letters; their jobs wait");
    await rig.commit(...topicRecords(topicId(20), "later"));
    await rig.sleep(3_000);
    expect(await rig.deadLetters(topicId(20))).toMatchObject([{ value: "job", headers: { "varve.dlq.error": "bad" } }]);
  }));

test("a dead letter that is too large for its topic blocks no other", () =>
  withQueues(async (rig) => {
    await rig.commit(setting(dlq, "max.message.bytes", "1000"));
    const incompressible = randomBytes(2_000).toString("base64");
    await rig.configure({ [deadLetterTopic]: "dlq" });
    await rig.send([incompressible, "small"]);
    await rig.acquire();
    await rig.ack(0, "reject", { lastOffset: 1 });
    await rig.sleep(3_000);
    expect([await rig.states(), await rig.deadLetters()]).toMatchObject([["0 dead"], [{ value: "small" }]]);
  }));

test.each([
  ["", "is dropped", [[], 1, ["dropped failed jobs"]]],
  ["orders", "waits", [["0 dead"], 0, ["cannot store dead letters; their jobs wait"]]],
])("with the dead-letter topic %j, a rejected job %s", (name, _, expected) =>
  withQueues(async (rig) => {
    await rig.configure({ [deadLetterTopic]: name });
    await rig.send(["job"]);
    await rig.acquire();
    await rig.ack(0, "reject");
    expect(await rig.values({ maxWaitMs: 1_000 })).toEqual([]);
    expect([await rig.states(), jobsTotal(rig, "dropped"), rig.warnings]).toEqual(expected);
  }),
);

test("DeleteRecords drops unfinished jobs visibly, and frees their keys", () =>
  withQueues(async (rig) => {
    await rig.configure({ "share.order": "key" });
    await rig.send([{ key: "k" }, { key: "k" }, { key: "k" }]);
    await rig.acquire();
    await rig.broker.api(0).deleteRecords([{ id: ordersPartition, before: 2 }], signal);
    expect(await rig.acquire()).toMatchObject([{ offset: 2 }]);
    expect([lostTotal(rig, "deleted"), rig.warnings]).toEqual([2, ["queue lost unfinished jobs"]]);
  }));

test("a batch whose records do not parse is dead-lettered, with the reason", () =>
  withQueues(async (rig) => {
    await rig.configure({ "errors.deadletterqueue.topic.name": "dlq" });
    const malformed = batchOf(["a", "b"]);
    malformed[batchHeaderBytes] = 0x7e;
    stampChecksum(malformed, 0, nodeCompression);
    await rig.send(["before"]);
    await rig.appendUnchecked(malformed);
    await rig.send(["after"]);
    expect([await rig.values(), lostTotal(rig, "corrupt")]).toEqual([["before", "after"], 0]);
    await rig.sleep(1_000);
    const errors = (await rig.deadLetters()).map(({ headers }) => headers["varve.dlq.error"]);
    expect(errors).toEqual(
      new Array(2).fill(expect.stringMatching(/cannot be read: the batch at offsets 1 to 2: record 1 of 2/)),
    );
  }));

test("after an unclean election, new records at offsets that were finished are delivered", () =>
  withQueues(async (rig) => {
    for (const value of ["kept", "finished", "unfinished"]) await rig.send([value]);
    await rig.acquire();
    await rig.ack(0, "accept", { lastOffset: 1 });
    await rig.partition.follow({ leader: 2, leaderEpoch: 1 }).truncate({ kind: "truncate", end: 1 });
    await rig.commit(newEpoch(orders, 2));
    await rig.send(["new 1", "new 2", "new 3"]);
    expect(await rig.values()).toEqual(["new 1", "new 2", "new 3"]);
    expect(lostTotal(rig, "truncated")).toBe(1);
  }));

test("a job whose record was compacted away is finished without a delivery", async () => {
  const cleaner = { backoffMs: 1_000, keyMapBytesMax: 1_048_576 };
  const script = async (rig) => {
    await rig.commit(setting(orders, "cleanup.policy", "compact"), setting(orders, "segment.ms", "1000"));
    await rig.send([{ key: "k", value: "old", headers: { "varve.deliver.at": rig.clock.wallMs() + 20_000 } }]);
    await rig.acquire();
    await rig.send([{ key: "k", value: "new" }]);
    await rig.sleep(2_000);
    await rig.send([{ key: "other", value: "last" }]);
    await rig.sleep(20_000);
    expect([await rig.values(), lostTotal(rig, "compacted")]).toEqual([["new", "last"], 1]);
  };
  await withQueues(script, { cleaner });
});

test("on a single replica, a corrupt batch is skipped visibly", async () => {
  const options = { host: machine(), controller: controllerWith() };
  await withQueues(async (rig) => {
    for (const value of ["before", "x".repeat(10_000), "after"]) await rig.send([value]);
  }, options);
  await withQueues(async (rig) => {
    rig.host.disk.flipBit(`${orders}-0/${"0".repeat(20)}.log`, 5_000);
    expect([await rig.values(), lostTotal(rig, "corrupt")]).toEqual([["before", "after"], 1]);
  }, options);
});
