// Serves the queue calls of clients: checks them, and runs them here or at the group's coordinator.

import type {
  AcknowledgeRequest,
  AcquireRequest,
  JobPage,
  JobQuery,
  LocalQueueApi,
  Outcome,
  QueueHeartbeatRequest,
  QueueHeartbeatResponse,
  QueuePage,
  QueuePeerApi,
  QueueSummary,
} from "@varve/api";
import { partitionForId, type QueueShard, queueMemberIdLengthMax, queuesPerPageMax } from "@varve/coordinators";
import { offsetsTopicOf } from "@varve/metadata";
import {
  ClusterError,
  changedJobsMax,
  compileJobFilter,
  type Failure,
  failureOf,
  featureLevels,
  type Offset,
  type PartitionId,
  partitionKey,
  validateGroupId,
} from "@varve/model";
import type { ShardHost } from "../../coordinators/shard-host.ts";
import { awaitCurrentMetadata } from "../../metadata/read-barrier.ts";
import { acknowledge, lockFailure } from "../delivery/acknowledge.ts";
import { type CreditSource, Dispatch } from "../delivery/dispatch.ts";
import { Subscription, type SubscriptionHost } from "../delivery/subscription.ts";
import { UnaryAcquires } from "../delivery/unary-acquires.ts";
import { prepareJobTopic } from "../jobs/job-topic.ts";
import { awaitStableJobs, jobsInStates, recordsAt, storedEndOf } from "../jobs/unstable-jobs.ts";
import { jobsPerKeyMax } from "../limits.ts";
import type { QueueRegistry } from "../loaded/queue-registry.ts";
import { instant, type QueueContext } from "../queue-context.ts";
import { confirmLeaderships, unavailable } from "../routing/queue-router.ts";
import { changeJobs, listJobs, purgeJobs } from "./job-admin.ts";
import { jobApi } from "./job-api.ts";
import { LocalMembers } from "./local-members.ts";
import { RevocationWaits } from "./revocation-waits.ts";

