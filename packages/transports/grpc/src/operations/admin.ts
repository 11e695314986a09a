// The rows of the Admin service. See table.ts.

import type {
  ArchiveSource,
  ClusterApi,
  ControllerApi,
  ListOffsetsEntry,
  MetadataVersion,
  OffsetPosition,
  Outcome,
  TopicOutcome,
  TopicReference,
} from "@varve/api";
import { adminMethods } from "@varve/proto";
import { fromFinding, toFinding } from "../admin/findings.ts";
import { bounded, invalidRequest, mapOutcomes } from "../admin/values.ts";
import { entriesMax } from "../limits.ts";
import { rpcsOf } from "./rpc.ts";
import { defineOperations, type Operations } from "./table.ts";
import type * as values from "./value-types.gen.ts";
import type { AdminService } from "./value-types.gen.ts";

/** The part of `ClusterApi` that is served as unary calls. Produce and fetch are streams. */
export type AdminApi = Omit<ClusterApi, "produce" | "fetch">;

const noPartitions = { count: 0, first: [] };
const noLoad = { replicas: 0, leaders: 0, bytes: 0 };

export const adminOperations: Operations<AdminApi> = defineOperations<AdminApi, AdminService, keyof ControllerApi>(
  rpcsOf(adminMethods),
  {
    describeCluster: { route: "any", request: [], result: "*" },
    initProducerId: { route: "any", request: [], result: "*" },
    listTopics: { route: "any", request: ["after", "limit"], result: "*" },
    describeTopics: {
      route: "any",
      request: { decode: toReferences, encode: fromReferences },
      result: {
        decode: (response) => {
          const limits = response.recordLimits.values();
          return toTopicOutcomes(response).map((outcome) =>
            outcome.kind === "ok" ? { ...outcome, recordLimits: limits.next().value } : outcome,
          );
        },
        encode: (topics) => ({
          ...fromTopicOutcomes(topics),
          recordLimits: topics.flatMap(({ recordLimits }) => recordLimits ?? []),
        }),
      },
      send: inRequestOrder,
    },
    createTopics: {
      route: "forward to controller",
      request: ["topics", "validateOnly"],
      bounds: { topics: entriesMax, replicas: entriesMax },
      result: { decode: toTopicOutcomes, encode: fromTopicOutcomes },
    },
    deleteTopics: {
      route: "forward to controller",
      request: { decode: toReferences, encode: fromReferences },
      result: { decode: toTopicOutcomes, encode: fromTopicOutcomes },
      send: inRequestOrder,
    },
    createPartitions: {
      route: "forward to controller",
      request: {
        decode: ({ name, partitionCount, assignments, validateOnly }) => [
          name,
          assignments.length === 0 ? partitionCount : { partitionCount, assignments },
          validateOnly,
        ],
        encode: (name, target, validateOnly) => ({
          name,
          ...(typeof target === "number" ? { partitionCount: target } : target),
          validateOnly,
        }),
      },
      bounds: { replicas: entriesMax },
      result: "nothing",
    },
    describeConfigs: { route: "any", request: ["topicName"], result: "entries" },
    alterConfigs: { route: "forward to controller", request: ["*"], bounds: { unset: entriesMax }, result: "nothing" },
    describeSettings: {
      route: "any",
      request: { decode: ({ resource }) => [requireResource(resource)], encode: (resource) => ({ resource }) },
      result: "settings",
    },
    alterSettings: {
      route: "forward to controller",
      request: {
        decode: (change) => [{ ...change, resource: requireResource(change.resource) }],
        encode: (change) => change,
      },
      bounds: { unset: entriesMax },
      result: "nothing",
    },
    describeReplicas: {
      route: "broker",
      request: ["brokerId", "partitions"],
      bounds: { partitions: entriesMax },
      result: "results",
    },
    deleteRecords: {
      route: "leader",
      request: ["entries"],
      bounds: { entries: entriesMax },
      result: {
        decode: ({ results }) => mapOutcomes(results, ({ logStartOffset }) => logStartOffset),
        encode: (outcomes) => ({ results: mapOutcomes(outcomes, (logStartOffset) => ({ logStartOffset })) }),
      },
    },
    listOffsets: {
      route: "leader",
      request: {
        decode: ({ entries }) => [entries.map(toLookup)],
        encode: (entries) => ({ entries: entries.map(fromLookup) }),
      },
      bounds: { entries: entriesMax },
      result: "results",
    },
    describeHealth: {
      route: "any",
      request: [],
      result: {
        decode: (health) => ({
          ...health,
          leaderless: health.leaderless ?? noPartitions,
          underReplicated: health.underReplicated ?? noPartitions,
          belowMinInSync: health.belowMinInSync ?? noPartitions,
          findings: health.findings.map(toFinding),
        }),
        encode: (health) => ({ ...health, findings: health.findings?.map(fromFinding) }),
      },
    },
    listArchivedTopics: { route: "any", request: ["after"], result: "*" },
    describeArchivedTopic: {
      route: "any",
      request: {
        decode: ({ source, fromPartition }) => [requireSource(source), fromPartition],
        encode: (source, fromPartition) => ({ source, fromPartition }),
      },
      result: "*",
    },
    restorePartition: {
      route: "broker",
      request: {
        decode: (request) => [{ ...request, source: requireSource(request.source) }],
        encode: (request) => request,
      },
      result: "*",
    },
    exportMetadata: { route: "any", request: ["after"], result: "*" },
    describeExtents: {
      route: "leader",
      request: ["partitions"],
      bounds: { partitions: entriesMax },
      result: "results",
    },
    readBatches: { route: "leader", request: ["*"], result: "batches", bulk: { in: "response", fieldNumber: 1 } },
    holdCommits: {
      route: "coordinator",
      request: ["holdId", "partitions"],
      bounds: { partitions: entriesMax },
      result: "nothing",
    },
    releaseCommits: { route: "coordinator", request: ["holdId"], result: "wasHeld" },
    restoreMetadata: {
      route: "forward to controller",
      request: ["*"],
      bounds: { records: entriesMax, topics: entriesMax, topicIds: entriesMax, grownTopics: entriesMax },
      result: "nothing",
    },
    restoreBatches: {
      route: "leader",
      request: ["*"],
      result: "endOffset",
      large: "request",
      bulk: { in: "request", fieldNumber: 4 },
    },
    recordBackup: { route: "forward to controller", request: ["*"], result: "nothing" },
    saveMirror: { route: "any", request: ["*"], result: "*" },
    describeMirrors: { route: "any", request: [], result: "mirrors" },
    promoteMirror: { route: "any", request: ["name", "isForced"], result: "waitsFor" },
    changeMirror: { route: "any", request: ["*"], result: "nothing" },
    describeMetadataIndex: { route: "any", request: [], result: "index" },
    describeEpochEnds: { route: "leader", request: ["lookups"], bounds: { lookups: entriesMax }, result: "results" },
    describeTraffic: { route: "broker", request: ["brokerId"], result: "*" },
    electLeaders: {
      route: "forward to controller",
      request: {
        decode: ({ partitions, isUnclean }) => [partitions, isUnclean ? "unclean" : "preferred"],
        encode: (partitions, kind) => ({ partitions, isUnclean: kind === "unclean" }),
      },
      bounds: { partitions: entriesMax },
      result: "results",
    },
    reassignPartitions: {
      route: "forward to controller",
      request: ["changes"],
      bounds: { changes: entriesMax, replicas: entriesMax },
      result: "results",
    },
    balanceCluster: {
      route: "forward to controller",
      request: ["*"],
      bounds: { decommission: entriesMax },
      result: {
        decode: (preview) => ({
          ...preview,
          brokers: preview.brokers.map(({ brokerId, before = noLoad, after = noLoad }) => ({
            brokerId,
            before,
            after,
          })),
        }),
        encode: (preview) => preview,
      },
    },
    describeBalance: { route: "forward to controller", request: [], result: "*" },
    alterBalance: { route: "forward to controller", request: ["*"], result: "*" },
    setDraining: { route: "broker", request: ["brokerId", "isDraining"], result: "nothing" },
    setDemoted: { route: "forward to controller", request: ["nodeId", "isDemoted"], result: "nothing" },
    removeBroker: { route: "forward to controller", request: ["brokerId"], result: "nothing" },
    addController: { route: "forward to controller", request: ["nodeId", "address"], result: "nothing" },
    checksumRecords: {
      route: "broker",
      request: {
        decode: ({ brokerId, id, fromOffset, belowOffset }) => [brokerId, { id, from: fromOffset, below: belowOffset }],
        encode: (brokerId, { id, from, below }) => ({ brokerId, id, fromOffset: from, belowOffset: below }),
      },
      result: "*",
    },
  },
);

