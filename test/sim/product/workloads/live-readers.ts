// A steady load on every partition of a topic, which readers of several kinds follow. In half of the seeds the topic
// has one replica, so that an outage takes down only some of its partitions.

import { sleep } from "@varve/runtime";
import { Deadlines, enforce, perProcess } from "../deadlines.ts";
import { Ledger } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { PlannedFailure, type ReaderKind, readerKinds } from "./reader-kinds.ts";
import { createTopics, createUnreplicatedTopic, readValues, removeAll } from "./resources.ts";

/** A table rejects a topic that inherits its retention. */
const kept = { "retention.ms": -1 };

/** The writer looks for new partitions this often. */
const lookupIntervalMs = 2_000;
/** The writer skips a partition that has this many sends without an ack. */
const unackedMax = 3;
const restartMs = 100;

export const liveReaders: Workload = {
  name: "live-readers",
  guarantee: "while the writes go on, each record of a healthy partition reaches each reader within a bound",
  start(context) {
    const { name: topic, random, nowMs } = context;
    const ledger = new Ledger(context);
    const kinds = random.shuffle([...readerKinds]).slice(0, random.integer(2, 3));
    const isReplicated = random.chance(0.5);
    const problems: string[] = [];
    let latest: readonly Deadlines[] = [];
    const stateOf = perProcess(() => {
      latest = kinds.map(({ name, boundMs }) => new Deadlines(context, `records have not reached ${name}`, boundMs));
      return { readers: latest, unacked: [] as number[], lookupMs: 0 };
    });

    function send(client: Client, partition: number): Promise<void> {
      const { readers, unacked } = stateOf(client);
      return ledger.write(async (value) => {
        for (const deadlines of readers) deadlines.begin(value, { topic, partition });
        unacked[partition]! += 1;
        try {
          await client.varve.send(topic, { key: value, value, partition });
        } catch (error) {
          for (const deadlines of readers) deadlines.fail(value);
          throw error;
        } finally {
          unacked[partition]! -= 1;
        }
      });
    }

    /** A client that it shared with the writer or another reader would find new partitions for it. */
    async function follow(client: Client, kind: ReaderKind, deadlines: Deadlines): Promise<void> {
      const handled = (value: string) => {
        deadlines.end(value);
        ledger.delivered(value);
      };
      const report = (what: string) => void problems.push(what);
      let varve: Client["varve"] | undefined;
      while (!client.signal.aborted) {
        varve ??= await client.connect!().catch(() => undefined);
        try {
          if (varve !== undefined && !client.signal.aborted)
            await kind.follow({ client, varve, topic, handled, report });
        } catch (error) {
          if (!(error instanceof PlannedFailure)) throw error;
        }
        await sleep(client.ports.clock, restartMs);
      }
      await varve?.close().catch(() => {});
    }

    return {
      isSteady: true,
      setUp: (client) =>
        isReplicated ? createTopics(client, [topic], kept) : createUnreplicatedTopic(client, topic, kept),
      async write(client) {
        const state = stateOf(client);
        if (nowMs() >= state.lookupMs) {
          const { partitionCount } = (await client.varve.admin.listTopics()).find(({ name }) => name === topic)!;
          while (state.unacked.length < partitionCount) state.unacked.push(0);
          state.lookupMs = nowMs() + lookupIntervalMs;
        }
        const open = state.unacked.flatMap((count, partition) => (count < unackedMax ? partition : []));
        await Promise.any(open.map((partition) => send(client, partition)));
      },
      serve(client) {
        const { readers } = stateOf(client);
        return Promise.all([enforce(client, readers), ...kinds.map((kind, at) => follow(client, kind, readers[at]!))]);
      },
      check: async (client) => [
        ...problems,
        ...latest.flatMap((deadlines) => deadlines.unmet()),
        ...ledger.checkStored(await readValues(client, topic)),
        ...ledger.checkKnown(),
      ],
      remove: (client) => removeAll(client, topic),
    };
  },
};
