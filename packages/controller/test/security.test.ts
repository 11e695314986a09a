// Decisions about users, ACLs and quotas.

import type { Outcome, QuotaChange, UserChange } from "@varve/api";
import { decodeRecords, encodeRecords, type MetadataImage, replayAll, SortedMap } from "@varve/metadata";
import {
  type Acl,
  type AclFilter,
  aclKey,
  aclMatchesFilter,
  aclsMax,
  quotasMax,
  type ScramCredential,
  type ScramMechanism,
  scramKeyBytes,
  usersMax,
} from "@varve/model";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { AclFilterIndex } from "../src/decide/acl-filter-index.ts";
import { createAcls, deleteAcls } from "../src/decide/alter-acls.ts";
import { alterQuotas } from "../src/decide/alter-quotas.ts";
import { alterUsers } from "../src/decide/alter-users.ts";
import { requestSecurityChangesMax } from "../src/limits.ts";
import { clusterOf, uuidOf } from "./images.ts";
import { rejection, values } from "./refusal.ts";

const empty = clusterOf(1);
const [sha256, sha512] = ["SCRAM-SHA-256", "SCRAM-SHA-512"] as const;
const acl: Acl = {
  principal: "User:alice",
  host: "*",
  permission: "allow",
  operation: "read",
  resourceType: "topic",
  resourceName: "orders",
  patternType: "literal",
};

function credential(mechanism: ScramMechanism, fill = 1): ScramCredential {
  const key = new Uint8Array(scramKeyBytes(mechanism)).fill(fill);
  return { mechanism, salt: key, iterations: 4_096, storedKey: key, serverKey: key };
}

const user = (rest: Partial<UserChange>): UserChange => ({
  name: "alice",
  set: [],
  remove: [],
  requires: undefined,
  ...rest,
});
const quota = (rest: Partial<QuotaChange>): QuotaChange => ({ user: "alice", set: {}, unset: [], ...rest });

let lastId = 0;
function withUsers(image: MetadataImage, ...changes: UserChange[]) {
  const { records, response } = alterUsers(
    image,
    changes,
    changes.map(() => uuidOf(++lastId)),
  );
  return { image: replayAll(image, records), results: values(response) };
}

function withAcls(acls: readonly Acl[]): MetadataImage {
  return { ...empty, acls: SortedMap.of(acls.map((one) => [aclKey(one), one])) };
}

const withAlice = withUsers(empty, user({ set: [credential(sha256)] })).image;

test("a user keeps its id across changes, and gets a new id when recreated", () => {
  const { userId } = withAlice.users.get("alice")!;
  const changed = withUsers(
    withAlice,
    user({ set: [credential(sha256, 2)] }),
    user({ set: [credential(sha512)] }),
  ).image;
  expect(changed.users.get("alice")).toEqual({
    name: "alice",
    userId,
    credentials: [credential(sha256, 2), credential(sha512)],
  });
  const replaced = withUsers(changed, user({ remove: "all", set: [credential(sha512, 3)] })).image;
  expect(replaced.users.get("alice")).toEqual({ name: "alice", userId, credentials: [credential(sha512, 3)] });
  const recreated = withUsers(
    changed,
    user({ remove: "all" }),
    user({ set: [credential(sha256)], requires: "absent" }),
  );
  expect(recreated.results).toEqual([undefined, undefined]);
  expect(recreated.image.users.get("alice")!.userId).not.toBe(userId);
});

test("a new password for one mechanism ends the old one for the other", () => {
  const both = withUsers(withAlice, user({ set: [credential(sha512)] })).image;
  const changed = withUsers(both, user({ set: [credential(sha512, 2)] })).image;
  expect(changed.users.get("alice")!.credentials).toEqual([credential(sha512, 2)]);
});

test("removing the last credential removes the user", () => {
  expect(withUsers(withAlice, user({ remove: [sha256] })).image.users.size).toBe(0);
});

