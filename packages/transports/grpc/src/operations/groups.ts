// The rows of the Groups service. See table.ts.

import { type GroupApi, type MemberDescription, topicsPerWaitMax, waitsPerReportMax } from "@varve/api";
import { commitOffsetsMax } from "@varve/model";
import { groupMethods } from "@varve/proto";
import { invalidRequest, onePerItem } from "../admin/values.ts";
import { groupTopicsMax } from "../limits.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type * as values from "./value-types.gen.ts";
import type { GroupService } from "./value-types.gen.ts";
import { checkPartitions, toSettings } from "./values/groups.ts";

/** The part of `GroupApi` that is served as unary calls. Heartbeats share a stream instead. */
type UnaryGroupApi = Omit<GroupApi, "heartbeat">;

export const groupOperations: Operations<UnaryGroupApi> = defineOperations<UnaryGroupApi, GroupService>(
  rpcsOf(groupMethods),
  {
    findCoordinator: { route: "any", request: ["groupId"], result: "*" },
    commitOffsets: {
      route: "coordinator",
      request: ["*"],
      bounds: { offsets: commitOffsetsMax, redriveTargets: commitOffsetsMax, topics: groupTopicsMax },
      result: "results",
      send: async (call, request) => onePerItem(request.offsets, await call(request)),
    },
    fetchOffsets: {
      route: "coordinator",
      request: {
        decode: ({ groupId, partitions }) => [groupId, partitions && checkPartitions(partitions)],
        encode: (groupId, partitions) => ({ groupId, partitions }),
      },
      bounds: { topics: groupTopicsMax },
      result: "offsets",
    },
    exportGroup: {
      route: "coordinator",
      request: ["groupId"],
      result: {
        decode: ({ offsets, history = { topics: [], topicPattern: undefined } }) => ({ offsets, history }),
        encode: (group) => group,
      },
    },
    offsetHistory: { route: "coordinator", request: ["groupId"], result: "entries" },
    deleteOffsets: {
      route: "coordinator",
      request: {
        decode: ({ groupId, topics }) => [groupId, checkPartitions(topics)],
        encode: (groupId, topics) => ({ groupId, topics }),
      },
      bounds: { topics: groupTopicsMax },
      result: "nothing",
    },
    listGroups: { route: "leader", request: ["partition", "after"], result: "*" },
    describeGroup: {
      route: "coordinator",
      request: ["groupId"],
      result: { decode: (group) => ({ ...group, members: group.members.map(toMember) }), encode: (group) => group },
    },
    deleteGroup: { route: "coordinator", request: ["groupId"], result: "nothing" },
    reportWaits: {
      route: "any",
      request: ["*"],
      bounds: { waits: waitsPerReportMax, topics: topicsPerWaitMax },
      result: "skips",
    },
    skipRecord: { route: "coordinator", request: ["*"], result: "nothing" },
    withholdTopic: { route: "coordinator", request: ["*"], result: "busy" },
  },
);

function toMember(member: values.MemberDescription): MemberDescription {
  if (member.settings === undefined) throw invalidRequest("a member description has no settings");
  return { ...member, settings: toSettings(member.settings, member.settings.clientHost) };
}
