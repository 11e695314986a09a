// A consumer group of two members with the default start position, which is the end of the log.
// In half of the seeds one member is a `run`, with outages and a dead-letter topic. Half use `createClient`.

import type { ConsumerRecord } from "@varve/client";
import { Ledger, problem } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { flakyService } from "./outages.ts";
import { closeAtShutdown, createTopics, groupOptions, readValues, removeAll } from "./resources.ts";

/** Whether the handler of the `run` fails this value. */
const isBad = (value: string) => value.endsWith("7");

export const groups: Workload = {
  name: "groups",
  guarantee: "a group skips no record of its topic, and another cluster repeats none that the group has committed",
  start(context) {
    const { name, costs, random, nowMs } = context;
    const ledger = new Ledger(context);
    const deadLetter = random.chance(0.5) ? `${name}.dead` : undefined;
    /** When the `run` last failed each bad value. */
    const failedAtMs = new Map<string, number>();
    function member(client: Client): Promise<void> {
      const consumer = client.varve.consume(name, { ...groupOptions, group: name, commit: "manual" });
      const consume = async () => {
        for await (const batch of consumer.batches()) {
          const values = batch.records.map((record) => record.text());
          for (const value of values) ledger.delivered(value);
          const isCommitted = await consumer.commit(batch).then(
            () => true,
            () => false,
          );
          for (const value of isCommitted ? values : []) ledger.finished(value);
        }
      };
      return closeAtShutdown(client, consumer, consume());
    }
    function runningMember(client: Client): Promise<void> {
      const callService = flakyService(client);
      let handled: ConsumerRecord[] = [];
      const onCommitted = (offsets: readonly { readonly partition: number; readonly offset: number }[]) => {
        const isCommitted = (record: ConsumerRecord) =>
          offsets.some(({ partition, offset }) => partition === record.partition && offset > record.offset);
        for (const record of handled.filter(isCommitted)) ledger.finished(record.text());
        handled = handled.filter((record) => !isCommitted(record));
      };
      // With one attempt, an outage that counted as one would dead-letter a good record.
      const options = { ...groupOptions, group: name, deadLetter, retry: { attempts: 1 }, onCommitted, onError() {} };
      const run = client.varve.run(name, options, (record) => {
        callService();
        const value = record.text();
        if (isBad(value)) {
          failedAtMs.set(value, nowMs());
          throw new Error("a planned failure");
        }
        ledger.delivered(value);
        handled.push(record);
      });
      return closeAtShutdown(client, run, run);
    }
    /** Counts a bad value as delivered once it is a dead letter. */
    async function checkLetters(client: Client): Promise<string[]> {
      const letters = deadLetter === undefined ? [] : await readValues(client, deadLetter);
      for (const { value, isDelivered } of ledger.entries) {
        const failedMs = failedAtMs.get(value);
        if (isDelivered || failedMs === undefined) continue;
        // A switch that loses records may keep a commit, but not the letter before it.
        if (letters.includes(value) || costs.hasLostSince(failedMs)) ledger.delivered(value);
      }
      return problem(
        "dead letters have not failed",
        letters.filter((value) => !failedAtMs.has(value)),
      );
    }
    return {
      connectsLazily: random.chance(0.5),
      async setUp(client) {
        await createTopics(client, deadLetter === undefined ? [name] : [name, deadLetter]);
        await client.varve.admin.groups.seek(name, "earliest", { topics: [name] });
      },
      write: ({ varve }) => ledger.write((value) => varve.send(name, { key: value, value })),
      serve: (client) => Promise.all([member(client), (deadLetter === undefined ? member : runningMember)(client)]),
      check: async (client) => [
        ...(await checkLetters(client)),
        ...ledger.checkDelivered(await readValues(client, name)),
      ],
      remove: (client) => removeAll(client, name),
    };
  },
};
