// Handles a broker heartbeat: unfences the broker, and drains it if it is stopping or unhealthy.

import type { BrokerHeartbeat, BrokerHeartbeatResult } from "@varve/api";
import type { MetadataImage } from "@varve/metadata";
import { ClusterError, type Steps } from "@varve/model";
import { changeBrokerState } from "./broker-partitions.ts";
import type { Decision } from "./decision.ts";
import { leaderCountAfter } from "./leader-count.ts";
import { rejectIfRetired } from "./retired-brokers.ts";

/**
 * Handles a broker's heartbeat, which may unfence or drain it.
 * @param isReachable a fenced broker stays fenced until the controller can reach it.
 * @throws {ClusterError} BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH, POLICY_VIOLATION.
 */
export function* heartbeat(
  image: MetadataImage,
  request: BrokerHeartbeat,
  isReachable: boolean,
): Steps<Decision<BrokerHeartbeatResult>> {
  const { brokerId, brokerEpoch, isDraining, problem } = request;
  rejectIfRetired(image, brokerId);
  const broker = image.brokers.get(brokerId);
  if (broker === undefined) throw new ClusterError("BROKER_ID_NOT_REGISTERED", `no broker ${brokerId} is registered`);
  if (broker.epoch !== brokerEpoch) {
    throw new ClusterError(
      "STALE_BROKER_EPOCH",
      `broker ${brokerId} is registered with epoch ${broker.epoch}, not ${brokerEpoch}`,
    );
  }
  const isFenced = broker.isFenced && !isReachable;
  const records = yield* changeBrokerState(image, broker, {
    isFenced,
    isDraining: isDraining || problem !== undefined,
  });
  return {
    records,
    response: { isFenced, leaderCount: leaderCountAfter(image, records, brokerId) },
  };
}
