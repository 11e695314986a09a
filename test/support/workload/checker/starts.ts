// Checks that a consumer starts at the requested position: earliest, latest, offset or timestamp.

import type { Key, OperationOf } from "../history.ts";
import type { Report } from "./anomaly.ts";
import { type Bound, boundsOf, requestedStart } from "./bounds.ts";
import { type Consumer, callsOf, type Prepared, type ReadValue, type SentValue } from "./prepare.ts";

/** wrong-start: checks each consumer's first read of each key, unless the log start may be stale. */
export function checkStarts(prepared: Prepared, report: Report): void {
  const boundsByKey = Map.groupBy(boundsOf(prepared), ({ key }) => key);
  const skips = callsOf(prepared, "skip").map(({ operation }) => operation);
  const ackedByKey = Map.groupBy(
    [...prepared.sends.values()].filter(
      (send) => send.outcome === "ok" && send.acks === "all" && isReadable(skips, send),
    ),
    ({ key }) => key,
  );
  for (const consumer of prepared.consumers) {
    for (const key of consumer.keys) {
      const first = consumer.reads.find((read) => read.key === key);
      if (
        first === undefined ||
        (consumer.from.kind === "earliest" && prepared.mayBeStale(key, consumer.invoked, first.completed))
      )
        continue;
      if (consumer.skips.some((skip) => skip.key === key && skip.resumeAt === first.offset)) continue;
      const bounds = (boundsByKey.get(key) ?? []).filter((bound) => stillHolds(prepared, bound, consumer, first));
      const problem = problemOf(
        prepared,
        consumer,
        first,
        bounds,
        settledBefore(prepared, ackedByKey, key, consumer, first),
      );
      if (problem === undefined) continue;
      report(
        "wrong-start",
        key,
        `told to begin at ${JSON.stringify(consumer.from)}, began with ${first.value} at ${first.offset}: ${problem}`,
      );
    }
  }
}

/** Whether the observed bounds constrain this consumer's start. */
function stillHolds(prepared: Prepared, bound: Bound, { invoked }: Consumer, { key, completed }: ReadValue): boolean {
  return (
    bound.isRequested ||
    !prepared.mayBeStale(key, Math.min(bound.invoked, invoked), Math.max(bound.completed, completed))
  );
}

/** Whether the value has a known offset outside corrupt ranges, so a timestamp lookup can find it. */
function isReadable(skips: readonly OperationOf<"skip">[], { key, offset }: SentValue): boolean {
  if (offset === null) return false;
  return !skips.some((skip) => skip.key === key && offset >= skip.corruptFrom && offset < skip.resumeAt);
}

/** Values acked before the consumer started that cannot have been lost since. */
function settledBefore(
  prepared: Prepared,
  ackedByKey: ReadonlyMap<Key, readonly SentValue[]>,
  key: Key,
  { invoked }: Consumer,
  { completed }: ReadValue,
): readonly SentValue[] {
  const acked = ackedByKey.get(key) ?? [];
  return acked.filter(
    (send) => send.completed < invoked && !prepared.timeline.happened(send.lossCondition, send.invoked, completed),
  );
}

function problemOf(
  prepared: Prepared,
  { from, invoked }: Consumer,
  first: ReadValue,
  bounds: readonly Bound[],
  acked: readonly SentValue[],
): string | undefined {
  if (from.kind === "offset") return first.offset === from.offset ? undefined : "another offset";
  const startBefore = Math.max(
    0,
    ...bounds.filter(({ completed }) => completed < invoked).map(({ logStart }) => logStart ?? 0),
  );
  if (first.offset < startBefore) return `the log started at ${startBefore} already`;
  const startAfter =
    bounds.find((bound) => bound.invoked > first.completed && bound.logStart !== null)?.logStart ?? undefined;
  if (from.kind === "earliest") {
    return startAfter !== undefined && first.offset > startAfter
      ? `the log started at ${startAfter} even later`
      : undefined;
  }
  if (from.kind === "latest") {
    const passed = acked.find(({ offset }) => (offset as number) >= first.offset);
    return passed === undefined ? undefined : `${passed.offset} had been acknowledged before`;
  }
  const { timestampMs } = from;
  // Without a later observation, the log start may be as high as any requested deletion.
  const keyStart =
    startAfter ??
    (prepared.keys.get(first.key)?.isRetained === false
      ? requestedStart(prepared, first.key)
      : Number.POSITIVE_INFINITY);
  const found = acked.filter(
    (send) => (send.timestampMs ?? Number.NEGATIVE_INFINITY) >= timestampMs && (send.offset as number) >= keyStart,
  );
  if (found.length === 0) return undefined;
  const passed = found.find(({ offset }) => (offset as number) < first.offset);
  if (passed !== undefined) return `value ${passed.value} at ${passed.offset} has timestamp ${passed.timestampMs}`;
  const time = prepared.sends.get(first.value)?.timestampMs;
  return time !== undefined && time < timestampMs ? `it has timestamp ${time}` : undefined;
}
