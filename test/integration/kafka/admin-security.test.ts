// ACLs, SCRAM users and quotas over the Kafka protocol.

import { kafkaLimits, schemas } from "@varve/transport-kafka";
import { expect, test } from "vitest";
import { codes } from "./admin-cluster.ts";
import { aclOf, startGuardedCluster, upsertionOf } from "./guarded-cluster.ts";
import { codeOf } from "./sasl-login.ts";

const { AlterClientQuotas, AlterUserScramCredentials, CreateAcls, DeleteAcls } = schemas;
const { DescribeAcls, DescribeClientQuotas, DescribeUserScramCredentials } = schemas;
const { admin, cluster, connect, userWith } = await startGuardedCluster();
const { call } = admin;

const filterOf = (user: string, fields = {}) => ({
  resourceTypeFilter: 1,
  resourceNameFilter: null,
  patternTypeFilter: 1,
  principalFilter: `User:${user}`,
  hostFilter: null,
  operation: 1,
  permissionType: 1,
  ...fields,
});
const create = async (...creations: object[]) => codes((await call(CreateAcls, 3, { creations })).results);
const patternsOf = async (filter: object) =>
  (await call(DescribeAcls, 3, filter)).resources.map(({ resourceName }) => resourceName);

test("ACLs are created, described by pattern and deleted", async () => {
  const prefixed = {
    ...aclOf("ann", "write", "topic", "ord"),
    resourcePatternType: 4,
    permissionType: 2,
    host: "10.0.0.1",
  };
  const literal = [
    aclOf("ann", "read", "topic", "orders"),
    aclOf("ann", "write", "topic", "orders"),
    aclOf("ann", "read", "group", "g"),
  ];
  expect(await create(prefixed, ...literal, prefixed)).toEqual(Array(5).fill("NONE"));
  const matching = filterOf("ann", { resourceTypeFilter: 2, resourceNameFilter: "orders", patternTypeFilter: 2 });
  expect((await call(DescribeAcls, 1, matching)).resources).toMatchObject([
    {
      resourceType: 2,
      resourceName: "ord",
      patternType: 4,
      acls: [{ host: "10.0.0.1", operation: 4, permissionType: 2 }],
    },
    { resourceType: 2, resourceName: "orders", patternType: 3, acls: [{ operation: 3 }, { operation: 4 }] },
  ]);
  const filters = [filterOf("ann", { resourceTypeFilter: 6 }), matching, matching];
  const { filterResults } = await call(DeleteAcls, 3, { filters });
  expect(filterResults.map(({ matchingAcls }) => matchingAcls.length)).toEqual([0, 3, 0]);
  expect(await patternsOf(filterOf("ann"))).toEqual(["g"]);
});

test("an ACL with a key prefix is neither described nor deleted", async () => {
  const { security } = (await cluster.connect()).admin;
  const narrowed = {
    principal: "User:dev",
    operation: "read",
    resourceType: "topic",
    resourceName: "mqtt",
    keyPrefix: "a/",
  } as const;
  await security.createAcls([narrowed]);
  expect(await patternsOf(filterOf("dev"))).toEqual([]);
  expect((await call(DeleteAcls, 3, { filters: [filterOf("dev")] })).filterResults).toMatchObject([
    { matchingAcls: [] },
  ]);
  expect(await security.listAcls({ principal: "User:dev" })).toEqual([]);
  expect(await security.deleteAcls({ principal: "User:dev", includeKeyPrefixes: true })).toMatchObject([narrowed]);
});

test("an invalid ACL fails alone", async () => {
  const valid = aclOf("ben", "read", "topic", "orders");
  const changes = [
    { operation: 1 },
    { operation: 13 },
    { resourceType: 7 },
    { resourcePatternType: 2 },
    { permissionType: 0 },
    { principal: "ben" },
    { host: "db1" },
  ];
  expect(await create(...changes.map((change) => ({ ...valid, ...change })), valid)).toEqual([
    ...changes.map(() => "INVALID_REQUEST"),
    "NONE",
  ]);
});

