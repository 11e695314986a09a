// DescribeQuorum: the controllers' Raft state. Raft indexes start at 1, so a last index equals
// Kafka's end offset.

import type { QuorumReplica } from "@varve/api";
import { clusterResource } from "@varve/model";
import type { Handler } from "../../handler.ts";
import { DescribeQuorum } from "../../schemas/index.ts";
import { earlyDenial } from "../permissions.ts";
import { attempt, endpointOf } from "../values.ts";
import { denied, errorFields, failed, noError } from "./shared/errors.ts";

const metadataTopic = "__cluster_metadata";
const unknownLog = failed("UNKNOWN_TOPIC_OR_PARTITION", `the only quorum is ${metadataTopic}-0`);

export const describeQuorum: Handler<typeof DescribeQuorum> = {
  schema: DescribeQuorum,
  async handle({ topics }, context) {
    const denial = earlyDenial(context, "describe", clusterResource);
    if (denial !== undefined) return errorFields(denied(denial));
    const [topic] = topics;
    if (topics.length !== 1 || topic?.partitions.length !== 1)
      return errorFields(failed("INVALID_REQUEST", "the request must name exactly one partition"));
    const { topicName } = topic;
    const { partitionIndex } = topic.partitions[0]!;
    if (topicName !== metadataTopic || partitionIndex !== 0) {
      return { ...noError, topics: [{ topicName, partitions: [{ partitionIndex, ...errorFields(unknownLog) }] }] };
    }
    const quorum = await attempt(() => context.api.describeQuorum(context.signal));
    if (quorum.kind === "failed") return errorFields(quorum);
    const { leaderId, term, commitIndex, replicas } = quorum.value;
    const stateOf = ({ nodeId, matchIndex }: QuorumReplica) => ({ replicaId: nodeId, logEndOffset: matchIndex });
    const partition = {
      ...noError,
      leaderId,
      leaderEpoch: term,
      highWatermark: commitIndex,
      currentVoters: replicas.filter(({ isVoter }) => isVoter).map(stateOf),
      observers: replicas.filter(({ isVoter }) => !isVoter).map(stateOf),
    };
    return {
      ...noError,
      topics: [{ topicName, partitions: [partition] }],
      nodes: replicas.map(({ nodeId, address }) => ({
        nodeId,
        listeners: address === "" ? [] : [{ name: "CONTROLLER", ...endpointOf(address, context) }],
      })),
    };
  },
};
