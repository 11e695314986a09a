// Every feature of the frozen data. A release that stores something new adds one, before it is frozen.

import { copyFeatures } from "./copy-features.ts";
import type { Feature } from "./feature.ts";
import { gatewayFeatures } from "./gateway-features.ts";
import { logFeatures } from "./log-features.ts";
import { postgres } from "./postgres-feature.ts";
import { queueFeatures } from "./queue-features.ts";

/** The backup comes first, so that it is taken before a transaction is left open. */
export function featuresAt(level: number): readonly Feature[] {
  const all = [...copyFeatures, ...logFeatures, ...queueFeatures, ...gatewayFeatures, postgres];
  return all.filter(({ since }) => since <= level);
}