function requireSource(source: ArchiveSource | undefined): ArchiveSource {
  if (source === undefined) throw invalidRequest("the request has no source");
  return source;
}

function requireResource(resource: values.SettingResource | undefined): values.SettingResource {
  if (resource === undefined) throw invalidRequest("resource is required");
  return resource;
}

function toReferences({ names, topicIds }: values.DescribeTopicsRequest): [readonly TopicReference[]] {
  const references = bounded(
    [...names.map((name) => ({ name })), ...topicIds.map((topicId) => ({ topicId }))],
    "names and topic_ids",
  );
  // Repeating a large topic 1,000 times would produce a response of gigabytes.
  if (new Set([...names, ...topicIds]).size < references.length)
    throw invalidRequest("names and topic_ids name a topic twice");
  return [references];
}

function fromReferences(topics: readonly TopicReference[]): values.DescribeTopicsRequest {
  return {
    names: topics.flatMap((topic) => ("name" in topic ? [topic.name] : [])),
    topicIds: topics.flatMap((topic) => ("name" in topic ? [] : [topic.topicId])),
  };
}

/** Restores the caller's order. On the wire, results for names precede results for ids. */
async function inRequestOrder<T>(
  call: (topics: readonly TopicReference[]) => Promise<readonly T[]>,
  topics: readonly TopicReference[],
): Promise<readonly T[]> {
  const outcomes = await call(topics);
  const nameCount = topics.filter((topic) => "name" in topic).length;
  const names = outcomes.slice(0, nameCount).values();
  const ids = outcomes.slice(nameCount).values();
  return topics.flatMap((topic) => ("name" in topic ? names : ids).next().value ?? []);
}

