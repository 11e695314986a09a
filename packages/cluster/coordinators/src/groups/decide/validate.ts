// Checks the fields of a heartbeat or a join that do not depend on the group's state.

import {
  type GroupHeartbeatRequest,
  type JoinGroupRequest,
  joinEpoch,
  type MemberSettings,
  staticLeaveEpoch,
} from "@varve/api";
import {
  ClusterError,
  groupIdLengthMax,
  sessionTimeoutMsMax,
  sessionTimeoutMsMin,
  validateTopicName,
} from "@varve/model";
import { classicProtocolsMax, groupTopicsMax, timeoutMsMax } from "../limits.ts";
import { assignors } from "./rebalance.ts";

const unprintable = /[\p{Cc}\p{Cs}]/u;

/**
 * Checks the fields of a group heartbeat.
 * @throws {ClusterError}
 */
export function validateHeartbeat({ memberId, memberEpoch, settings, deadLetterTopic }: GroupHeartbeatRequest): void {
  if (deadLetterTopic !== undefined) validateTopicName(deadLetterTopic);
  checkId("member id", memberId);
  check(memberEpoch >= staticLeaveEpoch, `${memberEpoch} is not a member epoch`);
  if (settings !== undefined) validateSettings(settings);
  else check(memberEpoch !== joinEpoch, "a heartbeat that joins must carry the member's settings");
}

/**
 * Rejects a member without topics or a pattern. Kafka clients are not checked, since they join without topics
 * while their client-side pattern matches none.
 */
export function requireSubscription({ topicNames, topicPattern }: MemberSettings): void {
  check(topicNames.length > 0 || topicPattern !== undefined, "a member must subscribe to topics or to a pattern");
}

/**
 * Checks the fields of a classic JoinGroup request.
 * @throws {ClusterError}
 */
export function validateJoin({ instanceId, sessionTimeoutMs, protocolType, protocols }: JoinGroupRequest): void {
  if (instanceId !== undefined) checkId("instance id", instanceId);
  checkSessionTimeout(sessionTimeoutMs);
  const hasShortNames = [protocolType, ...protocols.map(({ name }) => name)].every(
    (name) => name.length <= groupIdLengthMax,
  );
  if (protocolType === "" || !hasShortNames || !isWithin(protocols.length, 1, classicProtocolsMax)) {
    const message = `a join needs a protocol type and 1 to ${classicProtocolsMax} protocols, named in up to ${groupIdLengthMax} characters`;
    throw new ClusterError("INCONSISTENT_GROUP_PROTOCOL", message);
  }
}

/**
 * Makes a client id fit for storing. Kafka accepts any client id, so an unusual one is cleaned up instead of
 * rejected.
 */
export function storableClientId(clientId: string): string {
  return [...clientId.slice(0, groupIdLengthMax)].filter((character) => !unprintable.test(character)).join("");
}

function validateSettings(settings: MemberSettings): void {
  const { topicNames, rackId, assignor, instanceId, clientId, sessionTimeoutMs } = settings;
  if (instanceId !== undefined) checkId("instance id", instanceId);
  if (clientId !== "") checkId("client id", clientId);
  if (rackId !== undefined) checkId("rack id", rackId);
  check(topicNames.length <= groupTopicsMax, `a member can subscribe to at most ${groupTopicsMax} topics`);
  for (const name of topicNames) validateTopicName(name);
  if (assignor !== undefined && !Object.hasOwn(assignors, assignor)) {
    throw new ClusterError("UNSUPPORTED_ASSIGNOR", `there is no assignor ${JSON.stringify(assignor.slice(0, 64))}`);
  }
  checkSessionTimeout(sessionTimeoutMs);
  check(
    isWithin(settings.rebalanceTimeoutMs, 1, timeoutMsMax),
    `the rebalance timeout must be 1 to ${timeoutMsMax} ms`,
  );
  check(
    isWithin(settings.disconnectTimeoutMs, 0, timeoutMsMax),
    `the disconnect timeout must be 0 to ${timeoutMsMax} ms`,
  );
}

function checkSessionTimeout(sessionTimeoutMs: number): void {
  if (!isWithin(sessionTimeoutMs, sessionTimeoutMsMin, sessionTimeoutMsMax)) {
    const message = `the session timeout must be ${sessionTimeoutMsMin} to ${sessionTimeoutMsMax} ms, not ${sessionTimeoutMs}`;
    throw new ClusterError("INVALID_SESSION_TIMEOUT", message);
  }
}

function isWithin(value: number, min: number, max: number): boolean {
  return Number.isInteger(value) && value >= min && value <= max;
}

function checkId(what: string, id: string): void {
  const isValid = isWithin(id.length, 1, groupIdLengthMax) && !unprintable.test(id);
  check(isValid, `the ${what} must have 1 to ${groupIdLengthMax} characters and no control characters`);
}

function check(condition: boolean, message: string): void {
  if (!condition) throw new ClusterError("INVALID_REQUEST", message);
}
