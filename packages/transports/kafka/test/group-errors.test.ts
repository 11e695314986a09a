// The error codes that the group APIs send when the coordinator rejects a request.

import { ClusterError, errorName } from "@varve/model";
import { openGatekeeper } from "@varve/security";
import { expect, test } from "vitest";
import { schemas } from "../src/index.ts";
import { startRig, tick } from "./rig.ts";

const topics = [{ name: "orders", partitionIndexes: [0], partitions: [{}] }];

test.each([
  ["FindCoordinator", 0, "NOT_COORDINATOR", "COORDINATOR_NOT_AVAILABLE"],
  ["JoinGroup", 5, "NETWORK_EXCEPTION", "NOT_COORDINATOR"],
  ["JoinGroup", 9, "POLICY_VIOLATION", "GROUP_MAX_SIZE_REACHED"],
  ["SyncGroup", 5, "COORDINATOR_LOAD_IN_PROGRESS", "REBALANCE_IN_PROGRESS"],
  ["SyncGroup", 0, "MESSAGE_TOO_LARGE", "UNKNOWN_SERVER_ERROR"],
  ["Heartbeat", 4, "COORDINATOR_LOAD_IN_PROGRESS", "NONE"],
  ["LeaveGroup", 0, "NOT_COORDINATOR", "NOT_COORDINATOR"],
  ["ConsumerGroupHeartbeat", 1, "INCONSISTENT_GROUP_PROTOCOL", "GROUP_ID_NOT_FOUND"],
  ["ConsumerGroupHeartbeat", 0, "INVALID_TOPIC_EXCEPTION", "INVALID_REQUEST"],
  ["OffsetCommit", 8, "STALE_MEMBER_EPOCH", "ILLEGAL_GENERATION"],
  ["OffsetCommit", 9, "STALE_MEMBER_EPOCH", "STALE_MEMBER_EPOCH"],
  ["OffsetCommit", 2, "MESSAGE_TOO_LARGE", "INVALID_COMMIT_OFFSET_SIZE"],
  ["OffsetFetch", 1, "COORDINATOR_LOAD_IN_PROGRESS", "COORDINATOR_LOAD_IN_PROGRESS"],
  ["OffsetFetch", 7, "COORDINATOR_NOT_AVAILABLE", "NOT_COORDINATOR"],
  ["ListGroups", 0, "NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS"],
])("%s v%i reports %s as %s", async (name, version, thrown, expected) => {
  const groups = new Proxy({}, { get: () => () => Promise.reject(new ClusterError(thrown, "scripted")) });
  const socket = (
    await startRig({ endpoints: [{ address: "broker:9092", gatekeeper: openGatekeeper({ groups }) }] })
  ).connect();
  socket.send(schemas[name], version, { groupId: "g", memberId: "m", topics });
  await tick();
  const [{ response }] = socket.responses(schemas[name], version);
  const { errorCode } = response.topics?.[0]?.partitions[0] ?? response;
  expect(errorCode === 0 ? "NONE" : errorName(errorCode)).toBe(expected);
});