export function queueApi(context: QueueContext, host: ShardHost<QueueShard>, registry: QueueRegistry): LocalQueueApi {
  const { broker, router } = context;
  const acquires = new UnaryAcquires(dispatch);
  const revocations = new RevocationWaits(context, registry);

  /** Creates the queue state topic if it is missing. Retries, since another broker may be creating it too. */
  async function ensureTopic(signal: AbortSignal): Promise<void> {
    const isTransient = ({ code }: Failure) => code === "COORDINATOR_NOT_AVAILABLE";
    if (host.topic === undefined) await router.retrying(isTransient, signal, async () => host.ensureTopic());
  }

  /** Whether the queue state topic exists, confirming its absence with the controller. Never creates the topic. */
  async function hasTopic(signal: AbortSignal): Promise<boolean> {
    const failure = host.topic === undefined ? await awaitCurrentMetadata(broker, signal) : undefined;
    if (failure !== undefined) throw unavailable(failure);
    return host.topic !== undefined;
  }

  async function requireTopic(groupId: string, signal: AbortSignal): Promise<void> {
    validateGroupId(groupId);
    if (!(await hasTopic(signal)))
      throw new ClusterError("GROUP_ID_NOT_FOUND", `queue group ${groupId} does not exist`);
  }

  function forward<T>(
    groupId: string,
    signal: AbortSignal,
    call: (peer: QueuePeerApi, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    return router.toShard(router.shardOf(groupId), signal, call);
  }

  async function list(query: JobQuery, signal: AbortSignal): Promise<JobPage> {
    await requireTopic(query.groupId, signal);
    // The caller may have learned first that a node is fenced, and the locks that its connections kept end only
    // once this broker knows too.
    if (query.skipsHeld) await confirmLeaderships(context, signal);
    return registry.use(query.groupId, query.id, undefined, (queue) => listJobs(queue, query, broker.clock));
  }

  async function listQueues(after: string, signal: AbortSignal): Promise<QueuePage> {
    const shards = (await hasTopic(signal)) ? [...host.topic!.partitions.keys()] : [];
    const list = (shard: number) =>
      router.toShard(shard, signal, (peer, within) => peer.listShardQueues(shard, after, within));
    const pages = await Promise.all(shards.map(list));
    const all = pages.flatMap(({ queues }) => queues).sort((one, other) => (one.groupId < other.groupId ? -1 : 1));
    return {
      queues: all.slice(0, queuesPerPageMax),
      more: all.length > queuesPerPageMax || pages.some(({ more }) => more),
    };
  }

  function dispatch(request: AcquireRequest, creditSource: CreditSource): Dispatch {
    validateAcquire(request);
    const ready = host.topic === undefined ? ensureTopic(creditSource.signal) : undefined;
    return new Dispatch(context, registry, request, creditSource, ready);
  }

  function acknowledgeChecked(request: AcknowledgeRequest, signal: AbortSignal): Promise<readonly Outcome<void>[]> {
    try {
      validateMember(request);
      if (host.topic !== undefined) return acknowledge(registry, request);
      return ensureTopic(signal).then(() => acknowledge(registry, request));
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async function queueHeartbeat(request: QueueHeartbeatRequest, signal: AbortSignal): Promise<QueueHeartbeatResponse> {
    validateMember(request);
    await ensureTopic(signal);
    return forward(request.groupId, signal, (peer, within) => peer.queueHeartbeat(request, within));
  }

  const members = new LocalMembers(context, queueHeartbeat);
  const subscriptionHost: SubscriptionHost = {
    clock: broker.clock,
    holds: registry.holds,
    dispatch,
    acknowledge: acknowledgeChecked,
    async load(request, id, signal) {
      validateMember(request);
      await ensureTopic(signal);
      const { groupId, memberId, from, ifOwner } = request;
      return registry.get(groupId, id, from, ifOwner).catch(async (error) => {
        if (failureOf(error).code !== "GROUP_ID_NOT_FOUND") throw error;
        // Locks outlast a change of owner, and their holder must be able to keep and acknowledge them.
        const queue = await registry.get(groupId, id, undefined);
        if (queue.jobs.owners.hasLocksOf(memberId)) return queue;
        throw error;
      });
    },
  };

  return {
    ...jobApi(context, host, ensureTopic),
    subscribe: (ended) => new Subscription(subscriptionHost, ended),
    listMember: (member) => members.add(member),
    acquire: (request, signal) => acquires.acquire(request, signal),
    acknowledge: acknowledgeChecked,
    async awaitRevocation(request, signal) {
      validateMember(request);
      return revocations.wait(request, signal);
    },
    releaseMember(groupId, memberId) {
      for (const queue of registry.ofGroup(groupId)) {
        queue.jobs.members.release(memberId, instant(broker.clock));
        if (queue.jobs.hasChanges) queue.commit().catch(failureOf);
      }
    },
    peekQueue: async (groupId, id, fromOffset, limit, signal) =>
      (await list({ groupId, id, fromOffset, limit, states: [] }, signal)).jobs,
    listJobs: list,
    async changeJobs(request, signal) {
      await requireTopic(request.groupId, signal);
      if (request.action === "reopen" && broker.metadata.image.featureLevel < featureLevels.repairs)
        throw new ClusterError("UNSUPPORTED_VERSION", `a repair needs feature level ${featureLevels.repairs}`);
      // A deposed leader would report the latest jobs as absent.
      const logEnd = broker.partitions.get(request.id)?.log.logEnd ?? Number.POSITIVE_INFINITY;
      if (request.offsets.some((offset) => offset >= logEnd)) await confirmLeaderships(context, signal);
      const led = broker.partitions.led(request.id, undefined);
      if (led.kind !== "failed" && request.action !== "reopen" && request.offsets.length <= changedJobsMax)
        await awaitStableJobs(context, led, recordsAt(request.offsets));
      return registry
        .use(request.groupId, request.id, undefined, (queue) => changeJobs(queue, request, broker.clock))
        .finally(() => revocations.notify(request.groupId));
    },
    async purgeJobs(request, signal) {
      await requireTopic(request.groupId, signal);
      const { groupId, id, states } = request;
      const purge = (beforeOffset: Offset | undefined) =>
        registry
          .use(groupId, id, undefined, (queue) => purgeJobs(queue, { ...request, beforeOffset }, broker.clock))
          .finally(() => revocations.notify(groupId));
      const led = broker.partitions.led(id, undefined);
      if (led.kind === "failed" || !states.some((state) => state === "ready" || state === "delayed"))
        return purge(request.beforeOffset);
      const end = Math.min(request.beforeOffset ?? Infinity, storedEndOf(led)) as Offset;
      const reached = await purge(end);
      if (reached.beforeOffset >= end) return reached;
      // The wait for the jobs behind an open transaction can fail, so the caller first gets the count of those before it.
      if (reached.more || reached.purged > 0) return { ...reached, beforeOffset: end, more: true };
      await awaitStableJobs(context, led, jobsInStates(states, end, broker.clock.wallMs()));
      return { ...(await purge(end)), beforeOffset: end };
    },
    prepareJobTopic: (name, holdMs, signal) => prepareJobTopic(context, name, holdMs, signal),
    async startQueue(groupId, id, from, ifOwner, signal) {
      validateGroupId(groupId);
      await ensureTopic(signal);
      await registry.use(groupId, id, from, () => {}, ifOwner);
    },
    async resetQueue(groupId, id, to, ifOwner, signal) {
      validateGroupId(groupId);
      await ensureTopic(signal);
      return router.toLeader(id, signal, (peer, within) => peer.resetQueue(groupId, id, to, ifOwner, within));
    },

    queueHeartbeat,
    async describeQueueConfig(groupId, signal) {
      validateGroupId(groupId);
      return (await hasTopic(signal))
        ? forward(groupId, signal, (peer, within) => peer.describeQueueConfig(groupId, within))
        : new Map();
    },
    async alterQueueConfig(change, signal) {
      validateGroupId(change.groupId);
      await ensureTopic(signal);
      return forward(change.groupId, signal, (peer, within) => peer.alterQueueConfig(change, within));
    },
    async describeQueue(groupId, signal) {
      await requireTopic(groupId, signal);
      const queue = await forward(groupId, signal, (peer, within) => peer.describeQueue(groupId, within));
      return { ...queue, ...broker.waits.describe("queue", groupId) };
    },
    async deleteQueue(groupId, topicIds, ifOwner, signal) {
      await requireTopic(groupId, signal);
      return forward(groupId, signal, (peer, within) => peer.deleteQueue(groupId, topicIds, ifOwner, within));
    },
    listQueues,
    async listLocalQueues(signal) {
      // Without the offsets topic no broker coordinates consumer groups, so the queue coordinators list theirs.
      const partitions = (offsetsTopicOf(broker.metadata.image) ?? host.topic)?.partitions;
      const local: QueueSummary[] = [];
      for (let after = "", more = host.topic !== undefined; more;) {
        const page = await listQueues(after, signal);
        local.push(
          ...page.queues.filter(
            ({ groupId }) => partitions?.get(partitionForId(groupId, partitions.size))?.leader === broker.nodeId,
          ),
        );
        after = page.queues.at(-1)?.groupId ?? after;
        more = page.more && page.queues.length > 0;
      }
      return local.map(({ groupId, memberCount }) => ({ groupId, memberCount }));
    },
  };
}

function validateAcquire(request: AcquireRequest): void {
  const { maxRecords, maxBytes, maxWaitMs, partitions, lockMs, filter, jobsPerKey = 1 } = request;
  validateMember(request);
  if (!(Number.isInteger(maxRecords) && maxRecords >= 0 && maxBytes >= 0 && maxWaitMs >= 0))
    throw new ClusterError("INVALID_REQUEST", "maxRecords, maxBytes and maxWaitMs must be whole numbers, 0 or more");
  if (hasRepeat(partitions)) throw new ClusterError("INVALID_REQUEST", "the request lists a partition twice");
  const failure = lockMs === undefined ? undefined : lockFailure(lockMs);
  if (failure !== undefined) throw new ClusterError(failure.code, failure.message);
  if (!(Number.isInteger(jobsPerKey) && jobsPerKey >= 1 && jobsPerKey <= jobsPerKeyMax))
    throw new ClusterError("INVALID_REQUEST", `jobsPerKey must be from 1 to ${jobsPerKeyMax}, not ${jobsPerKey}`);
  if (request.follows !== undefined && filter !== undefined)
    throw new ClusterError("INVALID_REQUEST", "an acquire that follows keys has no filter");
  if (filter !== undefined) compileJobFilter(filter);
}

function hasRepeat(partitions: readonly PartitionId[]): boolean {
  if (partitions.every((id, at) => at === 0 || id.partition > partitions[at - 1]!.partition)) return false;
  return new Set(partitions.map(partitionKey)).size < partitions.length;
}

function validateMember({ groupId, memberId }: { readonly groupId: string; readonly memberId: string }): void {
  validateGroupId(groupId);
  if (memberId.length === 0 || memberId.length > queueMemberIdLengthMax) {
    throw new ClusterError(
      "INVALID_REQUEST",
      `a member id has 1 to ${queueMemberIdLengthMax} characters, not ${memberId.length}`,
    );
  }
}
