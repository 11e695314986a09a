// Serves the calls about single jobs, for clients and for other brokers. The code that does the work
// is in the other files here.

import type { JobApi, JobPeerApi } from "@varve/api";
import type { QueueShard } from "@varve/coordinators";
import { awaitedJobsMax, ClusterError, jobIdBytesMax, queueTopicName, validateGroupId } from "@varve/model";
import type { Metrics } from "@varve/runtime";
import type { ShardHost } from "../../coordinators/shard-host.ts";
import type { LocalFinding } from "../../health-sources.ts";
import { awaitCurrentMetadata } from "../../metadata/read-barrier.ts";
import { awaitJobs } from "../jobs/await-jobs.ts";
import { describeJob } from "../jobs/describe-job.ts";
import type { QueueRegistry } from "../loaded/queue-registry.ts";
import type { QueueContext } from "../queue-context.ts";
import { isCoordinatorMoving, unavailable } from "../routing/queue-router.ts";
import { inspectJobs } from "./inspect-jobs.ts";

const evictionReportedMs = 600_000;

/**
 * Creates the handlers with which clients look up single jobs and wait for them.
 * @param ensureTopic creates the queue state topic if it is missing.
 */
export function jobApi(
  context: QueueContext,
  host: ShardHost<QueueShard>,
  ensureTopic: (signal: AbortSignal) => Promise<void>,
): JobApi {
  const { broker, router } = context;

  async function prepare(groupId: string, signal: AbortSignal): Promise<void> {
    validateGroupId(groupId);
    await ensureTopic(signal);
  }

  return {
    async describeJob(lookup, signal) {
      const { groupId, jobId, position } = lookup;
      if (jobId.length > jobIdBytesMax || (jobId === "" && position === undefined))
        throw new ClusterError("INVALID_REQUEST", `a lookup needs a position or an id of 1 to ${jobIdBytesMax} bytes`);
      await prepare(groupId, signal);
      return router.toShard(router.shardOf(groupId), signal, (peer, within) => peer.describeJob(lookup, within));
    },
    locateDeadLetters: (query, signal) => context.letterIndex.locate(query, signal),
    async awaitJobs(request, signal) {
      const { groupId, jobs } = request;
      if (jobs.length > awaitedJobsMax || jobs.some(({ jobId }) => jobId.length > jobIdBytesMax)) {
        const limit = `${awaitedJobsMax} jobs, with ids of up to ${jobIdBytesMax} bytes`;
        throw new ClusterError("INVALID_REQUEST", `a request may wait for at most ${limit}`);
      }
      await prepare(groupId, signal);
      return router.retrying(isCoordinatorMoving, signal, async () => {
        const shard = router.shardOf(groupId);
        const coordinatorId = router.coordinatorOf(shard);
        if (coordinatorId !== broker.nodeId) return { coordinatorId, updates: [], isUnstarted: false };
        return awaitJobs(context, host.shard(shard), request, signal);
      });
    },
  };
}

export function jobPeerApi(context: QueueContext, host: ShardHost<QueueShard>, registry: QueueRegistry): JobPeerApi {
  const shardOf = (groupId: string) => host.shard(context.router.shardOf(groupId));
  return {
    claimJobs: async (claims) => shardOf(claims.groupId).ledger.claim(claims),
    async describeJob(lookup, signal) {
      const shard = shardOf(lookup.groupId);
      // A deposed coordinator would describe the past.
      const failure = await awaitCurrentMetadata(context.broker, signal);
      if (failure !== undefined) throw unavailable(failure);
      return describeJob(context, shard, lookup, signal);
    },
    inspectJobs: (inspection) => inspectJobs(context, registry, inspection),
  };
}

/**
 * Registers the gauge and the health warnings for the job ids and results that this broker's coordinators keep.
 */
export function monitorLedgers({ broker }: QueueContext, host: ShardHost<QueueShard>, metrics: Metrics): void {
  const help =
    "Approximate size of the job ids, and of results and progress, in the queues coordinated here, spilled or not.";
  metrics.gauge({ name: "varve_queue_ledger_bytes", help, labels: ["part"] }, () => {
    const usages = host.shards().map(({ ledger }) => ledger.usage);
    return [
      { labels: { part: "ids" }, value: usages.reduce((sum, { entryBytes }) => sum + entryBytes, 0) },
      { labels: { part: "results" }, value: usages.reduce((sum, { noteBytes }) => sum + noteBytes, 0) },
    ];
  });
  broker.health.add(function* (): Iterable<LocalFinding> {
    for (const [partition, { ledger }] of host.loaded()) {
      if (ledger.deferredCount === 0) continue;
      yield {
        kind: "results-loading",
        severity: "warning",
        what: `${queueTopicName}-${partition} is loading ${ledger.deferredCount} older job results; its queues run, but calls that read or reset those jobs wait`,
        next: "wait; to shorten later loads, lower share.result.retention.ms",
        resources: [{ type: "topic", name: queueTopicName }],
      };
    }
    for (const [groupId, atMs] of host.shards().flatMap(({ ledger }) => [...ledger.evictedAtMs])) {
      if (broker.clock.wallMs() - atMs > evictionReportedMs) continue;
      yield {
        kind: "queue-job-results",
        severity: "warning",
        what: `the coordinator of queue ${groupId} is short of both memory and disk space, so it deletes the results and endings of jobs early`,
        next: "free disk space, return smaller results, or lower share.result.retention.ms",
        resources: [{ type: "group", name: groupId }],
      };
    }
  });
}
