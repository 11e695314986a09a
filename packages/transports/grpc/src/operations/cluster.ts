// The rows of the Cluster service: calls to the controller and to any node. See table.ts.

import type { ControllerApi, NodeApi, SecurityApi } from "@varve/api";
import { baseFeatureLevels } from "@varve/model";
import { clusterMethods, type contract } from "@varve/proto";
import { fromFinding, toFinding } from "../admin/findings.ts";
import { entriesMax } from "../limits.ts";
import { type AdminApi, adminOperations } from "./admin.ts";
import { rpcsOf } from "./rpc.ts";
import { securityOperations } from "./security.ts";
import { defineOperations, forwarded, type Operations } from "./table.ts";
import type { ClusterService } from "./value-types.gen.ts";

const service = rpcsOf<ClusterService>(clusterMethods);
/** A node's phases, indexed by the numbers of the `NodePhase` enum. */
const nodePhases = [undefined, "starting", "running", "waiting", "leaving"] as const;
const memoryReportBounds = { resident: entriesMax, led: entriesMax, copies: entriesMax };

export const controllerOperations: Operations<ControllerApi> = {
  ...forwarded(adminOperations, service),
  ...forwarded(securityOperations, service),
  ...defineOperations<Omit<ControllerApi, keyof AdminApi | keyof SecurityApi>, ClusterService, "removeController">(
    service,
    {
      // A step of a client's `removeBroker`.
      removeController: { route: "forward to controller", request: ["nodeId"], result: "removed" },
      registerBroker: {
        route: "controller",
        request: ["*"],
        bounds: { addresses: entriesMax, generations: entriesMax, lostPartitions: entriesMax },
        result: "*",
        actsAs: ({ brokerId }) => brokerId,
      },
      heartbeat: {
        route: "controller",
        request: ["*"],
        bounds: {
          overdueBrokers: entriesMax,
          silentBrokers: entriesMax,
          failingLinks: entriesMax,
          commitWaits: entriesMax,
        },
        result: "*",
        actsAs: ({ brokerId }) => brokerId,
      },
      confirmRemoval: {
        route: "controller",
        request: ["brokerId", "topicIds"],
        bounds: { topicIds: entriesMax },
        result: "nothing",
        actsAs: (brokerId) => brokerId,
        send: async (call, brokerId, topicIds) => void (await inChunks(topicIds, (chunk) => call(brokerId, chunk))),
      },
      alterMirror: {
        route: "controller",
        request: ["*"],
        bounds: {
          topicIds: entriesMax,
          copied: entriesMax,
          topics: entriesMax,
          pauses: entriesMax,
          renewals: entriesMax,
          movedGroups: entriesMax,
          tornRanges: entriesMax,
          notes: entriesMax,
          grownTopics: entriesMax,
        },
        result: "topics",
      },
      publishSettings: {
        route: "controller",
        request: ["brokerId", "brokerEpoch", "file"],
        result: "nothing",
        actsAs: (brokerId) => brokerId,
      },
      recordMemory: { route: "controller", request: ["nodeId", "figures"], result: "nothing" },
      alterInSync: {
        route: "controller",
        request: ["brokerId", "brokerEpoch", "changes"],
        bounds: { changes: entriesMax, inSyncReplicas: entriesMax },
        result: "results",
        actsAs: (brokerId) => brokerId,
        send: async (call, brokerId, epoch, changes) =>
          (await inChunks(changes, (chunk) => call(brokerId, epoch, chunk))).flat(),
      },
      reportDamage: {
        route: "controller",
        request: ["brokerId", "brokerEpoch", "replicas"],
        bounds: { replicas: entriesMax },
        result: "results",
        actsAs: (brokerId) => brokerId,
        send: async (call, brokerId, epoch, replicas) =>
          (await inChunks(replicas, (chunk) => call(brokerId, epoch, chunk))).flat(),
      },
      allocateProducerIds: { route: "controller", request: [], result: "*" },
      committedIndex: { route: "controller", request: [], result: "index" },
      describeVerdict: { route: "controller", request: [], result: "*" },
      describeQuorum: { route: "controller", request: [], result: "*", resultBounds: { replicas: entriesMax } },
    },
  ),
};

/** The part of `NodeApi` whose operations this file defines. The rest have tables of their own. */
type OwnNodeApi = Omit<NodeApi, "catalog" | "links" | "transactions" | "queues">;

