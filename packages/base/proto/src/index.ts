// Message types, method paths and generated codecs of the gRPC protocol.

export * from "./cluster-methods.ts";
export * from "./codec.ts";
export type * as contract from "./contract.gen.ts";
export { HealthCheckResponse_ServingStatus as servingStatus, JobAction as jobActions } from "./contract.gen.ts";
export * from "./metadata-record.ts";
export * from "./methods.gen.ts";
export * from "./methods.ts";
export * from "./package-definition.ts";
export * from "./reflected-files.ts";