test.each<[string, Partial<UserChange>]>([
  ["DUPLICATE_RESOURCE", { set: [credential(sha512)], requires: "absent" }],
  ["DUPLICATE_RESOURCE", { set: [credential(sha256)], remove: [sha256] }],
  ["RESOURCE_NOT_FOUND", { name: "bob", set: [credential(sha256)], requires: "present" }],
  ["RESOURCE_NOT_FOUND", { name: "bob", remove: "all" }],
  ["RESOURCE_NOT_FOUND", { set: [credential(sha256, 2)], remove: [sha512] }],
  ["UNACCEPTABLE_CREDENTIAL", { name: "*", set: [credential(sha256)] }],
  ["UNACCEPTABLE_CREDENTIAL", { set: [{ ...credential(sha256), iterations: 4_095 }] }],
  ["UNACCEPTABLE_CREDENTIAL", { set: [credential(sha256), credential(sha256, 2)] }],
  ["INVALID_REQUEST", {}],
])("a user change that fails with %s changes nothing (%#)", (code, change) => {
  expect(withUsers(withAlice, user(change))).toEqual({ image: withAlice, results: [code] });
});

test("an existing or repeated ACL is stored once, and an invalid one fails alone", () => {
  const other = { ...acl, permission: "deny" } as const;
  const extra = { ...other, note: "not stored" };
  const { records, response } = createAcls(withAcls([acl]), [acl, extra, { ...acl, host: "example.com" }, other]);
  expect(values(response)).toEqual([undefined, undefined, "INVALID_REQUEST", undefined]);
  expect(records).toEqual([{ kind: "acl", acl: other }]);
});

test("a deleted ACL is listed under its first filter, and an invalid filter deletes nothing", () => {
  const [write, kept] = [
    { ...acl, operation: "write" },
    { ...acl, resourceName: "other" },
  ] as const;
  const image = withAcls([acl, write, kept]);
  const invalid = { patternType: "any" } as unknown as AclFilter;
  const { records, response } = deleteAcls(image, [
    invalid,
    { operation: "write" },
    { resourceName: "orders" },
    { principal: "" },
  ]);
  expect(values(response)).toEqual(["INVALID_REQUEST", [write], [acl], []]);
  expect([...replayAll(image, records).acls.values()]).toEqual([kept]);
});

test("the filter index agrees with aclMatchesFilter", async () => {
  const fields = {
    principal: fc.constantFrom("User:a", "User:*"),
    host: fc.constantFrom("*", "::1"),
    permission: fc.constantFrom("allow", "deny"),
    operation: fc.constantFrom("read", "all"),
    resourceType: fc.constantFrom("topic", "group"),
  };
  const names = ["a", "ab", "abc", "b", "*", "a".repeat(255)];
  const acls = fc.record({
    ...fields,
    resourceName: fc.constantFrom(...names),
    patternType: fc.constantFrom("literal", "prefixed"),
    keyPrefix: fc.constantFrom(undefined, undefined, "a/", "b/"),
  });
  const pattern = {
    resourceName: fc.constantFrom(...names, "", "a".repeat(300)),
    patternType: fc.constantFrom("literal", "prefixed", "match"),
    keyPrefix: fc.constantFrom(undefined, undefined, "a/", ""),
    includeKeyPrefixes: fc.boolean(),
  };
  const filters = fc.oneof(fc.record({ ...fields, ...pattern }, { requiredKeys: [] }), fc.record(pattern));
  await fc.assert(
    fc.property(fc.array(filters, { maxLength: 80 }), fc.array(acls, { minLength: 10 }), (some, all) => {
      const index = new AclFilterIndex(some);
      expect(all.map((one) => index.firstMatch(one) ?? -1)).toEqual(
        all.map((one) => some.findIndex((filter) => aclMatchesFilter(one, filter))),
      );
    }),
    { numRuns: 300 },
  );
});

