// The APIs that the listener serves, by API key.

import type { Handler, LoginHandler } from "../handler.ts";
import { adminHandlers } from "./admin/index.ts";
import { apiVersions } from "./cluster/api-versions.ts";
import { metadata } from "./cluster/metadata.ts";
import { fetch } from "./data/fetch.ts";
import { listOffsets } from "./data/list-offsets.ts";
import { offsetForLeaderEpoch } from "./data/offset-for-leader-epoch.ts";
import { produce } from "./data/produce.ts";
import { groupHandlers } from "./groups/index.ts";
import { securityHandlers } from "./security/index.ts";
import { saslAuthenticate, saslHandshake } from "./security/sasl.ts";
import { shareHandlers } from "./share/index.ts";
import { transactionHandlers } from "./transactions/index.ts";

const served: readonly (Handler | LoginHandler)[] = [
  saslHandshake,
  saslAuthenticate,
  metadata,
  produce,
  fetch,
  listOffsets,
  offsetForLeaderEpoch,
  ...groupHandlers,
  ...transactionHandlers,
  ...shareHandlers,
  ...adminHandlers,
  ...securityHandlers,
];

export const handlers: ReadonlyMap<number, Handler | LoginHandler> = new Map<number, Handler | LoginHandler>(
  [apiVersions(served), ...served].map((handler) => [handler.schema.key, handler]),
);