/** A response about several topics, which carries the metadata version once for all of them. */
interface TopicsResponse<T> {
  readonly topics: readonly Outcome<T>[];
  readonly metadataVersion?: MetadataVersion | undefined;
}

function toTopicOutcomes<T>({ topics, metadataVersion }: TopicsResponse<T>): readonly TopicOutcome<T>[] {
  return metadataVersion === undefined ? topics : topics.map((outcome) => ({ ...outcome, metadataVersion }));
}

function fromTopicOutcomes<T>(topics: readonly TopicOutcome<T>[]): TopicsResponse<T> {
  return { topics, metadataVersion: topics.find(({ metadataVersion }) => metadataVersion)?.metadataVersion };
}

function toLookup({
  id,
  position: kind,
  timestampMs = 0,
  leaderEpoch,
  readCommitted,
  allowsPendingEnd,
  wantsWriteTime,
  timeScan,
}: values.ListOffsetsEntry): ListOffsetsEntry {
  if (kind === undefined) throw invalidRequest("position must be one of earliest, latest, timestamp_ms");
  const position: OffsetPosition = kind === "timestampMs" ? { kind: "timestamp", timestampMs } : { kind };
  return {
    id,
    position,
    leaderEpoch,
    ...(allowsPendingEnd && { allowsPendingEnd }),
    ...(wantsWriteTime && { wantsWriteTime }),
    ...(timeScan && { timeScan }),
    ...(readCommitted && { isolation: "read-committed" }),
  };
}

function fromLookup({ position, isolation, ...rest }: ListOffsetsEntry): values.ListOffsetsEntryInput {
  const where = position.kind === "timestamp" ? { timestampMs: position.timestampMs } : { [position.kind]: {} };
  return { ...rest, ...where, readCommitted: isolation === "read-committed" || undefined };
}
