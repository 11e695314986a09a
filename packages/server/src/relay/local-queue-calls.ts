// A gateway's acquires and acknowledgements at the broker of the same process, with no encoding. They are counted like
// the gRPC calls. No ACLs or quotas apply, since the node checks its callers itself.

import type { AcquiredJobs, JobSubscription, Outcome, QueueApi } from "@varve/api";
import { ClusterError } from "@varve/model";
import { byteLengthOf } from "@varve/runtime";
import type { TransportMetrics } from "@varve/transport-grpc";

type Calls = Pick<QueueApi, "acquire" | "acknowledge">;
type Acquired = Promise<readonly Outcome<AcquiredJobs>[]>;

const acquireLabels = { method: "acquire" } as const;
const otherLabels = { method: "queues" } as const;

/**
 * Wraps the broker's queue calls for a gateway in the same process, and counts them in the gRPC metrics.
 * @param isServing false once the broker takes no more requests from clients.
 */
export function localQueueCalls(queues: Calls, metrics: TransportMetrics, isServing: () => boolean): Calls {
  const admit = (labels: typeof acquireLabels | typeof otherLabels) => {
    if (!isServing()) throw new ClusterError("NETWORK_EXCEPTION", "this node is not serving clients");
    metrics.requests.add(1, labels);
  };
  return {
    async acquire(request, signal) {
      admit(acquireLabels);
      return received(queues.acquire(request, signal), metrics);
    },
    async acknowledge(request, signal) {
      admit(otherLabels);
      return queues.acknowledge(request, signal);
    },
  };
}

export function countedSubscription(subscription: JobSubscription, metrics: TransportMetrics): JobSubscription {
  return {
    acquire(request) {
      metrics.requests.add(1, acquireLabels);
      return received(subscription.acquire(request), metrics);
    },
    acknowledge(request) {
      metrics.requests.add(1, otherLabels);
      return subscription.acknowledge(request);
    },
    hold: (request) => subscription.hold(request),
    interrupt: () => subscription.interrupt(),
    close: () => subscription.close(),
  };
}

/** Adds an acquire response's bytes to the metrics, and marks them as verified so that the gateway skips that pass. */
function received(response: Acquired, { sentBytes }: TransportMetrics): Acquired {
  return response.then((outcomes) =>
    outcomes.map((outcome) => {
      if (outcome.kind === "failed" || outcome.value.chunks.length === 0) return outcome;
      sentBytes.add(byteLengthOf(outcome.value.chunks), acquireLabels);
      return { kind: "ok", value: { ...outcome.value, isVerified: true } };
    }),
  );
}
