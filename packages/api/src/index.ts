// The operations that a cluster offers, to clients and between its nodes, in no protocol.

export * from "./admin.ts";
export * from "./broker-api.ts";
export * from "./cluster-api.ts";
export * from "./controller-api.ts";
export * from "./coordinator-api.ts";
export * from "./data.ts";
export * from "./groups.ts";
export * from "./inspection-api.ts";
export * from "./peers.ts";
export * from "./replication.ts";