test.each([
  ...["resourceTypeFilter", "patternTypeFilter", "operation", "permissionType"].flatMap((field) =>
    [0, -1, 99].map((code) => [{ [field]: code }, "INVALID_REQUEST"] as const),
  ),
  ...[
    { resourceTypeFilter: 7 },
    { operation: 14 },
    { principalFilter: "" },
    { hostFilter: "" },
    { resourceNameFilter: "" },
  ].map((fields) => [fields, "NONE"] as const),
])("a filter with %o matches nothing: %s", async (fields, code) => {
  await create(aclOf("cid", "read", "topic", "orders"));
  const described = await call(DescribeAcls, 3, filterOf("cid", fields));
  const [deleted] = (await call(DeleteAcls, 3, { filters: [filterOf("cid", fields)] })).filterResults;
  expect([codeOf(described), described.resources, codeOf(deleted!), deleted!.matchingAcls]).toEqual([
    code,
    [],
    code,
    [],
  ]);
  expect(await patternsOf(filterOf("cid"))).toEqual(["orders"]);
});

test("a large request is split, and one with too many filters deletes nothing", async () => {
  const creations = Array.from({ length: 1500 }, (_, at) => aclOf("dan", "read", "topic", `topic-${at}`));
  expect(new Set(await create(...creations))).toEqual(new Set(["NONE"]));
  const { filterResults } = await call(DeleteAcls, 3, {
    filters: Array(kafkaLimits.aclFiltersMax + 1).fill(filterOf("dan")),
  });
  expect(new Set(codes(filterResults))).toEqual(new Set(["POLICY_VIOLATION"]));
  expect(await patternsOf(filterOf("dan"))).toHaveLength(1500);
});

test("a user is created with both mechanisms, logs in, and goes with the last credential", async () => {
  const alter = async (request: object) => codes((await call(AlterUserScramCredentials, 0, request)).results);
  const describe = async (...names: string[]) =>
    (await call(DescribeUserScramCredentials, 0, { users: names.map((name) => ({ name })) })).results;
  expect(await alter({ upsertions: [upsertionOf("eve", 1), upsertionOf("eve", 2)] })).toEqual(["NONE"]);
  expect(await describe()).toMatchObject([
    { user: "admin" },
    { user: "eve", credentialInfos: [{ mechanism: 1, iterations: 4096 }, { mechanism: 2 }] },
  ]);
  await connect("eve", "SCRAM-SHA-512");
  for (const expected of ["NONE", "RESOURCE_NOT_FOUND"]) {
    expect(await alter({ deletions: [1, 2].map((mechanism) => ({ name: "eve", mechanism })) })).toEqual([expected]);
  }
  expect(codes(await describe("eve", "admin", "twice", "twice"))).toEqual([
    "RESOURCE_NOT_FOUND",
    "NONE",
    "DUPLICATE_RESOURCE",
  ]);
});

test.each([
  ...[0, 1, 4095, 16_385, 2 ** 31 - 1].map((iterations) => [{ iterations }, "UNACCEPTABLE_CREDENTIAL"] as const),
  [{ salt: new Uint8Array(0) }, "UNACCEPTABLE_CREDENTIAL"],
  [{ saltedPassword: new Uint8Array(0) }, "UNACCEPTABLE_CREDENTIAL"],
  [{ mechanism: 0 }, "UNSUPPORTED_SASL_MECHANISM"],
  [upsertionOf("fay", 2), "DUPLICATE_RESOURCE"],
])("bad credential %# fails all changes to its user", async (change, code) => {
  const upsertions = [upsertionOf("fay", 2), { ...upsertionOf("fay"), ...change }, upsertionOf("")];
  expect(codes((await call(AlterUserScramCredentials, 0, { upsertions })).results)).toEqual([
    code,
    "UNACCEPTABLE_CREDENTIAL",
  ]);
  expect(codes((await call(DescribeUserScramCredentials, 0, { users: [{ name: "fay" }] })).results)).toEqual([
    "RESOURCE_NOT_FOUND",
  ]);
});

const user = (entityName: string | null) => ({ entityType: "user", entityName });
const rate = { key: "producer_byte_rate", value: 1e9 };

async function quotaUsers(components: object[], strict = false) {
  const response = await call(DescribeClientQuotas, 1, { components, strict });
  return response.entries?.map(({ entity }) => entity[0]!.entityName) ?? codeOf(response);
}

