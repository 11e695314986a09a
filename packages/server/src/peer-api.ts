// Builds a node's `PeerApi`, rejecting calls for roles that it lacks.

import type { ControllerApi, NodeDescription, PeerApi } from "@varve/api";
import type { Broker } from "@varve/broker";
import type { Controller, Quorum } from "@varve/controller";
import { ClusterError } from "@varve/model";

export interface Offered {
  readonly quorum: Quorum | undefined;
  readonly controller: Controller | undefined;
  readonly broker: Broker | undefined;
}

export function peerApi({ quorum, controller, broker }: Offered, description: NodeDescription): PeerApi {
  return {
    controller: controller?.api ?? noController,
    node: {
      describeNode: async () => description,
      logBounds: async (ids) => needed(broker, "broker").logBounds(ids),
      logPositions: async (queries) => needed(broker, "broker").logPositions(queries),
    },
    acceptQuorum: (from, stream) => needed(quorum, "controller").acceptQuorum(from, stream),
    acceptSnapshot: (from, stream) => needed(quorum, "controller").acceptSnapshot(from, stream),
    acceptMetadata: (from, stream) => needed(controller, "controller").acceptMetadata(from, stream),
    acceptReplication: (from, stream) => needed(broker, "broker").acceptReplication(from, stream),
  };
}

function needed<Part>(part: Part | undefined, role: "controller" | "broker"): Part {
  if (part === undefined) throw new ClusterError("INVALID_REQUEST", `this node is no ${role}; look at its roles`);
  return part;
}

async function refuse(): Promise<never> {
  throw new ClusterError("NOT_CONTROLLER", "this node is a broker only");
}

const noController: ControllerApi = {
  registerBroker: refuse,
  heartbeat: refuse,
  removeBroker: refuse,
  addController: refuse,
  removeController: refuse,
  createTopics: refuse,
  deleteTopics: refuse,
  createPartitions: refuse,
  alterConfigs: refuse,
  confirmRemoval: refuse,
  allocateProducerIds: refuse,
  alterInSync: refuse,
  reportDamage: refuse,
  electLeaders: refuse,
  reassignPartitions: refuse,
  committedIndex: refuse,
};
