// The methods of `varve.v1.Cluster`: paths, and codecs of all messages but those of Replicate, which are encoded by hand around the batches
// (packages/transport-grpc). A unary request travels as the content of a `CallerMessage`; its codec here is that of the content.

import type { MethodDefinition } from "@grpc/proto-loader";
import { messages as admin } from "./admin.gen.ts";
import { messages as cluster } from "./cluster.gen.ts";
import { type MessageCodec, messageCodec } from "./codec.ts";
import type * as contract from "./contract.gen.ts";
import type { MethodCodec } from "./methods.ts";

/** The content of each unary request. */
interface Contents {
  readonly RegisterBroker: [contract.RegisterBrokerRequestInput, contract.RegisterBrokerRequest];
  readonly Heartbeat: [contract.HeartbeatRequestInput, contract.HeartbeatRequest];
  readonly RemoveBroker: [contract.RemoveBrokerRequestInput, contract.RemoveBrokerRequest];
  readonly AddController: [contract.AddControllerRequestInput, contract.AddControllerRequest];
  readonly RemoveController: [contract.RemoveControllerRequestInput, contract.RemoveControllerRequest];
  readonly CreateTopics: [contract.CreateTopicsRequestInput, contract.CreateTopicsRequest];
  readonly DeleteTopics: [contract.DeleteTopicsRequestInput, contract.DeleteTopicsRequest];
  readonly CreatePartitions: [contract.CreatePartitionsRequestInput, contract.CreatePartitionsRequest];
  readonly AlterConfigs: [contract.AlterConfigsRequestInput, contract.AlterConfigsRequest];
  readonly ConfirmRemoval: [contract.ConfirmRemovalRequestInput, contract.ConfirmRemovalRequest];
  readonly AllocateProducerIds: [contract.AllocateProducerIdsRequestInput, contract.AllocateProducerIdsRequest];
  readonly AlterInSync: [contract.AlterInSyncRequestInput, contract.AlterInSyncRequest];
  readonly ReportDamage: [contract.ReportDamageRequestInput, contract.ReportDamageRequest];
  readonly ElectLeaders: [contract.ElectLeadersRequestInput, contract.ElectLeadersRequest];
  readonly ReassignPartitions: [contract.ReassignPartitionsRequestInput, contract.ReassignPartitionsRequest];
  readonly CommittedIndex: [contract.CommittedIndexRequestInput, contract.CommittedIndexRequest];
  readonly DescribeNode: [contract.DescribeNodeRequestInput, contract.DescribeNodeRequest];
  readonly LogBounds: [contract.LogBoundsRequestInput, contract.LogBoundsRequest];
  readonly LogPositions: [contract.LogPositionsRequestInput, contract.LogPositionsRequest];
}

type ClusterCodecs = {
  readonly [Name in keyof Contents]: contract.ClusterDefinition[Name] extends MethodDefinition<
    contract.CallerMessageInput,
    infer ResponseInput,
    contract.CallerMessage,
    infer Response
  >
    ? MethodCodec<Contents[Name][0], Contents[Name][1], ResponseInput, Response>
    : never;
};

const messages: Readonly<Record<string, unknown>> = { ...admin, ...cluster };

export const clusterMethods: ClusterCodecs = {
  RegisterBroker: clusterMethod("RegisterBroker"),
  Heartbeat: clusterMethod("Heartbeat"),
  RemoveBroker: clusterMethod("RemoveBroker"),
  AddController: clusterMethod("AddController"),
  RemoveController: clusterMethod("RemoveController"),
  CreateTopics: clusterMethod("CreateTopics"),
  DeleteTopics: clusterMethod("DeleteTopics"),
  CreatePartitions: clusterMethod("CreatePartitions"),
  AlterConfigs: clusterMethod("AlterConfigs"),
  ConfirmRemoval: clusterMethod("ConfirmRemoval"),
  AllocateProducerIds: clusterMethod("AllocateProducerIds"),
  AlterInSync: clusterMethod("AlterInSync"),
  ReportDamage: clusterMethod("ReportDamage"),
  ElectLeaders: clusterMethod("ElectLeaders"),
  ReassignPartitions: clusterMethod("ReassignPartitions"),
  CommittedIndex: clusterMethod("CommittedIndex"),
  DescribeNode: clusterMethod("DescribeNode"),
  LogBounds: clusterMethod("LogBounds"),
  LogPositions: clusterMethod("LogPositions"),
};

export const quorumMethod = "/varve.v1.Cluster/Quorum";
export const snapshotMethod = "/varve.v1.Cluster/Snapshot";
export const metadataMethod = "/varve.v1.Cluster/Metadata";
export const replicateMethod = "/varve.v1.Cluster/Replicate";
export const presenceMethod = "/varve.v1.Cluster/Presence";

export const callerMessage: MessageCodec<contract.CallerMessageInput, contract.CallerMessage> = messageCodec(
  cluster.CallerMessage,
  "CallerMessage",
);
export const metadataUpdate: MessageCodec<contract.MetadataUpdateInput, contract.MetadataUpdate> = messageCodec(
  cluster.MetadataUpdate,
  "MetadataUpdate",
);

function clusterMethod<A extends object, B extends object, C extends object, D extends object>(
  name: keyof Contents,
): MethodCodec<A, B, C, D> {
  return {
    path: `/varve.v1.Cluster/${name}`,
    request: messageCodec(messages[`${name}Request`], `${name}Request`),
    response: messageCodec(messages[`${name}Response`], `${name}Response`),
  };
}
