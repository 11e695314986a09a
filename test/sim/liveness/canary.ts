// A steady load on every broker, which times each record's ack, and its arrival at a group and a worker.

import type { Varve } from "@varve/client";
import type { NodeId } from "@varve/model";
import { sleep } from "@varve/runtime";
import type { World } from "@varve/sim";

export const canaryTopic = "canary";
const group = "canary.group";
const queue = "canary.queue";
/** No multiple of the period of a fault, so that the sends meet each of its phases. */
const sendIntervalMs = 430;
const emptyMoveMs = 1_000;

export const stages = ["ack", "group", "job"] as const;
export type Stage = (typeof stages)[number];

/** Times are those of the world. */
export interface Sample {
  readonly partition: number;
  readonly sentMs: number;
  /** When the record first reached each stage. */
  readonly reachedMs: Partial<Record<Stage, number>>;
}

/** @param assignments the replicas of each partition, with its leader first. */
export async function createPlacedTopic(
  { admin, raw }: Varve,
  name: string,
  assignments: readonly (readonly NodeId[])[],
): Promise<void> {
  await admin.createTopic({ name, partitions: assignments.length, config: { durability: "fsync" } });
  const moves = assignments.map((replicas, partition) => ({ topic: name, partition, replicas }));
  for (const outcome of await admin.reassignPartitions(moves))
    if (outcome.kind === "failed") throw new Error(outcome.failure.message);
  await sleep(raw.ports.clock, emptyMoveMs);
  await admin.electLeaders(moves, "preferred");
}

export class Canary {
  readonly samples: Sample[] = [];
  /** Failed sends, and the errors that ended the consumer or the worker. */
  readonly failures: string[] = [];
  readonly #world: World;
  readonly #varve: Varve;
  #readers: readonly { close(): void }[] = [];
  #readersEnded: Promise<unknown> | undefined;
  #isSending = true;

  constructor(world: World, varve: Varve) {
    this.#world = world;
    this.#varve = varve;
  }

  async start(assignments: readonly (readonly NodeId[])[], valueBytes: number): Promise<void> {
    const varve = this.#varve;
    await createPlacedTopic(varve, canaryTopic, assignments);
    await varve.admin.queues.create(queue, { topics: [canaryTopic] });
    const consumer = varve.consume(canaryTopic, { group, from: "earliest" });
    const consume = async () => {
      for await (const record of consumer) this.#reach("group", record.text());
    };
    const options = { group: queue, concurrency: 64, onError() {} };
    const worker = varve.work(canaryTopic, options, (job) => this.#reach("job", job.text()));
    this.#readers = [consumer, worker];
    this.#readersEnded = Promise.all([consume(), worker]).catch((error: unknown) =>
      this.failures.push(`a reader ended: ${error}`),
    );
    void this.#send(assignments.length, valueBytes);
  }

  /** The samples that were sent in this period. */
  between(fromMs: number, untilMs: number): readonly Sample[] {
    return this.samples.filter(({ sentMs }) => fromMs <= sentMs && sentMs < untilMs);
  }

  /** How long the record took to reach the stage, or has waited so far. */
  waitMs({ sentMs, reachedMs }: Sample, stage: Stage): number {
    return (reachedMs[stage] ?? this.#world.nowMs) - sentMs;
  }

  medianAckMs(fromMs: number, isCounted: (sample: Sample) => boolean = () => true): number {
    const waitsMs = this.between(fromMs, this.#world.nowMs)
      .filter(isCounted)
      .map((sample) => this.waitMs(sample, "ack"));
    if (waitsMs.length === 0) throw new Error("no record was sent while acks were timed");
    return waitsMs.sort((one, other) => one - other)[waitsMs.length >> 1]!;
  }

  /** Describes the first record of the period that has yet to reach a stage. */
  whyPending(fromMs: number, untilMs: number, among: readonly Stage[] = stages): string | undefined {
    for (const { partition, sentMs, reachedMs } of this.between(fromMs, untilMs)) {
      const stage = among.find((one) => reachedMs[one] === undefined);
      if (stage !== undefined) return `no ${stage} for the record sent to partition ${partition} at ${sentMs} ms`;
    }
    return undefined;
  }

  stopSending(): void {
    this.#isSending = false;
  }

  /** Reads the topic from its start, with a new consumer. */
  readBacklog(): Promise<readonly string[]> {
    const consumer = this.#varve.consume(canaryTopic, { from: "earliest", until: "end" });
    return Array.fromAsync(consumer, (record) => record.text());
  }

  /** Call it once every send is acknowledged. */
  async whyNotStoredOnce(): Promise<string | undefined> {
    const records = await this.readBacklog();
    const distinct = new Set(records).size;
    const acked = this.samples.length;
    if (distinct < acked) return `${acked - distinct} of ${acked} acknowledged records are lost`;
    return records.length > acked ? `${records.length - acked} records are stored twice` : undefined;
  }

  async close(): Promise<void> {
    for (const reader of this.#readers) reader.close();
    await this.#readersEnded;
  }

  async #send(partitionCount: number, valueBytes: number): Promise<void> {
    const producer = this.#varve.producer({ compression: "none" });
    while (this.#isSending) {
      for (let partition = 0; partition < partitionCount; partition++) {
        const value = String(this.samples.length).padEnd(valueBytes);
        this.samples.push({ partition, sentMs: this.#world.nowMs, reachedMs: {} });
        producer.send(canaryTopic, { value, partition }).then(
          () => this.#reach("ack", value),
          (error: unknown) => this.failures.push(`a send failed: ${error}`),
        );
      }
      await sleep(this.#varve.raw.ports.clock, sendIntervalMs);
    }
  }

  #reach(stage: Stage, value: string): void {
    this.samples[Number(value)]!.reachedMs[stage] ??= this.#world.nowMs;
  }
}
