// Turns the waits that clients report into health findings and gauges.

import { type ClientWait, placeOfWait, resourceOfWaiter, type WaiterKind } from "@varve/api";
import { commandAdvice } from "@varve/model";
import { gaugeSeriesMax, type Metrics } from "@varve/runtime";
import type { HealthSources, LocalFinding } from "../health-sources.ts";
import type { WaitRegistry } from "./wait-registry.ts";

/** A shorter wait causes no finding. */
const findingAfterMs = 10_000;

const subjects: Readonly<Record<WaiterKind, string>> = {
  group: "group",
  queue: "a worker of queue",
  pipeline: "pipeline",
  sink: "sink",
  relay: "the relay of outbox",
};

/** @param health must serve only this broker's clients, since every broker has the same waits. */
export function monitorWaits(registry: WaitRegistry, health: Pick<HealthSources, "add">, metrics: Metrics): void {
  const keyOf = ({ kind, name, topic }: ClientWait) => JSON.stringify([kind, name, topic]);
  /** Groups the waits by who waits and on which topic. Each group has its oldest wait first. */
  const grouped = () => [...Map.groupBy(registry.list(), keyOf).values()].slice(0, gaugeSeriesMax);
  health.add(function* () {
    for (const [oldest, ...others] of grouped())
      if (oldest!.waitedMs >= findingAfterMs) yield findingOf(oldest!, others.length);
  });
  const help = "How long a client reports to be stuck. Every broker has the same series.";
  metrics.gauge({ name: "varve_client_wait_seconds", help, labels: ["kind", "name", "topic"] }, () =>
    grouped().map(([oldest]) => {
      const { kind, name, topic = "", waitedMs } = oldest!;
      return { labels: { kind, name, topic }, value: waitedMs / 1_000 };
    }),
  );
  const backlogHelp = "Rows that wait in an outbox, while its relay is stuck.";
  metrics.gauge({ name: "varve_outbox_backlog_rows", help: backlogHelp, labels: ["name"] }, () => {
    const largest = new Map<string, number>();
    for (const { name, backlog } of registry.list())
      if (backlog !== undefined) largest.set(name, Math.max(backlog, largest.get(name) ?? 0));
    return [...largest].slice(0, gaugeSeriesMax).map(([name, value]) => ({ labels: { name }, value }));
  });
}

function findingOf(wait: ClientWait, otherCount: number): LocalFinding {
  const { kind, name, topics, waitedMs, backlog, lastError } = wait;
  const seconds = Math.floor(waitedMs / 1_000);
  const age = seconds < 120 ? `${seconds} s` : `${Math.floor(seconds / 60)} min`;
  const place = wait.topic === undefined ? "" : ` at ${placeOfWait(wait)}`;
  const rows = backlog === undefined ? "" : `, with a backlog of ${backlog}`;
  const others = otherCount === 0 ? "" : ` (and ${otherCount} more)`;
  return {
    kind: `${kind}-waiting`,
    severity: "warning",
    what: `${subjects[kind]} ${name} has waited${place} for ${age}${rows}${others}`,
    next: adviceFor(wait),
    clientError: lastError,
    resources: [resourceOfWaiter(wait), ...topics.map((topic) => ({ type: "topic", name: topic }) as const)],
  };
}

function adviceFor({ kind, name, topic, partition, offset, canSkip }: ClientWait): string {
  const fix = "fix the cause, and it continues by itself";
  if (kind === "relay") return `${fix}; \`outbox.status\` and \`outbox.failed\` of @varve/postgres show the rows`;
  if (!canSkip)
    return `${fix}; ${commandAdvice(kind === "queue" ? "queue desc" : "group desc", name)} lists every wait`;
  const flags = ["--topic", `${topic}`, "--partition", `${partition}`, "--offset", `${offset}`];
  return `${fix}; only if the record itself is at fault, drop it with ${commandAdvice("group skip", name, ...flags)}`;
}
