// Every event of the product seeds. A new feature that changes a cluster adds one here.

import type { ProductEvent } from "../event.ts";
import { accessControl } from "./access-control.ts";
import { commands } from "./commands.ts";
import { demotion } from "./demotion.ts";
import { faults } from "./faults.ts";
import { fencedCreation } from "./fenced-creation.ts";
import { grayFailure } from "./gray-failure.ts";
import { addedPartitions } from "./growth.ts";
import { heavyLoad } from "./heavy-load.ts";
import { longPause } from "./long-pause.ts";
import { nodeOutage } from "./node-outage.ts";
import { moves, secondBrokers } from "./placement.ts";
import { recreation } from "./recreation.ts";
import { restore } from "./restore.ts";
import { risingLevel } from "./rising-level.ts";
import { cleanPromotion, forcedPromotion, returning } from "./standby.ts";
import { changedSettings, tiering } from "./topic-changes.ts";

export const allEvents: readonly ProductEvent[] = [
  faults,
  heavyLoad,
  moves,
  secondBrokers,
  addedPartitions,
  changedSettings,
  tiering,
  recreation,
  accessControl,
  risingLevel,
  restore,
  cleanPromotion,
  forcedPromotion,
  returning,
  grayFailure,
  demotion,
  commands,
  nodeOutage,
  fencedCreation,
  longPause,
];
