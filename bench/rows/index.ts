// All rows, in the order of the table.

import type { Row } from "../row.ts";
import { clusterStart } from "./cluster-start.ts";
import { compaction } from "./compaction.ts";
import { gapKill, gapStop } from "./failover.ts";
import { fetch1m } from "./fetch.ts";
import { groupConsume, groupTakeover, idleGroups } from "./groups.ts";
import { manyPartitions } from "./many-partitions.ts";
import { partitions100, rounds100 } from "./partitions.ts";
import { idle, restart, start } from "./process.ts";
import { openLoop, produce16k, produce128k, produceFsync } from "./produce.ts";
import { replay } from "./replay.ts";
import { replicated, replicatedFsync, replicatedLatency } from "./replicated.ts";
import { encoder, oneInFlight, sdkProduce } from "./sdk.ts";

export const rows: readonly Row[] = [
  produce16k,
  produce128k,
  produceFsync,
  partitions100,
  rounds100,
  fetch1m,
  encoder,
  oneInFlight,
  start,
  idle,
  restart,
  openLoop,
  sdkProduce,
  replay,
  replicated,
  replicatedFsync,
  replicatedLatency,
  gapKill,
  gapStop,
  clusterStart,
  manyPartitions,
  groupConsume,
  groupTakeover,
  idleGroups,
  compaction,
];