test("a cluster full of the largest ACLs takes no more, and the last of 1,000 filters deletes them in one entry below 13 MB", () => {
  const largest = (at: number): Acl => ({
    principal: `User:${"u".repeat(255)}`,
    host: "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff",
    permission: "allow",
    operation: "describe-configs",
    resourceType: "group",
    resourceName: String(at).padStart(255, "0"),
    patternType: "prefixed",
  });
  const image = withAcls(Array.from({ length: aclsMax }, (_, at) => largest(at)));
  expect(values(createAcls(image, [acl, largest(0)]).response)).toEqual(["POLICY_VIOLATION", undefined]);
  const misses = Array.from(
    { length: 999 },
    (_, at): AclFilter => ({ patternType: "match", resourceName: `${at}`.padEnd(255, "x") }),
  );
  const { records, response } = deleteAcls(image, [...misses, {}]);
  expect(values(response).map(({ length }) => length)).toEqual([...misses.map(() => 0), aclsMax]);
  expect(encodeRecords(records).length).toBeLessThan(13_000_000);
});

test("an ACL with a key prefix is stored with the prefix", () => {
  const narrowed = { ...acl, keyPrefix: "eu/" };
  const { records } = createAcls(empty, [narrowed, acl]);
  expect([...decodeRecords(encodeRecords(records))]).toStrictEqual(
    [narrowed, acl].map((one) => ({ kind: "acl", acl: one })),
  );
});

test("a quota change keeps the other keys, and unsetting the last key removes the quota", () => {
  const changes = [
    quota({ set: { connections: 3, producer_byte_rate: 9 } }),
    quota({ set: { consumer_byte_rate: 5 }, unset: ["connections"] }),
  ];
  const image = replayAll(empty, alterQuotas(empty, changes, false).records);
  expect([...image.quotas]).toStrictEqual([["alice", { producer_byte_rate: 9, consumer_byte_rate: 5 }]]);
  expect(
    alterQuotas(
      image,
      [quota({ set: { producer_byte_rate: 9 } }), quota({ user: "bob", unset: ["connections"] })],
      false,
    ).records,
  ).toEqual([]);
  const unset = [quota({ unset: ["producer_byte_rate", "consumer_byte_rate"] })];
  expect(alterQuotas(image, unset, true)).toEqual({ records: [], response: [{ kind: "ok", value: undefined }] });
  expect(replayAll(image, alterQuotas(image, unset, false).records).quotas.size).toBe(0);
});

test.each<object>([
  ...[0, -1, 1.5, Number.NaN, 2 ** 53].map((connections) => ({ set: { connections } })),
  { set: { request_percentage: 1 } },
  { unset: ["request_percentage"] },
  { set: { connections: 1 }, unset: ["connections"] },
  { user: "" },
])("the quota change %j is invalid", (change) => {
  expect(alterQuotas(empty, [quota(change)], false)).toMatchObject({
    records: [],
    response: [{ failure: { code: "INVALID_REQUEST" } }],
  });
});

test("the caps on users and quotas count earlier items of the request, and still allow changes", () => {
  const named = <Value>(count: number, value: Value) =>
    SortedMap.of(Array.from({ length: count }, (_, at) => [`u${at}`, value] as const));
  const image = {
    ...empty,
    users: named(usersMax - 1, withAlice.users.get("alice")!),
    quotas: named(quotasMax - 1, { connections: 1 }),
  };
  const names = ["last", "excess", "last"];
  const expected = [undefined, "POLICY_VIOLATION", undefined];
  expect(withUsers(image, ...names.map((name) => user({ name, set: [credential(sha256)] }))).results).toEqual(expected);
  const quotas = names.map((name, at) => quota({ user: name, set: { connections: 1 + at } }));
  expect(values(alterQuotas(image, quotas, false).response)).toEqual(expected);
});

test("a request with too many items is rejected as a whole", () => {
  expect(rejection(() => createAcls(empty, new Array(requestSecurityChangesMax + 1).fill(acl)))[0]).toBe(
    "INVALID_REQUEST",
  );
});

