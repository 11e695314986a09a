// The ways to follow a topic, each with the faults of a real handler: it is slow, throws, or leaves work running.

import type { ConsumerRecord, Varve } from "@varve/client";
import { sleep } from "@varve/runtime";
import type { Client } from "../workload.ts";
import { closeAtShutdown, groupOptions } from "./resources.ts";

export interface Reading {
  readonly client: Client;
  /** The reader's own connection. */
  readonly varve: Varve;
  readonly topic: string;
  /** Called once a handler has finished a record. */
  handled(value: string): void;
  report(what: string): void;
}

export interface ReaderKind {
  readonly name: string;
  /** The longest time from a send until the handler has finished the record. */
  readonly boundMs: number;
  /** Resolves when the client shuts down. @throws a `PlannedFailure` if the application must start it again. */
  follow(reading: Reading): Promise<void>;
}

export class PlannedFailure extends Error {}

/** A reader finds a new partition within this time. */
const promptMs = 5_000;
/** A slow call lasts for several writes, so a batch handler keeps up only if its batches grow. */
const slowCallMs = 400;
const leftoverMs = 1_000;

const loop: ReaderKind = {
  name: "a loop without a group",
  boundMs: promptMs + slowCallMs,
  follow(reading) {
    const { client, varve, topic } = reading;
    const consumer = varve.consume(topic, { from: "earliest" });
    const consume = async () => {
      // Faults are rare, since each new loop reads the whole topic again.
      const faultsFromMs = client.ports.clock.monotonicMs() + promptMs;
      for await (const record of consumer) {
        if (client.ports.clock.monotonicMs() > faultsFromMs) {
          if (client.random.chance(0.002)) throw new PlannedFailure();
          if (client.random.chance(0.01)) await sleep(client.ports.clock, slowCallMs);
        }
        finish(reading, record);
      }
    };
    return closeAtShutdown(client, consumer, consume());
  },
};

const batches: ReaderKind = {
  name: "a group's batch handler",
  // Each partition waits for the calls of the others.
  boundMs: promptMs + 5 * slowCallMs,
  follow(reading) {
    const { client, varve, topic } = reading;
    const options = { ...groupOptions, group: `${topic}.batches`, from: "earliest", commit: "manual" } as const;
    const consumer = varve.consume(topic, options);
    const consume = async () => {
      for await (const batch of consumer.batches()) {
        await sleep(client.ports.clock, slowCallMs);
        if (client.random.chance(0.01)) throw new PlannedFailure();
        for (const record of batch.records) finish(reading, record);
        // After a failed commit, records only repeat.
        const committed = consumer.commit(batch).catch(() => {});
        if (client.random.chance(0.8)) await committed;
      }
    };
    return closeAtShutdown(client, consumer, consume());
  },
};

const run: ReaderKind = {
  name: "a run",
  boundMs: promptMs + 5 * slowCallMs,
  follow(reading) {
    const { client, varve, topic } = reading;
    const { random, ports } = client;
    const options = {
      ...groupOptions,
      group: `${topic}.run`,
      from: "earliest",
      concurrency: random.pick([1, 8]),
      orderBy: random.pick(["partition", "key"] as const),
      retry: { attempts: 2, backoffMs: 20 },
      onError() {},
    } as const;
    const running = varve.run(topic, options, async (record, { attempt }) => {
      if (random.chance(0.01)) await sleep(ports.clock, slowCallMs);
      if (attempt === 1 && random.chance(0.05)) throw new PlannedFailure();
      finish(reading, record);
    });
    return closeAtShutdown(client, running, running);
  },
};

const table: ReaderKind = {
  name: "a table",
  boundMs: promptMs,
  async follow({ client, varve, topic, handled }) {
    // Unlike a table that is open, one that is opening gives up during an outage.
    const rows = await varve.table(topic, { signal: client.signal, onMisplaced() {} }).catch(() => undefined);
    if (rows === undefined) throw new PlannedFailure();
    for (const [, value] of rows) handled(value);
    rows.watch(({ value }) => handled(value!));
    if (!client.signal.aborted) await closeAtShutdown(client, rows, rows.closed);
  },
};

export const readerKinds: readonly ReaderKind[] = [loop, batches, run, table];

/** Now and then leaves work running, which uses the record long after its handler has returned. */
function finish({ client: { random, ports }, handled, report }: Reading, record: ConsumerRecord): void {
  const value = record.text();
  handled(value);
  if (!random.chance(0.05)) return;
  ports.clock.setTimer(random.below(leftoverMs), () => {
    if (record.keyText() !== value) report(`the key of ${value} became ${record.keyText()} after its handler returned`);
  });
}
