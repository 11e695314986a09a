// Reports the schedules that cannot write, have missed ticks or have other users' names. A finding names their topic
// and not the schedules, since its readers may not be their owners.

import { catalogTopicName } from "@varve/model";
import { forEachInSlices } from "@varve/runtime";
import type { LocalFinding } from "../health-sources.ts";
import type { ScheduleContext } from "./context.ts";
import type { Scheduler } from "./scheduler.ts";

/** How long health keeps reporting that a schedule has missed a firing. */
const missedReportMs = 86_400_000;

export async function scheduleFindings(
  { broker: { clock }, mayTakeName, mayWrite }: ScheduleContext,
  scheduler: Scheduler,
  signal: AbortSignal,
): Promise<readonly LocalFinding[]> {
  if (scheduler.problem !== undefined) {
    return [
      {
        kind: "schedule-blocked",
        severity: "warning",
        what: `no schedule can fire: ${scheduler.problem}`,
        next: `schedules need a controller, and a writable ${catalogTopicName}`,
        resources: [{ type: "topic", name: catalogTopicName }],
      },
    ];
  }
  const nowMs = clock.wallMs();
  const groups = new Map<string, { readonly topic: string; readonly problem: string; count: number }>();
  const topicsWithForeignNames = new Set<string>();
  await forEachInSlices(
    clock,
    scheduler.schedules(),
    ([schedule, progress]) => {
      const { name, spec } = schedule;
      const { topic } = spec.definition;
      // An owner who has lost all its rights is reported as blocked.
      if (!mayTakeName(spec, name) && mayWrite(spec, topic)) topicsWithForeignNames.add(topic);
      if (spec.isPaused) return;
      const problem = schedule.problem(progress, nowMs, (id) => scheduler.outbox.failureOf(id));
      if (problem === "" && progress.lastMissedTickMs < nowMs - missedReportMs) return;
      const group = groups.get(`${topic} ${problem}`) ?? { topic, problem, count: 0 };
      group.count += 1;
      groups.set(`${topic} ${problem}`, group);
    },
    () => signal.aborted,
  );
  const blockedFirst = [...groups.values()].sort((a, b) => Number(a.problem === "") - Number(b.problem === ""));
  const problems = blockedFirst.map(({ topic, problem, count }): LocalFinding => {
    const subject = `${count} ${count === 1 ? "schedule" : "schedules"} of topic ${topic}`;
    return {
      kind: problem === "" ? "schedule-missed-ticks" : "schedule-blocked",
      severity: "warning",
      what: problem === "" ? `${subject} missed ticks in the last day` : `${subject} cannot write: ${problem}`,
      next: "`varve schedule ls` shows which",
      resources: [{ type: "topic", name: topic }],
    };
  });
  return [...problems, ...[...topicsWithForeignNames].map(foreignNameFinding)];
}

function foreignNameFinding(topic: string): LocalFinding {
  return {
    kind: "shared-name",
    severity: "warning",
    what: `a schedule of topic ${topic} has a name that other users' grants reserve; its owner could not create it again`,
    next: `find it with \`varve schedule ls\`, and replace it with one whose name starts with \`${topic}:\``,
    resources: [{ type: "topic", name: topic }],
  };
}