const problemOf = ({ response: [outcome] }: { response: readonly Outcome<void>[] }) =>
  outcome!.kind === "failed" ? outcome!.failure.message : undefined;

test.each<[Partial<Acl>, string]>([
  [{ resourceName: "secret-*", patternType: "prefixed" }, 'is not a wildcard; use the prefix "secret-"'],
  [{ resourceName: "secret-*" }, 'use the prefix "secret-"'],
  [{ resourceName: "*-secret" }, "use the name * alone for every topic"],
  [{ resourceName: "secret-payroll " }, 'did you mean "secret-payroll"?'],
  [{ resourceName: "a,b" }, "no topic can match it"],
  [{ resourceName: ".." }, "is reserved"],
  [{ resourceName: "t".repeat(250), patternType: "prefixed" }, "the limit is 249"],
  [{ resourceType: "group", resourceName: "app-*" }, 'use the prefix "app-"'],
  [{ resourceType: "group", resourceName: " app" }, 'did you mean "app"?'],
  [{ resourceType: "group", operation: "write" }, "no request needs write on a group"],
  [{ principal: "User:eve " }, 'did you mean "eve"?'],
  [{ principal: "User:eve\u200b" }, 'did you mean "eve"?'],
  [{ principal: "User:User:eve" }, 'the name is just "eve"'],
  [{ principal: "User:team-*" }, "is not a wildcard"],
  [{ host: "0.0.0.0" }, "use the host *"],
])("a deny that can match nothing is rejected: %j", (fields, problem) => {
  expect(problemOf(createAcls(empty, [{ ...acl, permission: "deny", ...fields }]))).toContain(problem);
});

test.each<Partial<Acl>>([
  { principal: "User:CN=Ada Lovelace, OU=Payments,O=Example" },
  { principal: "User:*.clients.example.com" },
  { principal: "User:auth0|5f7c8ec7" },
  { principal: "User:system:serviceaccount:prod:api" },
  { principal: "User:ANONYMOUS" },
  { principal: "User:*", resourceName: "*", host: "::1" },
  { resourceName: ".", patternType: "prefixed" },
  { resourceType: "group", resourceName: "my group/a*b" },
])("an ACL that can match is created: %j", (fields) => {
  expect(problemOf(createAcls(empty, [{ ...acl, ...fields }]))).toBeUndefined();
});

test.each(["bob ", " ", "..", "User:bob"])("no new user or quota gets the name %j", (name) => {
  const created = alterUsers(empty, [user({ name, set: [credential(sha256)] })], [uuidOf(1)]);
  expect(problemOf(created)).toContain(`the user name ${JSON.stringify(name)}`);
  expect(problemOf(alterQuotas(empty, [quota({ user: name, set: { connections: 1 } })], false))).toBe(
    problemOf(created),
  );
});

test("a stored user, ACL and quota with a name that is now rejected load, change and can be deleted", () => {
  const stored = encodeRecords([
    { kind: "user", user: { name: "bob ", userId: uuidOf(1), credentials: [credential(sha256)] } },
    { kind: "acl", acl: { ...acl, principal: "User:bob ", resourceName: "secret-*" } },
    { kind: "quota", user: "User:bob", values: { connections: 1 } },
  ]);
  const image = replayAll(empty, decodeRecords(stored));
  expect(
    problemOf(alterUsers(image, [user({ name: "bob ", set: [credential(sha512)] })], [uuidOf(2)])),
  ).toBeUndefined();
  const after = replayAll(image, [
    ...alterUsers(image, [user({ name: "bob ", remove: "all" })], [uuidOf(2)]).records,
    ...deleteAcls(image, [{ principal: "User:bob ", resourceName: "secret-*" }]).records,
    ...alterQuotas(image, [quota({ user: "User:bob", unset: ["connections"] })], false).records,
  ]);
  expect({ users: after.users.size, acls: after.acls.size, quotas: after.quotas.size }).toEqual({
    users: 0,
    acls: 0,
    quotas: 0,
  });
});
