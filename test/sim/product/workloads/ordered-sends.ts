// Bursts of sends to one key, each with options of its own, made concurrently or in a transaction.

import type { ConsumerRecord, SendOptions, VarveSendOptions } from "@varve/client";
import type { Growth } from "@varve/model";
import { growthsPassed } from "@varve/record";
import type { Random } from "@varve/sim";
import { Ledger, problem } from "../ledger.ts";
import type { Client, Workload } from "../workload.ts";
import { createTopics, read, removeAll } from "./resources.ts";

const dayMs = 86_400_000;

const drawJobOptions = (random: Random, jobId: string): SendOptions =>
  random.pick([{}, {}, { jobId }, { expiresInMs: dayMs }, { delayMs: 1_000 }, { priority: 2 }]);

export const orderedSends: Workload = {
  name: "ordered-sends",
  guarantee: "one client's acknowledged sends to a key are stored in call order, whatever their options",
  start(context) {
    const { name, random, costs } = context;
    /** A leader's own ack does not promise that the record lasts, or that it is stored once. */
    const ledgers = { all: new Ledger(context), leader: new Ledger({ ...context, tag: `${context.tag}.leader` }) };
    /** The values of each burst, in call order. */
    const bursts: string[][] = [];
    const failed = new Set<string>();

    async function sendConcurrently({ varve }: Client, key: string, burst: string[]): Promise<void> {
      const sends = Array.from({ length: random.integer(2, 5) }, () => {
        const acks = random.pick(["all", "all", "leader"] as const);
        return ledgers[acks].write(async (value) => {
          const compression = random.pick(["none", "none", "gzip"] as const);
          const options: VarveSendOptions = { ...drawJobOptions(random, value), acks, compression };
          burst.push(value);
          failed.add(value);
          await varve.send(name, { key, value }, options);
          failed.delete(value);
        });
      });
      await Promise.allSettled(sends);
      await Promise.all(sends);
    }

    const sendInTransaction = ({ varve }: Client, key: string, burst: string[]) =>
      varve.transaction(
        async (tx) => {
          const values = [0, 1, 2, 3].map((at) => `${context.tag}.tx-${bursts.length}-${at}`);
          burst.push(...values);
          await Promise.all(values.map((value) => tx.send(name, { key, value }, drawJobOptions(random, value))));
        },
        { timeoutMs: 5_000 },
      );

    /** A key moves when its topic grows, and must not return to a place before that growth. */
    function isReordered(
      burst: readonly string[],
      records: readonly ConsumerRecord[],
      growths: readonly Growth[],
    ): boolean {
      const passed = ({ partition, offset }: ConsumerRecord) => growthsPassed(growths, partition, offset);
      const follows = (one: ConsumerRecord, other: ConsumerRecord) =>
        one.partition === other.partition
          ? one.offset > other.offset
          : !costs.mayReorderKeys && passed(one) >= passed(other);
      const stored = burst.flatMap((value) =>
        failed.has(value) ? [] : (records.find((one) => one.text() === value) ?? []),
      );
      return stored.some((record, at) => stored.slice(0, at).some((earlier) => follows(earlier, record)));
    }

    return {
      setUp: (client) => createTopics(client, [name]),
      write(client) {
        const burst: string[] = [];
        bursts.push(burst);
        return (random.chance(0.25) ? sendInTransaction : sendConcurrently)(client, random.pick(["a", "b"]), burst);
      },
      async check(client) {
        const records = await read(client, name);
        const durable = records.map((record) => record.text()).filter((value) => value.startsWith(`${context.tag}-`));
        const { growths = [] } = await client.varve.admin.describeTopic(name);
        const reordered = bursts.filter((burst) => isReordered(burst, records, growths));
        return [...ledgers.all.checkStored(durable), ...problem("bursts are stored out of order", reordered)];
      },
      remove: (client) => removeAll(client, name),
    };
  },
};
