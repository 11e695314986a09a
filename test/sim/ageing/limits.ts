// The limits of an ageing seed. They are scaled down to what a few generations would fill if nothing were forgotten.

import { erasedIdLimits } from "@varve/api";
import { earlyCompactionLimits, ledgerLimits, queueLimits } from "@varve/coordinators";
import { scheduleLimits } from "@varve/model";
import type { EventNeeds } from "../product/product.ts";
import { scaled } from "../scaled-limits.ts";

/** The limits that are settings, and the memory budget. */
export const smallNodes: EventNeeds = {
  name: "small-nodes",
  budgetBytes: 4_194_304,
  config: { "mqtt.sessions.bytes": 1_000_000, "mqtt.retained.messages": 100, "mqtt.retained.bytes": 65_536 },
};

/** Scales down the limits that are constants, until the result is disposed. */
export function scaleLimitsDown(): Disposable {
  const stack = new DisposableStack();
  stack.use(scaled(ledgerLimits, { entryBytesMax: 262_144 }));
  stack.use(scaled(queueLimits, { trackedJobsMax: 200, blockedJobsMax: 6, keyLineMax: 4 }));
  stack.use(scaled(queueLimits, { overfullReadyJobsMax: 8, indexedRetriesMax: 2, packedRetriesPerBlockMin: 1 }));
  stack.use(scaled(queueLimits, { keyLineObjectsMax: 1 }));
  stack.use(scaled(scheduleLimits, { schedulesMax: 32, bytesMax: 65_536 }));
  stack.use(scaled(erasedIdLimits, { idsPerPage: 1, pagesMax: 2 }));
  // At full size, the garbage that a quiet coordinator may keep would fill 16 of a seed's small segments.
  stack.use(scaled(earlyCompactionLimits, { logBytesMin: 4_096 }));
  return stack;
}
