// The unary methods of the Security service: round trips and rejection of unknown values.

import type { SecurityApi } from "@varve/api";
import { securityMethods } from "@varve/proto";
import { expect, test } from "vitest";
import { securityOperations } from "../src/operations/security.ts";
import { invoke, type Operation } from "../src/operations/table.ts";
import { fromAccessDecision, fromAcl, fromAclFilter, toAcl } from "../src/operations/values/security.ts";

const { signal } = new AbortController();
const key = new Uint8Array(32).fill(1);
const credential = { mechanism: "SCRAM-SHA-256", salt: key, iterations: 4_096, storedKey: key, serverKey: key };
const acl = {
  principal: "User:alice",
  host: "::1",
  permission: "deny",
  operation: "write",
  resourceType: "group",
  resourceName: "g",
  patternType: "prefixed",
};
const narrowed = { ...acl, resourceType: "topic", keyPrefix: "eu/" };
const ok = (value?: unknown) => ({ kind: "ok", value });
const failed = { kind: "failed", failure: { code: "POLICY_VIOLATION", message: "full" } };
const users = [
  { name: "a", set: [credential], remove: ["SCRAM-SHA-512"], requires: "present" },
  { name: "b", set: [], remove: "all", requires: undefined },
];
const quotas = [
  { user: "*", set: { producer_byte_rate: 2 ** 53 - 1, consumer_byte_rate: -1.5 }, unset: ["connections"] },
];
const query = { user: "alice", host: "::1", operation: "read", resource: { type: "topic", name: "t" } };

test.each<[keyof SecurityApi, unknown[], unknown]>([
  ["listUsers", [], [{ name: "a", credentials: [{ mechanism: "SCRAM-SHA-512", iterations: 4_096 }] }]],
  ["alterUsers", [users], [ok(), failed]],
  ["listAccessKeys", ["a"], [{ id: "VK1", user: "a", createdAtMs: 1_800_000_000_000 }]],
  ["listAcls", [{ ...acl, patternType: "match" }], [acl]],
  ["createAcls", [[acl]], [failed]],
  ["deleteAcls", [[{}, { principal: "", host: "", resourceName: "" }, acl]], [ok([acl]), ok([]), failed]],
  ["listAcls", [{ includeKeyPrefixes: true }], [acl, narrowed]],
  ["createAcls", [[narrowed]], [ok()]],
  ["deleteAcls", [[narrowed]], [ok([narrowed])]],
  ["testAccess", [{ ...query, key: "eu/1", clientId: "c" }], { allowed: true, reason: "acl", acl: narrowed }],
  ["testAccess", [query], { allowed: false, reason: "acl", acl: narrowed }],
  ["listQuotas", [], [{ user: "a", values: { connections: 1 } }]],
  ["alterQuotas", [quotas, true], [ok()]],
  ["syncAccess", [], undefined],
  ["testAccess", [query], { allowed: false, reason: "acl", acl }],
  ["testAccess", [{ ...query, user: undefined, host: undefined }], { allowed: true, reason: "super-user" }],
  ["testAccess", [query], { allowed: false, reason: "default-deny" }],
  ["describeCaller", [], { user: "a", mechanism: "certificate", isSuperUser: true, accessControl: "permissive" }],
])("%s round-trips its request and result (%#)", async (name, request, result) => {
  const operation: Operation = securityOperations[name];
  const decoded = operation.decodeRequest(Uint8Array.from(operation.encodeRequest(request)));
  expect(decoded).toEqual(request);
  const api = { [name]: async () => result } as unknown as SecurityApi;
  expect(operation.decodeResult(operation.encodeResult(await invoke(api, operation, decoded, signal)))).toEqual(result);
});

test("every unary method has an operation", () => {
  const { Login: _, ...unary } = securityMethods;
  const paths = (methods: readonly { readonly path: string }[]) => methods.map(({ path }) => path).sort();
  expect(paths(Object.values(securityOperations))).toEqual(paths(Object.values(unary)));
});

const unknownValues = ["permission", "operation", "resourceType", "patternType"].flatMap((field) =>
  ["", "any"].map((value) => ({ [field]: value })),
);

test.each<[keyof SecurityApi, unknown]>([
  ...unknownValues.flatMap((changed): [keyof SecurityApi, unknown][] => [
    ["deleteAcls", [changed]],
    ["listAcls", changed],
    ["createAcls", [{ ...acl, ...changed }]],
  ]),
  ["createAcls", [{ ...acl, patternType: "match" }]],
  ["deleteAcls", new Array(1_001).fill({})],
  ["alterUsers", [{ ...users[0], requires: "" }]],
  ["alterUsers", [{ ...users[0], remove: ["PLAIN"] }]],
  ["alterUsers", [{ ...users[0], set: [{ ...credential, mechanism: "" }] }]],
  ["alterQuotas", [{ user: "a", set: { other: 1 }, unset: [] }]],
  ["alterQuotas", [{ user: "a", set: {}, unset: ["other"] }]],
  ["testAccess", { ...query, operation: "" }],
  ["testAccess", { ...query, resource: { type: "user", name: "t" } }],
])("%s rejects an invalid request (%#)", (name, request) => {
  const operation: Operation = securityOperations[name];
  const bytes = operation.encodeRequest([request]);
  expect(() => operation.decodeRequest(bytes)).toThrow(expect.objectContaining({ code: "INVALID_REQUEST" }));
});

test("a receiver that drops the key prefix cannot read the ACL as one on the whole topic", () => {
  const sent = fromAcl(narrowed as never);
  expect(() => toAcl({ ...sent, keyPrefix: undefined } as never)).toThrow("resource_type must be one of");
  expect(() => toAcl(narrowed as never)).toThrow("resource_type must be topic-keys");
  expect(fromAclFilter({ keyPrefix: "eu/" }).resourceType).toBe("topic-keys");
  expect(fromAccessDecision({ allowed: false, reason: "acl", acl: narrowed as never })).toEqual({
    allowed: false,
    reason: "default-deny",
    keyAcl: sent,
  });
});
