// The handlers of the share group APIs (KIP-932).

import type { Handler } from "../../handler.ts";
import { alterShareGroupOffsets } from "./alter-share-group-offsets.ts";
import { deleteShareGroupOffsets } from "./delete-share-group-offsets.ts";
import { describeShareGroupOffsets } from "./describe-share-group-offsets.ts";
import { shareAcknowledge } from "./share-acknowledge.ts";
import { shareFetch } from "./share-fetch.ts";
import { shareGroupDescribe } from "./share-group-describe.ts";
import { shareGroupHeartbeat } from "./share-group-heartbeat.ts";

export const shareHandlers: readonly Handler[] = [
  shareGroupHeartbeat,
  shareFetch,
  shareAcknowledge,
  shareGroupDescribe,
  describeShareGroupOffsets,
  alterShareGroupOffsets,
  deleteShareGroupOffsets,
];
