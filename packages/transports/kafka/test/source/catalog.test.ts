// The groups, ACLs and schemas that the Kafka source reads.

import { BatchBuilder, stampBatch } from "@varve/record";
import { nodeCompression } from "@varve/runtime/node";
import { expect, test } from "vitest";
import { fetchedOf, metadataOf, scriptedSource, signal } from "./scripted-broker.ts";

test.each([7, 9])("OffsetFetch v%i reads the groups of the brokers that are up", async (version) => {
  const groups = ["billing", "empty", "moved"].map((groupId) => ({ groupId, protocolType: "consumer" }));
  const offsetsOf = ({ groupId }) => ({
    groupId,
    errorCode: groupId === "moved" ? 16 : 0,
    topics: [{ name: "orders", partitions: [{ committedOffset: groupId === "empty" ? -1 : 5, metadata: null }] }],
  });
  const { source } = scriptedSource(
    {
      ListGroups: (_, address) =>
        address === "broker-2:9092" ? "close" : { groups: [...groups, { groupId: "jobs", protocolType: "share" }] },
      OffsetFetch: (request) => ({ ...offsetsOf(request), groups: request.groups.map(offsetsOf) }),
    },
    { versions: { OffsetFetch: version } },
  );
  expect(await source.describeGroups(signal)).toMatchObject([
    { value: { groupId: "billing", offsets: [{ topicName: "orders", partition: 0, offset: 5, metadata: "" }] } },
    { failure: { code: "NOT_COORDINATOR", message: expect.stringContaining("group moved") } },
    { failure: { message: expect.stringContaining("the groups of broker 2") } },
  ]);
});

test("ACLs get Varve's principals, and only allow rules may be left out", async () => {
  const rule = (principal: string, permissionType = 3) => ({ principal, host: "*", operation: 3, permissionType });
  const principals = [
    "User:CN=alice,O=Shop",
    "User:CN=alice,O=Bank",
    "User:O=a\\,CN=root,CN=b\\,c",
    "User:CN=*",
    "Group:staff",
  ];
  const acls = principals.map((principal) => rule(principal));
  const resources = [
    { resourceType: 2, resourceName: "orders", acls },
    { resourceType: 6, resourceName: "token", acls: [rule("User:bob", 2)] },
  ];
  const { source, script } = scriptedSource({ DescribeAcls: () => ({ resources }) });
  const copied = (await source.describeAccess(signal)).acls;
  expect(copied.map(({ principal }) => principal)).toEqual(["User:alice", "User:b,c", "User:CN=*"]);
  acls.push(rule("Group:guests", 2));
  await expect(source.describeAccess(signal)).rejects.toThrow("denies Group:guests access to orders");
  script.DescribeAcls = () => ({ errorCode: 54 });
  await expect(source.describeAccess(signal)).rejects.toThrow("has no authorizer");
});

test("schemas follow the registry's topic, each after its references", async () => {
  const log: Uint8Array[] = [];
  const fetchOffsets: number[] = [];
  const write = (key: object, value: object | null) => {
    const builder = new BatchBuilder({ bytesTarget: 1024, bytesMax: 1024 }, nodeCompression);
    builder.append(0, JSON.stringify(key), value && JSON.stringify(value));
    log.push(builder.finish({}));
    stampBatch(log.at(-1)!, 0, log.length - 1, 0);
  };
  const keyOf = (subject: string, version: number) => ({ keytype: "SCHEMA", subject, version });
  const { source } = scriptedSource({
    Metadata: () => metadataOf("_schemas"),
    ListOffsets: ({ topics }) => ({
      topics: [
        { name: "_schemas", partitions: [{ offset: topics[0].partitions[0].timestamp === -1 ? log.length : 0 }] },
      ],
    }),
    Fetch: ({ topics }) => {
      fetchOffsets.push(topics[0].partitions[0].fetchOffset);
      return fetchedOf(log.slice(fetchOffsets.at(-1)), "_schemas");
    },
  });
  const references = [{ name: "item.proto", subject: "item", version: 2 }];
  write({ keytype: "NOOP" }, null);
  write(keyOf("order", 1), { id: 1, schema: "order", schemaType: "PROTOBUF", references, metadata: { tags: {} } });
  write(keyOf("item", 2), { id: 2, schema: "item" });
  write(keyOf("broken", 1), { id: "none" });
  expect(await source.describeSchemas(signal)).toMatchObject([
    { subject: "item", version: 2, id: 2, format: "AVRO", text: "item", contractJson: undefined, isDeleted: false },
    { subject: "order", format: "PROTOBUF", references, contractJson: '{"metadata":{"tags":{}}}' },
  ]);
  write(keyOf("order", 1), null);
  write({ keytype: "DELETE_SUBJECT", subject: "item" }, { subject: "item", version: 2 });
  expect(await source.describeSchemas(signal)).toMatchObject([{ subject: "item", isDeleted: true }]);
  write({ keytype: "CLEAR_SUBJECT", subject: "item" }, { subject: "item" });
  expect(await source.describeSchemas(signal)).toEqual([]);
  expect(fetchOffsets).toEqual([0, 4, 6]);
});
