// Connects a node's broker to the controllers.

import type { createBroker } from "@varve/broker";
import type { Controller } from "@varve/controller";
import type { Peers } from "@varve/transport-grpc";
import type { Voter } from "../config/voters.ts";

/** Gives the broker direct calls to a local controller, and connections to remote ones. */
export function clusterOf(
  controller: Controller | undefined,
  nodeId: number,
  voters: readonly Voter[],
  peers: Peers | undefined,
): Parameters<typeof createBroker>[2] {
  const own = controller === undefined ? [] : [{ nodeId, api: controller.api }];
  const others = voters.filter((voter) => controller === undefined || voter.nodeId !== nodeId);
  return {
    controllers: [
      ...own,
      ...others.map((voter) => ({ nodeId: voter.nodeId, api: peers!.connect(voter.address, voter.nodeId).controller })),
    ],
    metadata: controller === undefined ? undefined : (listener) => controller.follow(listener),
    hasQuorumLeader: () => controller === undefined || hasQuorumLeader(controller.leadership),
    connect: peers?.connect,
    voters,
  };
}

function hasQuorumLeader(leadership: Controller["leadership"]): boolean {
  return leadership.kind === "leader" || (leadership.kind === "follower" && leadership.leader !== undefined);
}
