// The cluster's health, nodes and traffic.

import { topicPartition } from "./names.ts";
import { array, boolean, integer, nullable, object, type Static, text } from "./schema.ts";

const affected = object({
  count: integer(),
  first: array(topicPartition, "Up to 100, of the topics that the caller may see."),
});
const advice = object({ what: text(), next: text("What to do.") });
const warning = object(
  {
    what: text(),
    next: text("What to do."),
    kind: text("A stable name for programs."),
    resources: array(object({ type: text(), name: text() }), "The topics and groups that it is about."),
  },
  { clientError: text("The error that a stuck client reports. Needs the right to read the topics.") },
);

export const isStale = boolean(
  "No controller is active, or the responding node is out of touch, so leaders and ISRs are the last known ones.",
);

export const nodeFields = {
  nodeId: integer(),
  isUp: boolean(),
  isStateUnknown: boolean("`isUp` may be wrong: the responding node is cut off, or no controller watches this one."),
  isBroker: boolean(),
  isController: boolean(),
  isActiveController: boolean(),
  isDraining: boolean(),
  demotedFor: nullable(text("Why a broker is demoted: silent, stall, link, disk, cpu, clock or operator.")),
  address: nullable(text("A broker's gRPC address.")),
  rack: text(),
  host: text(),
};

export type ClusterNode = Cluster["nodes"][number];
export type Cluster = Static<typeof clusterSchema>;
export const clusterSchema = object({
  clusterId: text(),
  featureLevel: integer(),
  controllerId: nullable(integer("The active controller.")),
  status: text("unavailable: some reads, writes or changes fail.", { enum: ["healthy", "degraded", "unavailable"] }),
  problems: array(advice),
  warnings: array(warning, "These need attention, but do not change the status."),
  nodes: array(object(nodeFields)),
  partitionCount: integer(),
  isStale,
  leaderless: affected,
  underReplicated: affected,
  belowMinInSync: affected,
});

export type Counters = Static<typeof counters>;
const counters = object({
  timeMs: integer(),
  producedRecords: integer(),
  producedBytes: integer(),
  fetchedBytes: integer(),
});

export type Traffic = Static<typeof trafficSchema>;
export const trafficSchema = object({
  nodes: array(
    object({ nodeId: integer(), counters: nullable(counters) }),
    "The live brokers, with totals since each started. The counters of one that did not respond are null.",
  ),
});
