// Paths and codecs of the `varve.v1.Coordination` methods. A request codec covers the `content` of
// its `CallerMessage`.

import type { MethodDefinition } from "@grpc/proto-loader";
import type * as contract from "./contract.gen.ts";
import { type MethodCodec, serviceMethod } from "./methods.ts";

/** The content of each request. */
interface Contents {
  readonly VerifyTransactions: [contract.VerifyTransactionsRequestInput, contract.VerifyTransactionsRequest];
  readonly CheckTransactions: [contract.CheckTransactionsRequestInput, contract.CheckTransactionsRequest];
  readonly WriteMarkers: [contract.WriteMarkersRequestInput, contract.WriteMarkersRequest];
  readonly LoadQueueState: [contract.LoadQueueStateRequestInput, contract.LoadQueueStateRequest];
  readonly WriteQueueState: [contract.WriteQueueStateRequestInput, contract.WriteQueueStateRequest];
  readonly ListShardQueues: [contract.ListShardQueuesRequestInput, contract.ListShardQueuesRequest];
  readonly QueueReaders: [contract.QueueReadersRequestInput, contract.QueueReadersRequest];
  readonly ResetQueue: [contract.ResetQueueRequestInput, contract.ResetQueueRequest];
  readonly QueueStatus: [contract.QueueStatusRequestInput, contract.QueueStatusRequest];
  readonly AppendDeadLetters: [contract.AppendDeadLettersRequestInput, contract.AppendDeadLettersRequest];
  readonly QueueHeartbeat: [contract.QueueHeartbeatRequestInput, contract.QueueHeartbeatRequest];
  readonly DescribeQueueConfig: [contract.DescribeQueueConfigRequestInput, contract.DescribeQueueConfigRequest];
  readonly AlterQueueConfig: [contract.AlterQueueConfigRequestInput, contract.AlterQueueConfigRequest];
  readonly DescribeQueue: [contract.DescribeQueueRequestInput, contract.DescribeQueueRequest];
  readonly DeleteQueue: [contract.DeleteQueueRequestInput, contract.DeleteQueueRequest];
}

type CoordinationCodecs = {
  readonly [Name in keyof Contents]: contract.CoordinationDefinition[Name] extends MethodDefinition<
    contract.CallerMessageInput,
    infer ResponseInput,
    contract.CallerMessage,
    infer Response
  >
    ? MethodCodec<Contents[Name][0], Contents[Name][1], ResponseInput, Response>
    : never;
};

export const coordinationMethods: CoordinationCodecs = {
  VerifyTransactions: serviceMethod("Coordination", "VerifyTransactions"),
  CheckTransactions: serviceMethod("Coordination", "CheckTransactions"),
  WriteMarkers: serviceMethod("Coordination", "WriteMarkers"),
  LoadQueueState: serviceMethod("Coordination", "LoadQueueState"),
  WriteQueueState: serviceMethod("Coordination", "WriteQueueState"),
  ListShardQueues: serviceMethod("Coordination", "ListShardQueues"),
  QueueReaders: serviceMethod("Coordination", "QueueReaders"),
  ResetQueue: serviceMethod("Coordination", "ResetQueue"),
  QueueStatus: serviceMethod("Coordination", "QueueStatus"),
  AppendDeadLetters: serviceMethod("Coordination", "AppendDeadLetters"),
  QueueHeartbeat: serviceMethod("Coordination", "QueueHeartbeat"),
  DescribeQueueConfig: serviceMethod("Coordination", "DescribeQueueConfig"),
  AlterQueueConfig: serviceMethod("Coordination", "AlterQueueConfig"),
  DescribeQueue: serviceMethod("Coordination", "DescribeQueue"),
  DeleteQueue: serviceMethod("Coordination", "DeleteQueue"),
};
