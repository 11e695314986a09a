// The authorization matrix of the client-facing gRPC services, by `Service/Method`.

import type { MemberSettings, TransactionalWrite } from "@varve/api";
import { type Acl, clusterResource, toOffset } from "@varve/model";
import { gatewayMethods, loadPackageDefinition, securityMethods } from "@varve/proto";
import { batchOf } from "../../../support/clients/batches.ts";
import { coordinationRules } from "./coordination-rules.ts";
import type { GrpcClient, Rules, Target } from "./rule.ts";
import { scheduleRules } from "./schedule-rules.ts";
import { schemaRules } from "./schema-rules.ts";

const { Publish, Subscribe } = (await loadPackageDefinition())["varve.v1.Records"];
/** A ServerReflectionRequest with `list_services`. */
const listServices = Uint8Array.of(0x3a, 0);
const { signal } = new AbortController();
const ignored = { ready() {}, closed() {} };
const start = toOffset(0);
const offsetsOf = ({ id }: Target) => [{ id, offset: start, leaderEpoch: undefined, metadata: "changed" }];
const key = Uint8Array.of(1);
const keyRequest = <Entry>(id: Target["id"], entry: Entry) => ({
  topicId: id.topicId,
  maxWaitMs: 1_000,
  entries: [entry],
});
const partitionsOf = ({ topicId }: Target) => [{ topicId, partitions: [0] }];

export const bystanderAcl = ({ topic }: Target): Acl => ({
  principal: "User:bystander",
  host: "*",
  permission: "allow",
  operation: "read",
  resourceType: "topic",
  resourceName: topic,
  patternType: "literal",
});

const settingsOf = ({ topic }: Target): MemberSettings => ({
  topicNames: [topic],
  topicPattern: undefined,
  assignor: undefined,
  instanceId: undefined,
  clientId: "matrix",
  sessionTimeoutMs: 30_000,
  rebalanceTimeoutMs: 30_000,
  disconnectTimeoutMs: 30_000,
});
const join = { memberId: "member", memberEpoch: 0, assignmentVersion: 0, owned: [], waitMs: 0, reason: undefined };

/** Sends one message on a stream, and resolves with the first response or the status. */
function firstEvent({ network, address }: GrpcClient, path: string, message: Uint8Array): Promise<unknown> {
  const connection = network.connect(address, { messageBytesMax: 65_536 });
  return new Promise((resolve) => {
    const stream = connection.open(path, {
      message: () => resolve("a response"),
      room() {},
      ended() {},
      closed: resolve,
    });
    stream.write(message);
    if (path === Publish.path) stream.end();
  }).finally(() => connection.close());
}

export function produce(
  client: GrpcClient,
  { id }: Pick<Target, "id">,
  transaction?: TransactionalWrite,
): Promise<unknown> {
  const entries = [{ id, leaderEpoch: undefined, batch: batchOf(["record"]) }];
  return new Promise((resolve) =>
    client.openProduce(ignored).send({ acks: "all", timeoutMs: 30_000, entries, transaction }, resolve),
  );
}

