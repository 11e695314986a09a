// Checks the fields of a heartbeat that do not depend on the group's state.

import { type GroupHeartbeatRequest, joinEpoch, type MemberSettings, staticLeaveEpoch } from "@varve/api";
import { ClusterError, groupIdLengthMax, sessionTimeoutMsMax, sessionTimeoutMsMin, validateTopicName } from "@varve/model";
import { groupTopicsMax, timeoutMsMax } from "../limits.ts";
import { assignors } from "./rebalance.ts";

/** @throws {ClusterError} */
export function validateHeartbeat({ memberId, memberEpoch, settings }: GroupHeartbeatRequest): void {
  checkId("member id", memberId);
  check(memberEpoch >= staticLeaveEpoch, `${memberEpoch} is not a member epoch`);
  if (settings !== undefined) validateSettings(settings);
  else check(memberEpoch !== joinEpoch, "a heartbeat that joins must carry the member's settings");
}

function validateSettings(settings: MemberSettings): void {
  const { topicNames, topicPattern, assignor, instanceId, clientId, sessionTimeoutMs } = settings;
  if (instanceId !== undefined) checkId("instance id", instanceId);
  if (clientId !== "") checkId("client id", clientId);
  check(topicNames.length > 0 || topicPattern !== undefined, "a member must subscribe to topics or to a pattern");
  check(topicNames.length <= groupTopicsMax, `a member can subscribe to at most ${groupTopicsMax} topics`);
  for (const name of topicNames) validateTopicName(name);
  if (assignor !== undefined && !Object.hasOwn(assignors, assignor)) {
    throw new ClusterError("UNSUPPORTED_ASSIGNOR", `there is no assignor ${JSON.stringify(assignor.slice(0, 64))}`);
  }
  if (!isWithin(sessionTimeoutMs, sessionTimeoutMsMin, sessionTimeoutMsMax)) {
    const message = `the session timeout must be ${sessionTimeoutMsMin} to ${sessionTimeoutMsMax} ms, not ${sessionTimeoutMs}`;
    throw new ClusterError("INVALID_SESSION_TIMEOUT", message);
  }
  check(isWithin(settings.rebalanceTimeoutMs, 1, timeoutMsMax), `the rebalance timeout must be 1 to ${timeoutMsMax} ms`);
  check(isWithin(settings.disconnectTimeoutMs, 0, timeoutMsMax), `the disconnect timeout must be 0 to ${timeoutMsMax} ms`);
}

function isWithin(value: number, min: number, max: number): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}

function checkId(what: string, id: string): void {
  const isValid = isWithin(id.length, 1, groupIdLengthMax) && !/[\p{Cc}\p{Cs}]/u.test(id);
  check(isValid, `the ${what} must have 1 to ${groupIdLengthMax} characters and no control characters`);
}

function check(condition: boolean, message: string): void {
  if (!condition) throw new ClusterError("INVALID_REQUEST", message);
}