export const nodeOperations: Operations<OwnNodeApi> = defineOperations<OwnNodeApi, ClusterService>(service, {
  describeNode: {
    route: "any",
    request: [],
    result: {
      decode: (node) => ({
        incarnation: node.incarnation,
        machineTimeMs: node.machineTimeMs,
        featureLevels: node.featureLevels ?? baseFeatureLevels,
        ...(node.metadataIndex !== undefined && { metadataIndex: node.metadataIndex }),
        ...(node.phase === 0 ? {} : { phase: nodePhases[node.phase] }),
      }),
      encode: (node) => ({ ...node, phase: nodePhases.indexOf(node.phase) as contract.NodePhase }),
    },
  },
  probeLink: { route: "any", request: ["padding"], result: "padding" },
  logBounds: {
    route: "leader",
    request: ["partitions"],
    bounds: { partitions: entriesMax },
    result: "results",
    resultBounds: { results: entriesMax },
    send: async (call, partitions) => (await inChunks(partitions, call)).flat(),
  },
  committedBounds: {
    route: "leader",
    request: ["partitions"],
    bounds: { partitions: entriesMax },
    result: "results",
    resultBounds: { results: entriesMax },
    send: async (call, partitions) => (await inChunks(partitions, call)).flat(),
  },
  logPositions: {
    route: "any",
    request: ["queries"],
    bounds: { queries: entriesMax },
    result: "positions",
    resultBounds: { positions: entriesMax },
    send: async (call, queries) => (await inChunks(queries, call)).flat(),
  },
  logSizes: {
    route: "any",
    request: ["partitions"],
    bounds: { partitions: entriesMax },
    result: "*",
    resultBounds: { sizes: entriesMax },
    async send(call, partitions) {
      const responses = await inChunks(partitions, call);
      return { spareBytes: responses.at(-1)!.spareBytes, sizes: responses.flatMap(({ sizes }) => sizes) };
    },
  },
  producerState: { route: "leader", request: ["*"], result: "*", large: "response" },
  checkRemoteSegment: { route: "any", request: ["*"], result: "nothing" },
  readIntactBatches: {
    route: "any",
    request: ["*"],
    result: "*",
    resultBounds: { copies: entriesMax },
    large: "response",
  },
  verifyLog: { route: "any", request: ["*"], result: "*" },
  describeMirrors: { route: "any", request: [], result: "mirrors" },
  promoteMirror: { route: "any", request: ["name", "isForced"], result: "waitsFor" },
  pollMirror: { route: "any", request: ["*"], result: "reports" },
  storeMirroredOffsets: {
    route: "coordinator",
    request: ["*"],
    bounds: { groups: entriesMax },
    result: "activeGroups",
    actsAs: ({ supervisor }) => supervisor,
  },
  rewindGroups: {
    route: "coordinator",
    request: ["*"],
    bounds: { shards: entriesMax, sourceRedrives: entriesMax, abortedWriters: entriesMax },
    result: "redriveGroups",
  },
  locateNode: { route: "any", request: ["nodeId"], result: "addresses", resultBounds: { addresses: entriesMax } },
  reportDuplicate: { route: "any", request: ["*"], result: "nothing" },
  exchangeMemory: {
    route: "any",
    request: ["*"],
    bounds: memoryReportBounds,
    result: "*",
    resultBounds: memoryReportBounds,
  },
  nodeDetails: { route: "any", request: [], result: "*" },
  brokerSample: {
    route: "any",
    request: [],
    result: "*",
    resultBounds: { groupLags: entriesMax, queueDepths: entriesMax },
  },
  healthFindings: {
    route: "any",
    request: [],
    result: {
      decode: ({ findings }) => findings.map(toFinding),
      encode: (findings) => ({ findings: findings.map(fromFinding) }),
    },
    resultBounds: { findings: entriesMax },
  },
});

/** Sends independent items in requests of at most `entriesMax`, and in at least one. Returns each request's result. */
async function inChunks<Item, Result>(
  items: readonly Item[],
  call: (chunk: readonly Item[]) => Promise<Result>,
): Promise<Result[]> {
  const results = [await call(items.slice(0, entriesMax))];
  for (let at = entriesMax; at < items.length; at += entriesMax)
    results.push(await call(items.slice(at, at + entriesMax)));
  return results;
}
