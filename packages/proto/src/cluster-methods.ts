// Paths and codecs of the `varve.v1.Cluster` methods. A unary method's request codec covers the
// `content` of its `CallerMessage`. Replicate has custom codecs in packages/transport-grpc.

import type { MethodDefinition } from "@grpc/proto-loader";
import { type MessageCodec, messageCodec } from "./codec.ts";
import type * as contract from "./contract.gen.ts";
import { varveMessages } from "./messages.gen.ts";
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
  readonly DescribeQuorum: [contract.DescribeQuorumRequestInput, contract.DescribeQuorumRequest];
  readonly AlterUsers: [contract.AlterUsersRequestInput, contract.AlterUsersRequest];
  readonly CreateAcls: [contract.CreateAclsRequestInput, contract.CreateAclsRequest];
  readonly DeleteAcls: [contract.DeleteAclsRequestInput, contract.DeleteAclsRequest];
  readonly AlterQuotas: [contract.AlterQuotasRequestInput, contract.AlterQuotasRequest];
  readonly DescribeNode: [contract.DescribeNodeRequestInput, contract.DescribeNodeRequest];
  readonly LogBounds: [contract.LogBoundsRequestInput, contract.LogBoundsRequest];
  readonly LogPositions: [contract.LogPositionsRequestInput, contract.LogPositionsRequest];
  readonly HealthFindings: [contract.HealthFindingsRequestInput, contract.HealthFindingsRequest];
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
  DescribeQuorum: clusterMethod("DescribeQuorum"),
  AlterUsers: clusterMethod("AlterUsers"),
  CreateAcls: clusterMethod("CreateAcls"),
  DeleteAcls: clusterMethod("DeleteAcls"),
  AlterQuotas: clusterMethod("AlterQuotas"),
  DescribeNode: clusterMethod("DescribeNode"),
  LogBounds: clusterMethod("LogBounds"),
  LogPositions: clusterMethod("LogPositions"),
  HealthFindings: clusterMethod("HealthFindings"),
};

export const quorumMethod = "/varve.v1.Cluster/Quorum";
export const snapshotMethod = "/varve.v1.Cluster/Snapshot";
export const metadataMethod = "/varve.v1.Cluster/Metadata";
export const replicateMethod = "/varve.v1.Cluster/Replicate";
export const presenceMethod = "/varve.v1.Cluster/Presence";

export const callerMessage: MessageCodec<contract.CallerMessageInput, contract.CallerMessage> = messageCodec(
  varveMessages.CallerMessage,
  "CallerMessage",
);
export const metadataUpdate: MessageCodec<contract.MetadataUpdateInput, contract.MetadataUpdate> = messageCodec(
  varveMessages.MetadataUpdate,
  "MetadataUpdate",
);

function clusterMethod<A extends object, B extends object, C extends object, D extends object>(
  name: keyof Contents,
): MethodCodec<A, B, C, D> {
  return {
    path: `/varve.v1.Cluster/${name}`,
    request: messageCodec(varveMessages[`${name}Request`], `${name}Request`),
    response: messageCodec(varveMessages[`${name}Response`], `${name}Response`),
  };
}