test("quotas of users and of the default user are set, filtered and removed", async () => {
  const entries = [user("gil"), user(null)].map((entity) => ({ entity: [entity], ops: [rate] }));
  await call(AlterClientQuotas, 1, { entries, validateOnly: true });
  expect(await quotaUsers([])).toEqual([]);
  expect(codes((await call(AlterClientQuotas, 0, { entries })).entries)).toEqual(["NONE", "NONE"]);
  expect((await call(DescribeClientQuotas, 0, {})).entries![1]).toEqual({ entity: [user("gil")], values: [rate] });
  const match = (matchType: number, name: string | null = null, entityType = "user") => ({
    entityType,
    matchType,
    match: name,
  });
  for (const [components, expected] of [
    [[match(0, "gil")], ["gil"]],
    [[match(0, "*")], []],
    [[match(1)], [null]],
    [[match(2)], [null, "gil"]],
    [[match(2, null, "client-id")], []],
    [[match(2), match(2, null, "ip")], []],
    [[], []],
    [[match(3)], "INVALID_REQUEST"],
    [[match(0)], "INVALID_REQUEST"],
    [[match(2), match(1)], "INVALID_REQUEST"],
  ] as const) {
    expect(await quotaUsers([...components], true), JSON.stringify(components)).toEqual(expected);
  }
  await call(AlterClientQuotas, 1, {
    entries: entries.map(({ entity }) => ({ entity, ops: [{ ...rate, remove: true }] })),
  });
  expect(await quotaUsers([])).toEqual([]);
});

const client = (entityName: string | null) => ({ entityType: "client-id", entityName });

test("quotas of client ids are kept apart from those of their users", async () => {
  const entities = [
    [client(null)],
    [client("app")],
    [user(null), client("app")],
    [user("gil")],
    [user("gil"), client(null)],
  ];
  const alter = async (op: typeof rate & { remove?: boolean }) =>
    codes((await call(AlterClientQuotas, 1, { entries: entities.map((entity) => ({ entity, ops: [op] })) })).entries);
  const describe = async (entityType: string, strict: boolean) =>
    (
      await call(DescribeClientQuotas, 1, { components: [{ entityType, matchType: 2, match: null }], strict })
    ).entries!.map(({ entity }) => entity);
  expect(await alter(rate)).toEqual(entities.map(() => "NONE"));
  expect(await describe("client-id", true)).toEqual(entities.slice(0, 2));
  expect(await describe("client-id", false)).toEqual(entities.toSpliced(3, 1));
  expect(await describe("user", true)).toEqual([[user("gil")]]);
  await alter({ ...rate, remove: true });
  expect(await quotaUsers([])).toEqual([]);
});

test.each([
  [[{ entityType: "ip", entityName: "10.0.0.1" }], [rate], "not to IP addresses"],
  [[user("hal"), user("ida")], [rate], "one of each"],
  [[client("app")], [{ ...rate, key: "connections" }], "not per client id"],
  [[client("*")], [rate], "reserved"],
  [[client("a".repeat(256))], [rate], "longer than 255 bytes"],
  [[], [rate], "applies to a user"],
  [[user("*")], [rate], "reserved"],
  [[user("")], [rate], "empty"],
  [[user("hal")], [rate, { key: "request_percentage", value: 50 }], '"request_percentage" is not supported'],
  [[user("hal")], [rate, rate], "twice"],
  ...[0, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY].map(
    (value) => [[user("hal")], [{ ...rate, value }], "whole number"] as const,
  ),
])("invalid quota %# is rejected", async (entity, ops, message) => {
  const [result] = (await call(AlterClientQuotas, 1, { entries: [{ entity, ops }] })).entries;
  expect([codeOf(result!), result!.errorMessage, await quotaUsers([])]).toEqual([
    "INVALID_REQUEST",
    expect.stringContaining(message),
    [],
  ]);
});

test("a user who changes its own password gets the response, and then loses its connections", async () => {
  const own = await userWith("gus", aclOf("gus", "alter", "cluster"));
  const other = await connect("gus");
  const upsertions = [{ ...upsertionOf("gus"), saltedPassword: new Uint8Array(32) }];
  expect(codes((await own.call(AlterUserScramCredentials, 0, { upsertions })).results)).toEqual(["NONE"]);
  for (const client of [own, other]) await expect(client.call(DescribeAcls, 3, filterOf("gus"))).rejects.toThrow();
});
