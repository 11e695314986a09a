// Paths and codecs of the client-facing methods. Produce and Fetch have custom codecs in
// packages/transport-grpc.

import type { MethodDefinition } from "@grpc/proto-loader";
import { type MessageCodec, messageCodec } from "./codec.ts";
import type { AdminDefinition, GroupsDefinition, HealthDefinition, SecurityDefinition } from "./contract.gen.ts";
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

export const adminMethods: Codecs<AdminDefinition> = {
  DescribeCluster: adminMethod("DescribeCluster"),
  ListTopics: adminMethod("ListTopics"),
  DescribeTopics: adminMethod("DescribeTopics"),
  CreateTopics: adminMethod("CreateTopics"),
  DeleteTopics: adminMethod("DeleteTopics"),
  CreatePartitions: adminMethod("CreatePartitions"),
  DescribeConfigs: adminMethod("DescribeConfigs"),
  AlterConfigs: adminMethod("AlterConfigs"),
  DeleteRecords: adminMethod("DeleteRecords"),
  ListOffsets: adminMethod("ListOffsets"),
  InitProducerId: adminMethod("InitProducerId"),
  DescribeHealth: adminMethod("DescribeHealth"),
  ElectLeaders: adminMethod("ElectLeaders"),
  ReassignPartitions: adminMethod("ReassignPartitions"),
  SetDraining: adminMethod("SetDraining"),
  RemoveBroker: adminMethod("RemoveBroker"),
  AddController: adminMethod("AddController"),
  ChecksumRecords: adminMethod("ChecksumRecords"),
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

/** Login is a stream in both directions; the others are unary. */
export const securityMethods: Codecs<SecurityDefinition> = {
  Login: securityMethod("Login"),
  DescribeCaller: securityMethod("DescribeCaller"),
  ListUsers: securityMethod("ListUsers"),
  AlterUsers: securityMethod("AlterUsers"),
  ListAcls: securityMethod("ListAcls"),
  CreateAcls: securityMethod("CreateAcls"),
  DeleteAcls: securityMethod("DeleteAcls"),
  ListQuotas: securityMethod("ListQuotas"),
  AlterQuotas: securityMethod("AlterQuotas"),
  SyncAccess: securityMethod("SyncAccess"),
  TestAccess: securityMethod("TestAccess"),
};

/** Watch streams the same response message that Check returns. */
export const healthMethods: Codecs<HealthDefinition> = {
  Check: healthMethod("Check"),
  Watch: healthMethod("Watch"),
};

function adminMethod<A extends object, B extends object, C extends object, D extends object>(
  name: keyof AdminDefinition,
): MethodCodec<A, B, C, D> {
  return {
    path: `/varve.v1.Admin/${name}`,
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

function securityMethod<A extends object, B extends object, C extends object, D extends object>(
  name: keyof SecurityDefinition,
): MethodCodec<A, B, C, D> {
  return {
    path: `/varve.v1.Security/${name}`,
    request: messageCodec(varveMessages[`${name}Request`], `${name}Request`),
    response: messageCodec(varveMessages[`${name}Response`], `${name}Response`),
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
