// The APIs that the listener serves, by API key.

import type { Handler } from "../handler.ts";
import { adminHandlers } from "./admin/index.ts";
import { apiVersions } from "./cluster/api-versions.ts";
import { metadata } from "./cluster/metadata.ts";
import { fetch } from "./data/fetch.ts";
import { initProducerId } from "./data/init-producer-id.ts";
import { listOffsets } from "./data/list-offsets.ts";
import { offsetForLeaderEpoch } from "./data/offset-for-leader-epoch.ts";
import { produce } from "./data/produce.ts";
import { groupHandlers } from "./groups/index.ts";

const served: readonly Handler[] = [
  metadata,
  produce,
  fetch,
  listOffsets,
  offsetForLeaderEpoch,
  initProducerId,
  ...groupHandlers,
  ...adminHandlers,
];

export const handlers: ReadonlyMap<number, Handler> = new Map<number, Handler>(
  [apiVersions(served), ...served].map((handler) => [handler.schema.key, handler]),
);
