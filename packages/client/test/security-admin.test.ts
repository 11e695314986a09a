// `admin.security` against scripted brokers: what it sends, what it rejects, and how changes fail.

import type { SecurityApi } from "@varve/api";
import { type Acl, ClusterError } from "@varve/model";
import { type Hashing, sleep } from "@varve/runtime";
import { blockingHashing } from "@varve/runtime/node";
import { createWorld, noFaults } from "@varve/sim";
import { expect, test, vi } from "vitest";
import { WaitWarnings } from "../src/base/retries/wait-warnings.ts";
import { Brokers } from "../src/connection/brokers/brokers.ts";
import type { Connection } from "../src/connection/brokers/connections.ts";
import type { ClientContext } from "../src/connection/client-context.ts";
import type { AclSpec } from "../src/log/security-admin/index.ts";
import { SecurityAdmin } from "../src/log/security-admin/security-admin.ts";
import { syncAccessMsMax } from "../src/log/security-admin/sync-brokers.ts";
import { compression } from "./broker-fixture.ts";

const ok = { kind: "ok", value: undefined } as const;
const spec: AclSpec = { principal: "User:alice", operation: "read", resourceType: "topic", resourceName: "orders" };
const cluster = {
  clusterId: "c",
  controllerId: 1,
  brokers: [1, 2, 3].map((id) => ({ id, address: `b${id}:7070`, epoch: id })),
};

/** Three brokers that share one scripted API, except for `syncAccess`. */
function fixture(hashing: Hashing | null = blockingHashing) {
  const world = createWorld({
    seed: 1,
    turn: () => new Promise((done) => setImmediate(done)),
    compression,
    faults: noFaults,
    unhandledRejections: () => () => {},
  });
  const { ports } = world.node("client");
  const api = {
    alterUsers: vi.fn<SecurityApi["alterUsers"]>(async () => [ok]),
    createAcls: vi.fn<SecurityApi["createAcls"]>(async (acls) => acls.map(() => ok)),
    deleteAcls: vi.fn<SecurityApi["deleteAcls"]>(async () => [{ kind: "ok", value: [] }]),
    alterQuotas: vi.fn<SecurityApi["alterQuotas"]>(async () => [ok]),
    listUsers: vi.fn<SecurityApi["listUsers"]>(async () => []),
    testAccess: vi.fn<SecurityApi["testAccess"]>(async () => ({ allowed: false, reason: "default-deny" })),
  };
  const sync = vi.fn(async (_address: string, _signal: AbortSignal) => {});
  const dial = (address: string) => {
    const security = { ...api, syncAccess: (signal: AbortSignal) => sync(address, signal) };
    const admin = { describeCluster: async () => cluster };
    return { address, admin, security, close: async () => {} } as unknown as Connection;
  };
  const timing = { requestTimeoutMs: 30_000, retryBackoffMs: 10, retryBackoffMsMax: 100 };
  const brokers = new Brokers({
    ...ports,
    ...timing,
    dial,
    waits: new WaitWarnings(ports.clock, () => {}),
    bootstrap: ["b1:7070"],
  });
  const security = new SecurityAdmin({
    ports: { ...ports, hashing: hashing ?? undefined },
    brokers,
    ...timing,
  } as unknown as ClientContext);
  const run = <T>(promise: Promise<T>) => world.run(promise, 60_000);
  const failure = (promise: Promise<unknown>) => run(promise.catch((error: unknown) => error));
  return {
    world,
    clock: ports.clock,
    api,
    sync,
    security,
    run,
    failure,
    [Symbol.dispose]: () => world[Symbol.dispose](),
  };
}

test("a password is sent as two salted credentials, and every broker is then synced", async () => {
  using rig = fixture();
  await rig.run(rig.security.createUser("alice", "é".repeat(512)));
  const [change] = rig.api.alterUsers.mock.calls[0]![0];
  expect(change).toMatchObject({
    name: "alice",
    requires: "absent",
    set: [{ mechanism: "SCRAM-SHA-256" }, { mechanism: "SCRAM-SHA-512" }],
  });
  expect(JSON.stringify(change)).not.toContain("é");
  expect(change!.set[0]!.salt).not.toEqual(change!.set[1]!.salt);
  expect(rig.sync.mock.calls.map(([address]) => address)).toEqual(["b1:7070", "b2:7070", "b3:7070"]);
});

test("ports without hashing cannot set a password", async () => {
  using rig = fixture(null);
  expect(await rig.failure(rig.security.setPassword("alice", "secret"))).toMatchObject({ code: "INVALID_CONFIG" });
});

