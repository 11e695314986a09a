// The client's `GroupApi` over one connection.

import type { GroupApi } from "@varve/api";
import { invalidRequest } from "../admin/values.ts";
import { operationCaller, type UnaryCalls } from "../call-unary.ts";
import { HeartbeatCall } from "./heartbeat-call.ts";
import { commitOffsets, deleteGroup, deleteOffsets, describeGroup, fetchOffsets, findCoordinator, listGroups } from "./operations.ts";

export function groupCaller(calls: UnaryCalls): GroupApi {
  let heartbeats: HeartbeatCall | undefined;
  const call = operationCaller(calls);
  return {
    findCoordinator: (groupId, signal) => call(findCoordinator, groupId, signal),
    heartbeat(request, signal) {
      if (heartbeats === undefined || heartbeats.isClosed) heartbeats = new HeartbeatCall(calls.connection, calls.clock);
      return heartbeats.send(request, signal);
    },
    async commitOffsets(request, signal) {
      const outcomes = await call(commitOffsets, request, signal);
      if (outcomes.length === request.offsets.length) return outcomes;
      throw invalidRequest(`${calls.connection.address}: ${outcomes.length} results for a commit of ${request.offsets.length} offsets`);
    },
    fetchOffsets: (groupId, topics, signal) => call(fetchOffsets, { groupId, topics }, signal),
    deleteOffsets: (groupId, topics, signal) => call(deleteOffsets, { groupId, topics }, signal),
    listGroups: (partition, after, signal) => call(listGroups, { partition, after }, signal),
    describeGroup: (groupId, signal) => call(describeGroup, groupId, signal),
    deleteGroup: (groupId, signal) => call(deleteGroup, groupId, signal),
  };
}