export const grpcRules: Rules<GrpcClient> = {
  ...coordinationRules,
  ...scheduleRules,
  ...schemaRules,
  "Health/Check": { needs: "nothing", call: (client) => client.checkHealth("", signal) },
  "Health/Watch": {
    needs: "nothing",
    call: (client) => firstEvent(client, "/grpc.health.v1.Health/Watch", new Uint8Array(0)),
  },
  "Security/Login": {
    needs: "nothing",
    call(client) {
      const { path, request } = securityMethods.Login;
      return firstEvent(
        client,
        path,
        request.encode({ mechanism: "SCRAM-SHA-256", message: Buffer.from("n,,n=a,r=b") }),
      );
    },
  },

  "ServerReflection/ServerReflectionInfo": [gatewayMethods.reflection, gatewayMethods.reflectionAlpha].map((path) => ({
    needs: "login",
    call: (client) => firstEvent(client, path, listServices),
  })),
  "Records/Publish": [undefined, 1_000].map((delayMs) => ({
    needs: ["write topic"],
    call: (client, { topic }) =>
      firstEvent(client, Publish.path, Publish.requestSerialize({ topic, records: [{ value: "record", delayMs }] })),
  })),
  "Records/Subscribe": {
    needs: ["read topic"],
    call: (client, { topic }) =>
      firstEvent(client, Subscribe.path, Subscribe.requestSerialize({ topics: [topic], start: "start" })),
  },

  "Data/Produce": [
    { needs: ["write topic"], call: produce },
    {
      needs: ["write topic", "write transactional-id"],
      call: (client, target) => produce(client, target, { transactionalId: target.transactionalId, protocol: 2 }),
    },
  ],
  "Data/Fetch": {
    needs: ["read topic"],
    call: (client, { id }) =>
      new Promise((resolve) =>
        client.openFetch(ignored).send(
          {
            maxWaitMs: 0,
            minBytes: 0,
            maxBytes: 1_000,
            entries: [{ id, from: start, maxBytes: 1_000, leaderEpoch: undefined }],
          },
          resolve,
        ),
      ),
  },
  "Keys/ReadKeys": {
    needs: ["read topic"],
    call: ({ keys }, { id }) =>
      keys.readKeys(keyRequest(id, { key, after: undefined, limit: 1, isLatest: false, follows: false }), signal),
  },
  "Keys/AppendKeys": {
    needs: ["write topic"],
    call: ({ keys }, { id }) =>
      keys.appendKeys(
        keyRequest(id, {
          batch: batchOf(["record"], { key }),
          after: { offset: start, epoch: -1 },
          isUnconditional: false,
        }),
        signal,
      ),
  },

  "Admin/DescribeCluster": { needs: "login", call: ({ admin }) => admin.describeCluster(signal) },
  "Admin/ListTopics": {
    needs: ["describe topic"],
    lists: "topic",
    call: ({ admin }) => admin.listTopics("", undefined, signal),
  },
  "Admin/DescribeTopics": [
    { needs: ["describe topic"], call: ({ admin }, { topic }) => admin.describeTopics([{ name: topic }], signal) },
    { needs: ["describe topic"], call: ({ admin }, { topicId }) => admin.describeTopics([{ topicId }], signal) },
  ],
  "Admin/CreateTopics": {
    needs: ["create topic"],
    or: ["create cluster"],
    call: ({ admin }, { topic }) =>
      admin.createTopics(
        [{ name: `${topic}-new`, partitionCount: 1, replicationFactor: 1, config: new Map() }],
        false,
        signal,
      ),
  },
  "Admin/DeleteTopics": [
    { needs: ["delete topic"], call: ({ admin }, { topic }) => admin.deleteTopics([{ name: topic }], signal) },
    { needs: ["delete topic"], call: ({ admin }, { topicId }) => admin.deleteTopics([{ topicId }], signal) },
  ],
  "Admin/CreatePartitions": {
    needs: ["alter topic"],
    call: ({ admin }, { topic }) => admin.createPartitions(topic, 2, false, signal),
  },
  "Admin/DescribeConfigs": {
    needs: ["describe-configs topic"],
    call: ({ admin }, { topic }) => admin.describeConfigs(topic, signal),
  },
  "Admin/AlterConfigs": {
    needs: ["alter-configs topic"],
    call: ({ admin }, { topic }) =>
      admin.alterConfigs(
        { topicName: topic, set: new Map([["retention.ms", "1000000"]]), unset: [], validateOnly: false },
        signal,
      ),
  },
  "Admin/DescribeSettings": {
    needs: ["describe-configs cluster"],
    call: ({ admin }) => admin.describeSettings({ type: "cluster", name: "" }, signal),
  },
  "Admin/AlterSettings": {
    needs: ["alter-configs cluster"],
    call: ({ admin }) =>
      admin.alterSettings(
        {
          resource: { type: "cluster", name: "" },
          set: new Map([["log.level", "info"]]),
          unset: [],
          validateOnly: false,
        },
        signal,
      ),
  },
  "Admin/DeleteRecords": {
    needs: ["delete topic"],
    call: ({ admin }, { id }) => admin.deleteRecords([{ id, before: undefined }], signal),
  },
  "Admin/DescribeReplicas": {
    needs: ["describe topic"],
    call: ({ admin }, { id }) => admin.describeReplicas(1, [id], signal),
  },
  "Admin/ListOffsets": {
    needs: ["describe topic"],
    call: ({ admin }, { id }) =>
      admin.listOffsets([{ id, position: { kind: "latest" }, leaderEpoch: undefined }], signal),
  },
  "Admin/InitProducerId": {
    needs: ["idempotent-write cluster"],
    or: ["write topic"],
    call: ({ admin }) => admin.initProducerId(signal),
  },
  "Admin/DescribeHealth": { needs: ["describe cluster"], call: ({ admin }) => admin.describeHealth(signal) },
  "Admin/ElectLeaders": {
    needs: ["alter cluster"],
    call: ({ admin }, { id }) => admin.electLeaders([id], "preferred", signal),
  },
  "Admin/ReassignPartitions": {
    needs: ["alter cluster"],
    call: ({ admin }, { id }) => admin.reassignPartitions([{ id, replicas: [1] }], signal),
  },
  "Connections/ListConnections": {
    needs: ["describe cluster"],
    call: ({ connections }) =>
      connections.listConnections(
        { brokerId: 1, protocol: "", user: "", clientIdPrefix: "", afterId: 0, limit: 1 },
        signal,
      ),
  },
  "Exchanges/ListDeclarations": {
    needs: "login",
    call: ({ exchanges }) =>
      exchanges.listDeclarations({ virtualHost: "", kind: "", search: "", after: "", limit: 1 }, signal),
  },
  "Exchanges/Declare": {
    needs: ["create topic"],
    async call({ exchanges }, { topic }) {
      const flags = { isDurable: true, isAutoDelete: false, isInternal: false };
      const exchange = { virtualHost: "/", name: topic, type: "fanout", ...flags, argumentsJson: "", policyJson: "" };
      const [outcome] = await exchanges.declare(
        { exchanges: [exchange], queues: [], bindings: [], validateOnly: false },
        signal,
      );
      return outcome.isDenied ? "TOPIC_AUTHORIZATION_FAILED" : outcome;
    },
  },
  "Admin/ListArchivedTopics": { needs: ["alter cluster"], call: ({ admin }) => admin.listArchivedTopics("", signal) },
  "Admin/DescribeArchivedTopic": {
    needs: ["alter cluster"],
    call: ({ admin }, { id }) => admin.describeArchivedTopic({ clusterId: "c", topicId: id.topicId }, 0, signal),
  },
  "Admin/RestorePartition": {
    needs: ["alter cluster"],
    call: ({ admin }, { id }) =>
      admin.restorePartition(
        { brokerId: 1, source: { clusterId: "c", topicId: id.topicId }, id, allowGaps: false },
        signal,
      ),
  },
  "Admin/ExportMetadata": { needs: ["alter cluster"], call: ({ admin }) => admin.exportMetadata("", signal) },
  "Admin/DescribeExtents": {
    needs: ["alter cluster"],
    call: ({ admin }, { id }) => admin.describeExtents([id], signal),
  },
  "Admin/ReadBatches": {
    needs: ["alter cluster"],
    call: ({ admin }, { id }) =>
      admin.readBatches({ id, leaderEpoch: 0, fromOffset: 0, belowOffset: 1, bytesMax: 1 }, signal),
  },
  "Admin/HoldCommits": { needs: ["alter cluster"], call: ({ admin }, { id }) => admin.holdCommits("h", [id], signal) },
  "Admin/ReleaseCommits": { needs: ["alter cluster"], call: ({ admin }) => admin.releaseCommits("h", signal) },
  "Admin/RestoreMetadata": {
    needs: ["alter cluster"],
    call: ({ admin }) =>
      admin.restoreMetadata(
        { nextProducerId: 0, records: [], topics: [], keepsTopicIds: false, finishedTopicIds: [], validateOnly: false },
        signal,
      ),
  },
  "Admin/RestoreBatches": {
    needs: ["alter cluster"],
    call: ({ admin }, { id }) =>
      admin.restoreBatches({ id, restoreId: "r", batches: new Uint8Array(0), startOffset: undefined, half: 0 }, signal),
  },
  "Admin/RecordBackup": {
    needs: ["alter cluster"],
    call: ({ admin }) => admin.recordBackup({ ageMs: 0, isPartial: false }, signal),
  },
  "Admin/SaveMirror": {
    needs: ["alter cluster"],
    call: ({ admin }) => admin.saveMirror({ name: "m", config: new Map(), validateOnly: false }, signal),
  },
  "Admin/DescribeMirrors": { needs: ["describe cluster"], call: ({ admin }) => admin.describeMirrors(signal) },
  "Admin/PromoteMirror": { needs: ["alter cluster"], call: ({ admin }) => admin.promoteMirror("m", false, signal) },
  "Admin/ChangeMirror": {
    needs: ["alter cluster"],
    call: ({ admin }) =>
      admin.changeMirror({ name: "m", kind: "pause", topics: "", newName: "", validateOnly: false }, signal),
  },
  "Admin/DescribeMetadataIndex": { needs: ["alter cluster"], call: ({ admin }) => admin.describeMetadataIndex(signal) },
  "Admin/DescribeEpochEnds": {
    needs: ["alter cluster"],
    call: ({ admin }, { id }) => admin.describeEpochEnds([{ id, epoch: 0, leaderEpoch: undefined }], signal),
  },
  "Admin/DescribeTraffic": { needs: ["describe cluster"], call: ({ admin }) => admin.describeTraffic(1, signal) },
  "Admin/BalanceCluster": {
    needs: ["alter cluster"],
    call: ({ admin }) =>
      admin.balanceCluster(
        { decommission: [], validateOnly: true, throttleBytesPerSecond: undefined, allowsSharedDomains: false },
        signal,
      ),
  },
  "Admin/DescribeBalance": { needs: ["describe cluster"], call: ({ admin }) => admin.describeBalance(signal) },
  "Admin/AlterBalance": {
    needs: ["alter cluster"],
    call: ({ admin }) => admin.alterBalance({ cancel: true, throttleBytesPerSecond: undefined }, signal),
  },
  "Admin/SetDraining": { needs: ["alter cluster"], call: ({ admin }) => admin.setDraining(1, false, signal) },
  "Admin/SetDemoted": { needs: ["alter cluster"], call: ({ admin }) => admin.setDemoted(9, true, signal) },
  "Admin/RemoveBroker": { needs: ["alter cluster"], call: ({ admin }) => admin.removeBroker(9, signal) },
  "Admin/AddController": {
    needs: ["alter cluster"],
    call: ({ admin, address }) => admin.addController(9, address, signal),
  },
  "Admin/ChecksumRecords": {
    needs: ["read topic"],
    call: ({ admin }, { id }) => admin.checksumRecords(1, { id, from: start, below: toOffset(1) }, signal),
  },

  "Groups/FindCoordinator": {
    needs: ["describe group"],
    call: ({ groups }, { group }) => groups.findCoordinator(group, signal),
  },
  "Groups/Heartbeat": {
    needs: ["read group", "describe topic"],
    call: ({ groups }, target) =>
      groups.heartbeat({ ...join, groupId: target.group, settings: settingsOf(target) }, signal),
  },
  "Groups/CommitOffsets": [
    {
      needs: ["read group", "read topic"],
      call: ({ groups }, target) =>
        groups.commitOffsets({ groupId: target.group, member: undefined, offsets: offsetsOf(target) }, signal),
    },
    {
      needs: ["read group", "read topic"],
      call: ({ groups }, target) =>
        groups.commitOffsets(
          { groupId: target.group, member: { memberId: "member", memberEpoch: 1 }, offsets: offsetsOf(target) },
          signal,
        ),
    },
  ],
  "Groups/FetchOffsets": [
    {
      needs: ["describe group", "describe topic"],
      call: ({ groups }, target) => groups.fetchOffsets(target.group, partitionsOf(target), signal),
    },
    {
      needs: ["describe group", "describe topic"],
      lists: "topic",
      call: ({ groups }, { group }) => groups.fetchOffsets(group, undefined, signal),
    },
  ],
  "Groups/ExportGroup": {
    needs: ["describe group", "describe topic"],
    lists: "topic",
    call: ({ groups }, { group }) => groups.exportGroup(group, signal),
  },
  "Groups/OffsetHistory": {
    needs: ["describe group", "describe topic"],
    lists: "topic",
    call: ({ groups }, { group }) => groups.offsetHistory(group, signal),
  },
  "Groups/DeleteOffsets": {
    needs: ["delete group", "read topic"],
    call: ({ groups }, target) => groups.deleteOffsets(target.group, partitionsOf(target), signal),
  },
  "Groups/ListGroups": {
    needs: ["describe group"],
    or: ["describe cluster"],
    lists: "group",
    call: ({ groups }) => groups.listGroups(0, "", signal),
  },
  "Groups/DescribeGroup": {
    needs: ["describe group"],
    call: ({ groups }, { group }) => groups.describeGroup(group, signal),
  },
  "Groups/DeleteGroup": { needs: ["delete group"], call: ({ groups }, { group }) => groups.deleteGroup(group, signal) },
  // Waits that the caller may not report are dropped; see wait-reports.test.ts.
  "Groups/ReportWaits": {
    needs: "login",
    call: ({ groups }) => groups.reportWaits({ reporterId: "r", waits: [] }, signal),
  },
  "Groups/WithholdTopic": {
    needs: ["read group", "read topic"],
    call: ({ groups }, target) =>
      groups.withholdTopic({ groupId: target.group, topicId: partitionsOf(target)[0]!.topicId, durationMs: 0 }, signal),
  },
  "Groups/SkipRecord": {
    needs: ["read group", "read topic"],
    call: ({ groups }, { group, topic }) =>
      groups.skipRecord({ groupId: group, topic, partition: 0, offset: 0 }, signal),
  },

  "Security/ListUsers": { needs: ["describe cluster"], call: ({ security }) => security.listUsers(signal) },
  "Security/AlterUsers": {
    needs: ["alter cluster"],
    call({ security }, { topic: name }) {
      const key = new Uint8Array(32);
      const set = [
        { mechanism: "SCRAM-SHA-256", salt: key, iterations: 4096, storedKey: key, serverKey: key },
      ] as const;
      return security.alterUsers([{ name, set, remove: [], requires: undefined }], signal);
    },
  },
  "Security/ListAccessKeys": {
    needs: ["describe cluster"],
    call: ({ security }) => security.listAccessKeys(undefined, signal),
  },
  "Security/ListAcls": { needs: ["describe cluster"], call: ({ security }) => security.listAcls({}, signal) },
  "Security/CreateAcls": {
    needs: ["alter cluster"],
    call: ({ security }, target) => security.createAcls([{ ...bystanderAcl(target), operation: "write" }], signal),
  },
  "Security/DeleteAcls": {
    needs: ["alter cluster"],
    call: ({ security }, target) => security.deleteAcls([bystanderAcl(target)], signal),
  },
  "Security/ListQuotas": { needs: ["describe-configs cluster"], call: ({ security }) => security.listQuotas(signal) },
  "Security/AlterQuotas": {
    needs: ["alter-configs cluster"],
    call: ({ security }, { topic: user }) =>
      security.alterQuotas([{ user, set: { connections: 1 }, unset: [] }], false, signal),
  },
  "Security/SyncAccess": { needs: "login", call: ({ security }) => security.syncAccess(signal) },
  "Security/DescribeCaller": { needs: "login", call: ({ security }) => security.describeCaller(signal) },
  "Security/TestAccess": [undefined, "bystander"].map((user) => ({
    needs: user === undefined ? "login" : ["describe cluster"],
    call: ({ security }) =>
      security.testAccess({ user, host: undefined, operation: "alter", resource: clusterResource }, signal),
  })),
};
