// The decisions that take steps, as plain functions.

import { runAtOnce } from "@varve/model";
import * as demotions from "../src/decide/demote-broker.ts";
import * as deposing from "../src/decide/depose-leader.ts";
import * as fencing from "../src/decide/fence-broker.ts";
import * as heartbeats from "../src/decide/heartbeat.ts";
import * as registering from "../src/decide/register-broker.ts";

const atOnce =
  (decide) =>
  (...parameters) =>
    runAtOnce(decide(...parameters));

export const changeDemotions = atOnce(demotions.changeDemotions);
export const setDemoted = atOnce(demotions.setDemoted);
export const deposeSilentLeader = atOnce(deposing.deposeSilentLeader);
export const replaceStrandedLeader = atOnce(deposing.replaceStrandedLeader);
export const fenceBroker = atOnce(fencing.fenceBroker);
export const heartbeat = atOnce(heartbeats.heartbeat);
export const registerBroker = atOnce(registering.registerBroker);
