// Calls every operation of the client and HTTP listeners as an anonymous client, as a user who has
// every permission but one that it needs, and as a user who has only those. The cluster listener has
// its own matrix, in packages/transports/grpc/test.

import {
  type Acl,
  type AclOperation,
  type AclResourceType,
  ClusterError,
  clusterResource,
  errorName,
  toOffset,
} from "@varve/model";
import { gatewayMethods, loadPackageDefinition } from "@varve/proto";
import type { TlsMaterial } from "@varve/runtime";
import { handlers } from "@varve/transport-kafka";
import { afterAll, describe, expect, test, vi } from "vitest";
import { grpcClient, httpGet, kafkaClient } from "../../../support/security/clients.ts";
import { admin as adminLogin, SecureCluster } from "../../../support/security/secure-cluster.ts";
import { bystanderAcl, grpcRules, produce } from "./grpc-rules.ts";
import { kafkaRules } from "./kafka-rules.ts";
import type { Need, Rule, Rules, Target } from "./rule.ts";

const cluster = await SecureCluster.start({
  settings: {
    "auto.create.topics.enable": "true",
    "offsets.topic.num.partitions": "1",
    "transaction.state.log.num.partitions": "1",
    "share.coordinator.state.topic.num.partitions": "1",
  },
});
const [node] = cluster.nodes;
const anonymous = { ca: cluster.pki.authority.cert };
const materialOf = async (name: string): Promise<TlsMaterial> => ({
  ...anonymous,
  ...(await cluster.pki.client(name)),
});
const user = await materialOf("user");
const root = grpcClient(node.address, await materialOf(adminLogin.username));
const { signal } = new AbortController();
afterAll(async () => {
  await root.close();
  await cluster[Symbol.asyncDispose]();
});

let targets = 0;
async function newTarget(): Promise<Target> {
  const number = String(targets++).padStart(3, "0");
  const [topic, group, transactionalId] = [`topic-${number}`, `group-${number}`, `producer-${number}`];
  const [{ value }] = await root.admin.createTopics(
    [{ name: topic, partitionCount: 1, replicationFactor: 1, config: new Map() }],
    false,
    signal,
  );
  const id = { topicId: value.topicId, partition: 0 };
  await root.transactions.findTransactionCoordinator(transactionalId, signal);
  const init = () =>
    root.transactions.initTransactions({ transactionalId, timeoutMs: 60_000, current: undefined }, signal);
  const producer = { transactionalId, ...(await vi.waitFor(init, { timeout: 30_000 })) };
  const target = { topic, topicId: id.topicId, id, group, transactionalId, producer };
  const writer = grpcClient(node.address, await rootMaterial);
  expect(await produce(writer, target).finally(() => writer.close())).toMatchObject([{ kind: "stored" }]);
  const offsets = [{ id, offset: toOffset(1), leaderEpoch: undefined, metadata: "" }];
  await root.groups.findCoordinator(group, signal);
  await expect
    .poll(() => root.groups.commitOffsets({ groupId: group, member: undefined, offsets }, signal), { timeout: 30_000 })
    .toHaveLength(1);
  await root.queues.resetQueue(group, id, toOffset(0), undefined, signal);
  await root.security.createAcls([bystanderAcl(target)], signal);
  return target;
}
const rootMaterial = materialOf(adminLogin.username);

/** Everything that a denied operation could have changed. */
function stateOf({ topic, id, group, transactionalId }: Target): Promise<unknown> {
  const { admin, groups, queues, security, transactions } = root;
  return Promise.all([
    admin.listTopics("", undefined, signal),
    admin.describeConfigs(topic, signal),
    ...(["earliest", "latest"] as const).map((kind) =>
      admin.listOffsets([{ id, position: { kind }, leaderEpoch: undefined }], signal),
    ),
    groups.describeGroup(group, signal),
    groups.fetchOffsets(group, undefined, signal),
    transactions.describeTransaction(transactionalId, signal),
    queues.describeQueue(group, signal).then(({ config, members }) => ({ config, members })),
    queues.peekQueue(group, id, toOffset(0), 10, signal),
    security.listUsers(signal),
    security.listAcls({}, signal).then((acls) => acls.filter(({ principal }) => principal !== "User:user")),
    security.listQuotas(signal),
  ]);
}

function aclOf(need: Need, permission: Acl["permission"], { topic, group, transactionalId }: Target): Acl {
  const [operation, resourceType] = need.split(" ") as [AclOperation, AclResourceType];
  const resourceName = { topic, group, "transactional-id": transactionalId, cluster: clusterResource.name }[
    resourceType
  ];
  return {
    principal: "User:user",
    host: "*",
    permission,
    operation,
    resourceType,
    resourceName,
    patternType: resourceType === "topic" ? "prefixed" : "literal",
  };
}

async function setAcls(target: Target, allowed: readonly Need[], denied: readonly Need[] = []): Promise<void> {
  await root.security.deleteAcls([{ principal: "User:user" }], signal);
  // A grant on any topic yields a producer id, whatever is denied.
  const grants = denied.includes("idempotent-write cluster") ? allowed.filter((need) => need !== "all topic") : allowed;
  const acls = [
    ...grants.map((need) => aclOf(need, "allow", target)),
    ...denied.map((need) => aclOf(need, "deny", target)),
  ];
  if (acls.length > 0)
    expect(await root.security.createAcls(acls, signal)).toEqual(acls.map(() => ({ kind: "ok", value: undefined })));
}

