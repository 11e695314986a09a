// Paths and codecs of the client-facing methods. Produce and Fetch have custom codecs in
// packages/transport-grpc.

import type { MethodDefinition } from "@grpc/proto-loader";
import { type MessageCodec, messageCodec } from "./codec.ts";
import type {
  AdminDefinition,
  GroupsDefinition,
  HealthDefinition,
  QueuesDefinition,
  SecurityDefinition,
  TransactionsDefinition,
} from "./contract.gen.ts";
import { healthMessages, varveMessages } from "./messages.gen.ts";

/** A method whose messages go through protobufjs. */
export interface MethodCodec<RequestInput, Request, ResponseInput, Response> {
  /** `/package.Service/Method`. */
  readonly path: string;
  readonly request: MessageCodec<RequestInput, Request>;
  readonly response: MessageCodec<ResponseInput, Response>;
}

/** The methods of one of proto-loader's service interfaces. */
type Codecs<Definition> = {
  readonly [Name in keyof Definition]: Definition[Name] extends MethodDefinition<
    infer RequestInput,
    infer ResponseInput,
    infer Request,
    infer Response
  >
    ? MethodCodec<RequestInput, Request, ResponseInput, Response>
    : never;
};

export const produceMethod = "/varve.v1.Data/Produce";
export const fetchMethod = "/varve.v1.Data/Fetch";

/** Served by packages/gateway-grpc, which has their codecs. */
export const gatewayMethods = {
  publish: "/varve.v1.Records/Publish",
  subscribe: "/varve.v1.Records/Subscribe",
  reflection: "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo",
  reflectionAlpha: "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
} as const;

export const adminMethods: Codecs<AdminDefinition> = {
  DescribeCluster: serviceMethod("Admin", "DescribeCluster"),
  ListTopics: serviceMethod("Admin", "ListTopics"),
  DescribeTopics: serviceMethod("Admin", "DescribeTopics"),
  CreateTopics: serviceMethod("Admin", "CreateTopics"),
  DeleteTopics: serviceMethod("Admin", "DeleteTopics"),
  CreatePartitions: serviceMethod("Admin", "CreatePartitions"),
  DescribeConfigs: serviceMethod("Admin", "DescribeConfigs"),
  AlterConfigs: serviceMethod("Admin", "AlterConfigs"),
  DeleteRecords: serviceMethod("Admin", "DeleteRecords"),
  ListOffsets: serviceMethod("Admin", "ListOffsets"),
  InitProducerId: serviceMethod("Admin", "InitProducerId"),
  DescribeHealth: serviceMethod("Admin", "DescribeHealth"),
  DescribeTraffic: serviceMethod("Admin", "DescribeTraffic"),
  ElectLeaders: serviceMethod("Admin", "ElectLeaders"),
  ReassignPartitions: serviceMethod("Admin", "ReassignPartitions"),
  SetDraining: serviceMethod("Admin", "SetDraining"),
  RemoveBroker: serviceMethod("Admin", "RemoveBroker"),
  AddController: serviceMethod("Admin", "AddController"),
  ChecksumRecords: serviceMethod("Admin", "ChecksumRecords"),
};

export const groupMethods: Codecs<GroupsDefinition> = {
  FindCoordinator: groupMethod("FindCoordinator"),
  Heartbeat: groupMethod("Heartbeat"),
  CommitOffsets: groupMethod("CommitOffsets"),
  FetchOffsets: groupMethod("FetchOffsets"),
  DeleteOffsets: groupMethod("DeleteOffsets"),
  ListGroups: groupMethod("ListGroups"),
  DescribeGroup: groupMethod("DescribeGroup"),
  DeleteGroup: groupMethod("DeleteGroup"),
};

export const transactionMethods: Codecs<TransactionsDefinition> = {
  FindTransactionCoordinator: serviceMethod("Transactions", "FindTransactionCoordinator"),
  InitTransactions: serviceMethod("Transactions", "InitTransactions"),
  CommitOffsetsInTransaction: serviceMethod("Transactions", "CommitOffsetsInTransaction"),
  EndTransaction: serviceMethod("Transactions", "EndTransaction"),
  ListTransactions: serviceMethod("Transactions", "ListTransactions"),
  DescribeTransaction: serviceMethod("Transactions", "DescribeTransaction"),
  AbortTransaction: serviceMethod("Transactions", "AbortTransaction"),
};

export const queueMethods: Codecs<QueuesDefinition> = {
  Acquire: serviceMethod("Queues", "Acquire"),
  Acknowledge: serviceMethod("Queues", "Acknowledge"),
  PeekQueue: serviceMethod("Queues", "PeekQueue"),
  ResetQueue: serviceMethod("Queues", "ResetQueue"),
  QueueHeartbeat: serviceMethod("Queues", "QueueHeartbeat"),
  DescribeQueueConfig: serviceMethod("Queues", "DescribeQueueConfig"),
  AlterQueueConfig: serviceMethod("Queues", "AlterQueueConfig"),
  ListQueues: serviceMethod("Queues", "ListQueues"),
  DescribeQueue: serviceMethod("Queues", "DescribeQueue"),
  DeleteQueue: serviceMethod("Queues", "DeleteQueue"),
};

/** Login is a stream in both directions; the others are unary. */
export const securityMethods: Codecs<SecurityDefinition> = {
  Login: serviceMethod("Security", "Login"),
  DescribeCaller: serviceMethod("Security", "DescribeCaller"),
  ListUsers: serviceMethod("Security", "ListUsers"),
  AlterUsers: serviceMethod("Security", "AlterUsers"),
  ListAcls: serviceMethod("Security", "ListAcls"),
  CreateAcls: serviceMethod("Security", "CreateAcls"),
  DeleteAcls: serviceMethod("Security", "DeleteAcls"),
  ListQuotas: serviceMethod("Security", "ListQuotas"),
  AlterQuotas: serviceMethod("Security", "AlterQuotas"),
  SyncAccess: serviceMethod("Security", "SyncAccess"),
  TestAccess: serviceMethod("Security", "TestAccess"),
};

/** Watch streams the same response message that Check returns. */
export const healthMethods: Codecs<HealthDefinition> = {
  Check: healthMethod("Check"),
  Watch: healthMethod("Watch"),
};

/** A method whose messages are named after it. */
export function serviceMethod<A extends object, B extends object, C extends object, D extends object>(
  service: string,
  name: string,
): MethodCodec<A, B, C, D> {
  return {
    path: `/varve.v1.${service}/${name}`,
    request: messageCodec(varveMessages[`${name}Request`], `${name}Request`),
    response: messageCodec(varveMessages[`${name}Response`], `${name}Response`),
  };
}

function groupMethod<A extends object, B extends object, C extends object, D extends object>(
  name: keyof GroupsDefinition,
): MethodCodec<A, B, C, D> {
  // The plain message names belong to the brokers' heartbeat in cluster.proto.
  const prefix = name === "Heartbeat" ? "GroupHeartbeat" : name;
  return {
    path: `/varve.v1.Groups/${name}`,
    request: messageCodec(varveMessages[`${prefix}Request`], `${prefix}Request`),
    response: messageCodec(varveMessages[`${prefix}Response`], `${prefix}Response`),
  };
}

function healthMethod<A extends object, B extends object, C extends object, D extends object>(
  name: keyof HealthDefinition,
): MethodCodec<A, B, C, D> {
  return {
    path: `/grpc.health.v1.Health/${name}`,
    request: messageCodec(healthMessages.HealthCheckRequest, "HealthCheckRequest"),
    response: messageCodec(healthMessages.HealthCheckResponse, "HealthCheckResponse"),
  };
}
