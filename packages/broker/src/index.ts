// The broker: handles requests and applies metadata changes to local partitions.

export { type OffsetPlace, offsetPlaceOf } from "@varve/coordinators";
export { createBroker } from "./broker.ts";
export { floodedRatio } from "./budget/pressure.ts";
export { attempt } from "./calls/attempt.ts";
export type { BrokerCluster, KnownController, MetadataListener } from "./cluster.ts";
export type { AdvertisedAddresses, Broker, BrokerOptions } from "./contract.ts";
export { addedReplicas } from "./coordinators/state-topic.ts";
export { type ControllerBudget, startControllerBudget } from "./health/controller-budget.ts";
export type { LocalFinding } from "./health-sources.ts";
export type { LogCopy } from "./log-copy.ts";
export type { MirrorHost, MirrorService } from "./mirror/mirror-host.ts";
export { type PeerReading, type PeerResponse, PeerTable } from "./observations/peer-table.ts";
export { recordCacheBytesMax, recordCacheBytesMin } from "./queues/limits.ts";
export type { NextTick } from "./schedules/ticks.ts";
