// The records of users, ACLs and quotas: encoding, validation, replay and snapshots.

import { type Acl, aclKey, InvariantError, type ScramCredential, type User } from "@varve/model";
import { encodeMetadataRecord } from "@varve/proto";
import { expect, test } from "vitest";
import {
  decodeRecord,
  decodeRecords,
  emptyImage,
  encodeRecord,
  encodeRecords,
  type MetadataRecord,
  recordProblem,
  replay,
  replayAll,
  snapshotLength,
  snapshotRecords,
} from "../src/index.ts";
import { uuidOf } from "./random-records.ts";

const key = (fill: number) => new Uint8Array(32).fill(fill);
const credential: ScramCredential = {
  mechanism: "SCRAM-SHA-256",
  salt: key(1),
  iterations: 4_096,
  storedKey: key(2),
  serverKey: key(3),
};
const alice: User = { name: "alice", userId: uuidOf(1), credentials: [credential] };
const acl: Acl = {
  principal: "User:alice",
  host: "*",
  permission: "allow",
  operation: "read",
  resourceType: "topic",
  resourceName: "orders.",
  patternType: "prefixed",
};
const level3 = replay(emptyImage, { kind: "feature-level", level: 3 });
const additions: readonly MetadataRecord[] = [
  { kind: "user", user: alice },
  { kind: "acl", acl },
  { kind: "quota", user: "*", values: { producer_byte_rate: 2 ** 53 - 1, consumer_byte_rate: 2, connections: 1 } },
];
const removals: readonly MetadataRecord[] = [
  { kind: "remove-user", name: "alice" },
  { kind: "remove-acl", acl },
  { kind: "quota", user: "*", values: {} },
];
const image = replayAll(level3, additions);

test.each([...additions, ...removals])("a $kind record round-trips, and is rejected below level 3", (record) => {
  expect(decodeRecord(encodeRecord(record))).toStrictEqual(record);
  expect(() => replay({ ...image, featureLevel: 2 }, record)).toThrow("at feature level 2");
});

test.each(["\ufeffalice", "\ufeff".repeat(80), "é😀".repeat(40), "__proto__"])(
  "the name %j is decoded as it was written",
  (name) => {
    const record = { kind: "user", user: { ...alice, name } } as const;
    expect(decodeRecord(encodeRecord(record))).toEqual(record);
  },
);

test("decoded keys do not share memory with the log entry", () => {
  const bytes = encodeRecord({ kind: "user", user: alice });
  const record = decodeRecord(bytes);
  bytes.fill(0);
  expect(record).toEqual({ kind: "user", user: alice });
});

test("records add and remove users, ACLs and quotas", () => {
  expect([...image.users]).toEqual([["alice", alice]]);
  expect([...image.acls]).toEqual([[aclKey(acl), acl]]);
  expect(replay(image, { kind: "quota", user: "*", values: { connections: 5 } }).quotas.get("*")).toEqual({
    connections: 5,
  });
  expect(replayAll(image, removals)).toEqual(level3);
});

test("a snapshot rebuilds them, and its length estimate counts them", () => {
  expect(replayAll(emptyImage, decodeRecords(encodeRecords(snapshotRecords(image))))).toEqual(image);
  expect(snapshotLength(image) - snapshotLength(level3)).toBe(3);
});

test.each<[string, MetadataRecord]>([
  ["changes its id", { kind: "user", user: { ...alice, userId: uuidOf(2) } }],
  ["does not exist", { kind: "remove-user", name: "bob" }],
  ["exists already", { kind: "acl", acl }],
  ["does not exist", { kind: "remove-acl", acl: { ...acl, permission: "deny" } }],
])("replay rejects a record: %s", (problem, record) => {
  expect(() => replay(image, record)).toThrow(problem);
});

test.each<[string, MetadataRecord]>([
  ["credentials are empty", { kind: "user", user: { ...alice, credentials: [] } }],
  ["two SCRAM-SHA-256", { kind: "user", user: { ...alice, credentials: [credential, credential] } }],
  ["iterations", { kind: "user", user: { ...alice, credentials: [{ ...credential, iterations: 1 }] } }],
  ["user_id", { kind: "user", user: { ...alice, userId: "short" } }],
  ["reserved", { kind: "user", user: { ...alice, name: "ANONYMOUS" } }],
  ["control character", { kind: "acl", acl: { ...acl, resourceName: "a\0b" } }],
  ["connections", { kind: "quota", user: "alice", values: { connections: 0 } }],
  ["empty", { kind: "quota", user: "", values: { connections: 1 } }],
])("an invalid record is named: %s", (problem, record) => {
  expect(recordProblem(record)).toContain(problem);
});

test.each(["permission", "operation", "resourceType", "patternType"])(
  "a stored ACL with an unknown %s is not decoded",
  (field) => {
    for (const value of ["", "other"]) {
      expect(() => decodeRecord(encodeMetadataRecord({ acl: { ...acl, [field]: value } }))).toThrow(InvariantError);
    }
  },
);
