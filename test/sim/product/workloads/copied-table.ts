// A compacted topic whose old values were dead-lettered and redriven. It is replayed or restored, and the work goes on in the copy.

import type { ProducerRecord } from "@varve/client";
import type { Client } from "../workload.ts";
import { replaying, restoring } from "./copiers.ts";
import { createTopics, groupOptions, read } from "./resources.ts";
import { inRounds, type Round, repeatIf, type Step } from "./rounds.ts";

const guarantee = "a table or a new group reads from the copy what it reads from the source, also after compaction";
const keys = ["a", "b", "c", "d", "e"];
const compacting = { "segment.ms": 2_000, "min.cleanable.dirty.ratio": 0, "min.compaction.lag.ms": 0 };
const keeping = { "min.compaction.lag.ms": 100 * 86_400_000 };

export const replayedTable = inRounds({
  name: "replayed-table",
  guarantee,
  stepsOf: (round) => stepsOf(round, "replay"),
});

export const restoredTable = inRounds({
  name: "restored-table",
  guarantee,
  stepsOf: (round) => stepsOf(round, "restore"),
});

const textOf = (rows: Iterable<readonly [string, unknown]>) =>
  Array.from(rows, ([key, value]) => (value === null ? [] : `${key}=${value}`))
    .flat()
    .sort()
    .join();

function stepsOf(round: Round, way: "replay" | "restore"): Step[] {
  const { name, random, report } = round;
  const [from, to, deadLetter, group] = [`${name}.source`, `${name}.copy`, `${name}.dead`, `${name}.failing`];
  const compacts = random.chance(0.5);
  const omitted = way === "replay" && random.chance(0.3) ? random.pick(keys) : undefined;
  const changes = new Map(keys.slice(1).map((key) => [key, random.pick(["new", null])]));
  const expected = new Map(
    [...keys.map((key) => [key, "old"] as const), ...changes].filter(([key]) => key !== omitted),
  );
  const replay = replaying(round, { from, to, where: omitted && `key != "${omitted}"` });
  const { backUp, restore } = restoring({ from, to });
  const rowOf = (key: string, value: string | null) => ({ key, value, partition: keys.indexOf(key) % 2 });
  // The id fences an earlier attempt, whose records could otherwise arrive after the next step's.
  const write = ({ varve }: Client, topic: string, rows: ProducerRecord[]) =>
    varve.transaction((tx) => tx.send(topic, rows), { id: name, timeoutMs: 5_000 });

  async function failOldValues({ varve }: Client): Promise<void> {
    const options = { ...groupOptions, group, deadLetter, from: "earliest", until: "end" } as const;
    await varve.run(from, { ...options, retry: { attempts: 1 }, onError() {} }, () => {
      throw new Error("a planned failure");
    });
  }

  /** A commit resolves before its markers are written, so the last step's rows may be hidden for a moment. */
  async function awaitRows(client: Client, topic: string, rows: Iterable<readonly [string, unknown]>): Promise<void> {
    const stored = (await read(client, topic)).map((record) => `${record.keyText()}=${record.value && record.text()}`);
    repeatIf([...rows].flatMap(([key, value]) => (stored.includes(`${key}=${value}`) ? [] : `${topic} lacks ${key}`)));
  }

  async function checkTable({ varve }: Client): Promise<void> {
    await using table = await varve.table(to);
    if (textOf(table) !== textOf(expected)) report([`the copy's table is ${textOf(table)}, not ${textOf(expected)}`]);
  }

  let groupCount = 0;
  async function checkNewGroup({ varve }: Client): Promise<void> {
    const rows = new Map<string, string | null>();
    const options = { group: `${name}.reader${++groupCount}`, from: "earliest", until: "end" } as const;
    for await (const record of varve.consume(to, { ...groupOptions, ...options }))
      rows.set(record.keyText()!, record.value && record.text());
    if (textOf(rows) !== textOf(expected)) report([`a new group reads ${textOf(rows)}, not ${textOf(expected)}`]);
  }

  return [
    async (client) => {
      await createTopics(client, [from], { "cleanup.policy": "compact", ...(compacts ? compacting : keeping) });
      await write(
        client,
        from,
        keys.map((key) => rowOf(key, "old")),
      );
    },
    async (client) => {
      await failOldValues(client);
      const lettered = new Set((await read(client, deadLetter)).map((letter) => letter.keyText()));
      repeatIf(keys.filter((key) => !lettered.has(key)).map((key) => `${key} has no dead letter`));
    },
    (client) =>
      write(
        client,
        from,
        Array.from(changes, ([key, value]) => rowOf(key, value)),
      ),
    async (client) => {
      await awaitRows(client, from, changes);
      await client.varve.admin.queues.redrive(group, { deadLetterTopic: deadLetter });
    },
    ...(way === "restore" ? [backUp, restore] : [replay.run]),
    // Verify counts a record that compaction has dropped as a difference.
    ...(way === "replay" && !compacts ? [replay.verify] : []),
    checkTable,
    async (client) => {
      // These records end the copy's active segments, so that the redriven records can be compacted.
      const later = [0, 1].map((partition) => ({ key: `later${partition}`, value: "new", partition }));
      for (const { key, value } of later) expected.set(key, value);
      await write(client, to, later);
    },
    async (client) => {
      await awaitRows(
        client,
        to,
        [...expected].filter(([key]) => !keys.includes(key)),
      );
      await checkNewGroup(client);
      await checkTable(client);
    },
  ];
}
