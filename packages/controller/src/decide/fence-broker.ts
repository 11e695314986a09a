// Fences a broker: removes it from every ISR and moves its leaderships.

import type { MetadataImage } from "@varve/metadata";
import type { NodeId } from "@varve/model";
import { changeBrokerState } from "./broker-partitions.ts";
import type { Decision } from "./decision.ts";

/**
 * @param brokerEpoch the registration to fence. A later one is unaffected.
 * @returns the number of partitions changed; undefined if no broker was fenced.
 */
export function fenceBroker(image: MetadataImage, brokerId: NodeId, brokerEpoch: number): Decision<number | undefined> {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined || broker.epoch !== brokerEpoch || broker.isFenced)
    return { records: [], response: undefined };
  const records = changeBrokerState(image, broker, { isFenced: true, isDraining: broker.isDraining });
  return { records, response: records.length - 1 };
}
