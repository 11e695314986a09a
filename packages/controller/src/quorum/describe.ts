// Describes the quorum as its leader sees it.

import type { QuorumDescription } from "@varve/api";
import { membersOf, type Raft } from "@varve/raft";
import type { Voter } from "./quorum.ts";

export function describeQuorum(raft: Raft, endpoints: readonly Voter[]): QuorumDescription {
  const { commitIndex, configuration, lastIndex } = raft.log;
  const replicas = membersOf(configuration).map((nodeId) => ({
    nodeId,
    address: endpoints.find((endpoint) => endpoint.nodeId === nodeId)?.address ?? "",
    isVoter: configuration.voters.includes(nodeId),
    matchIndex: nodeId === raft.id ? lastIndex : raft.matchIndexOf(nodeId),
  }));
  return { leaderId: raft.id, term: raft.term, commitIndex, replicas };
}
