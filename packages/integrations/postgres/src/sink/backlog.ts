// Tells whether a sink's other partitions still hold records that a failing one may depend on, as a line on its order.

import type { TopicPartition, Varve } from "@varve/client";
import { Scope } from "../base/signals.ts";
import { nameOf, type Position } from "./positions.ts";

/** Partitions that have not advanced for this long are not waited for, since they may be stuck too. */
const quietMs = 5_000;
const lookupMs = 2_000;

/** Whether some of a backlog is still to be applied, by any member, and that is making progress. */
export type IsShrinking = (stored: ReadonlyMap<string, Position>) => boolean;

/** Watches what the partitions of `topics` other than `own` hold now. A topic that does not respond is left out. */
export async function watchBacklog(own: TopicPartition, varve: Varve, topics: Iterable<string>): Promise<IsShrinking> {
  using scope = new Scope();
  setTimeout(() => scope.abort(), lookupMs).unref();
  const endsOf = (topic: string) => varve.admin.listOffsets(topic, "latest", { signal: scope.signal }).catch(() => []);
  const ends = (await Promise.all([...topics].map(endsOf))).flat().filter((end) => nameOf(end) !== nameOf(own));
  let [least, advancedAtMs] = [Number.POSITIVE_INFINITY, 0];
  return (stored) => {
    const left = ends.reduce(
      (sum, end) => sum + Math.max(0, (end.offset ?? 0) - (stored.get(nameOf(end))?.next ?? 0)),
      0,
    );
    if (left < least) [least, advancedAtMs] = [left, performance.now()];
    return left > 0 && performance.now() - advancedAtMs < quietMs;
  };
}
