// Checks per-key ordering: within a consumer, within a producer, and relative to earlier acks.

import type { Key, Value } from "../history.ts";
import type { Report } from "./anomaly.ts";
import type { Consumer, Prepared, ReadValue, SentValue } from "./prepare.ts";
import type { Versions } from "./versions.ts";

/** int-poll-skip, int-nonmonotonic-poll, poll-skip, nonmonotonic-poll; and offset-gap where offsets have no holes. */
export function checkPollOrder(prepared: Prepared, versions: Versions, hasHoles: boolean, report: Report): void {
  for (const consumer of prepared.consumers) {
    const last = new Map<Key, ReadValue>();
    for (const read of consumer.reads) {
      const before = last.get(read.key);
      last.set(read.key, read);
      if (before === undefined) continue;
      const isSkipped = isGapSkipped(consumer, before, read);
      const where = () => `after value ${before.value} at ${before.offset} came value ${read.value} at ${read.offset}`;
      if (!hasHoles && read.offset !== before.offset + 1 && !isSkipped) report("offset-gap", read.key, where());
      const isInside = before.poll === read.poll;
      // A read that a crash may have invalidated has no order relative to the surviving log.
      if (prepared.timeline.happened(read.lossCondition, read.invoked, Number.POSITIVE_INFINITY)) continue;
      // A non-idempotent producer may store a value twice, and the version order has only the
      // first.
      if (!isOnce(prepared, before.value) || !isOnce(prepared, read.value)) continue;
      const step = distance(versions, read.key, before.value, read.value);
      if (step > 1 && !isSkipped) report(isInside ? "int-poll-skip" : "poll-skip", read.key, where());
      if (step < 1) report(isInside ? "int-nonmonotonic-poll" : "nonmonotonic-poll", read.key, where());
    }
  }
}

function isOnce(prepared: Prepared, value: Value): boolean {
  return prepared.sends.get(value)?.isIdempotent ?? true;
}

/** Whether consecutive skips of corrupt ranges exactly cover the gap between the two reads. */
function isGapSkipped(consumer: Consumer, before: ReadValue, read: ReadValue): boolean {
  let offset = before.offset + 1;
  for (let skip = skipAt(consumer, read.key, offset); skip !== undefined; skip = skipAt(consumer, read.key, offset))
    offset = skip.resumeAt;
  return offset > before.offset + 1 && offset === read.offset;
}

function skipAt({ skips }: Consumer, key: Key, offset: number): Consumer["skips"][number] | undefined {
  return skips.find((skip) => skip.key === key && skip.corruptFrom === offset && skip.resumeAt > offset);
}

/** int-nonmonotonic-send, nonmonotonic-send and int-send-skip, of idempotent producers. */
export function checkSendOrder(prepared: Prepared, versions: Versions, report: Report): void {
  const last = new Map<string, SentValue>();
  for (const send of prepared.sends.values()) {
    if (!send.isIdempotent || send.outcome === "fail") continue;
    // A value that is known at no offset says nothing about order: Jepsen's rule, "delta counts as 1".
    if ((send.isPlaced && send.outcome !== "ok") || versions.settled.get(send.key)?.index(send.value) === undefined)
      continue;
    if (send.movedKey === null) continue;
    const series = `${send.producer} ${send.key} ${send.movedKey ?? ""}`;
    const before = last.get(series);
    last.set(series, send);
    if (before === undefined) continue;
    const step = distance(versions, send.key, before.value, send.value);
    const isInside = before.call === send.call;
    const where = `producer ${send.producer} sent value ${before.value} before value ${send.value}`;
    if (step > 1 && isInside && send.movedKey === undefined) report("int-send-skip", send.key, where);
    if (step < 1) report(isInside ? "int-nonmonotonic-send" : "nonmonotonic-send", send.key, where);
  }
}

/** append-below-acked: a send lands above every offset acked before it was invoked. */
export function checkAppendOrder(prepared: Prepared, report: Report): void {
  const lasting = [...prepared.sends.values()].filter((send) => isLasting(prepared, send));
  for (const [key, sends] of Map.groupBy(lasting, (send) => send.key)) {
    const acknowledged = sends.toSorted((one, other) => one.completed - other.completed);
    let highest: SentValue | undefined;
    let at = 0;
    for (const send of sends.toSorted((one, other) => one.invoked - other.invoked)) {
      for (
        let acked = acknowledged[at];
        acked !== undefined && acked.completed < send.invoked;
        acked = acknowledged[++at]
      ) {
        if (highest === undefined || (acked.offset ?? 0) > (highest.offset ?? 0)) highest = acked;
      }
      if (highest === undefined || (send.offset ?? 0) > (highest.offset ?? 0)) continue;
      report(
        "append-below-acked",
        key,
        `value ${send.value} at ${send.offset}, sent after ${highest.value} was acknowledged at ${highest.offset}`,
      );
    }
  }
}

/** Whether the value was acked in this incarnation of the topic and no fault can have lost it. */
function isLasting(
  prepared: Prepared,
  { key, offset, outcome, lossCondition, invoked, completed }: SentValue,
): boolean {
  if (outcome !== "ok" || offset === null || completed > (prepared.keys.get(key)?.deleteInvoked ?? 0)) return false;
  return !prepared.timeline.happened(lossCondition, invoked, Number.POSITIVE_INFINITY);
}

/** The distance between two values in the version order; 1 if either is unknown. */
function distance(versions: Versions, key: Key, from: Value, to: Value): number {
  const version = versions.settled.get(key);
  const [start, end] = [version?.index(from), version?.index(to)];
  return start === undefined || end === undefined ? 1 : end - start;
}
