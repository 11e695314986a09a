// Controller and cluster metrics.

import { effectiveMinInSync, type MetadataImage } from "@varve/metadata";
import type { Metrics } from "@varve/runtime";
import { leaderCount } from "./decide/leader-count.ts";
import type { DecisionLoop } from "./decision-loop.ts";
import type { NodeJudge } from "./degraded/node-judge.ts";
import type { StateMachine } from "./state-machine.ts";

export interface ControllerMetrics {
  batchCommitted(durationMs: number): void;
}

/** Registers the controller's metrics. Cluster gauges reflect committed state. */
export function controllerMetrics(
  metrics: Metrics,
  loop: DecisionLoop,
  state: StateMachine,
  judge: NodeJudge,
): ControllerMetrics {
  const commitSeconds = metrics.histogram({
    name: "varve_controller_commit_seconds",
    help: "Time from appending a metadata batch to its commit.",
    buckets: [0.001, 0.005, 0.02, 0.1, 0.5, 2],
  });
  metrics.gauge(
    { name: "varve_controller_waiting_requests", help: "Requests queued at the controller." },
    () => loop.waitingCount,
  );
  metrics.gauge({ name: "varve_cluster_brokers_fenced", help: "Registered brokers that are fenced." }, () => {
    let count = 0;
    for (const { isFenced } of state.committed.brokers.values()) if (isFenced) count += 1;
    return count;
  });
  const labels = ["broker", "cause"] as const;
  const seriesOf = (id: number, cause: string) => ({ labels: { broker: String(id), cause }, value: 1 });
  metrics.gauge(
    { name: "varve_cluster_broker_degraded", help: "1 for each degraded broker, on the active controller.", labels },
    () => judge.degraded().map(({ brokerId, cause }) => seriesOf(brokerId, cause)),
  );
  metrics.gauge(
    { name: "varve_cluster_broker_demoted", help: "1 for each demoted broker, on the active controller.", labels },
    () =>
      [...state.committed.brokers.values()].flatMap(({ id, demotion }) =>
        demotion !== undefined && loop.leader.kind === "leader" ? seriesOf(id, demotion.cause) : [],
      ),
  );
  metrics.gauge({ name: "varve_cluster_topics", help: "Topics in the cluster." }, () => state.committed.topics.size);
  metrics.gauge(
    { name: "varve_cluster_partitions", help: "Partitions in the cluster." },
    () => state.committed.partitionCount,
  );
  metrics.gauge({ name: "varve_cluster_partitions_leaderless", help: "Partitions without a leader." }, () =>
    leaderCount(state.committed, undefined),
  );
  metrics.gauge(
    { name: "varve_cluster_partitions_below_min_isr", help: "Partitions whose ISR is too small for acks=all writes." },
    () => countBelowMinInSync(state.committed),
  );
  metrics.gauge({ name: "varve_controller_active", help: "1 on the active controller." }, () =>
    loop.leader.kind === "leader" ? 1 : 0,
  );
  return { batchCommitted: (durationMs) => commitSeconds.observe(durationMs / 1000) };
}

function countBelowMinInSync({ topics }: MetadataImage): number {
  let count = 0;
  for (const { config, partitions } of topics.values()) {
    for (const state of partitions.values())
      if (state.inSyncReplicas.length < effectiveMinInSync(config["min.insync.replicas"], state)) count += 1;
  }
  return count;
}
