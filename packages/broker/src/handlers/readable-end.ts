// Where a partition's log ends for a client, by isolation level.

import type { Isolation } from "@varve/api";
import type { Offset } from "@varve/model";
import type { Leadership } from "@varve/partition";

export function readableEnd(leadership: Leadership, isolation: Isolation | undefined): Offset {
  return isolation === "read-committed" ? leadership.lastStableOffset : leadership.highWatermark;
}
