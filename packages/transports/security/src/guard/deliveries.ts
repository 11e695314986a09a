// Taking and acknowledging jobs needs `read` on the group and the topic, for each request.

import type {
  AcknowledgeRequest,
  AcquiredJobs,
  AcquireRequest,
  BrokerQueueApi,
  HoldRequest,
  JobSubscription,
  Outcome,
} from "@varve/api";
import { ClusterError, type Failure, type PartitionId } from "@varve/model";
import type { Caller } from "../acl/caller.ts";
import { runAllowed } from "./batches.ts";
import type { TopicAccess } from "./topic-access.ts";

type Deliveries = Pick<BrokerQueueApi, "acquire" | "acknowledge" | "subscribe">;
type Calls = Pick<JobSubscription, "acquire" | "acknowledge">;
type Acquired = Promise<readonly Outcome<AcquiredJobs>[]>;

export function guardDeliveries(queues: Deliveries, caller: Caller, topics: TopicAccess): Deliveries {
  const checkGroup = (name: string) => caller.check("read", { type: "group", name });
  const checkTopic = (id: PartitionId) => topics.check("read", id);
  const denied = ({ code, message }: Failure) => Promise.reject(new ClusterError(code, message));

  function acquire(calls: Calls, request: AcquireRequest): Acquired {
    const denial = checkGroup(request.groupId);
    if (denial !== undefined) return denied(denial);
    return runAllowed(request.partitions, checkTopic, (partitions, hasDenials) => {
      const allowed = hasDenials ? { ...request, partitions, maxWaitMs: 0 } : request;
      return calls
        .acquire(allowed)
        .then((outcomes) => (caller.isUnrestricted ? outcomes : ifStillAllowed(calls, allowed, [...outcomes])));
    });
  }

  /**
   * Checks the caller's permission again after a wait for jobs. If it was revoked meanwhile, the jobs go back to
   * the queue.
   */
  async function ifStillAllowed(calls: Calls, request: AcquireRequest, outcomes: Outcome<AcquiredJobs>[]): Acquired {
    const { groupId, memberId, partitions } = request;
    for (const [at, outcome] of outcomes.entries()) {
      if (outcome.kind === "failed" || outcome.value.ranges.length === 0) continue;
      const id = partitions[at]!;
      const failure = checkGroup(groupId) ?? checkTopic(id);
      if (failure === undefined) continue;
      outcomes[at] = { kind: "failed", failure };
      const action = { kind: "return" } as const;
      const acknowledgements = outcome.value.ranges.map((range) => ({ ...range, id, action }));
      await calls.acknowledge({ groupId, memberId, acknowledgements });
    }
    return outcomes;
  }

  function acknowledge(calls: Calls, request: AcknowledgeRequest): Promise<readonly Outcome<void>[]> {
    const denial = checkGroup(request.groupId);
    if (denial !== undefined) return denied(denial);
    return runAllowed(
      request.acknowledgements,
      ({ id }) => checkTopic(id),
      (acknowledgements, hasDenials) => calls.acknowledge(hasDenials ? { ...request, acknowledgements } : request),
    );
  }

  /**
   * Checks the permission for a hold, the request that keeps a worker's jobs locked. A hold makes no further
   * request that could be denied, so it would outlast a revoked permission.
   */
  function checkHold({ onlyReturns, groupId, partitions }: HoldRequest): Failure | undefined {
    if (!onlyReturns)
      return { code: "CLUSTER_AUTHORIZATION_FAILED", message: "only a node or a super user may hold jobs" };
    return checkGroup(groupId) ?? partitions.map(checkTopic).find((denial) => denial !== undefined);
  }

  const unary = (signal: AbortSignal): Calls => ({
    acquire: (request) => queues.acquire(request, signal),
    acknowledge: (request) => queues.acknowledge(request, signal),
  });

  return {
    acquire: (request, signal) => acquire(unary(signal), request),
    acknowledge: (request, signal) => acknowledge(unary(signal), request),
    subscribe(ended) {
      const subscription = queues.subscribe(ended);
      return {
        acquire: (request) => acquire(subscription, request),
        acknowledge: (request) => acknowledge(subscription, request),
        interrupt: () => subscription.interrupt(),
        close: () => subscription.close(),
        hold(request) {
          const denial = caller.isUnrestricted || caller.isNode ? undefined : checkHold(request);
          return denial === undefined ? subscription.hold(request) : denied(denial);
        },
      };
    },
  };
}
