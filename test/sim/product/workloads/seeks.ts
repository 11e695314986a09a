// Seeks a group to the end beside an open transaction, copies it after its topic has grown, and seeks the copy back.

import type { ConsumerRecord, SeekPlan } from "@varve/client";
import { problem } from "../ledger.ts";
import type { Client } from "../workload.ts";
import { createTopics, groupOptions, partitions, read, runFor } from "./resources.ts";
import { awaitThat, inRounds, type Round, repeatIf, type Step } from "./rounds.ts";

export const seeks = inRounds({
  name: "seeks",
  guarantee: "after a seek, a group gets every later record, no earlier one, and all of a transaction or none of it",
  stepsOf,
});

function stepsOf({ name, random, report }: Round): Step[] {
  const [topic, first, copy] = [name, `${name}.first`, `${name}.copy`];
  const early = ["early0", "early1", "early2"];
  /** The values that were acknowledged after the seek to the end. */
  const due = new Set<string>();
  let valueCount = 0;

  async function seekInTransaction({ varve }: Client): Promise<void> {
    const [debit, credit] = [`debit${++valueCount}`, `credit${valueCount}`];
    const body: Parameters<typeof varve.transaction>[0] = async (tx) => {
      await tx.send(topic, { value: debit, partition: 0 });
      await varve.admin.groups.seek(first, "latest", { topics: [topic] });
      await tx.send(topic, { value: credit, partition: random.below(partitions) });
    };
    await varve.transaction(body, { id: name, timeoutMs: 10_000 });
    due.add(debit).add(credit);
  }

  async function growAndSend({ varve }: Client): Promise<void> {
    const { length } = (await varve.admin.describeTopic(topic)).partitions;
    if (length === partitions) await varve.admin.createPartitions(topic, partitions + 1);
    const records = [0, 1, 2].map((partition) => ({ value: `late${++valueCount}`, partition }));
    await varve.send(topic, records);
    for (const { value } of records) due.add(value);
  }

  /** A step that reads as a member with the default `from`, until the group has got `wanted`. */
  function reading(group: string, wanted: () => Set<string>, isEarly: (record: ConsumerRecord) => boolean): Step {
    const seen = new Set<string>();
    return (client) => {
      const run = client.varve.run(topic, { ...groupOptions, group }, (record) => {
        seen.add(record.text());
        if (isEarly(record)) report([`${group} has got ${record.text()}, which is before its seek's target`]);
      });
      const missing = () => problem(`records have not reached ${group}`, wanted().difference(seen));
      return runFor(run, run, () => awaitThat(client, missing));
    };
  }
  const readingDue = (group: string) =>
    reading(
      group,
      () => due,
      (record) => early.includes(record.text()),
    );

  async function checkHistory(client: Client): Promise<void> {
    const { groups } = client.varve.admin;
    const commits = await groups.offsets(first);
    const ranges = await groups.handledBetween(first, { topic }).catch((error) => {
      if (error.code !== "UNSUPPORTED_VERSION") throw error;
    });
    for (const { partition, offset } of commits)
      if (ranges && ranges[partition]!.until < offset)
        report([`the history of ${first} ends before its offset ${offset}`]);
  }

  let stored: readonly ConsumerRecord[] = [];
  let isBefore: (record: ConsumerRecord) => boolean = () => false;
  let plan: SeekPlan | undefined;
  async function planSeekBack(client: Client): Promise<void> {
    stored = await read(client, topic);
    repeatIf(problem("records are missing", due.difference(new Set(stored.map((record) => record.text())))));
    const { offset, timestamp } = random.pick(stored);
    const [target, test] = random.pick([
      ["earliest", () => false],
      [{ offset }, (record: ConsumerRecord) => record.offset < offset],
      [{ timestamp }, (record: ConsumerRecord) => record.timestamp < timestamp],
    ] as const);
    // A seek by time starts at a partition's first later record, and an older one may follow that.
    isBefore = (record) =>
      stored.every((one) => one.partition !== record.partition || one.offset > record.offset || test(one)) &&
      test(record);
    plan = await client.varve.admin.groups.planSeek(copy, target, { topics: [topic], skipUnread: true });
  }

  return [
    async (client) => {
      await createTopics(client, [topic]);
      await client.varve.send(
        topic,
        early.map((value, at) => ({ value, partition: at % partitions })),
      );
    },
    seekInTransaction,
    growAndSend,
    ({ varve }) => varve.admin.groups.seek(copy, { group: first }),
    readingDue(copy),
    readingDue(first),
    checkHistory,
    planSeekBack,
    ({ varve }) => varve.admin.groups.applySeek(plan!),
    reading(
      copy,
      () => new Set(stored.filter((record) => !isBefore(record)).map((record) => record.text())),
      (record) => isBefore(record),
    ),
  ];
}
