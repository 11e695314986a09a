// The cluster's client and inter-node operations, independent of any wire protocol.

export * from "./admin.ts";
export * from "./balancing.ts";
export * from "./broker-api.ts";
export * from "./broker-queue-api.ts";
export * from "./catalog.ts";
export * from "./catalog-peers.ts";
export * from "./cluster-api.ts";
export * from "./controller-api.ts";
export * from "./coordinator-api.ts";
export * from "./data.ts";
export * from "./groups.ts";
export * from "./inspection-api.ts";
export * from "./job-peers.ts";
export * from "./job-reports.ts";
export * from "./jobs.ts";
export * from "./outcome.ts";
export * from "./peers.ts";
export * from "./queue-peers.ts";
export * from "./queues.ts";
export * from "./replication.ts";
export * from "./schedules.ts";
export * from "./security.ts";
export * from "./settings.ts";
export * from "./transactions.ts";