/** A result or an error as text, with Kafka's error codes by name. */
async function textOf(call: Promise<unknown>): Promise<string> {
  const result = await call.catch((error: unknown) => {
    if (error instanceof ClusterError) return error;
    throw error;
  });
  return JSON.stringify(result ?? null, (key, value) => {
    if (value instanceof ClusterError) return `${value.code} ${value.message}`;
    // A topic can be created by a user who may not read its settings.
    if (/errorCode$/i.test(key) && key !== "topicConfigErrorCode" && value !== 0) return errorName(value);
    return typeof value === "bigint" ? String(value) : value;
  });
}

type Call<Client> = (material: TlsMaterial, rule: Rule<Client>, target: Target) => Promise<string>;

/** @param rejection what an anonymous client gets. */
function testRules<Client>(rules: Rules<Client>, rejection: RegExp, callFor: (name: string) => Call<Client>): void {
  const rows = Object.entries(rules).flatMap(([name, forms]) =>
    [forms].flat().map((rule, at) => ({ name, form: at + 1, rule })),
  );
  test.each(rows)("$name, form $form", async ({ name, rule }) => {
    const { needs, or = [], lists } = rule;
    const target = await newTarget();
    const call = (material: TlsMaterial) => callFor(name)(material, rule, target);
    const failure =
      /AUTHORIZATION_FAILED|AUTHENTICATION_FAILED|UNKNOWN_TOPIC|UNKNOWN_SERVER_ERROR|NETWORK_EXCEPTION|UNSUPPORTED/;
    if (needs === "nothing") return expect(await call(anonymous)).not.toMatch(failure);

    const before = await stateOf(target);
    expect(await call(anonymous)).toMatch(rejection);
    const required = needs === "login" ? [] : needs;
    for (const need of required) {
      await setAcls(target, ["all topic", "all group", "all cluster", "all transactional-id"], [need, ...or]);
      const type = need.split(" ")[1]!;
      const result = await call(user);
      if (type === (lists === "transactionalId" ? "transactional-id" : lists))
        expect(result, `without ${need}`).not.toMatch(new RegExp(`${target[lists]}|AUTHORIZATION_FAILED`));
      else expect(result, `without ${need}`).toContain(`${type.toUpperCase().replace("-", "_")}_AUTHORIZATION_FAILED`);
    }
    await setAcls(target, []);
    if (required.length > 0)
      expect(await call(user)).toMatch(
        lists === undefined ? /AUTHORIZATION_FAILED/ : new RegExp(`^(?!.*${target[lists]})`),
      );
    expect(await stateOf(target)).toEqual(before);

    await setAcls(target, required);
    const result = await call(user);
    expect(result).not.toMatch(failure);
    if (lists !== undefined) expect(result).toContain(target[lists]);
  });
}

describe("gRPC", () => {
  test("every method of the client services has a rule", async () => {
    const services = Object.entries(await loadPackageDefinition()).filter(
      ([, definition]) => !("format" in definition),
    );
    const served = [];
    for (const { path } of [
      ...services.flatMap(([, methods]) => Object.values(methods)),
      { path: gatewayMethods.reflection },
    ]) {
      const client = grpcClient(node.address, anonymous);
      const connection = client.network.connect(node.address, { messageBytesMax: 65_536 });
      const { status } = await new Promise((closed) =>
        connection.open(path, { message() {}, room() {}, ended() {}, closed }).end(),
      );
      await connection.close();
      if (status !== "UNIMPLEMENTED") served.push(path.replace(/^.*\./, ""));
    }
    expect(Object.keys(grpcRules).sort()).toEqual(served.sort());
  });

  testRules(grpcRules, /SASL_AUTHENTICATION_FAILED/, (name) => async (material, rule, target) => {
    const paths = new Set<string>();
    const client = grpcClient(node.address, material, paths);
    const result = await textOf(rule.call(client, target)).finally(() => client.close());
    expect([...paths]).toEqual([expect.stringContaining(`.${name}`)]);
    return result;
  });
});

describe("Kafka", () => {
  test("every API has a rule", () => {
    expect(Object.keys(kafkaRules).sort()).toEqual([...handlers.values()].map(({ schema }) => schema.name).sort());
  });

  testRules(kafkaRules, /closed the connection/, () => async (material, rule, target) => {
    using client = await kafkaClient(node.kafkaAddress, material);
    return await textOf(rule.call(client, target));
  });
});

describe("HTTP", () => {
  const statusOf = async (path: string, material: TlsMaterial, header?: string) =>
    (await httpGet(node.httpAddress, path, material, header)).status;
  const guarded: Readonly<Record<string, boolean>> = {
    "/livez": false,
    "/healthz": false,
    "/readyz": false,
    "/stopz": false,
    "/metrics": true,
  };

  test("every route has a rule", async () => {
    const { body } = await httpGet(node.httpAddress, "/", anonymous);
    expect(body.match(/\/\w+/g)).toEqual(Object.keys(guarded));
  });

  test.each(Object.entries(guarded))("%s", async (path, isGuarded) => {
    const target = await newTarget();
    await setAcls(target, ["all topic", "all group", "all cluster"], ["describe cluster"]);
    expect([await statusOf(path, anonymous), await statusOf(path, user)]).toEqual(isGuarded ? [401, 403] : [200, 200]);
    await setAcls(target, ["describe cluster"]);
    expect(await statusOf(path, user)).toBe(200);
  });

  test("the metrics accept a password or a token", async () => {
    const basic = (password: string) => `Basic ${btoa(`${adminLogin.username}:${password}`)}`;
    const headers = [
      basic(adminLogin.password),
      `Bearer ${await cluster.pki.token("admin")}`,
      basic("guess"),
      "Bearer guess",
      "Digest x",
    ];
    expect(await Promise.all(headers.map((header) => statusOf("/metrics", anonymous, header)))).toEqual([
      200, 200, 401, 401, 401,
    ]);
  });
});
