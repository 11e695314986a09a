// Recreates a topic while a member runs. The member then commits the records that it has kept of the deleted topic.

import type { ConsumerRecord } from "@varve/client";
import { problem } from "../ledger.ts";
import type { Client } from "../workload.ts";
import { createTopics, groupOptions, partitions, runFor } from "./resources.ts";
import { awaitThat, inRounds, type Round, type Step } from "./rounds.ts";

export const recreatedTopic = inRounds({
  name: "recreated-topic",
  guarantee: "a commit of a deleted topic's record makes the group skip no record of the topic that replaces it",
  stepsOf,
});

function stepsOf({ name, random }: Round): Step[] {
  const options = { ...groupOptions, group: name, from: "earliest" } as const;
  /** The values in the topic's latest incarnation. */
  let values = new Set<string>();
  let valueCount = 0;

  async function recreate(client: Client, count: number): Promise<void> {
    const { varve } = client;
    if ((await varve.admin.listTopics()).some((topic) => topic.name === name)) await varve.admin.deleteTopic(name);
    await createTopics(client, [name]);
    const records = Array.from({ length: count }, (_, at) => ({
      value: `${++valueCount}`,
      partition: at % partitions,
    }));
    await varve.send(name, records);
    values = new Set(records.map(({ value }) => value));
  }

  const awaitValues = (client: Client, seen: ReadonlySet<string>) =>
    awaitThat(client, () => problem("records have not reached the group", values.difference(seen)));

  async function commitKeptRecords(client: Client): Promise<void> {
    await recreate(client, random.integer(2, 6));
    const consumer = client.varve.consume(name, { ...options, commit: "manual" });
    const records: ConsumerRecord[] = [];
    const seen = new Set<string>();
    const consume = async () => {
      for await (const record of consumer) {
        records.push(record);
        seen.add(record.text());
      }
    };
    await runFor(consumer, consume(), async () => {
      await awaitValues(client, seen);
      const kept = records.filter((record) => values.has(record.text()));
      await recreate(client, 8);
      if (random.chance(0.8)) await awaitValues(client, seen);
      // The group's next member shows whether a commit that succeeds has done harm.
      for (const record of kept) await consumer.commit(record).catch(() => {});
    });
  }

  const seenByNext = new Set<string>();
  function readAsNextMember(client: Client): Promise<void> {
    const run = client.varve.run(name, options, (record) => void seenByNext.add(record.text()));
    return runFor(run, run, () => awaitValues(client, seenByNext));
  }

  return [commitKeptRecords, readAsNextMember];
}