test.each<[string, keyof SecurityAdmin, unknown[]]>([
  ["UNACCEPTABLE_CREDENTIAL", "createUser", ["alice", ""]],
  ["UNACCEPTABLE_CREDENTIAL", "createUser", ["alice", undefined]],
  ["UNACCEPTABLE_CREDENTIAL", "setPassword", ["alice", `${"é".repeat(512)}x`]],
  ["UNACCEPTABLE_CREDENTIAL", "deleteUser", [""]],
  ["INVALID_REQUEST", "createAcls", [spec]],
  ["INVALID_REQUEST", "createAcls", [[spec, { ...spec, hosts: "10.0.0.1" }]]],
  ["INVALID_REQUEST", "createAcls", [[{ ...spec, resourceName: undefined }]]],
  ["INVALID_REQUEST", "createAcls", [[{ ...spec, principal: "alice" }]]],
  ...[undefined, null, "User:alice", [], new Map(), { user: "alice" }, { principal: null }].map(
    (filter): [string, keyof SecurityAdmin, unknown[]] => ["INVALID_REQUEST", "deleteAcls", [filter]],
  ),
  ["INVALID_CONFIG", "deleteAcls", [{}, { validateOnly: true }]],
  ["INVALID_REQUEST", "setQuota", ["alice", { producerByteRate: 1 }]],
  ["INVALID_REQUEST", "setQuota", ["alice", { connections: 0 }]],
  ["INVALID_REQUEST", "testAccess", [{ operation: "read", resource: { type: "topic" } }]],
])("%s: %s(%j) sends nothing", async (code, method, given) => {
  using rig = fixture();
  const call = rig.security[method] as (...given: unknown[]) => Promise<unknown>;
  expect(await rig.failure(call.apply(rig.security, given))).toMatchObject({ code });
  for (const sent of Object.values(rig.api)) expect(sent).not.toHaveBeenCalled();
});

test("defaults are filled in, and null unsets a quota", async () => {
  using rig = fixture();
  await rig.run(rig.security.createAcls([{ principal: "User:*", operation: "describe", resourceType: "cluster" }]));
  const defaults = { host: "*", patternType: "literal", permission: "allow", resourceName: "kafka-cluster" };
  expect(rig.api.createAcls.mock.calls[0]![0]).toMatchObject([defaults]);
  await rig.run(
    rig.security.setQuota("*", { connections: 5, producer_byte_rate: null, consumer_byte_rate: undefined }),
  );
  expect(rig.api.alterQuotas.mock.calls[0]![0]).toEqual([
    { user: "*", set: { connections: 5 }, unset: ["producer_byte_rate"] },
  ]);
});

const many: readonly AclSpec[] = [
  ...Array.from({ length: 2_000 }, (_, at) => ({ ...spec, resourceName: `t${at}` })),
  { ...spec, permission: "deny" },
];

test("a long list of ACLs is sent in chunks, denials first", async () => {
  using rig = fixture();
  await rig.run(rig.security.createAcls(many));
  const chunks = rig.api.createAcls.mock.calls.map(([acls]) => acls);
  expect(chunks.map(({ length }) => length)).toEqual([1_000, 1_000, 1]);
  expect(chunks[0]![0]!.permission).toBe("deny");
  expect(rig.sync).toHaveBeenCalledTimes(3);
});

test("a failure after the first chunk does not claim that nothing changed", async () => {
  using rig = fixture();
  rig.api.createAcls.mockImplementationOnce(async (acls: readonly Acl[]) => acls.map(() => ok));
  rig.api.createAcls.mockRejectedValueOnce(new ClusterError("NOT_CONTROLLER", "no controller"));
  const expected = { name: "ChangeError", outcome: "unknown", message: "no controller (after 1000 of 2001 ACLs)" };
  expect(await rig.failure(rig.security.createAcls(many))).toMatchObject(expected);
});

test.each([
  ["NETWORK_EXCEPTION", "unknown"],
  ["UNSUPPORTED_VERSION", "refused"],
] as const)("a change that fails with %s is sent once, and is %s", async (code, outcome) => {
  using rig = fixture();
  rig.api.deleteAcls.mockRejectedValue(new ClusterError(code, "failed"));
  expect(await rig.failure(rig.security.deleteAcls({}))).toMatchObject({ code, outcome });
  expect(rig.api.deleteAcls).toHaveBeenCalledTimes(1);
});

test("a listing is retried", async () => {
  using rig = fixture();
  rig.api.listUsers.mockRejectedValueOnce(new ClusterError("NOT_CONTROLLER", "no controller"));
  expect(await rig.run(rig.security.listUsers())).toEqual([]);
});

test("a change succeeds although one broker rejects the sync and another never responds", async () => {
  using rig = fixture();
  rig.sync.mockRejectedValueOnce(new ClusterError("SASL_AUTHENTICATION_FAILED", "the user was removed"));
  rig.sync.mockImplementationOnce((_, signal) => sleep(rig.clock, 3_600_000, signal));
  await rig.run(rig.security.deleteUser("alice"));
  expect(Math.round(rig.world.nowMs / 100) * 100).toBe(syncAccessMsMax);
});
