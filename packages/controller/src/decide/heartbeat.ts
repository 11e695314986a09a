// Handles a broker heartbeat: unfences the broker, and drains it if it is stopping or unhealthy.
// Also publishes the named listeners and generation that its registration could not store.

import type { BrokerHeartbeat, BrokerHeartbeatResult } from "@varve/api";
import { type MetadataImage, type MetadataRecord, replayAll } from "@varve/metadata";
import { ClusterError, type Steps } from "@varve/model";
import { changeBrokerState } from "./broker-partitions.ts";
import type { Decision } from "./decision.ts";
import { leaderCountAfter } from "./leader-count.ts";
import { storedListeners } from "./named-listeners.ts";
import { rejectIfRetired } from "./retired-brokers.ts";
import { storedGeneration } from "./stale-directory.ts";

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
  // A drain can change every partition, so those records are counted here but replayed only once.
  const after = replayAll(
    image,
    records.filter(({ kind }) => kind === "broker"),
  );
  return {
    records: [...records, ...completeRecord(after, request)],
    response: { isFenced, leaderCount: leaderCountAfter(image, records, brokerId) },
  };
}

/**
 * Returns the metadata record that adds a broker's named listeners and the id of its current start (its
 * generation), if the feature level was too low to store them at its registration. It keeps the broker epoch, so
 * no leader or ISR changes.
 */
function completeRecord(
  image: MetadataImage,
  { brokerId, listeners, generation }: BrokerHeartbeat,
): readonly MetadataRecord[] {
  const { id: _, ...broker } = image.brokers.get(brokerId)!;
  const missing = {
    ...(broker.listeners === undefined ? storedListeners(image, brokerId, listeners) : {}),
    ...(broker.generation === undefined ? storedGeneration(image, generation) : {}),
  };
  return Object.keys(missing).length === 0 ? [] : [{ kind: "broker", brokerId, ...broker, ...missing }];
}
