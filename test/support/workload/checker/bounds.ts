// Checks the high watermarks and log start offsets that brokers report.

import type { Key } from "../history.ts";
import type { Report } from "./anomaly.ts";
import { callsOf, type Prepared, type SentValue } from "./prepare.ts";

/** One observation of a log's bounds. */
export interface Bound {
  readonly key: Key;
  readonly invoked: number;
  readonly completed: number;
  readonly logStart: number | null;
  readonly highWatermark: number | null;
  /** The log start comes from an acked delete-records request, so it must survive failover. */
  readonly isRequested: boolean;
}

/** watermark-fell, watermark-below-acked, log-start-fell, log-start-rose. */
export function checkBounds(prepared: Prepared, report: Report): void {
  const boundsByKey = Map.groupBy(boundsOf(prepared), ({ key }) => key);
  const ackedByKey = Map.groupBy(
    [...prepared.sends.values()].filter(({ outcome, offset }) => outcome === "ok" && offset !== null),
    ({ key }) => key,
  );
  for (const [key, bounds] of boundsByKey) {
    const rules = prepared.keys.get(key);
    const requested = requestedStart(prepared, key);
    for (const [at, later] of bounds.entries()) {
      for (const earlier of bounds.slice(0, at))
        if (earlier.completed < later.invoked) compare(prepared, earlier, later, report);
      const { logStart, highWatermark, invoked, completed } = later;
      const isSure = !prepared.mayBeStale(key, invoked, completed);
      // Retention by size always leaves some records.
      const isEmpty =
        logStart !== null && highWatermark !== null && logStart >= highWatermark && highWatermark > requested;
      if (rules?.isRetained && !rules.expiresByAge && isEmpty && isSure) {
        report("log-start-rose", key, `retention has left nothing of [0, ${highWatermark})`);
      }
      if (logStart !== null && rules?.isRetained === false && logStart > requested) {
        report(
          "log-start-rose",
          key,
          `the log starts at ${logStart}, but deletion was only requested up to ${requested}`,
        );
      }
    }
    checkAgainstAcks(prepared, bounds, ackedByKey.get(key) ?? [], report);
  }
}

export function boundsOf(prepared: Prepared): readonly Bound[] {
  const listed = callsOf(prepared, "list-offsets").flatMap(({ type, invoked, completed, operation }) =>
    type === "ok" ? operation.value.map((bound) => ({ ...bound, invoked, completed, isRequested: false })) : [],
  );
  const deleted = callsOf(prepared, "delete-records").flatMap(
    ({ type, invoked, completed, operation: { key, logStart } }) =>
      type === "ok" ? [{ key, logStart, highWatermark: null, invoked, completed, isRequested: true }] : [],
  );
  return [...listed, ...deleted].sort((one, other) => one.invoked - other.invoked);
}

/** The highest offset of any delete-records request that may have succeeded. */
export function requestedStart(prepared: Prepared, key: Key): number {
  const asked = callsOf(prepared, "delete-records").filter(
    ({ operation, type }) => operation.key === key && type !== "fail",
  );
  return Math.max(0, ...asked.map(({ operation }) => operation.before));
}

function compare(prepared: Prepared, earlier: Bound, later: Bound, report: Report): void {
  const { key } = later;
  // A deposed leader may report an old log start. Also, an advance by retention or an unacked
  // deletion may be lost in a failover.
  const isKept = !prepared.mayBeStale(key, earlier.isRequested ? later.invoked : earlier.invoked, later.completed);
  if (isKept && earlier.logStart !== null && later.logStart !== null && later.logStart < earlier.logStart) {
    report("log-start-fell", key, `from ${earlier.logStart} to ${later.logStart}`);
  }
  if (earlier.highWatermark === null || later.highWatermark === null || later.highWatermark >= earlier.highWatermark)
    return;
  const lossCondition = prepared.keys.get(key)?.lossCondition;
  if (lossCondition !== undefined && prepared.timeline.happened(lossCondition, earlier.invoked, later.completed))
    return;
  report("watermark-fell", key, `from ${earlier.highWatermark} to ${later.highWatermark}`);
}

function checkAgainstAcks(
  prepared: Prepared,
  bounds: readonly Bound[],
  acked: readonly SentValue[],
  report: Report,
): void {
  for (const { key, invoked, completed, highWatermark } of bounds) {
    if (highWatermark === null) continue;
    for (const send of acked) {
      // A record acked with acks=leader may not be committed yet.
      if (send.acks !== "all" || send.completed > invoked || (send.offset as number) < highWatermark) continue;
      if (prepared.timeline.happened(send.lossCondition, send.invoked, completed)) continue;
      report(
        "watermark-below-acked",
        key,
        `it is ${highWatermark}, and value ${send.value} was acknowledged at ${send.offset}`,
      );
    }
  }
}
