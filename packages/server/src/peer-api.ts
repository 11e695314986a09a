// Builds a node's `PeerApi`, rejecting calls for roles that it lacks.

import type { ControllerApi, LinkPeerApi, NodeDescription, PeerApi } from "@varve/api";
import type { Broker, ControllerBudget } from "@varve/broker";
import type { Controller, Quorum } from "@varve/controller";
import { ClusterError } from "@varve/model";
import { addressesOf } from "./lifecycle/duplicate-id.ts";
import type { FiguresApi } from "./monitoring/node-figures.ts";

export interface NodeRoles {
  readonly quorum: Quorum | undefined;
  readonly controller: Controller | undefined;
  readonly controllerBudget: ControllerBudget | undefined;
  readonly broker: Broker | undefined;
  readonly figures: FiguresApi;
  readonly links: LinkPeerApi | undefined;
}

export function peerApi(
  { quorum, controller, controllerBudget, broker, figures, links }: NodeRoles,
  describe: () => NodeDescription,
): PeerApi {
  const mirrors = () => requireRole(broker, "broker").mirrorPeerApi;
  return {
    controller: controller === undefined ? noController : { ...controller.api, ...controllerBudget?.changes },
    node: {
      ...figures,
      describeNode: async () => describe(),
      probeLink: async (padding) => padding,
      healthFindings: async (signal) => (controllerBudget ?? requireRole(broker, "broker")).healthFindings(signal),
      logBounds: async (ids) => requireRole(broker, "broker").logBounds(ids),
      committedBounds: async (...call) => requireRole(broker, "broker").committedBounds(...call),
      logSizes: async (ids) => requireRole(broker, "broker").logSizes(ids),
      producerState: async (query) => requireRole(broker, "broker").producerState(query),
      checkRemoteSegment: async (...call) => requireRole(broker, "broker").checkRemoteSegment(...call),
      readIntactBatches: async (query) => requireRole(broker, "broker").readIntactBatches(query),
      verifyLog: async (query) => requireRole(broker, "broker").verifyLog(query),
      locateNode: async (nodeId) => addressesOf((controller ?? broker!).image, nodeId),
      exchangeMemory: async (report) => (controllerBudget ?? requireRole(broker, "broker")).exchangeMemory(report),
      reportDuplicate: async (report) => requireRole(broker, "broker").reportDuplicate(report),
      logPositions: async (queries) => requireRole(broker, "broker").logPositions(queries),
      describeMirrors: async (...call) => mirrors().describeMirrors(...call),
      promoteMirror: async (...call) => mirrors().promoteMirror(...call),
      pollMirror: async (...call) => mirrors().pollMirror(...call),
      storeMirroredOffsets: async (...call) => mirrors().storeMirroredOffsets(...call),
      rewindGroups: async (...call) => mirrors().rewindGroups(...call),
      get catalog() {
        return requireRole(broker, "broker").catalogPeerApi;
      },
      get links() {
        return requireRole(links, "broker");
      },
      get transactions() {
        return requireRole(broker, "broker").transactionPeerApi;
      },
      get queues() {
        return requireRole(broker, "broker").queuePeerApi;
      },
    },
    acceptQuorum: (from, stream) => requireRole(quorum, "controller").acceptQuorum(from, stream),
    acceptSnapshot: (from, stream) => requireRole(quorum, "controller").acceptSnapshot(from, stream),
    acceptMetadata: (from, stream) => requireRole(controller, "controller").acceptMetadata(from, stream),
    acceptReplication: (from, stream) => requireRole(broker, "broker").acceptReplication(from, stream),
  };
}

function requireRole<Part>(part: Part | undefined, role: "controller" | "broker"): Part {
  if (part === undefined)
    throw new ClusterError("INVALID_REQUEST", `this node is not a ${role}; check its roles setting`);
  return part;
}

async function reject(): Promise<never> {
  throw new ClusterError("NOT_CONTROLLER", "this node is a broker only");
}

const noController: ControllerApi = {
  registerBroker: reject,
  heartbeat: reject,
  removeBroker: reject,
  setDemoted: reject,
  describeVerdict: reject,
  addController: reject,
  removeController: reject,
  createTopics: reject,
  deleteTopics: reject,
  createPartitions: reject,
  alterConfigs: reject,
  alterSettings: reject,
  restoreMetadata: reject,
  recordBackup: reject,
  alterMirror: reject,
  publishSettings: reject,
  recordMemory: reject,
  confirmRemoval: reject,
  allocateProducerIds: reject,
  alterInSync: reject,
  reportDamage: reject,
  electLeaders: reject,
  reassignPartitions: reject,
  balanceCluster: reject,
  describeBalance: reject,
  alterBalance: reject,
  alterUsers: reject,
  createAcls: reject,
  deleteAcls: reject,
  alterQuotas: reject,
  committedIndex: reject,
  describeQuorum: reject,
};
