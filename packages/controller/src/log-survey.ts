// Collects the log positions that decide/unclean-recovery.ts compares. The partitions have no
// running leader, so their logs do not change meanwhile.

import type { BrokerRegistration, ConnectPeer, LogPosition, LogPositionQuery } from "@varve/api";
import { failureOf, hostOf, type NodeId, partitionKey } from "@varve/model";
import { type Clock, type Logger, sleep } from "@varve/runtime";
import { type Contest, mostComplete } from "./decide/unclean-recovery.ts";

/** Two queries in a row must fit into the 2 s that a broker waits for its registration. */
const queryTimeoutMs = 800;
const retryBackoffMs = 50;

export interface SurveyPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly connect: ConnectPeer | undefined;
}

/** @returns by partition key, the replicas that should lead instead of the registering broker. */
export async function surveyLogs(
  ports: SurveyPorts,
  registration: BrokerRegistration,
  contests: readonly Contest[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, NodeId>> {
  const ownQueries = contests.map(({ id }) => ({ id, epoch: -1 }));
  const own = await query(ports, registration.brokerId, registration, ownQueries, signal);
  const asked = [...new Set(contests.flatMap(({ rivals }) => rivals))].map(async (broker) => {
    const shared = contests.filter(({ rivals }) => rivals.includes(broker));
    const queries = shared.map(({ id }) => ({ id, epoch: own.get(partitionKey(id))?.lastEpoch ?? -1 }));
    return [broker.id, await query(ports, broker.id, broker, queries, signal)] as const;
  });
  const responses = await Promise.all(asked);
  const successors = new Map<string, NodeId>();
  for (const [key, position] of own) {
    const rivals = responses
      .filter(([, found]) => found.has(key))
      .map(([node, found]) => [node, found.get(key)!] as const);
    const successor = mostComplete(position, new Map(rivals));
    if (successor !== undefined) successors.set(key, successor);
  }
  return successors;
}

/**
 * Retries network errors until the timeout. After a power loss, the shared connection still belongs
 * to the broker's previous incarnation, and the first call on it is reset.
 * @returns positions by partition key; none if that incarnation does not respond in time.
 */
async function query(
  { clock, logger, connect }: SurveyPorts,
  nodeId: NodeId,
  { clusterAddress, incarnation }: Pick<BrokerRegistration, "clusterAddress" | "incarnation">,
  queries: readonly LogPositionQuery[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, LogPosition>> {
  if (connect === undefined || hostOf(clusterAddress) === undefined) return new Map();
  const connection = connect(clusterAddress, nodeId);
  const lastRetryMs = clock.monotonicMs() + queryTimeoutMs - retryBackoffMs;
  const timer = clock.setTimer(queryTimeoutMs, () => void connection.close());
  try {
    for (;;) {
      try {
        const positions = await connection.node.logPositions(queries, signal);
        return new Map(
          positions.filter((one) => one.incarnation === incarnation).map((one) => [partitionKey(one.id), one]),
        );
      } catch (error) {
        if (failureOf(error).code !== "NETWORK_EXCEPTION" || clock.monotonicMs() >= lastRetryMs) throw error;
        await sleep(clock, retryBackoffMs, signal);
      }
    }
  } catch (error) {
    signal.throwIfAborted();
    logger.warn("electing leaders without this broker's log positions", {
      broker: nodeId,
      reason: failureOf(error).message,
    });
    return new Map();
  } finally {
    timer.cancel();
    void connection.close();
  }
}
