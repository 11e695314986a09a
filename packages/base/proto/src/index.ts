// Message types, method paths and codecs of the gRPC protocol.

export * from "./cluster-methods.ts";
export * from "./codec.ts";
export type * as contract from "./contract.gen.ts";
export { JobAction as jobActions, ServingStatus as servingStatus } from "./contract.gen.ts";
export * from "./layout.ts";
export * from "./metadata-record.ts";
export * from "./methods.gen.ts";
export * from "./methods.ts";
export * from "./package-definition.ts";
export * from "./reflected-files.ts";
export type { Field, Table } from "./table.ts";
