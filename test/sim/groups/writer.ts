// Writes keyed records and tombstones to the groups' topics, and remembers what readers must see.

import type { ConsumerRecord, Varve } from "@varve/client";
import { getOrInsert } from "../../support/get-or-insert.ts";
import type { ClientContext } from "../clients/client.ts";
import { describeViolation } from "../invariants/table.ts";
import { eventsTopic, type GroupsPlan, tableTopic } from "./plan.ts";

const tombstoneShare = 0.25;

interface TableWrite {
  readonly value: string | null;
  /** Undefined until the write is acked. */
  offset?: number | undefined;
}

export class Writer {
  readonly #plan: GroupsPlan;
  /** Every write to the compacted topic, by key. That topic has one partition. */
  readonly #table = new Map<string, TableWrite[]>();
  #sequence = 0;

  constructor(plan: GroupsPlan) {
    this.#plan = plan;
  }

  /** Sends a few records to one of the topics. */
  async write({ random }: ClientContext, varve: Varve): Promise<void> {
    const { keyCount, codec } = this.#plan;
    const topic = random.pick([eventsTopic, tableTopic]);
    const sends = Array.from({ length: random.integer(1, 6) }, async () => {
      const key = `k${random.below(keyCount)}`;
      const write: TableWrite = {
        value: random.chance(tombstoneShare) ? null : `${this.#sequence++}`.padEnd(random.below(300), "."),
      };
      if (topic === tableTopic) getOrInsert(this.#table, key, []).push(write);
      write.offset = (await varve.send(topic, { key, value: write.value }, { compression: codec })).offset;
    });
    await Promise.all(sends);
  }

  /** False if compaction may have removed the record. */
  mustDeliver(partition: string, offset: number): boolean {
    if (!partition.startsWith(tableTopic)) return true;
    return this.#table.values().some((writes) => {
      const last = writes.at(-1)!;
      return last.offset === offset && last.value !== null && writes.every((write) => write.offset !== undefined);
    });
  }

  /** Reads the compacted topic from its start and compares each key with its last acked write. */
  async verifyTable({ shared }: ClientContext, varve: Varve): Promise<void> {
    const latest = new Map<string, ConsumerRecord>();
    for await (const record of varve.consume(tableTopic, { from: "earliest", until: "end" })) {
      latest.set(new TextDecoder().decode(record.key!), record);
    }
    for (const [key, writes] of this.#table) {
      const record = latest.get(key);
      const value = record?.value ? record.text() : null;
      const acked = writes.findLast(({ offset }) => offset !== undefined);
      // A write that was never acked may have been stored at any later time.
      const allowed = [
        acked?.value ?? null,
        ...writes.filter(({ offset }) => offset === undefined).map((write) => write.value),
      ];
      if (allowed.includes(value)) continue;
      const what = `a reader finds ${key} at offset ${record?.offset}, but its last acked write is at ${acked?.offset}`;
      shared.report(describeViolation(acked?.value === null ? "C2" : "C1", what));
    }
  }
}
