// Finds a repartition record that a promotion has aborted, although a later record of the same origin is committed.
// Two owners of a source partition commit in turn, but their markers can reach the repartition topic in the other
// order, and a copy can end between them. The state would take the record for a repeat when it is written again.

import { toFailure } from "@varve/model";
import type { ConsumerRecord } from "../../base/records/consumer-record.ts";
import type { ClientContext } from "../../connection/client-context.ts";
import { Consumer } from "../../log/consumer/consumer.ts";
import type { OwnedPartition } from "../../log/group/owned-partition.ts";
import { type Original, originalOf } from "./origin.ts";

/**
 * After a failover, searches a repartition topic for an input record that would be lost. That happens
 * if the record's copy was aborted, but a later record of the same input partition was committed. The
 * pipeline drops records below the highest input offset that it has seen, so it would take a new copy
 * of the aborted record for a duplicate.
 * @param offsets by input partition, the offset below which records have been applied to the state.
 * @returns the input partition and offset of the first such record, as text.
 */
export async function findOvertakenRecord(
  context: ClientContext,
  { topic, partition, next }: OwnedPartition,
  offsets: Readonly<Record<string, number>>,
  signal: AbortSignal,
): Promise<string | undefined> {
  async function* read(isolation: "read-committed" | "read-uncommitted"): AsyncGenerator<ConsumerRecord, undefined> {
    yield* new Consumer(
      context,
      [{ topic, partition, from: { offset: next! } }],
      { until: "end", isolation, signal },
      () => {},
    );
  }
  const included = { ...offsets };
  /**
   * By input partition: the original offsets of aborted records that have no committed copy yet.
   */
  const aborted: Record<string, Set<number>> = {};
  const all = read("read-uncommitted");
  try {
    for await (const committed of read("read-committed")) {
      for (let one = await all.next(); !one.done && one.value.offset < committed.offset; one = await all.next()) {
        const lost = originalIfValid(one.value);
        if (lost === undefined || lost.raw.offset < (included[lost.source] ?? 0)) continue;
        aborted[lost.source] = (aborted[lost.source] ?? new Set<number>()).add(lost.raw.offset);
      }
      const original = originalIfValid(committed);
      if (original === undefined) continue;
      const { raw, source } = original;
      included[source] = Math.max(included[source] ?? 0, raw.offset + 1);
      aborted[source]?.delete(raw.offset);
      const [first = raw.offset] = aborted[source] ?? [];
      if (first < raw.offset) return `offset ${first} of ${raw.topic}-${raw.partition}`;
    }
    return undefined;
  } finally {
    await all.return(undefined);
  }
}

/**
 * Reconstructs an input record from its copy in the repartition topic. Undefined if the pipeline did
 * not write that copy, which normal processing reports later.
 */
function originalIfValid(record: ConsumerRecord): Original | undefined {
  try {
    return originalOf(record);
  } catch (error) {
    if (toFailure(error).code !== "INVALID_RECORD") throw error;
    return undefined;
  }
}
