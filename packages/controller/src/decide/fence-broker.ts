// Fences a broker: removes it from every ISR and moves its leaderships.

import type { MetadataImage } from "@varve/metadata";
import type { Demotion, NodeId, Steps } from "@varve/model";
import { changeBrokerState } from "./broker-partitions.ts";
import type { Decision } from "./decision.ts";

/**
 * Fences a broker: removes it from every ISR, and moves its leaderships.
 * @param brokerEpoch the registration to fence. A later one is unaffected.
 * @param demotion keeps the broker out of the ISRs for a while after it is unfenced.
 * @returns the number of partitions changed; undefined if no broker was fenced.
 */
export function* fenceBroker(
  image: MetadataImage,
  brokerId: NodeId,
  brokerEpoch: number,
  demotion?: Demotion,
): Steps<Decision<number | undefined>> {
  const broker = image.brokers.get(brokerId);
  if (broker === undefined || broker.epoch !== brokerEpoch || broker.isFenced)
    return { records: [], response: undefined };
  const judged = demotion === undefined ? broker : { ...broker, demotion };
  const records = yield* changeBrokerState(image, judged, { isFenced: true, isDraining: broker.isDraining });
  return { records, response: records.length - 1 };
}
