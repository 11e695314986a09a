// Two producers write to a few keys, and readers of several kinds handle the records with a backlog.

import type { ConsumerRecord, Varve } from "@varve/client";
import { type ReplaySpec, runReplay } from "@varve/replay";
import { sleep } from "@varve/runtime";
import { MemoryFiles } from "../../../../packages/replay/test/memory-files.ts";
import { KeyHistory, type KeyReader } from "../key-history.ts";
import type { Client, RunContext, Workload, WorkloadRun } from "../workload.ts";
import { serveInstances } from "./instances.ts";
import { asMembers } from "./members.ts";
import { closeAtShutdown, createTopics, groupOptions, queuePolicy, removeAll } from "./resources.ts";

const followerKinds = ["group", "run", "queue", "pipeline", "table"] as const;
/** A partition's records are handled at this age, so that a key's later partition can be ahead of its former one. */
const lagsMs = [2_500, 1_200, 0, 0, 1_200, 0, 0];

export const keyOrder: Workload = {
  name: "key-order",
  guarantee: "groups, ordered queues, pipelines, tables and replays handle each key's records in the order of sending",
  start: runOf,
};

function runOf(context: RunContext): WorkloadRun {
  const { name, random, nowMs } = context;
  const history = new KeyHistory(context);
  const kinds = random.shuffle([...followerKinds]).slice(0, 2);
  const readers = new Map<string, KeyReader>(kinds.map((kind) => [kind, history.reader()]));
  const output = `${name}.out`;
  const secondProducers = new WeakMap<Client, Varve>();
  let table: Iterable<readonly [string, string]> = [];

  async function handle(client: Client, kind: string, record: Pick<ConsumerRecord, "partition" | "text">) {
    const value = record.text();
    const reader = readers.get(kind)!;
    reader.begin(value);
    const dueMs = history.sentMs(value) + lagsMs[record.partition % lagsMs.length]!;
    await sleep(client.ports.clock, Math.max(0, dueMs - nowMs()));
    reader.finish(value);
  }

  const followers: Record<(typeof followerKinds)[number], (client: Client) => Promise<unknown>> = {
    group: (client) =>
      asMembers(client, (member) => {
        const consumer = client.varve.consume(name, { ...groupOptions, group: `${name}.group`, from: "earliest" });
        const consume = async () => {
          for await (const record of consumer) await handle(client, "group", record);
        };
        return closeAtShutdown(member, consumer, consume());
      }),
    run: (client) =>
      asMembers(client, (member) => {
        const options = { ...groupOptions, group: `${name}.run`, from: "earliest", concurrency: 16 } as const;
        const run = client.varve.run(name, { ...options, onError() {} }, (record) => handle(client, "run", record));
        return closeAtShutdown(member, run, run);
      }),
    queue(client) {
      const options = { ...queuePolicy, group: `${name}.queue`, orderBy: "key", concurrency: 16 } as const;
      const worker = client.varve.work(name, { ...options, onError() {} }, (job) => handle(client, "queue", job));
      return closeAtShutdown(client, worker, worker);
    },
    pipeline: (client) =>
      serveInstances(client, ({ options, disturb }) =>
        client.varve.pipeline({ ...options, id: `${name}.pipeline`, topics: name }, ({ key, value }, tx) => {
          void tx.send(output, { key, value });
          return disturb();
        }),
      ),
    async table(client) {
      // Unlike a table that is open, one that is opening gives up during an outage.
      while (!client.signal.aborted) {
        const opened = await client.varve.table(name).catch(() => undefined);
        if (opened === undefined) {
          await sleep(client.ports.clock, 500);
          continue;
        }
        table = opened;
        return client.signal.aborted ? opened.close() : closeAtShutdown(client, opened, opened.closed);
      }
    },
  };

  /** Reads a topic without a group, in the order that the SDK chooses. */
  async function readInto(reader: KeyReader, { varve }: Client, topic: string): Promise<KeyReader> {
    for await (const record of varve.consume(topic, { from: "earliest", until: "end" })) reader.handle(record.text());
    return reader;
  }

  let replayCount = 0;
  /** Replays the topic in two runs, of which the first is interrupted. */
  async function replay({ varve }: Client, to: ReplaySpec["to"]): Promise<void> {
    const ports = new MemoryFiles();
    const spec = { topic: name, to, stateDirectory: "state", ...random.pick([{}, {}, { rate: 500 }]) };
    ports.changesLeft = random.below(30);
    await runReplay(varve, spec, { ports }).catch(() => {});
    ports.endProcess();
    ports.changesLeft = Number.POSITIVE_INFINITY;
    await runReplay(varve, spec, { ports });
  }

  async function checkReplays(client: Client): Promise<string[]> {
    const handler = history.reader();
    await replay(client, { name: "order", handler: (record) => handler.handle(record.text()) });
    const topic = `${name}.copy${++replayCount}`;
    await replay(client, { topic });
    const copy = await readInto(history.reader(), client, topic);
    await client.varve.admin.deleteTopic(topic);
    return [...handler.problems("a replay's handler"), ...copy.problems("a reader of a replay's copy")];
  }

  async function checkFollower(client: Client, kind: string): Promise<string[]> {
    if (kind === "table") return history.staleRows("a live table", table);
    if (kind === "pipeline") return (await readInto(history.reader(), client, output)).problems("a pipeline");
    return readers.get(kind)!.problems(`a ${kind}`);
  }

  return {
    async setUp(client) {
      await createTopics(client, kinds.includes("pipeline") ? [name, output] : [name], { "retention.ms": -1 });
      if (kinds.includes("queue")) await client.varve.admin.queues.create(`${name}.queue`, { topics: [name] });
    },
    async write(client) {
      if (!secondProducers.has(client)) secondProducers.set(client, await client.connect!());
      const varve = random.pick([client.varve, secondProducers.get(client)!]);
      const way = random.pick(["together", "singly", "transaction"]);
      await history.write(async (records) => {
        if (way === "together") return varve.send(name, records);
        if (way === "transaction") return varve.transaction((tx) => tx.send(name, records), { timeoutMs: 5_000 });
        const sends = records.map((record) => varve.send(name, record));
        await Promise.allSettled(sends);
        return Promise.all(sends);
      });
    },
    async serve(client) {
      await Promise.all(kinds.map((kind) => followers[kind](client)));
      await secondProducers
        .get(client)
        ?.close()
        .catch(() => {});
    },
    async check(client) {
      await using fresh = await client.varve.table(name);
      return [
        ...(await Promise.all(kinds.map((kind) => checkFollower(client, kind)))).flat(),
        ...(await readInto(history.reader(), client, name)).problems("a reader without a group"),
        ...history.staleRows("a new table", fresh),
        ...(await checkReplays(client)),
      ];
    },
    remove: (client) => removeAll(client, name),
  };
}
