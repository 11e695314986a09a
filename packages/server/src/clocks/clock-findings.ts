// The health findings on clocks that no demotion covers. A broker's wrong clock is the controller's finding.

import type { HealthFinding } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { type NodeId, roundedDuration } from "@varve/model";
import type { ClockStatus } from "./clock-watch.ts";
import { judge, toleranceMs } from "./majority.ts";

type Finding = Omit<HealthFinding, "brokerId">;

export function* clockFindings(status: ClockStatus, nodeId: NodeId, image: MetadataImage): Iterable<Finding> {
  const { isConfirmed, leap, offsetsMs } = status;
  if (leap !== undefined) {
    const effect = leap.byMs > 0 ? `; retention ignores the leap for another ${roundedDuration(leap.leftMs)}` : "";
    yield warning(
      "clock-leap",
      `the clock of node ${nodeId} has leapt ${roundedDuration(leap.byMs)} ${leap.byMs > 0 ? "ahead" : "back"}, and no majority of nodes confirms it${effect}`,
      "if the machine has slept or its clock was corrected, do nothing; otherwise set its clock now",
    );
  }
  const differing = [...offsetsMs].filter(([, offsetMs]) => Math.abs(offsetMs) > toleranceMs).sort(([a], [b]) => a - b);
  if (!isConfirmed && differing.length > 0) {
    const list = differing.map(([id, offsetMs]) => `node ${id} is ${offsetText(offsetMs)} node ${nodeId}`).join(", ");
    yield warning(
      "clocks-disagree",
      `no majority of the clocks agrees: ${list}`,
      "fix the time synchronization on these machines; retention goes by the earliest clock for only an hour",
    );
  }
  // Every broker reads the controllers' clocks, and one report is enough.
  const isFirst = [...image.brokers.values()].every(({ id, isFenced }) => isFenced || id >= nodeId);
  if (isFirst) yield* controllerFindings(status, image);
}

function* controllerFindings({ offsetsMs, voteCount }: ClockStatus, { brokers }: MetadataImage): Iterable<Finding> {
  for (const [id, offsetMs] of offsetsMs) {
    if (brokers.has(id)) continue;
    const originsMs = [...offsetsMs].flatMap(([other, otherMs]) => (other === id ? [] : otherMs));
    const verdict = judge(offsetMs, { originsMs, hasVote: true, voteCount });
    if (verdict.kind !== "differs") continue;
    yield warning(
      "controller-clock",
      `the clock of controller ${id} is ${offsetText(offsetMs - verdict.majorityOriginMs)} the majority's, whose time it uses instead`,
      "fix the time synchronization on its machine",
    );
  }
}

function warning(kind: string, what: string, next: string): Finding {
  return { kind, severity: "warning", what, next, resources: [] };
}

function offsetText(offsetMs: number): string {
  return `${roundedDuration(offsetMs)} ${offsetMs > 0 ? "ahead of" : "behind"}`;
}
