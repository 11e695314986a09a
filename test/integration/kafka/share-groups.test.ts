// Share groups on a real broker, for what the Java client's tests do not reach.

import { schemas } from "@varve/transport-kafka";
import { expect, test, vi } from "vitest";
import type { WireClient } from "../../support/clients/wire-client.ts";
import { codes, topic } from "./admin-cluster.ts";
import { aclOf, startGuardedCluster } from "./guarded-cluster.ts";
import { batchOf } from "./simulated-listener.ts";

const { admin, connect, userWith } = await startGuardedCluster();
const { topicId } = (await admin.call(schemas.CreateTopics, 7, { topics: [topic("jobs")] })).topics[0]!;
for (let count = 0; count < 3; count += 1) {
  await admin.call(schemas.Produce, 9, {
    acks: -1,
    topicData: [{ name: "jobs", partitionData: [{ records: [batchOf(10_000)] }] }],
  });
}

async function setConfig(
  resourceName: string,
  name: string,
  value: string | null,
  configOperation = 0,
): Promise<string> {
  const resources = [{ resourceType: 32, resourceName, configs: [{ name, value, configOperation }] }];
  return codes((await admin.call(schemas.IncrementalAlterConfigs, 1, { resources })).responses)[0]!;
}

const createGroup = (groupId: string) =>
  vi.waitFor(async () => expect(await setConfig(groupId, "share.auto.offset.reset", "earliest")).toBe("NONE"), 60_000);

/** Opens a session. */
async function fetchJobs(client: WireClient, groupId: string, memberId: string) {
  const request = {
    groupId,
    memberId,
    maxRecords: 10,
    maxWaitMs: 10_000,
    topics: [{ topicId, partitions: [{ partitionIndex: 0 }] }],
  };
  const { responses, throttleTimeMs } = await client.call(schemas.ShareFetch, 2, request);
  return { throttleTimeMs, ranges: responses[0]?.partitions[0]?.acquiredRecords };
}

test("the jobs of a member whose connection closes go to another member at once", async () => {
  await createGroup("handover");
  const first = await connect("admin");
  expect((await fetchJobs(first, "handover", "first")).ranges).toEqual([
    { firstOffset: 0, lastOffset: 2, deliveryCount: 1 },
  ]);
  first[Symbol.dispose]();
  expect((await fetchJobs(admin, "handover", "second")).ranges).toEqual([
    { firstOffset: 0, lastOffset: 2, deliveryCount: 2 },
  ]);
});

test("ShareFetch counts against the consumer's byte rate", async () => {
  await createGroup("limited");
  const entries = [
    { entity: [{ entityType: "user", entityName: "slow" }], ops: [{ key: "consumer_byte_rate", value: 1_000 }] },
  ];
  await admin.call(schemas.AlterClientQuotas, 1, { entries });
  const slow = await userWith(
    "slow",
    aclOf("slow", "read", "group", "limited"),
    aclOf("slow", "read", "topic", "jobs"),
  );
  const { ranges, throttleTimeMs } = await fetchJobs(slow, "limited", "first");
  expect(ranges).toMatchObject([{ firstOffset: 0, lastOffset: 0 }]);
  expect(throttleTimeMs).toBeGreaterThan(0);
  expect(await fetchJobs(await connect("slow"), "limited", "second")).toMatchObject({ ranges: undefined });
});

test("group settings are validated, described and deleted", async () => {
  const key = "share.auto.offset.reset";
  const resources = [{ resourceType: 32, resourceName: "tuned", configurationKeys: [key] }];
  const described = async () => (await admin.call(schemas.DescribeConfigs, 4, { resources })).results[0]!.configs;
  await createGroup("tuned");
  expect(await described()).toMatchObject([{ value: "earliest", configSource: 8 }]);
  const rejected = [
    setConfig("tuned", key, "never"),
    setConfig("tuned", "retention.ms", "1"),
    setConfig("tuned", key, "latest", 2),
  ];
  expect(await Promise.all(rejected)).toEqual(Array(3).fill("INVALID_CONFIG"));
  expect(await setConfig("tuned", key, null, 1)).toBe("NONE");
  expect(await described()).toMatchObject([{ value: "latest", configSource: 5 }]);
});

test("DeleteGroups deletes neither a consumer group nor a share group that have the same id", async () => {
  await createGroup("twin");
  await admin.call(schemas.FindCoordinator, 3, { key: "twin" });
  const commit = { groupId: "twin", topics: [{ name: "jobs", partitions: [{ committedOffset: 1 }] }] };
  await vi.waitFor(
    async () =>
      expect(codes((await admin.call(schemas.OffsetCommit, 8, commit)).topics[0]!.partitions)).toEqual(["NONE"]),
    60_000,
  );
  expect(codes((await admin.call(schemas.DeleteGroups, 2, { groupsNames: ["twin"] })).results)).toEqual([
    "INVALID_GROUP_ID",
  ]);
  await vi.waitFor(async () => {
    const { groups } = await admin.call(schemas.ListGroups, 5, {});
    expect(groups.filter(({ groupId }) => groupId === "twin").map(({ groupType }) => groupType)).toEqual([
      "classic",
      "share",
    ]);
  }, 60_000);
});

test("the coordinators' topics are internal", async () => {
  await createGroup("any");
  await admin.call(schemas.FindCoordinator, 3, { key: "any", keyType: 1 });
  const topics = [{ name: "__share_group_state" }, { name: "__transaction_state" }];
  const internal = { errorCode: 0, isInternal: true };
  expect((await admin.call(schemas.Metadata, 12, { topics })).topics).toMatchObject([internal, internal]);
});
